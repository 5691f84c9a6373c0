// A client of the next version calls an upgraded node, while the group still runs the old version (C1.2).

import { defineMachine } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { is } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../counter.test-support.ts'
import { DevGroup } from '../node/dev-group.ts'
import { defineService } from '../service/define-service.ts'
import { query } from '../service/shorthand.ts'
import { adapters } from './guarantees.test-support.ts'

const oldInput = z.object({ value: z.string(), tags: z.map(z.string(), z.object({})).optional() })
const newInput = oldInput
  .extend({
    expect: z.string().optional(),
    at: z.date().optional(),
    tags: z.map(z.string(), z.object({ color: z.string().optional() })).optional(),
  })
  .refine(({ expect }) => expect !== '')

const newFields = [
  { expect: 'WRONG' },
  { expect: 5 },
  { expect: '' },
  { at: '2027-01-01T00:00:00Z' },
  { tags: [['a', { color: 'red' }]] },
]

const v1 = defineMachine({
  name: 'register',
  version: 1,
  initial: () => ({ value: 'first' }),
  inputs: { put: oldInput },
  reducers: { put: (state, { value }) => (state.value = value) },
})

const v2 = defineMachine({
  name: 'register',
  version: 2,
  previous: v1,
  initial: () => ({ value: 'first' }),
  inputs: { put: newInput },
  reducers: {
    put(state, { value, expect = state.value }) {
      if (expect === state.value) state.value = value
      return state.value
    },
  },
})

const older = defineService({
  machine: v1,
  commands: { put: 'client' },
  queries: { get: query(oldInput, ({ value }) => value) },
})

const newer = defineService({
  machine: v2,
  previous: older,
  commands: { put: 'client' },
  queries: { get: query(newInput, ({ value }) => value) },
})

test('no adapter lets the old version ignore a field that only the new version knows', async () => {
  await using group = await DevGroup.open(older, { log: null, limits: patientLimits })
  const token = await group.createToken('developer', { role: 'operator' })
  const readValue = () => group.node(1).replica.read(({ value }) => value)

  async function upgrade(nodeid: number): Promise<void> {
    await group.crash(nodeid)
    await group.restart(nodeid, newer)
    await group.node(nodeid).replica.ready()
  }

  await upgrade(1)
  const url = group.url(1)
  for (const [adapter, send] of Object.entries(adapters)) {
    // An old client may send fields that no version knows.
    await send({ url, token, path: '/commands/put', input: { value: adapter, comment: 'ignored' } })

    for (const path of ['/commands/put', '/queries/get']) {
      for (const field of newFields) {
        const code = await send({ url, token, path, input: { value: 'overwritten', ...field } })
        is(code, 'version-too-old', `${adapter} ${path} ${JSON.stringify(field)}`)
      }
    }
    is(await readValue(), adapter)
  }

  await upgrade(2)
  await upgrade(3)
  await waitUntil(() => group.node(1).replica.version === 2, 'the switch')

  for (const [adapter, send] of Object.entries(adapters)) {
    await send({
      url,
      token,
      path: '/commands/put',
      input: { value: `new ${adapter}`, expect: await readValue() },
    })
    is(await readValue(), `new ${adapter}`)
  }
})

test.run()
