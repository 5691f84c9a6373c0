import { connect } from '@quorate/client'
import { defineMachine } from '@quorate/core'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { patientLimits } from '../../counter.test-support.ts'
import { DevGroup } from '../../node/dev-group.ts'
import { defineService } from '../../service/define-service.ts'

/** Blocks the thread for just over a second, which is the threshold for a slow query. */
const block = (): string => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1010)

const machine = defineMachine({ name: 'slow', version: 1, initial: () => ({}), reducers: {} })
const service = defineService({
  machine,
  queries: { fast: () => 0, scan: block },
  watches: { follow: block },
})

test('the timeline names slow queries and watches', async () => {
  await using group = await DevGroup.open(service, { log: null, limits: patientLimits })
  await using client = connect<typeof service>(group.url(1), { responseTimeoutMs: 60_000 })

  await client.query.fast()
  await client.query.scan()
  for await (const _ of client.watch.follow()) break

  const events = [1, 2, 3].flatMap((nodeid) => group.node(nodeid).timeline.since(0))
  const slow = events.filter(({ facts }) => facts['notice'] === 'slow-query')
  equal(new Set(slow.map(({ facts }) => facts['name'])), new Set(['scan', 'follow']))
})

test.run()
