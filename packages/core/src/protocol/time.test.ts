// Cluster time (R11.2, R11.3, R11.6, R11.8, R11.9, R11.13, R11.14).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { noBallot } from '../model/ballot.ts'
import type { Chain } from '../model/entry.ts'
import type { ReplicaLimits } from '../model/limits-and-timeouts.ts'
import { encodeBody } from '../wire/entry-bytes.ts'
import type { Message } from '../wire/messages.ts'
import { Ensemble, type Protocol } from './ensemble.test-support.ts'
import { meet, pair } from './round/votequorum.test-support.ts'
import { testRule } from './test-rule.test-support.ts'
import { estimateTime, leapMsMax } from './time.ts'

const test = suite('cluster time')

const hourMs = 3_600_000

/** Time of all wall clocks at the start of a test. */
const startMs = 1000

const running = (limits: Partial<ReplicaLimits> = {}): Ensemble =>
  Ensemble.running({ voters: [1, 2, 3], limits }, 1, 2, 3)

const timeAt = (ensemble: Ensemble, id: number): number => {
  const { state } = ensemble.actor(id)
  state.nowMs = ensemble.now
  return estimateTime(state)
}

/** How far cluster time at a member is ahead of the time that has really passed. */
const gainedMs = (ensemble: Ensemble, id: number): number => timeAt(ensemble, id) - ensemble.now - startMs

function setWall(ensemble: Ensemble, id: number, offsetMs: number): void {
  ensemble.input(id, { type: 'wall', offsetMs })
}

/** Lets time pass in steps of a second. If `busy` is given, that node submits a command each second. */
function passSeconds(ensemble: Ensemble, seconds: number, busy: number | null = null): void {
  for (let i = 0; i < seconds; i++) {
    ensemble.pass(1000)
    if (busy !== null) ensemble.submit(busy, 'word')
    ensemble.deliver()
  }
}

function assertNear(actual: number, expected: number): void {
  assert.ok(Math.abs(actual - expected) <= 1, `expected ${expected}, got ${actual}`)
}

test('setting a wall clock forward or back does not change cluster time', () => {
  const ensemble = running()

  for (const offsetMs of [startMs + hourMs, startMs - hourMs]) {
    for (const id of [1, 2, 3]) {
      setWall(ensemble, id, offsetMs)
      passSeconds(ensemble, 10, id)
      for (const nodeid of [1, 2, 3]) assertNear(gainedMs(ensemble, nodeid), 0)
    }
  }
})

// Bootstrap and restarts

/** A new group whose nodes 1, 2 and so on have these wall clocks. */
function groupWithWallClocks(...wallMs: readonly number[]): Ensemble {
  const voters = wallMs.map((_, index) => index + 1)
  const ensemble = Ensemble.started({ voters }, ...voters)
  for (const id of voters) setWall(ensemble, id, wallMs[id - 1] as number)
  ensemble.view(voters)
  ensemble.deliver()
  return ensemble
}

const trueTimeMs = Date.UTC(2026, 0)
const oldMs = Date.UTC(2015, 0)

test('cluster time starts from the wall clocks at bootstrap', () => {
  assert.is(timeAt(groupWithWallClocks(5000, 5000, 5000), 2), 5000)
})

for (const wrongMs of [0, oldMs, Date.UTC(2036, 0), 2 ** 60]) {
  for (const wrongId of [1, 2, 3]) {
    test(`a wrong wall clock on node ${wrongId} has no effect at bootstrap (${wrongMs} ms since 1970)`, () => {
      const wallClocks = [trueTimeMs, trueTimeMs, trueTimeMs].with(wrongId - 1, wrongMs)

      const ensemble = groupWithWallClocks(...wallClocks)

      for (const id of [1, 2, 3]) assert.is(timeAt(ensemble, id), trueTimeMs)
    })
  }
}

test('cluster time starts from the earlier of two wall clocks', () => {
  for (const wallClocks of [
    [oldMs, trueTimeMs],
    [trueTimeMs, oldMs],
  ]) {
    assert.is(timeAt(groupWithWallClocks(...wallClocks), 1), oldMs)
  }
})

test('a coordinator that lost its store does not set cluster time by its wall clock', () => {
  const ensemble = running()

  ensemble.crash(1)
  ensemble.view([2, 3])
  ensemble.deliver()

  ensemble.start(1, { wallOffsetMs: hourMs })
  ensemble.view([1, 2, 3])
  ensemble.deliver()

  assert.is(ensemble.actor(2).state.epoch.ballot.nodeid, 1)
  assertNear(gainedMs(ensemble, 2), 0)
})

