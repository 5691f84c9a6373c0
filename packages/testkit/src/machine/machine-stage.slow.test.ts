// Tests that a machine on a `MachineStage` behaves as on a replica.

import { defineMachine, type EffectOutcome, QuorateError, Rejection } from '@quorate/core'
import { suite } from 'uvu'
import { equal, is, throws } from 'uvu/assert'
import { MachineStage } from './machine-stage.ts'

const test = suite('machine on a stage')

const leases = defineMachine({
  name: 'leases',
  version: 1,
  initial: () => ({ holders: {} as Record<string, number>, left: [] as string[] }),
  timers: {
    release(state, name: string, { now, emit }) {
      delete state.holders[name]
      emit({ released: name, now })
    },
  },
  reducers: {
    acquire(state, input: { name: string; forMs: number }, { now, schedule, emit, origin }) {
      // This write precedes the rejection, so that a test can check that it is undone.
      state.holders['touched'] = 0
      if (input.name in state.holders) throw new Rejection('held', 'It is held', input.name)
      delete state.holders['touched']
      state.holders[input.name] = origin?.nodeid ?? 0
      schedule(input.name, { afterMs: input.forMs }, 'release', input.name)
      emit({ acquired: input.name })
      return now
    },
    clock: () => Date.now(),
  },
  onMembership(state, { left }) {
    for (const { nodeid, reason } of left) state.left.push(`${nodeid} ${reason}`)
  },
})

test('commands are applied immediately, and have the submitting node as their origin', () => {
  const stage = new MachineStage(leases, { nodeids: [1, 2], startMs: 5000 })

  is(stage.submit.acquire({ name: 'a', forMs: 10 }), 5000)

  stage.from(2).acquire({ name: 'b', forMs: 10 })
  equal(stage.state.holders, { a: 1, b: 2 })
  equal(stage.takeEvents(), [{ acquired: 'a' }, { acquired: 'b' }])
})

test('the changes of a rejected command are undone, and the rejection is thrown', () => {
  const stage = new MachineStage(leases)
  stage.submit.acquire({ name: 'a', forMs: 10 })

  throws(
    () => stage.submit.acquire({ name: 'a', forMs: 10 }),
    (error: unknown) => error instanceof Rejection && error.code === 'held' && error.data === 'a',
  )
  equal(stage.state.holders, { a: 1 })
})

test('advance runs each timer at its own time', () => {
  const stage = new MachineStage(leases, { startMs: 1000 })
  stage.submit.acquire({ name: 'a', forMs: 30 })
  stage.submit.acquire({ name: 'b', forMs: 20 })
  stage.takeEvents()

  stage.advance(19)
  equal(stage.takeEvents(), [])

  stage.advance(100)
  equal(stage.takeEvents(), [
    { released: 'b', now: 1020 },
    { released: 'a', now: 1030 },
  ])
  is(stage.nowMs, 1119)
})

test('a cron timer that throws fires again, and other timers in the same entry keep their events', () => {
  const machine = defineMachine({
    name: 'failing',
    version: 1,
    initial: () => ({}),
    timers: {
      crash() {
        throw new Error('a bug')
      },
      ring: (_state, _input, { emit }) => emit('rang'),
    },
    reducers: {
      begin(_state, _input, { schedule }) {
        schedule('crash', { cron: '* * * * *' }, 'crash')
        schedule('ring', { cron: '* * * * *' }, 'ring')
      },
    },
  })

  const stage = new MachineStage(machine)
  stage.submit.begin()

  for (let minute = 1; minute <= 10; minute++) {
    throws(() => stage.advance(60_000), /a bug/)
    equal(stage.takeEvents(), ['rang'], `minute ${minute}`)
  }
})

test('a timer that endlessly reschedules itself without a delay is an error', () => {
  const machine = defineMachine({
    name: 'busy',
    version: 1,
    initial: () => ({}),
    timers: { again: (_state, _input, { schedule }) => schedule('again', { afterMs: 0 }, 'again') },
    reducers: { begin: (_state, _input, { schedule }) => schedule('again', { afterMs: 0 }, 'again') },
  })

  const stage = new MachineStage(machine)
  stage.submit.begin()

  throws(() => stage.advance(1), /schedules itself with \{ afterMs: 0 \} without end/)
})

