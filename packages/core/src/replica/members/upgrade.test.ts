// Rolling upgrades: a group whose members run two versions of an application.

import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { z } from 'zod'
import { QuorateError } from '../../errors.ts'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import { combine } from '../../machine/define/combine.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import type { Machine } from '../../machine/define/machine.ts'
import { Table } from '../../machine/tables/table.ts'
import type { Notice } from '../../protocol/output.ts'
import { systemClock } from '../open/clock.ts'
import { openReplica } from '../open/open-replica.ts'
import type { Replica } from '../replica.ts'
import { Participation } from './participation.ts'

const test = suite('upgrade')

const older = defineMachine({
  name: 'tally',
  version: 1,
  initial: () => ({ value: 0 }),
  inputs: { add: z.number().default(1) },
  reducers: {
    add(state, by, { emit }) {
      emit(by)
      state.value += by
      return state.value
    },
  },
})

/** Same state shape, with a different default and an extra command. */
const newer = defineMachine({
  ...older.definition,
  version: 2,
  previous: older,
  inputs: { add: z.number().default(100) },
  reducers: { ...older.definition.reducers, double: (state) => (state.value *= 2) },
})

/** Changes both the state shape and the input of `add`. */
const reshaped = defineMachine({
  name: 'tally',
  version: 2,
  previous: older,
  initial: () => ({ values: new Table<number>() }),
  migrate: ({ value }) => ({ values: new Table([['old', value]]) }),
  reducers: {
    add({ values }, { key, by }: { key: string; by: number }, { emit }) {
      emit({ key })
      values.set(key, (values.get(key) ?? 0) + by)
    },
  },
})

const nodes = [1, 2, 3]

async function describeRejection(call: Promise<unknown>): Promise<string> {
  const error = await call.catch((thrown: unknown) => thrown)
  assert.instance(error, QuorateError)

  const { code, outcome, message } = error as QuorateError
  return `${code}, ${outcome}: ${message}`
}

const hasCode = (code: string) => (error: QuorateError) => error.code === code

/** Two voters. Node 1 runs the new build, and node 2 the old one until `finish`. */
async function halfUpgraded<Old extends Machine, New extends Machine>(before: Old, after: New) {
  const network = new MemoryNetwork({ nodes: [1, 2] })
  const disk = new MemoryDisk()
  const options = { group: 'tally', voters: [1, 2], history: {} }
  const openSecond = <M extends Machine>(machine: M) =>
    openReplica({ ...options, machine, transport: network.node(2), storage: disk.open() })
  let second: Replica = await openSecond(before)
  const replica = await openReplica({ ...options, machine: after, transport: network.node(1) })

  return {
    replica,
    /** @param meanwhile runs while the group has no quorum, so its commands are applied after the switch */
    async finish<T>(meanwhile: () => T): Promise<T> {
      await second.close()
      await waitUntil(() => !replica.status.primary, 'the quorum is lost')

      const result = meanwhile()
      second = await openSecond(after)
      await waitUntil(() => replica.version === after.version, 'the group has switched')
      return result
    },
    [Symbol.asyncDispose]: async () => void (await Promise.all([replica.close(), second.close()])),
  }
}

test('a replica that was between two epochs at the switch reports it, too', async () => {
  const network = new MemoryNetwork({ nodes: [1, 2] })
  const disk = new MemoryDisk()
  const options = { group: 'tally', voters: [1] }
  const openVoter = (machine: Machine) =>
    openReplica({ ...options, machine, transport: network.node(1), storage: disk.open() })
  const old = await openVoter(older)
  await using away = await openReplica({ ...options, machine: newer, transport: network.node(2) })
  await away.barrier()
  const reported: unknown[] = []
  away.on('migrated', (versions) => reported.push(versions))

  network.partition([[1], [2]])
  await old.close()
  await using voter = await openVoter(newer)
  await waitUntil(() => voter.version === 2 && !away.status.primary, 'the group has switched')

  network.heal()
  await waitUntil(() => away.status.primary, 'the replica is back')
  await away.barrier()

  assert.equal(reported, [{ from: 1, to: 2 }])
})