test('a replica that restarts from a snapshot does not set cluster time by its wall clock', () => {
  const ensemble = running({ retainedEntriesMax: 1 })

  ensemble.crash(3)
  ensemble.view([1, 2])
  passSeconds(ensemble, 10, 1)

  ensemble.start(3)
  ensemble.view([1, 2, 3])
  ensemble.deliver()
  ensemble.start(3, { wallOffsetMs: hourMs }, ensemble.crash(3))
  assert.ok(ensemble.actor(3).state.log.start > 1)

  ensemble.view([1, 2, 3])
  ensemble.deliver()
  ensemble.submit(3, 'word')
  ensemble.deliver()
  assertNear(gainedMs(ensemble, 1), 0)
})

test("a coordinator that restarts with its disk adopts the other members' cluster time", () => {
  const ensemble = running()
  const disk = ensemble.crash(1)

  ensemble.view([2, 3])
  ensemble.pass(60_000)

  ensemble.start(1, {}, disk)
  ensemble.view([1, 2, 3])
  ensemble.deliver()

  assert.is(ensemble.actor(2).state.epoch.ballot.nodeid, 1)
  assertNear(gainedMs(ensemble, 1), 0)
})

test('a member that kept running alone does not advance cluster time when it rejoins', () => {
  const ensemble = running()
  const disks = [1, 2].map((id) => ensemble.crash(id))

  ensemble.view([3])
  ensemble.pass(60_000)

  // The wall clocks of nodes 1 and 2 were stopped during this minute.
  for (const [index, disk] of disks.entries()) {
    ensemble.start(1 + index, { wallOffsetMs: startMs - 60_000 }, disk)
  }

  ensemble.view([1, 2], [3])
  ensemble.pass(5000)
  const behindMs = gainedMs(ensemble, 1)
  assert.ok(behindMs < -59_000)

  ensemble.view([1, 2, 3])
  ensemble.deliver()
  ensemble.submit(3, 'word')
  ensemble.deliver()
  for (const id of [1, 2, 3]) assertNear(gainedMs(ensemble, id), behindMs)
})

for (const { wrong, expected } of [
  { wrong: {}, expected: 0 },
  { wrong: { 1: hourMs }, expected: 0 },
  { wrong: { 1: hourMs, 3: -hourMs }, expected: 0 },
  // This clock was reset to the distant past.
  { wrong: { 1: -(2 ** 40) }, expected: 0 },
  { wrong: { 1: -hourMs, 2: -hourMs }, expected: -hourMs },
] as const) {
  test(`after all members were down for ten hours, the median wall clock determines cluster time (errors in ms by node: ${JSON.stringify(wrong)})`, () => {
    const ensemble = running()

    ensemble.pass(1000)
    const disks = [1, 2, 3].map((id) => ensemble.crash(id))
    ensemble.pass(10 * hourMs)

    for (const [index, disk] of disks.entries()) {
      const id = (index + 1) as 1 | 2 | 3
      const errorMs: number = (wrong as Record<number, number>)[id] ?? 0
      ensemble.start(id, { wallOffsetMs: startMs + errorMs }, disk)
    }

    ensemble.view([1, 2, 3])
    ensemble.deliver()

    for (const id of [1, 2, 3]) assertNear(gainedMs(ensemble, id), expected)
  })
}

test('one wrong wall clock has no effect after a restart of all members, even if its node had not adopted an epoch yet', () => {
  const ensemble = running({ chunkBytesMax: 60 })

  ensemble.restartBlank(3)
  ensemble.view([1, 2])
  for (let i = 0; i < 10; i++) {
    ensemble.submit(1, 'word')
    ensemble.deliver()
  }

  ensemble.view([1, 2, 3])
  ensemble.deliverUntil(({ type }) => type === 'entries')
  ensemble.deliver(1)
  const { blank, commit } = ensemble.actor(3).state
  assert.ok(blank && commit > 0)

  const disks = [1, 2, 3].map((id) => ensemble.crash(id))
  ensemble.pass(10 * hourMs)
  for (const [index, disk] of disks.entries()) {
    ensemble.start(index + 1, { wallOffsetMs: index === 2 ? startMs - hourMs : startMs }, disk)
  }

  ensemble.view([1, 2, 3])
  ensemble.deliver()
  for (const id of [1, 2, 3]) assertNear(gainedMs(ensemble, id), 0)
})

