// An operator's order must take effect, and only once, however its round is interrupted (R5.54 to R5.56).
//
// The sweeps start from each outage that an order can resolve. They give the order to each member in turn,
// and let each member interrupt it after every message.

import { takeSample } from '@quorate/test-support/sample'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { assertAllHave, Ensemble, type Protocol } from '../ensemble.test-support.ts'
import type { Force } from '../input.ts'
import type { Obstacle } from '../output.ts'
import { testRule } from '../test-rule.test-support.ts'
import { meet } from './votequorum.test-support.ts'

const test = suite('interrupted force')

/** A blocked group, and the order that makes it continue. */
interface Outage {
  readonly name: string
  readonly order: Partial<Force>

  /** The members of the blocked view that continue afterwards. */
  readonly survivors: readonly number[]

  /** The members of the blocked view that belong to another group. */
  readonly strangers?: readonly number[]

  /** The words that the group continues with. Default: `kept`. */
  readonly words?: readonly string[]

  /** Creates the members' data, before they meet in the blocked view. */
  prepare(protocol?: Protocol): Ensemble
}

function commit(ensemble: Ensemble, id: number, word: string): void {
  ensemble.submit(id, word)
  ensemble.deliver()
}

/** The voters 1 to 3, the learner 4 and the standby 5 have committed `kept`. */
function runningGroup(protocol?: Protocol): Ensemble {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], standbys: [5], protocol }, 1, 2, 3, 4, 5)
  commit(ensemble, 1, 'kept')
  return ensemble
}

function withWipedDisks(...ids: readonly number[]): Outage['prepare'] {
  return (protocol) => {
    const ensemble = runningGroup(protocol)
    ensemble.restartBlank(...ids)
    return ensemble
  }
}

/** Node 3 and the standby 5 were cut off while the others committed `kept`. */
function withLaggingVoter(protocol?: Protocol): Ensemble {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], standbys: [5], protocol }, 1, 2, 3, 4, 5)
  meet(ensemble, [1, 2, 4])
  commit(ensemble, 1, 'kept')
  return ensemble
}

/** Nodes 1 and 2 have different entries at one index, and node 3 may have acked either. */
function withAmbiguousLogs(protocol?: Protocol): Ensemble {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], protocol }, 1, 2, 3)

  ensemble.lose = (to, from) => to !== from
  ensemble.submit(1, 'dropped')
  ensemble.submit(2, 'kept')
  ensemble.deliver(2)
  ensemble.lose = () => false

  for (const id of [1, 2]) ensemble.start(id, {}, ensemble.crash(id))
  ensemble.start(4)
  return ensemble
}

/** The voters are empty, and nodes 4 and 5 belong to different groups. */
function withTwoGroups(protocol?: Protocol): Ensemble {
  const ensemble = withWipedDisks(1, 2, 3, 5)(protocol)
  meet(ensemble, [1, 2, 3, 5])
  commit(ensemble, 1, 'dropped')

  ensemble.restartBlank(1, 2, 3)
  return ensemble
}

/** Nodes 1 and 2 were forced separately, and have both restarted since. */
function withSiblings(protocol?: Protocol): Ensemble {
  const ensemble = Ensemble.running({ voters: [1, 2, 3], protocol }, 1, 2, 3)

  for (const id of [1, 2]) {
    ensemble.view([id])
    ensemble.force(id, { logOf: id, voters: { nodeids: [id], policy: 'majority' } })
    commit(ensemble, id, id === 2 ? 'kept' : 'dropped')
    ensemble.start(id, {}, ensemble.crash(id))
  }
  return ensemble
}

/** Under the `votequorum` policy, both voters are empty, and only the learner 4 has the data. */
function withWipedPair(protocol?: Protocol): Ensemble {
  const ensemble = Ensemble.started({ voters: { nodeids: [1, 2], policy: 'votequorum' }, protocol }, 1, 2, 4)
  meet(ensemble, [1, 2, 4])
  commit(ensemble, 1, 'kept')

  ensemble.restartBlank(1, 2)
  ensemble.start(5)
  return ensemble
}

/** Node 3 has never run, so the group cannot start. */
function withUnstartedGroup(protocol?: Protocol): Ensemble {
  return Ensemble.started({ voters: [1, 2, 3], protocol }, 1, 2, 4)
}

const onlyLearnerHasData: Outage = {
  name: 'only a learner has data',
  prepare: withWipedDisks(1, 2, 3, 5),
  survivors: [1, 2, 3, 4, 5],
  order: {},
}

const learnerIsAhead: Outage = {
  name: 'a learner is ahead of the last voter',
  prepare: withLaggingVoter,
  survivors: [3, 4, 5],
  order: { missing: [1, 2], voters: { nodeids: [3], policy: 'majority' } },
}