test('without migrate, a new build serves immediately, using the schemas and commands of the running version', async () => {
  await using group = await halfUpgraded(older, newer)
  const { replica } = group
  // The version is 0 until the replica learns which one the group runs.
  assert.is(replica.version, 0)

  const early = replica.submit.add()
  const tooEarly = describeRejection(replica.submit.double())
  assert.is(await early, 1)

  const tooOld =
    /^VersionTooOld, unapplied: The command 'double' belongs to version 2 of machine 'tally', but the group runs version 1/
  assert.match(await tooEarly, tooOld)
  assert.match(await describeRejection(replica.submit.double()), tooOld)
  assert.match(await describeRejection(replica.submit.add('1' as never)), /^InvalidInput/)
  assert.equal(
    [replica.version, replica.state, await replica.read(({ value }) => value)],
    [1, { value: 1 }, 1],
  )

  // After the switch, the input of `add` defaults to 100 instead of 1.
  assert.is(await group.finish(() => replica.submit.add()), 101)
  assert.is(await replica.submit.double(), 202)

  const inputs = [...replica.history.entries()].flatMap(({ records }) =>
    records.filter(({ name }) => name === 'add'),
  )
  // The history lists the newest entry first.
  assert.equal(
    inputs.map(({ input }) => input),
    [100, 1],
  )
})

const entry = z.object({ key: z.string() })
const guardedEntry = entry.extend({ expect: z.string().default('any') })
const plain = { key: 'a' }
const guarded = { key: 'a', expect: 'WRONG' }

/**
 * Changes of a command's schema: the old one, the new one, an input that both understand, and one that needs
 * the new one.
 */
const schemaChanges: Record<string, readonly [z.ZodType, z.ZodType, unknown, unknown]> = {
  added: [entry, guardedEntry, { ...plain, expect: undefined, unknownToBoth: 1 }, guarded],
  strict: [entry.strict(), guardedEntry, plain, guarded],
  renamed: [entry.partial(), z.object({ name: z.string().optional() }), {}, { name: 'a' }],
  nested: [z.object({ entry }), z.object({ entry: guardedEntry }), { entry: plain }, { entry: guarded }],
  'in an array': [z.array(entry), z.array(guardedEntry), [plain], [...Array(1000).fill(plain), guarded]],
  'in a Map': [
    z.map(z.int(), entry),
    z.map(z.int(), guardedEntry),
    new Map([[1, plain]]),
    new Map([[1, guarded]]),
  ],
  'in a Set': [z.set(entry), z.set(guardedEntry), new Set([plain]), new Set([guarded])],
}

/** Returns two versions of a machine whose `put` returns the version that ran it. */
function definePuts(oldSchema: z.ZodType, newSchema: z.ZodType) {
  const definition = { name: 'puts', initial: () => ({}) }
  const version1 = defineMachine({
    ...definition,
    version: 1,
    inputs: { put: oldSchema },
    reducers: { put: () => 1 },
  })
  const version2 = defineMachine({
    ...definition,
    version: 2,
    previous: version1,
    inputs: { put: newSchema },
    reducers: { put: () => 2 },
  })
  return [version1, version2] as const
}

for (const [change, [oldSchema, newSchema, oldInput, newInput]] of Object.entries(schemaChanges)) {
  test(`without migrate, an input that only the new schema understands fails until the switch: ${change}`, async () => {
    await using group = await halfUpgraded(...definePuts(oldSchema, newSchema))
    const { submit } = group.replica

    // The first command is sent before the replica knows the group's version.
    assert.match(await describeRejection(submit.put(newInput)), /^VersionTooOld, unapplied/)
    assert.match(await describeRejection(submit.put(newInput)), /^VersionTooOld, unapplied/)
    assert.is(await submit.put(oldInput), 1)

    assert.is(await group.finish(() => submit.put(newInput)), 2)
  })
}

const hasKnownGuard = ({ expect }: z.output<typeof guardedEntry>) => expect !== guarded.expect

/** New schemas that reject `guarded` without naming its new field. */
const wholeObjectRules: Record<string, z.ZodType> = {
  'a rule on the object': guardedEntry.refine(hasKnownGuard),
  'a rule that blames an old field': guardedEntry.refine(hasKnownGuard, { path: ['key'] }),
  'a union': z.union([entry.strict(), entry.extend({ expect: z.int() })]),
  'a rule that throws': guardedEntry.refine((input) => hasKnownGuard(input) || assert.unreachable()),
}

for (const [rule, newSchema] of Object.entries(wholeObjectRules)) {
  test(`the old version does not ignore a new field that the new schema rejects: ${rule}`, async () => {
    await using group = await halfUpgraded(...definePuts(entry, newSchema))
    const { submit } = group.replica
    await group.replica.ready()

    assert.match(await describeRejection(submit.put(guarded)), /^VersionTooOld, unapplied/)
    assert.is(await submit.put(plain), 1)
  })
}

test('until the switch, a stricter rule for an old field does not apply', async () => {
  await using group = await halfUpgraded(...definePuts(entry, z.object({ key: z.string().min(2) })))
  await group.replica.ready()

  assert.is(await group.replica.submit.put(plain), 1)
})