test("a restarted member's wall clock does not advance cluster time while others keep running, even if only the restarted one knows the newest epoch", () => {
  const ensemble = running()

  ensemble.pass(1000)

  // Only node 1 receives the INSTALL of a new epoch, and then crashes.
  ensemble.lose = (to, _, { type }) => to !== 1 && type === 'install'
  ensemble.view([1, 2, 3])
  ensemble.deliver()

  const disk = ensemble.crash(1)
  ensemble.lose = () => false
  ensemble.start(1, { wallOffsetMs: startMs + hourMs }, disk)
  ensemble.view([1, 2, 3])
  ensemble.deliver()

  for (const id of [1, 2, 3]) assertNear(gainedMs(ensemble, id), 0)
})

test('setting all wall clocks forward before a restart of all members does not change cluster time', () => {
  const ensemble = running()

  ensemble.pass(1000)
  for (const id of [1, 2, 3]) setWall(ensemble, id, startMs + 2 * hourMs)
  const disks = [1, 2, 3].map((id) => ensemble.crash(id))
  for (const [index, disk] of disks.entries()) {
    ensemble.start(index + 1, { wallOffsetMs: startMs + 2 * hourMs }, disk)
  }

  ensemble.view([1, 2, 3])
  ensemble.deliver()

  assertNear(gainedMs(ensemble, 1), 0)
})

// Clocks that leap, idle groups and late messages

/** Cluster time of a node's machine. */
const machineMs = (ensemble: Ensemble, id: number): number =>
  JSON.parse(new TextDecoder().decode(ensemble.actor(id).machine.snapshot())).timeMs

/**
 * Lets `holder` take a lease, and `other` submit a command a second later. Returns how far cluster time
 * has run ahead meanwhile.
 */
function jumpMs(ensemble: Ensemble, holder: number, other: number): number {
  ensemble.submit(holder, 'lease')
  ensemble.deliver()

  assert.ok(ensemble.words(holder).endsWith('lease'))

  const grantedMs = machineMs(ensemble, holder)
  const atMs = ensemble.now
  ensemble.pass(1000)
  ensemble.submit(other, 'word')
  ensemble.deliver()
  return machineMs(ensemble, holder) - grantedMs - (ensemble.now - atMs)
}

const participants = [1, 2, 3, 4]
const withLearner = (protocol?: Protocol): Ensemble =>
  Ensemble.running({ voters: [1, 2, 3], protocol }, ...participants)

/** Lets a participant propose a TICK with a time that is `aheadMs` ahead of its estimate. */
function proposeAhead(ensemble: Ensemble, from: number, aheadMs: number): void {
  // 2 ** 42 is the latest time that can be encoded.
  const body = { type: 'tick', timeMs: Math.min(2 ** 42, timeAt(ensemble, from) + aheadMs) } as const
  const { ballot } = ensemble.actor(from).state.epoch
  const message = { type: 'propose', ballot, body, payload: encodeBody(body) } as const
  for (const id of participants) ensemble.inject(id, from, message)
  ensemble.deliver()
}

for (const from of [2, 4]) {
  for (const aheadMs of [400_000, 2 ** 42]) {
    testRule(
      test,
      `a TICK from ${from === 4 ? 'a learner' : 'a voter'} is dropped if its time is ${aheadMs} ms ahead`,
      'time-leaps',
      (protocol) => {
        const ensemble = withLearner(protocol)

        proposeAhead(ensemble, from, aheadMs)
        for (const submitter of participants) {
          ensemble.submit(submitter, 'word')
          ensemble.deliver()
        }

        for (const id of participants) {
          assert.is(ensemble.words(id), 'word word word word')
          assertNear(machineMs(ensemble, id), ensemble.now + startMs)
        }
      },
    )
  }
}

for (const submitter of participants) {
  test(`the first command of node ${submitter} after an idle hour has the correct time`, () => {
    const ensemble = withLearner()

    ensemble.pass(hourMs)
    ensemble.takeTranscript()
    ensemble.submit(submitter, 'word')
    ensemble.deliver()
    assertNear(machineMs(ensemble, 1), ensemble.now + startMs)
    assert.is(ensemble.takeTranscript().filter((line) => line.endsWith('probe')).length, 1)

    ensemble.submit(submitter, 'next')
    ensemble.deliver()
    assert.not(ensemble.takeTranscript().some((line) => line.endsWith('probe')))
  })
}

