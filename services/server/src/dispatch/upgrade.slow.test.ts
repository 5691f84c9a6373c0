// Tests a node that has the next version of a service, while its group still runs the old one.

import { connect, type GroupEvent } from '@quorate/client'
import { defineMachine } from '@quorate/core'
import { suite } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../counter.test-support.ts'
import { DevGroup } from '../node/dev-group.ts'
import { defineService } from '../service/define-service.ts'
import { adapters } from './guarantees.test-support.ts'

const v1 = defineMachine({
  name: 'tally',
  version: 1,
  initial: () => ({ sum: 0 }),
  inputs: { add: z.int(), reset: z.void() },
  reducers: { add: (state, by) => (state.sum += by), reset: (state) => (state.sum = 0) },
})
const v2 = defineMachine({
  name: 'tally',
  version: 2,
  previous: v1,
  initial: () => ({ total: 0n }),
  migrate: ({ sum }) => ({ total: BigInt(sum) }),
  inputs: { add: z.int(), double: z.void() },
  reducers: {
    add(state, by) {
      state.total += BigInt(by)
      return Number(state.total)
    },
    double: (state) => (state.total *= 2n),
  },
})

const older = defineService({
  machine: v1,
  commands: { add: { role: 'client', inputBytesMax: 5 }, reset: 'client' },
  queries: { sum: ({ sum }) => sum },
})
const newer = { machine: v2, commands: { add: 'client', double: 'client' } } as const
const queries = { sum: ({ total }: { readonly total: bigint }) => Number(total) }
const withPrevious = defineService({ ...newer, queries, previous: older })
const withoutPrevious = defineService({ ...newer, queries })

const test = suite<{ group: DevGroup<typeof v1> }>('an upgrade of a service')

test.before(async (context) => {
  const group = await DevGroup.open(older, {
    log: null,
    limits: patientLimits,
  })
  await group.createToken('developer', { role: 'operator', token: 'secret' })
  context.group = group

  for (const [nodeid, service] of [
    [1, withPrevious],
    [2, withoutPrevious],
  ] as const) {
    await group.crash(nodeid)
    await group.restart(nodeid, service)
    await group.node(nodeid).replica.ready()
  }
})

test.after(({ group }) => group.close())

test("the running version's input limit applies", async ({ group }) => {
  // The input has 7 bytes, and version 1 allows only 5.
  const call = { url: group.url(1), path: '/commands/add', token: 'secret', input: 1_000_000 }
  for (const send of Object.values(adapters)) is(await send(call), 'body-too-large')
})

test('a version without `previous` is rejected instead of waiting forever', async ({ group }) => {
  const machine = defineMachine({ ...v1.definition, version: 2 })

  const error = await group.restart(3, defineService({ machine })).catch((thrown) => thrown)

  ok(/'previous'/.test(error?.message))
})

async function fetchStatus(
  group: DevGroup<typeof v1>,
  nodeid: number,
  path: string,
  method = 'POST',
  input?: object,
): Promise<number> {
  const response = await fetch(group.url(nodeid) + path, {
    method,
    headers: { authorization: 'Bearer secret', 'content-type': 'application/json' },
    body: JSON.stringify(input),
  })

  await response.body?.cancel()
  return response.status
}

test('the built-in routes keep working during the upgrade', async ({ group }) => {
  const { app, replica } = group.node(2)
  const inputs: Record<string, object> = {
    getDrain: { node: 1 },
    setting: { name: 'http.deadlineMs' },
    logState: { index: replica.history.last },
  }

  // `rows` needs a table, which the machine lacks, and only the operator's socket serves `checkRecovery`.
  const adminQueries = Object.keys(app.swagger().paths ?? {}).flatMap(
    (path) => /^.queries.admin.(?!rows|checkRecovery)(.*)/.exec(path)?.[1] ?? [],
  )

  ok(adminQueries.length > 10)
  for (const name of adminQueries) {
    is(await fetchStatus(group, 2, `/queries/admin/${name}`, 'POST', inputs[name]), 200, name)
  }

  for (const path of [
    '/healthz',
    '/readyz',
    '/metrics',
    '/backup',
    '/watches/admin/status',
    '/watches/admin/log',
  ]) {
    is(await fetchStatus(group, 2, path, 'GET'), 200, path)
  }
})

test('without the previous service, a node sends its callers to other nodes', async ({ group }) => {
  for (const path of ['/commands/double', '/queries/sum', '/queries/sum?stale=true']) {
    is(await fetchStatus(group, 2, path), 503, path)
  }
})

test('with the previous service, a node serves the old version, and idempotency keys survive the switch', async ({
  group,
}) => {
  await using client = connect<typeof withPrevious>(group.url(1), { responseTimeoutMs: 60_000 })

  equal(
    [await fetchStatus(group, 1, '/commands/reset'), await fetchStatus(group, 1, '/commands/double')],
    [200, 503],
  )

  const add = () => client.submit.add(5, { idempotencyKey: 'k' })
  equal([await add(), await client.query.sum(undefined, { stale: true })], [5, 5])

  await group.crash(3)
  await group.restart(3, withPrevious)

  // The retry of `add` returns its first result, and leaves the doubled sum unchanged.
  equal([await client.submit.double(), await add(), await client.query.sum()], [10n, 5, 10])
  is(await fetchStatus(group, 1, '/commands/reset'), 404)

  const events: GroupEvent[] = (await group.node(1).app.inject('/queries/admin/timeline')).json().result
  equal(
    events.filter(({ kind }) => kind === 'migration').map(({ facts }) => facts),
    [{ from: 1, to: 2 }],
  )
})

test.run()