test('across a migrate, each version is served only while the group runs it', async () => {
  await using group = await halfUpgraded(older, reshaped)
  const { replica } = group
  const { previous } = replica

  const seen: unknown[] = []
  previous.subscribe(
    ({ value }) => value,
    (value) => seen.push(value),
  )
  replica.changes(
    ({ values }) => values,
    ({ key, after }) => seen.push([key, after]),
  )
  const oldEvents = previous.events()
  const newEvents = replica.events()

  assert.equal([previous.state, previous.previous], [{ value: 0 }, undefined])
  assert.is(await previous.submit.add(4), 4)
  assert.is(await previous.read(({ value }) => value), 4)
  assert.match(await describeRejection(replica.submit.add({ key: 'a', by: 1 })), /^VersionTooOld, unapplied/)
  assert.match(
    await describeRejection(replica.read(() => assert.unreachable())),
    /^VersionTooOld, unapplied: This state .* if \(replica\.version === 1\) replica\.previous/,
  )
  assert.throws(() => replica.state, hasCode('VersionTooOld'))
  assert.equal([replica.hasState, previous.hasState], [false, true])

  const late: unknown[] = []
  replica.subscribe(
    ({ values }) => values.size,
    (...sizes) => late.push(sizes),
  )
  replica.changes(
    ({ values }) => values,
    ({ key, before }) => late.push([key, before]),
  )
  const { last } = replica.history
  assert.ok((await replica.admin.capture()).start.index >= last)

  const inFlight = await group.finish(() => describeRejection(previous.submit.add(5)))
  assert.match(
    inFlight,
    /^VersionTooNew, unapplied: The command 'add' belongs to version 1 .* runs version 2/,
  )

  await replica.submit.add({ key: 'a', by: 1 })
  assert.equal(
    [...(await replica.read(({ values }) => values))],
    [
      ['a', 1],
      ['old', 4],
    ],
  )

  assert.match(await describeRejection(previous.submit.add(1)), /^VersionTooNew, unapplied/)
  assert.match(
    await describeRejection(previous.read(() => assert.unreachable())),
    /^VersionTooNew, unapplied/,
  )
  assert.throws(() => previous.state, hasCode('VersionTooNew'))
  assert.equal([previous.history.at(last), replica.history.at(last)], [{ value: 4 }, undefined])
  assert.throws(() => [...replica.history.entries(last + 1)][0]?.state, hasCode('VersionTooOld'))
  assert.match(JSON.stringify([...replica.history.entries()]), '"state"')

  // The subscriptions that started without a state report the migration, and then the new key. `subscribe`
  // records [size, previous size], with the first size twice, and `changes` records [key, previous value].
  assert.equal(late, [
    [1, 1],
    ['old', undefined],
    [2, 1],
    ['a', undefined],
  ])
  assert.equal(seen, [0, 4, ['old', 4], ['a', 1]])

  await replica.close()
  for (const [stream, expected] of [
    [oldEvents, [4]],
    [newEvents, [{ key: 'a' }]],
  ] as const) {
    const events: unknown[] = []
    for await (const { event } of stream) events.push(event)
    assert.equal(events, expected)
  }
})

test('across a migrate, a whileLeading callback runs only on the state of its own version', async () => {
  await using group = await halfUpgraded(older, reshaped)
  const { replica } = group
  const terms: string[] = []

  // At first, the replica does not know the group's version.
  const tokens = new Set<number>()
  replica.whileLeading(
    ({ token }) => tokens.add(token) && terms.push(`new leads ${[...replica.state.values]}`),
  )
  await replica.previous.submit.add(4)
  await replica.previous.submit.add(0)
  assert.equal([terms, replica.status.leader], [[], null])

  replica.previous.whileLeading(async ({ signal, token }) => {
    tokens.add(token)
    terms.push(`old leads ${replica.previous.state.value}`)
    await once(signal, 'abort')
    await sleep(50)
    terms.push('old stops')
  })

  await waitUntil(() => terms.length === 1, 'the old version leads')
  await group.finish(() => {})
  await waitUntil(() => terms.length === 3, 'the new version leads')
  assert.equal(terms, ['old leads 4', 'old stops', 'new leads old,4'])
  // Each version has led with its own token.
  assert.is(tokens.size, 2)
})