test('a timer fires on time after an idle hour', () => {
  const ensemble = withLearner()

  for (const id of participants) {
    Object.assign(ensemble.actor(id).state.clocks, { nextTimerMs: startMs + hourMs })
  }
  ensemble.pass(hourMs - 1)
  assert.is(ensemble.actor(1).state.commit, 1)

  ensemble.pass(2)
  assert.is(ensemble.actor(1).state.commit, 2)
  assertNear(machineMs(ensemble, 1), ensemble.now + startMs)
})

for (const id of participants) {
  test(`commands of node ${id} have the correct time after its monotonic clock has leapt by a year`, () => {
    const ensemble = withLearner()

    ensemble.pass(hourMs)
    const { state } = ensemble.actor(id)
    Object.assign(state.clocks, {
      clusterOffsetMs: (state.clocks.clusterOffsetMs as number) + 365 * 24 * hourMs,
    })
    ensemble.submit(id, 'word')
    ensemble.deliver()

    assert.is(ensemble.words(1), 'word')
    assertNear(machineMs(ensemble, 1), ensemble.now + startMs)
    assertNear(timeAt(ensemble, id), ensemble.now + startMs)
  })
}

test('PROBEs do not repeat endlessly if a clock has leapt half a millisecond further than R11.9 allows', () => {
  const ensemble = withLearner()
  const { state } = ensemble.actor(2)

  Object.assign(state.clocks, { clusterOffsetMs: (state.clocks.clusterOffsetMs as number) + leapMsMax + 0.5 })
  ensemble.submit(2, 'word')
  ensemble.deliver(1_000)

  assert.is(ensemble.words(1), 'word')
})

test('an epoch starts with the correct time although one monotonic clock has leapt by a year', () => {
  for (const id of participants) {
    const ensemble = withLearner()
    const { state } = ensemble.actor(id)

    Object.assign(state.clocks, {
      clusterOffsetMs: (state.clocks.clusterOffsetMs as number) + 365 * 24 * hourMs,
    })
    ensemble.view(participants)
    ensemble.deliver()

    assertNear(machineMs(ensemble, 1), ensemble.now + startMs)
  }
})

test('an INSTALL that does not come from the coordinator does not set the time', () => {
  const ensemble = withLearner()

  ensemble.view(participants)
  ensemble.deliverUntil(({ type }) => type === 'install')

  ensemble.lose = (_to, _from, message) => {
    ensemble.lose = () => false
    if (message.type !== 'install') return false

    // The forged INSTALL reaches everybody just before the real one.
    const forged = { ...message, timeMs: message.timeMs + hourMs }
    for (const id of participants) ensemble.inject(id, 4, forged)
    return false
  }

  ensemble.deliver()

  for (const id of participants) assertNear(machineMs(ensemble, id), ensemble.now + startMs)
})

/**
 * Pauses a process just before it receives INSTALL. Returns a function that resumes it and delivers what it
 * missed.
 */
function pauseAtInstall(ensemble: Ensemble, id: number): () => void {
  const unread: [number, Message][] = []
  const actor = ensemble.actor(id)

  ensemble.lose = (to, from, message) => {
    if (to !== id || (!actor.hung && message.type !== 'install')) return false
    actor.hung = true
    unread.push([from, message])
    return true
  }

  return () => {
    ensemble.lose = () => false
    actor.hung = false
    for (const [from, message] of unread) ensemble.inject(id, from, message)
    ensemble.deliver()
  }
}

for (const id of [1, 3]) {
  test(`node ${id} has the correct time although it reads INSTALL a minute late`, () => {
    const ensemble = running()
    const resume = pauseAtInstall(ensemble, id)

    ensemble.view([1, 2, 3])
    ensemble.pass(60_000)
    resume()

    assert.ok(ensemble.actor(id).state.active)
    assertNear(jumpMs(ensemble, id, 2), 0)
  })
}