const onlyOneVoterHasData: Outage = {
  name: 'only one voter has data',
  prepare: withWipedDisks(1, 2, 4),
  survivors: [1, 2, 3, 4],
  order: {},
}

const twoGroups: Outage = {
  name: 'the voters are between two groups',
  prepare: withTwoGroups,
  survivors: [1, 2, 3, 4],
  strangers: [5],
  order: { logOf: 4 },
}

/** The type makes whoever adds an obstacle decide whether the sweeps need a case for it. */
const outagesByObstacle: Record<Obstacle['reason'], readonly Outage[]> = {
  bootstrap: [
    onlyLearnerHasData,
    { ...onlyLearnerHasData, name: "the operator chooses a learner's log", order: { logOf: 4 } },
    { name: 'a votequorum pair is empty', prepare: withWipedPair, survivors: [1, 2, 4, 5], order: {} },
    {
      name: 'a voter has never run',
      prepare: withUnstartedGroup,
      survivors: [1, 2, 4],
      order: { missing: [3] },
      words: [],
    },
  ],
  'no-quorum': [learnerIsAhead, { ...learnerIsAhead, name: 'the majority is lost', prepare: runningGroup }],
  'lost-data': [
    onlyOneVoterHasData,
    { name: 'only a standby has data', prepare: withWipedDisks(1, 2, 3), survivors: [1, 2, 3, 5], order: {} },
  ],
  ambiguous: [
    { name: 'the logs conflict', prepare: withAmbiguousLogs, survivors: [1, 2, 4], order: { logOf: 2 } },
  ],
  groups: [twoGroups],
  siblings: [
    { name: 'two sides were forced', prepare: withSiblings, survivors: [1, 2, 3], order: { logOf: 2 } },
  ],

  // These differ from `no-quorum` and `ambiguous` only in what the operator is told.
  'cut-off': [],
  strangers: [],
  'broken-order': [],

  // An order cannot overcome these.
  'two-votes': [],
  version: [],
  'no-such-log': [],
  'no-voter': [],
}

/** After this long without an epoch, every member has failed as coordinator, and timeouts are at their limit. */
const longOutageMs = 30_000

/** The CLI waits this long for an order's outcome. */
const orderDeadlineMs = 10_000

/** Every forced epoch here has committed after this many messages. */
const deliveriesMax = 18

/** The number of schedules that each sweep tries in `npm test`. */
const sampleSize = 11

/** Several times the initial collection timeout, but less than its limit. */
const slowWriteMs = 500

/** A learner that is part of no outage. */
const newcomer = 6

function formView(ensemble: Ensemble, members: readonly number[]): void {
  ensemble.view(members)
  ensemble.quorum(members, true)
  ensemble.deliver()
}

function listMembers({ survivors, strangers = [] }: Outage): number[] {
  return [...survivors, ...strangers]
}

function startOutage(outage: Outage, protocol?: Protocol): Ensemble {
  const ensemble = outage.prepare(protocol)
  const members = listMembers(outage)
  for (const id of ensemble.actors.keys()) {
    if (!members.includes(id)) ensemble.crash(id)
  }

  formView(ensemble, members)
  return ensemble
}

/** Lets a member's takeover timer expire now, which starts a round unless the member is in an epoch. */
function expireTakeover(ensemble: Ensemble, id: number): void {
  ensemble.actor(id).state.takeoverMs = ensemble.now
  ensemble.input(id, { type: 'time' })
}

/** Lets a round's collection timeout expire, without delivering the INSTALL that may follow. */
function expireCollection(ensemble: Ensemble, coordinator: number): void {
  ensemble.now += ensemble.actor(coordinator).state.collectionMs
  ensemble.input(coordinator, { type: 'time' })
}

function resumeDisk(ensemble: Ensemble, id: number): void {
  ensemble.actor(id).slow = false
  ensemble.sync(id)
}

function assertRecovers(ensemble: Ensemble, { survivors, words = ['kept'] }: Outage, schedule = ''): void {
  ensemble.pass(orderDeadlineMs)
  commit(ensemble, survivors[0] as number, 'new')

  for (const id of survivors) {
    const { notices, obstacle } = ensemble.actor(id)
    assert.is(
      ensemble.words(id),
      [...words, 'new'].join(' '),
      `node ${id} (obstacle: ${obstacle}) ${schedule}`,
    )

    const archives = notices.filter(({ notice }) => notice === 'archived')
    assert.ok(archives.length <= 1, `node ${id} archived its state more than once ${schedule}`)
  }
}

