import { connect } from '@quorate/client'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { counter, patientLimits } from '../../counter.test-support.ts'
import { DevGroup, defineService } from '../../index.ts'

test('queries and watches can read settings, and a change wakes only the watches that read them', async () => {
  let valueReads = 0
  const service = defineService({
    machine: counter,
    queries: { most: ({ settings }) => settings.most },
    watches: {
      most: ({ settings }) => settings.most,
      value({ value }) {
        valueReads += 1
        return value
      },
    },
  })

  await using group = await DevGroup.open(service, { log: null, limits: patientLimits })
  const client = connect<typeof service>([group.url(1)])
  const seen: number[] = []

  // The loop runs once, and keeps the `value` watch open while the setting changes from its default to 7.
  for await (const _ of client.watch.value()) {
    const readsBefore = valueReads

    for await (const most of client.watch.most()) {
      if (seen.push(most) === 2) break
      await group.node(2).service.settings.change('most', '7', 'ann')
    }

    is(await client.query.most(), 7)
    is(valueReads, readsBefore)

    break
  }

  equal(seen, [1_000, 7])
})

test.run()