for (const isCompacted of [false, true]) {
  test(`a slow joiner has the correct time after a restart of the whole group (joins with ${isCompacted ? 'a snapshot' : 'entries'})`, () => {
    const ensemble = running({ chunkBytesMax: 60, ...(isCompacted && { retainedEntriesMax: 1 }) })

    for (let i = 0; i < 100; i++) {
      ensemble.submit(1, `w${i}`)
      ensemble.deliver()
    }

    ensemble.pass(hourMs)
    ensemble.submit(1, 'last')
    ensemble.deliver()

    for (const id of isCompacted ? [1, 2] : []) {
      const { state, machine, incoming } = ensemble.actor(id)
      incoming.splice(0, incoming.length, ...machine.snapshot())
      const at = { index: state.commit, chain: state.log.chainAt(state.commit) as Chain }
      ensemble.input(id, { type: 'compact', at })
    }

    const disks = [1, 2, 3].map((id) => ensemble.crash(id))
    for (const id of [1, 2]) ensemble.start(id, {}, disks[id - 1])
    ensemble.start(3)
    ensemble.view([1, 2, 3])

    const latencyMs = ({ type }: Message): number => (type === 'entries' || type === 'snapshot' ? 100 : 0.1)
    while (!ensemble.actor(3).state.active) ensemble.passSlowly(100, latencyMs)
    ensemble.deliver()

    assert.ok(jumpMs(ensemble, 3, 1) <= 1)
  })
}

// Clocks that drift or disagree

const dayMs = 24 * hourMs

function write(ensemble: Ensemble, id: number): void {
  ensemble.submit(id, 'word')
  ensemble.deliver()
}

function install(ensemble: Ensemble, ...ids: number[]): void {
  ensemble.view(ids)
  ensemble.deliver()
}

/** Lets the monotonic clock of a member gain `ms`. */
function drift(ensemble: Ensemble, id: number, ms: number): void {
  const { state } = ensemble.actor(id)
  Object.assign(state.clocks, { clusterOffsetMs: (state.clocks.clusterOffsetMs as number) + ms })
}

/**
 * Stops node 3, and an hour later the others. After another hour, starts `ids`. Returns the time that the
 * group gains.
 */
function restartWith(
  protocol: Protocol | undefined,
  ids: number[],
  wrongId: number,
  errorMs: number,
): number {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], protocol }, 1, 2, 3)
  const node3Disk = ensemble.crash(3)
  ensemble.pass(hourMs)
  install(ensemble, 1, 2)

  const disks = [ensemble.crash(1), ensemble.crash(2), node3Disk]
  ensemble.pass(hourMs)
  for (const id of ids) {
    ensemble.start(id, { wallOffsetMs: startMs + (id === wrongId ? errorMs : 0) }, disks[id - 1])
  }

  install(ensemble, ...ids)
  return (ensemble.actor(wrongId).state.installed?.install.timeMs as number) - ensemble.now - startMs
}

const majorities = [
  [1, 2],
  [1, 3],
  [2, 3],
  [1, 2, 3],
]

testRule(
  test,
  'one clock that is ahead has no effect on any restart',
  'restart-trusts-one-clock',
  (protocol) => {
    for (const ids of majorities) {
      for (const id of ids) assertNear(restartWith(protocol, ids, id, 30 * dayMs), 0)
    }
  },
)

testRule(
  test,
  'a clock that is behind loses at most the time since the last entry',
  'epoch-starts-before-log',
  (protocol) => {
    for (const ids of majorities) {
      for (const id of ids) {
        const gained = restartWith(protocol, ids, id, -30 * dayMs)
        assert.ok(-hourMs <= gained && gained <= 0, `node ${id} of ${ids}: ${gained} ms`)
      }
    }
  },
)

testRule(
  test,
  "a restore trusts neither a single host's clock nor the backup's clock",
  'restore-trusts-old-clock',
  (protocol) => {
    for (const oldErrorMs of [0, dayMs, -dayMs]) {
      for (const errorMs of [0, dayMs, -dayMs]) {
        const ensemble = Ensemble.running({ voters: [1, 2, 3], protocol }, 1, 2, 3)

        setWall(ensemble, 1, startMs + oldErrorMs)
        write(ensemble, 1)

        // A restored data directory has no epoch (R5.35).
        Object.assign(ensemble.actor(1).state, { epoch: { ballot: noBallot, participants: [] } })
        ensemble.input(1, { type: 'save' })
        const disk = ensemble.crash(1)
        for (const id of [2, 3]) ensemble.crash(id)
        ensemble.pass(hourMs)

        ensemble.start(1, { wallOffsetMs: startMs + errorMs }, disk)
        for (const id of [2, 3]) ensemble.start(id)
        install(ensemble, 1, 2, 3)

        assert.is(ensemble.words(2), 'word')
        assertNear(gainedMs(ensemble, 2), 0)
      }
    }
  },
)