interface Schedule {
  /** The member that receives the order. */
  readonly ordered: number

  readonly interrupter: number

  /** The number of messages that are delivered before the interruption. */
  readonly deliveries: number
}

function listSchedules({ survivors }: Outage, interrupters: readonly number[]): readonly Schedule[] {
  const schedules: Schedule[] = []

  for (const ordered of survivors) {
    for (const interrupter of interrupters) {
      for (let deliveries = 0; deliveries <= deliveriesMax; deliveries++) {
        schedules.push({ ordered, interrupter, deliveries })
      }
    }
  }
  return takeSample(schedules, sampleSize)
}

const interruptions: Record<string, (ensemble: Ensemble, outage: Outage, schedule: Schedule) => void> = {
  'a takeover'(ensemble, { order }, { ordered, interrupter, deliveries }) {
    ensemble.force(ordered, order)
    ensemble.deliver(deliveries)
    expireTakeover(ensemble, interrupter)
  },

  'a takeover after a long outage'(ensemble, { order }, { ordered, interrupter, deliveries }) {
    ensemble.pass(longOutageMs)

    ensemble.force(ordered, order)
    ensemble.deliver(deliveries)
    expireTakeover(ensemble, interrupter)
  },

  'a slow disk'(ensemble, { order }, { ordered, interrupter, deliveries }) {
    ensemble.force(ordered, order)
    ensemble.deliver(deliveries)

    ensemble.actor(interrupter).slow = true
    ensemble.pass(slowWriteMs)
    resumeDisk(ensemble, interrupter)
  },

  'a restart, once a member has adopted its epoch'(ensemble, outage, { ordered, interrupter, deliveries }) {
    ensemble.force(ordered, outage.order)
    ensemble.deliverUntil(({ type }) => type === 'install')
    ensemble.deliver(1 + deliveries)

    ensemble.start(interrupter, {}, ensemble.crash(interrupter))
    meet(ensemble, listMembers(outage))
  },
}

/** A new learner misses the forced round, and its late PROMISE causes another. */
function forceBesideLateLearner(
  ensemble: Ensemble,
  outage: Outage,
  ordered: number,
  deliveries: number,
): void {
  ensemble.start(newcomer).slow = true
  formView(ensemble, [...listMembers(outage), newcomer])

  // A group can only start empty if the operator gives up the members that have not responded (R5.30).
  const { order, words } = outage
  const missing = [...(order.missing ?? [])]
  if (words?.length === 0) missing.push(newcomer)

  ensemble.force(ordered, { ...order, missing })
  ensemble.deliver()

  expireCollection(ensemble, ordered)
  ensemble.deliver(deliveries)
  resumeDisk(ensemble, newcomer)
}

for (const [reason, outages] of Object.entries(outagesByObstacle)) {
  for (const outage of outages) {
    test(`${outage.name}: the group reports '${reason}' until it is forced`, () => {
      const ensemble = startOutage(outage)
      ensemble.pass(longOutageMs)

      assert.is(ensemble.actor(outage.survivors[0] as number).obstacle, reason)
    })

    test(`${outage.name}: the order survives a learner that misses its round`, () => {
      for (const { ordered, deliveries } of listSchedules(outage, [newcomer])) {
        const ensemble = startOutage(outage)
        forceBesideLateLearner(ensemble, outage, ordered, deliveries)
        assertRecovers(ensemble, outage, JSON.stringify({ ordered, deliveries }))
      }
    })

    for (const [name, interrupt] of Object.entries(interruptions)) {
      test(`${outage.name}: the order survives ${name}`, () => {
        for (const schedule of listSchedules(outage, listMembers(outage))) {
          const ensemble = startOutage(outage)
          interrupt(ensemble, outage, schedule)
          assertRecovers(ensemble, outage, JSON.stringify(schedule))
        }
      })
    }
  }
}

// The rules, one at a time

/** Lets the PREPARE of node 1 overtake the INSTALL that node 2 sends for the order. */
function overtakeInstall(ensemble: Ensemble, { order }: Outage): void {
  ensemble.force(2, order)
  ensemble.deliver(1)
  expireTakeover(ensemble, 1)
}

testRule(test, 'an order is repeated if nobody accepted its INSTALL', 'void-order-dropped', (protocol) => {
  const ensemble = startOutage(onlyOneVoterHasData, protocol)

  overtakeInstall(ensemble, onlyOneVoterHasData)

  assertRecovers(ensemble, onlyOneVoterHasData)
})

