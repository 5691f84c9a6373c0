// Common mistakes in service code must not apply a command twice, reveal a name, or crash a node.

import { connect } from '@quorate/client'
import { declareEvents, defineMachine, QuorateError, Table } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { pino } from 'pino'
import { test } from 'uvu'
import { equal, is, match, throws } from 'uvu/assert'
import { z } from 'zod'
import { patientLimits } from '../counter.test-support.ts'
import {
  addGauges,
  combineServices,
  DevGroup,
  defineService,
  operationsOf,
  pageFields,
  pageOf,
  query,
} from '../index.ts'

const amount = z.int()

const machine = defineMachine({
  name: 'till',
  version: 1,
  initial: () => ({ sum: 0, rows: new Table(['a', 'hidden', 'z'].map((key) => [key, key])) }),
  events: declareEvents<number>(),
  inputs: { add: amount },
  reducers: {
    add(state, by, ctx) {
      state.sum += by
      ctx.emit(by)
    },
    prepare() {},
  },
})

const define = operationsOf<typeof machine>()
const adding = { role: 'client', input: amount, result: z.void() } as const

const till = defineService({
  machine,
  commands: {
    branch: define.command({
      ...adding,
      async run(by, call) {
        if (await call.read(({ sum }) => sum > 0)) await call.submit.prepare()
        await call.submit.add(by)
      },
    }),
    expire: define.command({
      ...adding,
      async run(by, call) {
        await call.submit.add(by)
        throw new QuorateError('CommandExpired', 'As for a second command that is late', {
          outcome: 'unapplied',
        })
      },
    }),
  },
  queries: {
    sum: ({ sum }) => sum,
    rows: define.query({
      role: 'reader',
      input: z.object(pageFields),
      result: pageOf(z.string()),
      run: (page, call) =>
        call.page(
          page,
          ({ rows }) => rows,
          (row) => (row === 'hidden' ? undefined : row),
        ),
    }),
  },
  watches: {
    careless: define.watch({
      role: 'reader',
      input: z.void(),
      result: z.int(),
      open(_, call) {
        call.defer(() => Promise.reject(new Error('late cleanup')))
        const values = [0]
        return () => values.splice(0)
      },
    }),
  },
})

const next = defineMachine({ ...machine.definition, version: 2, previous: machine })
const options = { log: null, limits: patientLimits }
const longTimeout = { responseTimeoutMs: 60_000 }

test('a retry that takes another branch, or a call that expires halfway, applies nothing twice', async () => {
  await using group = await DevGroup.open(till, options)
  await using client = connect<typeof till>(group.url(1), longTimeout)
  const branch = () => client.submit.branch(1, { idempotencyKey: 'k' })

  await branch()
  const failures = [
    await branch().catch((error) => error),
    await client.submit.expire(10).catch((error) => error),
  ]

  // The amounts 1 and 10 were each added once.
  is(await client.query.sum(), 11)
  equal(
    failures.map(({ code, outcome }) => `${code} ${outcome}`),
    ['key-reused unknown', 'command-expired unknown'],
  )
})

test('the cursor of a full page does not reveal a skipped row', async () => {
  await using group = await DevGroup.open(till, options)
  await using client = connect<typeof till>(group.url(1), longTimeout)

  equal(await client.query.rows({ limit: 1 }), { items: ['a'], cursor: 'a' })
})

test('a version that would bypass a schema, lose its routes or admit everybody is rejected', () => {
  const stricter = defineMachine({
    ...machine.definition,
    version: 2,
    previous: machine,
    inputs: { add: amount.max(5) },
  })

  throws(() => defineService({ ...till.definition, machine: stricter, previous: till }), /commands.branch/)

  const routed = defineService({ machine, routes() {} })
  throws(() => defineService({ ...routed.definition, machine: next, previous: routed }), /routes/)

  // @ts-expect-error Each operation needs a role.
  const open = define.command({ ...adding, role: null, run() {} })
  throws(() => defineService({ machine, commands: { open } }), /must be a role/)
})

test('an upgraded node finds old parts, keeps old methods, and fails to start if its metrics clash', async () => {
  const user = defineService({
    machine: defineMachine({ ...machine.definition, version: 1 }),
    setup: (node) => node.findPart(machine),
  })
  const first = combineServices({ name: 'all', version: 1, parts: { till, user } })
  const upgrade = (metric: string) => {
    const part = defineService({
      machine: next,
      previous: till,
      queries: { sum: query(z.int().optional(), ({ sum }) => sum) },
      setup: ({ metrics }) => addGauges(metrics, 'quorate_', { [metric]: ['Help', () => 0] }),
    })
    return combineServices({ name: 'all', version: 2, previous: first, parts: { till: part, user } })
  }

  await using group = await DevGroup.open(first, options)
  await group.crash(1)

  // The node already has a built-in metric named `quorate_primary`.
  match(`${await group.restart(1, upgrade('primary')).catch(String)}`, /quorate_primary/)

  await group.restart(1, upgrade('own'))
  await group.node(1).replica.ready()
  is((await group.node(1).app.inject('/queries/till/sum')).statusCode, 200)
})

test('the rejected promise of a deferred function is logged', async () => {
  const lines: string[] = []
  await using group = await DevGroup.open(till, {
    ...options,
    log: pino({}, { write: (line) => lines.push(line) }),
  })
  await using client = connect<typeof till>(group.url(1), longTimeout)

  for await (const _ of client.watch.careless()) {
    await client.submit.branch(1)
    break
  }

  await waitUntil(() => `${lines}`.includes('late cleanup'))
})

test.run()
