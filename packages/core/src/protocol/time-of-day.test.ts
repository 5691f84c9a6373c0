// The time of day: how a group agrees on it, and follows clocks that are set (R11.4, R11.10).

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { ClockBody } from '../model/entry.ts'
import { encodeBody } from '../wire/entry-bytes.ts'
import { Ensemble, type EnsembleOptions, type Protocol } from './ensemble.test-support.ts'
import { testRule } from './test-rule.test-support.ts'
import { classifyClock, estimateTime } from './time.ts'

const test = suite('time of day')

const trueTimeMs = Date.UTC(2026, 0)
const hourMs = 3_600_000

/** A group whose nodes read their wall clocks every second, as replicas do. */
class Nodes {
  readonly ensemble: Ensemble

  /** How far each node's wall clock is ahead of the right time. */
  readonly errorsMs: Record<number, number>

  constructor(errorsMs: Record<number, number>, options: Partial<EnsembleOptions> = {}) {
    const ids = Object.keys(errorsMs).map(Number)
    this.errorsMs = { ...errorsMs }
    this.ensemble = new Ensemble({ voters: [1, 2, 3], ...options })
    for (const id of ids) this.ensemble.start(id, { wallOffsetMs: this.#offsetMs(id) })

    this.ensemble.view(ids)
    this.ensemble.deliver()
    this.ensemble.takeTranscript()
  }

  /** Lets time pass. `onSecond` is called every second, before the clocks are read. */
  pass(seconds: number, onSecond: (second: number) => void = () => {}): void {
    for (let second = 0; second < seconds; second++) {
      this.ensemble.pass(1000)
      onSecond(second)
      for (const id of this.ensemble.actors.keys()) {
        this.ensemble.input(id, { type: 'wall', offsetMs: this.#offsetMs(id) })
      }

      this.ensemble.deliver()
    }
  }

  /** Error of the time of day at each node. */
  get wrongMs(): number[] {
    return [...this.ensemble.actors.values()].map(({ state, machine }) => {
      state.nowMs = this.ensemble.now
      return estimateTime(state) + machine.timeOfDay.offsetMs - trueTimeMs - this.ensemble.now
    })
  }

  /** Number of CLOCK entries that were proposed since the last call. */
  reports(): number {
    return this.ensemble.takeTranscript().filter((line) => line.endsWith('propose clock')).length
  }

  /** For each new `wrong-clock` notice of node `id`: how many hours its clock was ahead of the group. */
  warnings(id: number): number[] {
    const notices = this.ensemble.actor(id).notices.splice(0)
    return notices.flatMap((notice) =>
      notice.notice === 'wrong-clock' ? [Math.round(notice.aheadMs / hourMs)] : [],
    )
  }

  #offsetMs(id: number): number {
    return trueTimeMs + (this.errorsMs[id] as number)
  }
}

const assertAccurate = (nodes: Nodes): void => assertAhead(nodes, 0)

/** Checks that the time of day at each node is this far ahead of the right time. */
function assertAhead(nodes: Nodes, expectedMs: number): void {
  for (const wrongMs of nodes.wrongMs) {
    assert.ok(Math.abs(wrongMs - expectedMs) < 250, `wrong by ${nodes.wrongMs} ms`)
  }
}

testRule(
  test,
  'an idle group has the right time of day a second after its clocks were corrected',
  'clocks-not-reported',
  (protocol) => {
    const nodes = new Nodes({ 1: -90_000, 2: -90_000, 3: -90_000 }, { protocol })
    assertAhead(nodes, -90_000)

    Object.assign(nodes.errorsMs, { 1: 0, 2: 0, 3: 0 })
    nodes.pass(1)
    assertAccurate(nodes)
  },
)

test('if three clocks are corrected one after the other, the second correction changes the time of day', () => {
  const nodes = new Nodes({ 1: hourMs, 2: hourMs, 3: hourMs })

  for (const [id, expectedMs] of [
    [3, hourMs],
    [1, 0],
    [2, 0],
  ] as const) {
    nodes.errorsMs[id] = 0
    nodes.pass(1)
    assertAhead(nodes, expectedMs)
  }
})

for (const wrongMs of [-hourMs, hourMs, 2 ** 45, -trueTimeMs]) {
  for (const id of [1, 2, 3]) {
    test(`one wrong clock of three has no effect (node ${id}, ${wrongMs} ms ahead)`, () => {
      const nodes = new Nodes({ 1: 0, 2: 0, 3: 0, [id]: wrongMs })
      assertAccurate(nodes)

      nodes.errorsMs[id] = 0
      nodes.pass(1)
      assertAccurate(nodes)

      nodes.errorsMs[id] = wrongMs
      nodes.pass(1)
      assertAccurate(nodes)
    })
  }
}

test('the clock of a learner has no effect', () => {
  const nodes = new Nodes({ 1: 0, 4: hourMs, 5: hourMs }, { voters: [1] })

  nodes.errorsMs[4] = 2 * hourMs
  nodes.pass(20)

  assert.is(nodes.reports(), 0)
  assertAccurate(nodes)
})

test("a learner on a voter's node does not hide the voter's clock", () => {
  const ensemble = new Ensemble({ voters: [1, 2, 3] })

  ensemble.start(2, { mayVote: false })

  // Processes 2 and 102 run on node 2. Process 102 is the voter.
  for (const id of [1, 102, 3]) ensemble.start(id)
  ensemble.view([2, 1, 102, 3])
  ensemble.deliver()

  const { clocks } = ensemble.actor(1).machine.timeOfDay
  assert.equal(
    clocks,
    [1, 2, 3].map((nodeid) => ({ nodeid, aheadMs: 0 })),
  )
})

test('one wrong clock has no effect while another node is down', () => {
  const nodes = new Nodes({ 1: 0, 2: 0, 3: 0 })

  nodes.ensemble.crash(3)
  nodes.ensemble.view([1, 2])
  nodes.errorsMs[1] = hourMs
  nodes.pass(1)

  assertAccurate(nodes)
})

test('a new view updates the time of day from the wall clocks of its voters', () => {
  const nodes = new Nodes({ 1: 0, 2: 0, 3: 0 })
  const disks = [1, 2, 3].map((id) => nodes.ensemble.crash(id))

  for (const id of [1, 2, 3]) nodes.ensemble.start(id, { wallOffsetMs: trueTimeMs + hourMs }, disks[id - 1])
  nodes.ensemble.view([1, 2, 3])
  nodes.ensemble.deliver()

  assertAhead(nodes, hourMs)
})

test('an idle group writes nothing while no clock changes', () => {
  const nodes = new Nodes({ 1: 0, 2: 100, 3: hourMs })
  const before = nodes.ensemble.actor(1).state.log.last

  nodes.pass(3600)

  assert.is(nodes.ensemble.actor(1).state.log.last, before)
  assert.equal(nodes.ensemble.takeTranscript(), ['3! wrong-clock'])
})

test('clock differences of a few milliseconds cause no entries', () => {
  const nodes = new Nodes({ 1: 0, 2: 30, 3: -30 })

  for (let round = 0; round < 20; round++) {
    nodes.ensemble.view([1, 2, 3])
    nodes.ensemble.passSlowly(400, () => 10)
    nodes.pass(5, () => nodes.ensemble.submit((round % 3) + 1, 'word'))
  }

  assert.is(nodes.reports(), 0)
})

testRule(
  test,
  'a voter does not report its clock before it has applied the VIEW entry of its epoch',
  'clocks-of-last-epoch',
  (protocol) => {
    const nodes = new Nodes({ 1: 0, 2: 0, 3: 0 }, { protocol })
    const { ensemble } = nodes

    // After this command, the disks also store that the first VIEW entry is committed, so node 3 applies that
    // entry as soon as it restarts.
    ensemble.submit(1, 'word')
    ensemble.deliver()

    const disk = ensemble.crash(3)
    nodes.errorsMs[3] = hourMs
    ensemble.start(3, { wallOffsetMs: trueTimeMs + hourMs }, disk)
    ensemble.view([1, 2, 3])
    ensemble.deliverUntil(({ type }) => type === 'install')

    for (const id of [1, 2]) ensemble.actor(id).slow = true
    nodes.pass(3)
    for (const id of [1, 2]) ensemble.sync(id)
    ensemble.deliver()

    assert.is(ensemble.actor(3).machine.timeOfDay.clocks.find(({ nodeid }) => nodeid === 3)?.aheadMs, hourMs)
    assert.is(nodes.reports(), 0)
  },
)

testRule(
  test,
  'a PROMISE that waits for a slow disk causes no CLOCK entries',
  'clocks-read-before-the-disk',
  (protocol) => {
    // With a shorter timeout, a second round would start, for which the PROMISEs wait only briefly.
    const nodes = new Nodes({ 1: 0, 2: 0, 3: 0 }, { protocol, timeouts: { collectionMs: 500 } })
    const { ensemble } = nodes

    for (const id of [2, 3]) ensemble.actor(id).slow = true
    ensemble.view([1, 2, 3])
    ensemble.pass(400)
    for (const id of [2, 3]) {
      ensemble.actor(id).slow = false
      ensemble.sync(id)
    }

    nodes.pass(5)

    assert.ok(ensemble.actor(1).state.active)
    assert.is(nodes.reports(), 0)
  },
)

testRule(
  test,
  'a clock that is set repeatedly does not fill the log',
  'clock-reports-unlimited',
  (protocol) => {
    const nodes = new Nodes({ 1: 0, 2: 0, 3: 0 }, { protocol })

    nodes.pass(600, (second) => {
      nodes.errorsMs[2] = (second % 2) * hourMs
    })
    // A voter may send a burst of 5 reports and then one every 10 s, or about 65 in ten minutes (R11.4).
    assert.ok(nodes.reports() <= 66)

    nodes.errorsMs[2] = 0
    nodes.pass(60)
    assert.equal(nodes.ensemble.actor(1).machine.timeOfDay.clocks[1]?.aheadMs, 0)
  },
)

test('an epoch that commits nothing receives at most one CLOCK entry per voter', () => {
  const nodes = new Nodes({ 1: 0, 2: 0, 3: 0 })

  for (const id of [2, 3]) nodes.ensemble.actor(id).slow = true
  nodes.pass(600, (second) => {
    for (const id of [1, 2, 3]) nodes.errorsMs[id] = second * hourMs
  })

  assert.ok(nodes.reports() <= 3)
})

/** Lets a participant propose a CLOCK entry for node `nodeid`. */
function propose(ensemble: Ensemble, from: number, nodeid: number): void {
  const timeMs = Math.floor(trueTimeMs + ensemble.now)
  const body: ClockBody = { type: 'clock', timeMs, nodeid, aheadMs: hourMs }
  const { ballot } = ensemble.actor(from).state.epoch
  const message = { type: 'propose', ballot, body, payload: encodeBody(body) } as const

  for (const id of ensemble.actors.keys()) ensemble.inject(id, from, message)
  ensemble.deliver()
}

for (const [from, nodeid] of [
  [2, 3],
  [4, 3],
  [4, 4],
] as const) {
  testRule(
    test,
    `node ${from}, ${from === 4 ? 'a learner' : 'a voter'}, cannot report the clock of node ${nodeid}`,
    'clocks-of-others',
    (protocol?: Protocol) => {
      const { ensemble } = new Nodes({ 1: 0, 2: 0, 3: 0, 4: 0 }, { protocol })
      const { last } = ensemble.actor(1).state.log

      propose(ensemble, from, nodeid)

      for (const id of [1, 2, 3, 4]) assert.is(ensemble.actor(id).state.log.last, last)
    },
  )
}

test("a replica reports once that its node's clock is wrong, and again only if the clock was right in between", () => {
  const nodes = new Nodes({ 1: 0, 2: 0, 3: -2 * hourMs })

  nodes.pass(100)
  assert.equal(
    [1, 2, 3].map((id) => nodes.warnings(id)),
    [[], [], [-2]],
  )

  // An error of less than a minute counts as right (R11.10).
  nodes.errorsMs[3] = 30_000
  nodes.pass(20)
  assert.equal(nodes.warnings(3), [])

  nodes.errorsMs[3] = hourMs
  nodes.pass(20)
  assert.equal(nodes.warnings(3), [1])
})

test('correcting the clocks of all nodes causes no warning', () => {
  const nodes = new Nodes({ 1: hourMs, 2: hourMs, 3: hourMs })

  Object.assign(nodes.errorsMs, { 1: 0, 2: 0, 3: 0 })
  nodes.pass(20)

  for (const id of [1, 2, 3]) assert.equal(nodes.warnings(id), [])
})

testRule(test, 'only a quorum of clocks can blame a node', 'clock-blamed-by-minority', (protocol) => {
  const nodes = new Nodes({ 1: 0, 2: 0, 3: 0 }, { protocol })
  const { ensemble } = nodes
  const disks = [1, 2, 3].map((id) => ensemble.crash(id))

  // Restarts a node with a clock error, and returns how each running node classifies its own clock.
  const start = (id: number, errorMs: number): string[] => {
    nodes.errorsMs[id] = errorMs
    ensemble.start(id, { wallOffsetMs: trueTimeMs + errorMs }, disks[id - 1])
    ensemble.view([...ensemble.actors.keys()])
    nodes.pass(5)
    return [...ensemble.actors.values()].map(({ state }) => classifyClock(state))
  }

  ensemble.pass(2 * hourMs)
  start(1, -hourMs)

  // With only two clocks, the group follows the earlier one, although that is node 1's wrong clock.
  assert.equal(start(2, 0), ['right', 'disputed'])
  assert.match(JSON.stringify(ensemble.actor(2).notices), 'either may be wrong')
  assert.equal(start(3, 0), ['wrong', 'right', 'right'])
  assertAccurate(nodes)
})

test.run()
