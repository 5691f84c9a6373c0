// Combined machines, on replicas in this process.

import { test } from 'uvu'
import { equal, is, ok, throws, unreachable } from 'uvu/assert'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import { openReplica } from '../../replica/open/open-replica.ts'
import type { Warning } from '../../replica/reports/warnings.ts'
import type { EffectOutcome } from '../effects/effects.ts'
import { incarnation, process, view } from '../machine.test-support.ts'
import { ReplicatedState } from '../state/replicated-state.ts'
import { Table } from '../tables/table.ts'
import { combine, type Parts } from './combine.ts'
import { defineMachine } from './define-machine.ts'
import type { Machine } from './machine.ts'

const counter = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ value: 0, members: 0 }),
  timers: {
    reset(state) {
      state.value = 0
    },
  },
  reducers: {
    add(state, by: number, { emit, schedule }) {
      if (by > 100) throw new Error('a bug')
      state.value += by
      emit({ added: by })
      if (by === 7) schedule('soon', { afterMs: 1 }, 'reset')
      if (by === 8) schedule('late', { afterMs: 60_000 }, 'reset')
      return state.value
    },
  },
  onMembership(state, { members }) {
    state.members = members.length
  },
})

const jobs = defineMachine({
  name: 'jobs',
  version: 1,
  initial: () => ({ done: new Table<string>() }),
  effects: {
    run: {
      done(state, job: string, outcome: EffectOutcome<string>) {
        state.done.set(job, outcome.status === 'done' ? outcome.result : outcome.status)
      },
    },
  },
  reducers: { start: (_state, job: string, { start }) => start(job, 'run', job) },
  onMembership() {
    throw new Error('a bug of the jobs')
  },
})

const newJobs = defineMachine({
  ...jobs.definition,
  version: 2,
  previous: jobs,
  initial: () => ({ done: new Table<string>(), isMigrated: false }),
  migrate: (old) => ({ ...old, isMigrated: true }),
})

const first = combine({ name: 'all', version: 1, parts: { counter } })
const second = combine({ name: 'all', version: 2, previous: first, parts: { counter, jobs } })
const third = combine({ name: 'all', version: 3, previous: second, parts: { counter, jobs: newJobs } })

const options = () => ({ group: 'all', transport: new MemoryNetwork({ nodes: [1] }).node(1), voters: [1] })

test('each part has its own state, commands, timers, effects and events', async () => {
  const machine = combine({
    name: 'all',
    version: 1,
    parts: { counter, jobs },
  })
  const replica = await openReplica({ machine, ...options() })
  const warnings: Warning[] = []
  replica.on('warning', (warning) => warnings.push(warning))
  const counterPart = replica.part('counter')
  const jobsPart = replica.part('jobs')
  const events = counterPart.events()

  is(await counterPart.submit.add(2), 2)
  is(await replica.submit['counter/add'](1), 3)
  equal((await events.next()).value?.event, { added: 2 })
  is(await counterPart.read(({ value }) => value), 3)

  // The onMembership of `jobs` threw an error. That did not undo the change of `counter`.
  is(counterPart.state.members, 1)
  const failures = warnings.flatMap((warning) => (warning.notice === 'machine-failed' ? warning.name : []))
  equal(failures, ['jobs/onMembership'])
  equal(replica.state.counter, counterPart.state)

  const changed = new Promise((resolve) => jobsPart.changes((state) => state.done, resolve))
  jobsPart.perform({ run: (job) => `${job} is done` })
  ok(await jobsPart.submit.start('a'))
  await changed
  equal([...jobsPart.state.done], [['a', 'a is done']])

  // Adding 8 schedules the timer 'late', which stays pending.
  await counterPart.submit.add(8)
  const [timer] = [...counterPart.admin.timers()]
  is(timer?.key, 'late')
  equal(counterPart.timesOf('late'), [timer?.dueMs])
  equal([...jobsPart.admin.timers()], [])

  // Adding 7 schedules the timer 'soon', which resets the counter.
  await counterPart.submit.add(7)
  await new Promise<void>((resolve) =>
    counterPart.subscribe(
      ({ value }) => value === 0,
      (isReset) => isReset && resolve(),
    ),
  )

  // Another part's command and an unknown part are both rejected.
  throws(
    () => (counterPart.submit as unknown as Record<string, unknown>)['start'],
    /no command 'counter\/start'/,
  )
  throws(() => replica.part('store' as never), /there is no part store/)

  await replica.close()
})

test('a group adopts a new part and a new version of a part, and keeps the state of the other parts', async () => {
  const disk = new MemoryDisk()
  const before = await openReplica({ machine: first, ...options(), storage: disk.open() })
  await before.part('counter').submit.add(5)
  await before.close()

  const after = await openReplica({ machine: third, ...options(), storage: disk.open() })

  // The group adopts the new version with the first view.
  await after.ready()
  await after.part('jobs').submit.start('a')

  is(after.part('counter').state.value, 5)
  ok(after.state.jobs.isMigrated)
  ok(after.state.jobs.done instanceof Table)

  await after.close()
})