test('a command rejected by the version switch does not use up its idempotency key', async () => {
  await using group = await halfUpgraded(older, reshaped)
  const { replica } = group

  await replica.ready()
  const keyed = { idempotency: { client: 'ann', key: 'order 1' } }
  assert.match(
    await group.finish(() => describeRejection(replica.previous.with(keyed).submit.add(5))),
    /^VersionTooNew/,
  )

  for (const _copy of [1, 2]) await replica.with(keyed).submit.add({ key: 'a', by: 5 })
  assert.is(replica.state.values.get('a'), 5)
})

test('a part that stays the same is served throughout, while another part migrates', async () => {
  const before = combine({ name: 'all', version: 1, parts: { same: older, changed: older } })
  const after = combine({
    name: 'all',
    version: 2,
    previous: before,
    parts: { same: older, changed: reshaped },
  })

  await using group = await halfUpgraded(before, after)
  const { replica } = group
  const same = replica.part('same')
  const changed = replica.part('changed')

  assert.is(await changed.previous.submit.add(4), 4)
  assert.is(await replica.submit['same/add'](2), 2)
  assert.is(await same.read(({ value }) => value), 2)
  assert.match(await describeRejection(replica.submit['changed/add']({ key: 'a', by: 1 })), /^VersionTooOld/)
  assert.match(await describeRejection(replica.read(() => assert.unreachable())), /^VersionTooOld/)
  assert.throws(() => replica.state, hasCode('VersionTooOld'))
  assert.equal([same.state.value, same.hasState, changed.hasState, replica.hasState], [2, true, false, false])
  assert.equal(replica.previous.state, { changed: { value: 4 }, same: { value: 2 } })

  assert.is(await group.finish(() => same.submit.add(1)), 3)
  assert.equal([same.version, changed.version, changed.state.values.get('old')], [1, 2, 4])
  assert.match(await describeRejection(replica.previous.submit['same/add'](1)), /^VersionTooNew/)
})

test('a new group starts at the newest version, and applies a command that was submitted earlier', async () => {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  await using replica = await openReplica({ machine: reshaped, group: 'tally', transport, voters: [1] })

  await replica.submit.add({ key: 'a', by: 1 })

  assert.equal([replica.version, [...replica.state.values]], [2, [['a', 1]]])
})

test('if `previous` is not what the old build runs, the replica stops, and the error names `previous`', async () => {
  const edited = defineMachine({ ...older.definition, version: 1, initial: () => ({ value: 1 }) })
  const machine = defineMachine({ ...older.definition, version: 2, previous: edited })
  const network = new MemoryNetwork({ nodes })
  const options = { group: 'tally', voters: nodes }
  const old = await Promise.all(
    [2, 3].map((nodeid) => openReplica({ ...options, machine: older, transport: network.node(nodeid) })),
  )
  const [first] = old as [Replica<typeof older>]
  const upgraded = await openReplica({ ...options, machine, transport: network.node(1) })
  const stopped = upgraded.once('stopped')

  await first.submit.add(1)
  network.reform(nodes)
  const { code, message } = (await stopped).error

  assert.is(code, 'Diverged')
  assert.match(message, /'previous' of machine 'tally' is exactly the definition that the older builds run/)
  assert.is(await first.submit.add(1), 2)

  await Promise.all([upgraded, ...old].map((replica) => replica.close()))
})

function machineWith(
  lowest: number,
  version: number,
): Machine<{ readonly value: number }, { add(by: number): number }> {
  const previous = lowest < version ? machineWith(lowest, version - 1) : undefined
  return defineMachine({ ...older.definition, version, previous })
}

for (const hasDisk of [false, true]) {
  test(`later builds need not support the group's first version, ${hasDisk ? 'with' : 'without'} disks`, async () => {
    const network = new MemoryNetwork({ nodes })
    const disks = nodes.map(() => new MemoryDisk())
    const open = async (nodeid: number, lowest: number, highest: number) => {
      const replica = await openReplica({
        machine: machineWith(lowest, highest),
        group: 'tally',
        transport: network.node(nodeid),
        voters: nodes,
        ...(hasDisk && { storage: disks[nodeid - 1]?.open() }),
      })
      return replica
    }

    const replicas = await Promise.all(nodes.map((nodeid) => open(nodeid, 1, 1)))
    const [first] = replicas as [(typeof replicas)[0]]

    await first.submit.add(1)

    for (const [lowest, highest] of [
      [1, 2],
      [2, 3],
    ] as const) {
      for (const [index, nodeid] of nodes.entries()) {
        await replicas[index]?.close()
        const replica = await open(nodeid, lowest, highest)
        replicas[index] = replica
        await replica.ready()
        await replica.submit.add(1)
      }
    }

    const [upgraded] = replicas as [(typeof replicas)[0]]
    await waitUntil(() => upgraded.status.versions.machine === 3, 'all run version 3')

    // One command at the start, and one after each of the six restarts.
    assert.is(await upgraded.read(({ value }) => value), 7)

    await Promise.all(replicas.map((replica) => replica.close()))
  })
}