testRule(
  test,
  'one fast clock out of two cannot move a new epoch into the future',
  'epoch-takes-later-time',
  (protocol) => {
    const ensemble = withLearner(protocol)

    for (const id of [2, 4]) drift(ensemble, id, dayMs)
    ensemble.crash(3)
    install(ensemble, 1, 2, 4)

    assertNear(gainedMs(ensemble, 1), 0)
  },
)

testRule(test, 'restarted voters outvote a clock that has leapt', 'survivor-sets-time', (protocol) => {
  const ensemble = withLearner(protocol)

  drift(ensemble, 3, dayMs)
  for (const id of [1, 2]) ensemble.start(id, {}, ensemble.crash(id))
  install(ensemble, ...participants)

  assertNear(gainedMs(ensemble, 1), 0)
})

testRule(
  test,
  'a lease keeps its duration after a clock has drifted for an idle day',
  'skew-ignored',
  (protocol) => {
    for (const ids of [participants, [1, 2]]) {
      const pairs = ids.flatMap((drifting) => ids.map((holder) => ({ drifting, holder })))
      // 8640 ms per day is a drift of 100 ppm.
      for (const driftMs of [-8640, -3000, 8640]) {
        for (const { drifting, holder } of pairs) {
          const ensemble = withLearner(protocol)

          for (const id of participants) if (!ids.includes(id)) ensemble.crash(id)
          install(ensemble, ...ids)
          ensemble.pass(dayMs)
          drift(ensemble, drifting, driftMs)

          assertNear(jumpMs(ensemble, holder, holder === 1 ? 2 : 1), 0)
        }
      }
    }
  },
)

testRule(test, 'the only writer notices that its clock is slow', 'writer-never-compares', (protocol) => {
  const ensemble = withLearner(protocol)

  for (let second = 0; second < 100; second++) {
    drift(ensemble, 3, -80)
    passSeconds(ensemble, 1, 3)
  }

  assert.ok(jumpMs(ensemble, 3, 1) <= 1000)
})

testRule(
  test,
  "a slow clock follows the responses to another member's PROBE",
  'slow-clock-stays',
  (protocol) => {
    const ensemble = withLearner(protocol)

    ensemble.pass(dayMs)
    drift(ensemble, 4, -8640)
    ensemble.input(1, { type: 'read', read: 1, viaRing: true })
    ensemble.deliver()

    assertNear(jumpMs(ensemble, 4, 1), 0)
  },
)

test('with votequorum, the clock of a voter that has handed over still protects the leases at a restart', () => {
  const ensemble = pair()

  ensemble.input(2, { type: 'leave' })
  ensemble.deliver()
  ensemble.start(2, {}, ensemble.crash(2))
  meet(ensemble, [1], [2])
  ensemble.start(1, { wallOffsetMs: startMs + 30 * dayMs }, ensemble.crash(1))
  meet(ensemble, [1, 2])

  assertNear(gainedMs(ensemble, 1), 0)
})

test('slow responses to a PROBE cause no round', () => {
  const ensemble = running()

  ensemble.pass(hourMs)
  ensemble.submit(2, 'word')
  ensemble.passSlowly(30_000, ({ type }) => (type === 'probe' || type === 'seen' ? 1500 : 1))

  // Node 2 is still in the first epoch that it adopted.
  assert.equal([ensemble.words(2), ensemble.actor(2).state.adoptions], ['word', 1])
})

testRule(
  test,
  'a stall leaves a gap in the log, although clients keep submitting',
  'proposals-hide-stall',
  (protocol) => {
    const ensemble = withLearner(protocol)
    const { log } = ensemble.actor(1).state
    const { last } = log

    for (const id of [2, 3]) ensemble.actor(id).slow = true
    for (const id of participants) passSeconds(ensemble, 1, id)
    // Only the first of the four commands was appended during the stall.
    assert.is(log.last, last + 1)

    ensemble.actor(2).slow = false
    ensemble.sync(2)
    ensemble.deliver()
    assert.is(ensemble.words(1), 'word word word word')
  },
)

test.run()