test('readers see the initial state of a part that the group does not have yet', async () => {
  const network = new MemoryNetwork({ nodes: [1, 2] })
  const open = <M extends Machine>(machine: M, nodeid: number) =>
    openReplica({ machine, group: 'all', transport: network.node(nodeid), voters: [1, 2], history: {} })

  const old = await open(first, 2)
  const upgraded = await open(second, 1)
  const jobsPart = upgraded.part('jobs')

  // These selectors run again after each entry. If one threw, the uncaught exception would kill the process.
  jobsPart.subscribe(
    ({ done }) => done.size,
    (size) => is(size, 0),
  )
  jobsPart.changes(
    ({ done }) => done,
    () => unreachable(),
  )
  await upgraded.part('counter').submit.add(1)

  // A part that the group does not have yet reports version 0.
  equal([upgraded.version, jobsPart.version, upgraded.part('counter').version], [1, 0, 1])
  equal([upgraded.state.counter.value, upgraded.state.jobs.done.size], [1, 0])
  // The getter returns the same object each time.
  is(upgraded.state, upgraded.state)
  is(await jobsPart.read(({ done }) => done.size), 0)
  is(jobsPart.history.at(jobsPart.history.last)?.done.size, 0)
  // Invalid calls on such a part are still rejected.
  throws(() => jobsPart.perform(null as never), /pass an object with a function/)
  throws(() => jobsPart.part('counter' as never), /only a machine made by combine has parts/)

  await Promise.all([old.close(), upgraded.close()])
})

/** Returns the state of a group that ran these versions, one after the other. */
function runVersions<State>(machine: Machine<State>, versions: readonly number[]): ReplicatedState<State> {
  const replica = new ReplicatedState(machine)
  versions.forEach((version, index) => {
    replica.apply(index + 1, view({ participants: [process(1)], version }), incarnation(1))
  })
  return replica
}

test('the states that a part returns from `initial` and `migrate` are copied', () => {
  const shared = { bytes: Buffer.from('a'), list: [1] }
  const notes = defineMachine({ name: 'notes', version: 1, initial: () => shared, reducers: {} })
  const newNotes = defineMachine({ ...notes.definition, version: 2, previous: notes, migrate: () => shared })
  const previous = combine({ name: 'all', version: 2, previous: first, parts: { counter, notes } })
  const machine = combine({ name: 'all', version: 3, previous, parts: { counter, notes: newNotes } })

  for (const versions of [[1, 2], [2, 3], [3]]) {
    equal(runVersions(machine, versions).state.notes, { bytes: new Uint8Array([97]), list: [1] })
  }
  is(Object.isFrozen(shared.list), false)
})

test('replicas have equal states even if their builds list the parts in different orders', () => {
  const defineRandomMachine = (name: string) =>
    defineMachine({
      name,
      version: 1,
      initial: () => ({ drawn: 0 }),
      reducers: {},
      onMembership(state, _, { random, revision }) {
        state.drawn = random() + revision
      },
    })

  const a = defineRandomMachine('a')
  const b = defineRandomMachine('b')

  const [one, other] = [
    { a, b },
    { b, a },
  ].map((parts) => runVersions(combine({ name: 'all', version: 1, parts }), [1, 1]))

  equal(one?.state, other?.state)
  is(one?.digest(), other?.digest())
})

test('parts that are incompatible with the previous version are rejected', () => {
  const assertRejected = (previous: Machine, parts: Parts, message: RegExp) =>
    throws(
      () => combine({ name: 'all', version: previous.version + 1, previous, parts }),
      ({ message: actual }: Error) => message.test(actual),
    )

  assertRejected(second, { counter }, /the part 'jobs' of previous is missing/)
  assertRejected(
    third,
    { counter, jobs },
    /'jobs' must be version 2 of machine 'jobs'.*got version 1 of 'jobs'/,
  )
  assertRejected(second, { counter, jobs: counter }, /got version 1 of 'counter'/)

  const unrelated = defineMachine({ ...jobs.definition, version: 2 })
  assertRejected(second, { counter, jobs: unrelated }, /or have that version as its own previous/)
  assertRejected({ ...counter, name: 'all' }, { counter }, /previous must be a machine made by combine/)
})

test('parts that cannot be combined are rejected', () => {
  const assertRejected = (parts: object, message: RegExp) =>
    throws(
      () => combine({ name: 'all', version: 1, parts: parts as { a: Machine } }),
      ({ message: actual }: Error) => message.test(actual),
    )

  throws(
    () => combine({ name: 'all', version: 1, parts: { counter }, limits: {} } as never),
    /there is no option limits/,
  )

  assertRejected({ constructor: counter }, /a part cannot have the name 'constructor'/)
  assertRejected({ a: {} }, /'a' must be a machine made by defineMachine/)

  const combined = combine({ name: 'some', version: 1, parts: { counter } })
  assertRejected({ a: combined }, /'a' is a combined machine. Name its parts here instead/)
})

test.run()