test('a test chooses the outcome of an effect', () => {
  const machine = defineMachine({
    name: 'jobs',
    version: 1,
    initial: () => ({ codes: {} as Record<string, number | string> }),
    effects: {
      run: {
        done(state, job: string, outcome: EffectOutcome<number>) {
          state.codes[job] = outcome.status === 'done' ? outcome.result : outcome.status
        },
      },
    },
    reducers: { run: (_state, job: string, { start }) => start(job, 'run', job) },
  })

  const stage = new MachineStage(machine)
  for (const job of ['a', 'b', 'c']) stage.submit.run(job)

  stage.endEffect('b', { status: 'done', result: 5 })
  stage.advance(1_000_000)
  stage.endEffect('a', { status: 'lost' })

  equal([stage.state.codes, stage.effects], [{ b: 5, a: 'lost' }, ['c']])
  throws(() => stage.endEffect('a', { status: 'lost' }), /No effect with the key 'a'/)
})

test('`upgrade` migrates the state to the next version', () => {
  const machine = defineMachine({
    name: 'growing',
    version: 2,
    previous: defineMachine({
      name: 'growing',
      version: 1,
      initial: () => ({ names: ['a'] }),
      reducers: { add: ({ names }, name: string) => names.push(name) },
    }),
    initial: () => ({ names: ['new'], count: 1 }),
    migrate: ({ names }) => ({ names, count: names.length }),
    reducers: { clear: (state) => state.names.splice(0) },
  })

  const stage = new MachineStage(machine, { version: 1 })
  stage.previous.submit.add('b')
  equal(stage.previous.state, { names: ['a', 'b'] })
  throws(() => stage.submit.clear(), /the group runs version 1/)

  stage.upgrade()
  equal(stage.state, { names: ['a', 'b'], count: 2 })
})

test('members that have left are reported to onMembership, and cannot submit', () => {
  const stage = new MachineStage(leases, { nodeids: [1, 2, 3] })

  stage.setMembers([1, 3])
  equal(stage.state.left, ['2 node-lost'])

  stage.advance(3_600_000)
  stage.setMembers([1, 3])
  throws(() => stage.from(2).clock(), /Node 2 is not a member/)

  stage.setMembers([1], 'left')
  equal(stage.state.left, ['2 node-lost', '3 left'])
})

test('the determinism guard is on', () => {
  throws(
    () => new MachineStage(leases).submit.clock(),
    (error: unknown) => error instanceof QuorateError && error.code === 'CommandFailed',
  )
})

test('equal commands give equal digests, and different commands different ones', () => {
  const digests = [5, 5, 6].map((forMs) => {
    const stage = new MachineStage(leases)
    stage.submit.acquire({ name: 'a', forMs })
    return stage.digest()
  })

  is(digests[0], digests[1])
  is(digests[0] === digests[2], false)
})

test('timers fire late if they are due while the group has no quorum', () => {
  const stage = new MachineStage(leases, { startMs: 5000 })
  stage.submit.acquire({ name: 'a', forMs: 10 })
  stage.takeEvents()

  stage.loseQuorum(1000)
  equal(stage.takeEvents(), [])

  stage.advance(0)
  equal(stage.takeEvents(), [{ released: 'a', now: 6000 }])
})

test('the time of day follows the clocks of the nodes, and cluster time does not', () => {
  const clock = defineMachine({
    name: 'clock',
    version: 1,
    initial: () => ({ rang: false }),
    timers: {
      ring(state) {
        state.rang = true
      },
    },
    reducers: {
      wake: (_state, at: number, { schedule }) => schedule('alarm', { at }, 'ring'),
      times: (_state, _input: null, { now, timeOfDay }) => [now, timeOfDay],
    },
  })

  const stage = new MachineStage(clock, { startMs: 5000 })
  stage.submit.wake(65_000)
  stage.setClocks(60_000)

  is(stage.state.rang, true)
  equal(stage.submit.times(null), [5000, 65_000])
})

test.run()
