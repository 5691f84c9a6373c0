import { connect } from '@quorate/client'
import { declareData, defineMachine } from '@quorate/core'
import { test } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../counter.test-support.ts'
import { DevGroup, defineService } from '../index.ts'

const quota = defineMachine({
  name: 'quota',
  version: 1,
  initial: () => ({}),
  rejections: ['busy'],
  rejectionData: { busy: declareData<{ waitMs: number }>() },
  inputs: { take: z.int() },
  reducers: { take: (_state, waitMs, ctx) => ctx.rejection('busy', 'Busy', { waitMs }) },
})

const options = { log: null, limits: patientLimits }

async function take(url: string, waitMs: number): Promise<[number, string | null]> {
  const headers = { 'content-type': 'application/json' }
  const response = await fetch(`${url}/commands/take`, { method: 'POST', headers, body: `${waitMs}` })
  await response.body?.cancel()
  return [response.status, response.headers.get('retry-after')]
}

test('Retry-After comes from the data of a rejection, in whole seconds', async () => {
  const service = defineService({
    machine: quota,
    commands: { take: 'client' },
    statuses: { busy: 429 },
    retryAfterMs: { busy: ({ waitMs }) => (waitMs === 13 ? Number.NaN : waitMs) },
  })
  await using group = await DevGroup.open(service, options)
  await using client = connect<typeof service>(group.url(1))

  equal(await take(group.url(1), 60_001), [429, '61'])
  equal(await take(group.url(1), -5000), [429, '0'])
  equal(await take(group.url(1), 13), [500, null])

  const error = await client.submit.take(2000).catch((thrown: unknown) => thrown)
  ok(client.isRejection(error, 'busy') && error.data.waitMs === 2000)
})

test('the client recognizes a rejection with any status that a service may choose', async () => {
  const allStatuses = Array.from({ length: 200 }, (_, offset) => 400 + offset)
  const allowed = allStatuses.filter((status) => status < 502 || status > 504)
  const machine = defineMachine({
    name: 'any',
    version: 1,
    initial: () => ({}),
    inputs: { reject: z.string() },
    reducers: { reject: (_state, code, ctx) => ctx.rejection(code) },
  })
  const statuses = Object.fromEntries(allowed.map((status) => [`status-${status}`, status]))
  const service = defineService({ machine, commands: { reject: 'client' }, statuses })
  await using group = await DevGroup.open(service, options)

  for (const webSocket of [true, false]) {
    await using client = connect<typeof service>(group.url(1), { webSocket })

    for (const code of [...Object.keys(statuses), 'constructor']) {
      const error = await client.submit.reject(code).catch((thrown: unknown) => thrown)
      is(client.isRejection(error, code), true, `${code}: ${error}`)
    }
  }
})

test('a status that clients would take for a success or a failed node is rejected', () => {
  for (const status of [200, 302, 404.5, 502, 503, 504, 600]) {
    throws(() => defineService({ machine: quota, statuses: { busy: status } }), /statuses\.busy/)
  }
})

test('retryAfterMs needs the status 429', () => {
  throws(() => defineService({ machine: quota, retryAfterMs: { busy: () => 1 } }), /needs the status 429/)
})

test.run()