test('a group keeps its version while the state cannot be migrated, and a warning gives the reason', async () => {
  const strict = defineMachine({
    ...older.definition,
    version: 2,
    previous: older,
    migrate({ value }) {
      if (value < 0) throw new RangeError('a negative value')
      return { value }
    },
  })

  const network = new MemoryNetwork({ nodes: [1] })
  const disk = new MemoryDisk()
  const options = { group: 'tally', voters: [1] }
  const open = <M extends Machine>(machine: M) =>
    openReplica({ ...options, machine, transport: network.node(1), storage: disk.open() })
  const old = await open(older)
  await old.submit.add(-1)
  await old.close()

  const blocked = await open(strict)
  const warning = await blocked.once('warning')
  assert.ok(warning.notice === 'machine-failed')
  assert.is(warning.phase, 'migration')
  assert.match(warning.text, /The state cannot be migrated: a negative value. The group keeps its version/)
  assert.is(await blocked.previous.submit.add(2), 1)
  assert.is(blocked.status.versions.machine, 1)

  await blocked.close()
  const migrated = await open(strict)
  await migrated.ready()
  assert.is(migrated.status.versions.machine, 2)

  await migrated.close()
})

test('a rolling upgrade migrates once on each replica, and no command comes between the trial and the switch', async () => {
  let migrations = 0
  const picky = defineMachine({
    ...older.definition,
    version: 2,
    previous: older,
    migrate({ value }) {
      migrations += 1
      if (value < 0) throw new RangeError('a negative value')
      return { value }
    },
  })

  const network = new MemoryNetwork({ nodes })
  const open = <M extends Machine>(machine: M, nodeid: number) =>
    openReplica({ machine, group: 'tally', voters: nodes, transport: network.node(nodeid) })
  const [first, second, old] = await Promise.all([open(picky, 1), open(picky, 2), open(older, 3)])

  await first.previous.submit.add(1)
  await old.close()
  await first.previous.submit.add(1)
  assert.is(migrations, 0)

  // Submit this command during the trial. If it were applied before the switch, the value would be negative,
  // and the state could no longer be migrated.
  const late = second.once('busy').then(() => describeRejection(second.previous.submit.add(-10)))
  const third = await open(picky, 3)
  assert.match(await late, /^VersionTooNew, unapplied/)
  assert.is(await second.submit.add(-10), -8)

  const replicas = [first, second, third]
  await waitUntil(() => replicas.every(({ state }) => state.value === -8), 'all have applied the command')
  assert.equal([migrations, replicas.map(({ version }) => version)], [3, [2, 2, 2]])

  await Promise.all(replicas.map((replica) => replica.close()))
})

test('a faulty migrate is reported on the first upgraded node', async () => {
  const faulty = defineMachine({
    ...older.definition,
    version: 2,
    previous: older,
    migrate: () => JSON.parse('{'),
  })

  const network = new MemoryNetwork({ nodes: [1, 2] })
  const disk = new MemoryDisk()
  const options = { group: 'tally', voters: [1, 2] }
  const open = <M extends Machine>(machine: M) =>
    openReplica({ ...options, machine, transport: network.node(1), storage: disk.open() })
  await using second = await openReplica({ ...options, machine: older, transport: network.node(2) })
  const old = await open(older)

  await old.submit.add(1)
  await old.close()
  await using upgraded = await open(faulty)

  assert.is((await upgraded.once('warning')).notice, 'machine-failed')
  assert.is(await second.submit.add(1), 2)
})

test('ready() resolves if a hold arrives while it waits for the switch', async () => {
  let isHeld = false
  const participation = new Participation({
    clock: systemClock,
    timeouts: () => ({ noQuorumMs: 60_000 }),
    fetched: () => ({ bytes: 0, donor: null }),
    self: () => ({ nodeid: 1, pid: 1 }),
    installedBallot: () => undefined,
    isRetired: () => false,
    isTransitional: () => !isHeld,
    publish() {},
    onQuorumLost() {},
    onPrimary() {},
  })

  const ready = participation.waitUntilReady({ deadlineMs: 1 })
  participation.handleNotice({ notice: 'adopted', base: 0 } as Notice)
  participation.handleApplied(1)
  isHeld = true
  participation.handleApplied(2)

  await ready
})

test.run()