testRule(test, 'the rounds of a blocked group do not starve an order', 'order-starved', (protocol) => {
  const ensemble = startOutage(onlyOneVoterHasData, protocol)
  ensemble.pass(longOutageMs)

  overtakeInstall(ensemble, onlyOneVoterHasData)

  assertRecovers(ensemble, onlyOneVoterHasData)
})

testRule(test, 'an order is not repeated if a donor adopted its epoch', 'order-repeated', (protocol) => {
  const ensemble = startOutage(onlyLearnerHasData, protocol)
  ensemble.force(1, {})
  ensemble.deliverUntil(({ type }) => type === 'install')
  expireTakeover(ensemble, 1)
  ensemble.deliver(1)
  const forcedGroup = ensemble.actor(4).state.group

  assertRecovers(ensemble, onlyLearnerHasData)
  assert.equal(ensemble.actor(1).state.group, forcedGroup)
})

test('an order that stays in doubt is given up, and a late donor does not revive it', () => {
  const ensemble = startOutage(onlyOneVoterHasData)
  overtakeInstall(ensemble, onlyOneVoterHasData)
  ensemble.actor(3).slow = true

  ensemble.pass(orderDeadlineMs)
  assert.is(ensemble.actor(2).state.order, null)

  resumeDisk(ensemble, 3)
  ensemble.pass(longOutageMs)
  assert.is(ensemble.actor(2).obstacle, 'lost-data')
})

testRule(
  test,
  'the voters resume fetching a forced log from a learner',
  'forced-learner-ignored',
  (protocol) => {
    const ensemble = startOutage(onlyLearnerHasData, protocol)

    forceBesideLateLearner(ensemble, onlyLearnerHasData, 1, 0)

    assertRecovers(ensemble, onlyLearnerHasData)
  },
)

test("a learner's forced log does not cover a second loss of the voters' data", () => {
  const ensemble = startOutage(onlyLearnerHasData)
  ensemble.force(1, {})
  assertRecovers(ensemble, onlyLearnerHasData)

  ensemble.restartBlank(1, 2, 3, 5)
  meet(ensemble, [1, 2, 3, 4, 5])

  assert.equal(ensemble.actor(1).state.obstacle, { reason: 'lost-data', nodeids: [1, 2, 3] })
})

testRule(
  test,
  'the voters keep joining the group that the operator chose',
  'chosen-group-forgotten',
  (protocol) => {
    const ensemble = startOutage(twoGroups, protocol)

    forceBesideLateLearner(ensemble, twoGroups, 1, 0)

    assertRecovers(ensemble, twoGroups)
  },
)

testRule(
  test,
  'an order lapses if the group continues without its member',
  'unlisted-order-kept',
  (protocol) => {
    const ensemble = Ensemble.running({ voters: [1, 2, 3], protocol }, 1, 2, 3, 4)
    for (const id of [1, 2]) ensemble.actor(id).slow = true
    formView(ensemble, [1, 2, 3, 4])
    ensemble.pass(longOutageMs)

    // Nodes 1 and 2 recover just after the order, and continue without nodes 3 and 4.
    ensemble.force(3, { logOf: 3 })
    ensemble.deliver(1)
    for (const id of [1, 2]) resumeDisk(ensemble, id)
    for (const id of [3, 4]) ensemble.actor(id).slow = true
    expireTakeover(ensemble, 1)
    ensemble.pass(900)

    // Node 4 gets the view's one immediate round, so the round for node 3 will be postponed (R5.7).
    resumeDisk(ensemble, 4)
    ensemble.pass(900)
    commit(ensemble, 1, 'confirmed')
    resumeDisk(ensemble, 3)
    ensemble.pass(longOutageMs)

    assertAllHave(ensemble, 'confirmed')
  },
)

testRule(
  test,
  "a learner's forced log does not replace what the voters confirmed since",
  'outdated-learner-stands-in',
  (protocol) => {
    const ensemble = withLaggingVoter(protocol)
    meet(ensemble, [3, 4])
    ensemble.force(3, learnerIsAhead.order)
    ensemble.deliverUntil(({ type }) => type === 'install')
    ensemble.deliver(1)
    meet(ensemble, [1, 2, 3], [4])
    commit(ensemble, 1, 'confirmed')

    meet(ensemble, [1, 2, 3, 4])
    ensemble.pass(longOutageMs)

    ensemble.restartBlank(4)
    meet(ensemble, [1, 2, 3, 4])
    assertAllHave(ensemble, 'kept confirmed')
  },
)

test("a learner whose disk hangs can force another node's log", () => {
  const ensemble = startOutage(onlyOneVoterHasData)

  ensemble.actor(4).slow = true
  ensemble.force(4, { logOf: 3 })
  ensemble.pass(1000)

  assertAllHave(ensemble, 'kept')
})

test.run()
