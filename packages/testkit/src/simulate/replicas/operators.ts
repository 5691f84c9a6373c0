// The work of operators, including their mistakes: they change the voters, force a round, tune limits, and
// install a newer build on a few nodes at a time.

import type { ReplicaBounds, ReplicaLimits, ReplicaTimeouts, VoterSet } from '@quorate/core'
import { allVoters, findConflict, type Machine, sameNodes, unite } from '@quorate/core/internal/simulation'
import type { Random } from '../world/random.ts'
import type { Group } from './group.ts'
import type { Replica } from './replica.ts'
import { eligibleCount, replicaCount, type Setting } from './setting.ts'

/** With probability `1 / changeOneIn`, an operator orders a change of the voters when a client acts. */
const changeOneIn = 6
const withdrawnOneIn = 8

/**
 * Lets an operator order a change of the voters at this replica, or withdraw the order (docs/protocol,
 * R5.39). Half of the orders add or remove one node, and the others name any nodes. The operator does not
 * check whether they run.
 */
export function changeVoters(group: Group, { isStarted, state, loop }: Replica, random: Random): void {
  const { setting, census, configured, invariants } = group
  if (!setting.changes || !isStarted || !random.oneIn(changeOneIn)) return
  // The list in the configuration must not change before the group has started, because a bootstrap needs
  // equal lists.
  if (!invariants.generations.hasCommits) return
  if (state.change !== null && random.oneIn(withdrawnOneIn)) {
    census.count('change of the voters withdrawn')
    loop.input({ type: 'change', change: null })
    return
  }
  const from = state.voters.nodeids
  const eligible = Array.from({ length: eligibleCount(setting) }, (_, place) => place + 1)
  const toggled = random.oneIn(2) ? [random.pick(eligible)] : eligible.filter(() => random.oneIn(2))
  const to = eligible.filter((nodeid) => from.includes(nodeid) !== toggled.includes(nodeid))
  if (to.length === 0 || sameNodes(from, to)) return
  census.count('change of the voters ordered')
  group.configured = { ...configured, nodeids: unite(configured.nodeids, to) }
  loop.input({ type: 'change', change: { from, to } })
}

/**
 * While the voters change, each step is followed by one of these faults with probability `1 / strikeOneIn`.
 */
const strikes = ['crash', 'crash', 'powerLoss', 'partition', 'partition', 'ringAlone', 'heal'] as const
const strikeOneIn = 150

/**
 * Causes additional faults during a change of the voters, because a change is too short to meet many by
 * chance.
 */
export function strikeDuringChange({ world, faultModel, setting }: Group): void {
  const { calm, random } = world.environment
  if (calm || !faultModel.isChanging || !random.oneIn(strikeOneIn)) return
  world.cause(random.pick(strikes), 1 + random.below(eligibleCount(setting)))
}

/**
 * Restarts a process that has never met its group, and lists none of the current voters. It is a stranger to
 * the group until it has read the new configuration (R5.28).
 */
export function restartOutdated({ replicas, world, census }: Group): void {
  const all = [...replicas.values()]
  const working = all.find(({ state }) => state.active)
  if (working === undefined) return
  const voters = allVoters(working.state.voters)
  for (const { nodeid, state } of all) {
    if (state.group !== null || allVoters(state.voters).some((each) => voters.includes(each))) continue
    census.count('process restarted, because it lists none of the voters')
    world.cause('crash', nodeid)
  }
}

/**
 * A hasty operator usually gives the order for a forced round to a replica that cannot continue. With
 * probability `1 / anyReplicaOneIn`, any replica can get the order.
 */
const anyReplicaOneIn = 6
/** With probability `1 / namesLogOneIn`, a hasty operator also chooses the log that the group continues. */
const namesLogOneIn = 3

/**
 * Lets a hasty operator force a round (docs/protocol, R5.30), mostly at a replica that cannot continue. At
 * the same time, a majority may work in another partition.
 */
export function forceInHaste(group: Group, random: Random): void {
  if (group.setting.operator !== 'hasty') return
  const replicas = [...group.replicas.values()].filter((each) => mayForce(group, each))
  const troubled = replicas.filter(({ state }) => state.obstacle !== null)
  const replica = random.oneIn(anyReplicaOneIn) ? random.pick(replicas) : random.pick(troubled)
  if (replica === undefined) return
  const members = replica.state.view?.members ?? []
  force(group, replica, random.oneIn(namesLogOneIn) ? random.pick(members).nodeid : null)
}

/** With probability `1 / apartOneIn`, a hasty operator forces each side of a partition when a client acts. */
const apartOneIn = 25

/**
 * Lets a hasty operator force this replica, and another one outside of its view. Single orders rarely result
 * in sibling generations (R5.50). If the run changes voters, each side keeps only its own, so that it can
 * commit.
 */
export function forceApart(group: Group, replica: Replica, random: Random): void {
  const { operator, changes, disks } = group.setting
  if (operator !== 'hasty' || !mayForce(group, replica) || !random.oneIn(apartOneIn)) return
  const others = [...group.replicas.values()].filter(
    (each) => mayForce(group, each) && !listPresent(replica).includes(each.nodeid),
  )
  if (others.length === 0) return
  for (const side of [replica, random.pick(others)]) {
    const nodeids = allVoters(side.state.voters).filter((nodeid) => listPresent(side).includes(nodeid))
    force(group, side, null, changes && disks && nodeids.length > 0 ? { nodeids, policy: 'majority' } : null)
  }
}

/** Forcing at a replica without a group would start a second group, and lose the first. */
const mayForce = ({ world }: Group, { nodeid, isStarted, state }: Replica): boolean =>
  isStarted && world.isResponsive(nodeid) && state.view !== null && state.group !== null

const listPresent = ({ state }: Replica): number[] => state.view?.members.map(({ nodeid }) => nodeid) ?? []

/**
 * Lets an operator force a round because of an obstacle that the group cannot remove itself. Does nothing
 * while a forced round is running. Called only while all voters are present.
 */
export function removeObstacle(group: Group, replica: Replica): void {
  const { round } = replica.state
  if (round !== null && round.force !== null && !round.expired) return
  group.census.count('operator removes an obstacle')
  force(group, replica, null)
}

/**
 * Lets an operator choose one of the sibling generations that a replica reports (R5.53). Returns false if no
 * replica reports any.
 */
export function chooseSibling(group: Group): boolean {
  const { random } = group.world.environment
  const replicas = [...group.replicas.values()]
  const reports = replicas.flatMap((replica) => {
    const conflict = findConflict(replica.state)
    return conflict?.reason === 'siblings' ? { replica, nodeids: conflict.sides.flat() } : []
  })
  if (reports.length === 0) return false
  if (replicas.some(({ state }) => state.force !== null)) return true
  const { replica, nodeids } = random.pick(reports)
  group.census.count('operator chooses between sibling generations')
  force(group, replica, random.pick(nodeids))
  return true
}

function force(group: Group, replica: Replica, logOf: number | null, voters: VoterSet | null = null): void {
  const { loop, state } = replica
  const present = listPresent(replica)
  const missing = allVoters(state.voters).filter((nodeid) => !present.includes(nodeid))
  if (logOf !== null) group.census.count('operator chooses whose log the group continues')
  else if (missing.length > 0) group.census.count('operator forces a round although voters are missing')
  group.hasForced = true
  loop.input({ type: 'force', force: { missing, logOf, voters } })
  replica.settle()
}

type Choices<T> = { readonly [Name in keyof T]?: readonly number[] }

/**
 * `tune` draws a new value with probability `1 / changedOneIn` for each limit and timeout that it can change.
 */
const changedOneIn = 3
/** Upper limit for the bytes of one replica's open commands. */
const openBytesMax = 1024

/**
 * Returns the limits and timeouts for a new process. The sizes of chunks are drawn here, because
 * `replica.admin.tune` cannot change them. The limits of backlog and log are often lowered here, because no
 * run would reach their defaults.
 */
export function openingBounds(setting: Setting, random: Random): ReplicaBounds {
  const { limits, timeouts } = setting
  const { backlogEntriesMax, logBytesMax } = limitChoices(setting)
  const choices: Choices<ReplicaLimits> = {
    chunkBytesMax: [100, limits.chunkBytesMax],
    chunksInFlightMax: [1, 4, limits.chunksInFlightMax],
    backlogEntriesMax,
    logBytesMax,
  }
  return { limits: { ...limits, ...draw<ReplicaLimits>(choices, random, 1) }, timeouts }
}

/**
 * Changes some limits and timeouts of one replica while it runs, or restores them
 * (docs/guides/configuration.md, "Local settings of a replica"). Some timeouts become far too short.
 */
export function tune({ setting, census }: Group, replica: Replica | undefined, random: Random): void {
  if (replica?.isStarted !== true) return
  const { limits, timeouts, round, joiner, donor, open, writes } = replica.state
  census.count('replica tuned')
  if (round !== null && round.install === null) census.count('replica tuned in a round')
  if (joiner !== null) census.count('replica tuned while it joins')
  if (donor !== null) census.count('replica tuned while it sends a snapshot')
  if (open.size > 0) census.count('replica tuned with commands open')
  if (writes.length > 0) census.count('replica tuned with writes in flight')
  replica.loop.input({
    type: 'tune',
    limits: { ...limits, ...draw<ReplicaLimits>(limitChoices(setting), random, changedOneIn) },
    timeouts: { ...timeouts, ...draw(timeoutChoices(setting), random, changedOneIn) },
  })
}

/**
 * Returns the values from which `tune` chooses. Limits of messages never exceed their initial values, so that
 * the other nodes can receive the messages. The backlog always has room for the entries of all replicas.
 */
function limitChoices(setting: Setting) {
  const { limits: opened } = setting
  const replicas = replicaCount(setting)
  const entries = replicas * opened.uncommittedEntriesMax
  return {
    batchCommandsMax: [1, 2, opened.batchCommandsMax],
    batchBytesMax: [1, 100, opened.batchBytesMax],
    proposalsInFlightMax: [1, 2, 4],
    uncommittedEntriesMax: [1, 4, opened.uncommittedEntriesMax],
    queuedBytesMax: [250, 1000, opened.queuedBytesMax],
    backlogEntriesMax: [entries, opened.backlogEntriesMax],
    backlogBytesMax: [replicas * openBytesMax, opened.backlogBytesMax],
    retainedEntriesMax: [1, 12, opened.retainedEntriesMax],
    retainedBytesMax: [1000, 10_000, opened.retainedBytesMax],
    logBytesMax: [1, 1000, opened.logBytesMax],
  } satisfies Choices<ReplicaLimits>
}

const timeoutChoices = ({ timeouts: opened }: Setting): Choices<ReplicaTimeouts> => ({
  collectionMs: [5, 200, opened.collectionMs],
  collectionMsMax: [100, 3200, opened.collectionMsMax],
  stallMs: [1, 1000, opened.stallMs],
  snapshotIdleMs: [1, 1000, opened.snapshotIdleMs],
  tickMs: [1, 1000, opened.tickMs],
  snapshotMs: [1, 1000, opened.snapshotMs],
})

/** Draws new values for some of the names, on average for one in `oneIn`. */
function draw<T>(choices: Choices<T>, random: Random, oneIn: number): Partial<T> {
  const drawn: Partial<T> = {}
  for (const name of Object.keys(choices) as (keyof T)[]) {
    if (random.oneIn(oneIn)) drawn[name] = random.pick(choices[name] as readonly number[]) as T[keyof T]
  }
  return drawn
}

const downgradedOneIn = 3
/** Maximum number of nodes that an operator upgrades at the same time. */
const atOnceMax = 3

/**
 * Decides which build each node runs. The group is upgraded under load, a few nodes at a time.
 * Sometimes a node is downgraded. It may then be unable to run what the group has agreed on (docs/protocol,
 * R5.33 and R5.34).
 */
export class Programs {
  readonly #machines: readonly Machine[]
  readonly #group: Group
  /** By node: position of its version in `machines`. Nodes that are not listed run the first one. */
  readonly #places = new Map<number, number>()

  /** @param machines versions of the machine, ascending */
  constructor(machines: readonly Machine[], group: Group) {
    this.#machines = machines
    this.#group = group
  }

  of(nodeid: number): Machine {
    return this.#machines[this.#placeOf(nodeid)] as Machine
  }

  get newest(): Machine {
    return this.#machines[this.#last] as Machine
  }

  areNewest(nodeids: Iterable<number>): boolean {
    return [...nodeids].every((nodeid) => this.#placeOf(nodeid) === this.#last)
  }

  /** Upgrades some of the nodes that run the oldest version, or downgrades one node. */
  replaceSome(nodeids: readonly number[], random: Random): void {
    if (this.#last === 0) return
    const downgraded = random.oneIn(downgradedOneIn) ? random.pick(nodeids) : undefined
    if (downgraded !== undefined && this.#placeOf(downgraded) > 0) {
      this.#group.census.count('build downgraded')
      this.#replace(downgraded, this.#placeOf(downgraded) - 1)
      return
    }
    const lowest = Math.min(...nodeids.map((nodeid) => this.#placeOf(nodeid)))
    const behind = nodeids.filter((nodeid) => this.#placeOf(nodeid) === lowest)
    for (let count = 0; count < atOnceMax; count++) this.#replace(random.pick(behind), lowest + 1)
  }

  /** Upgrades one more node to the newest version, if the fault model allows the node to restart. */
  finishOne(nodeids: Iterable<number>): void {
    for (const nodeid of nodeids) {
      if (this.#placeOf(nodeid) !== this.#last && this.#replace(nodeid, this.#last)) return
    }
  }

  /** Installs the newest version on a node whose build is too old for its storage. */
  installNewest(nodeid: number): void {
    this.#group.census.count('build too old for its storage')
    this.#places.set(nodeid, this.#last)
  }

  get #last(): number {
    return this.#machines.length - 1
  }

  #placeOf(nodeid: number): number {
    return this.#places.get(nodeid) ?? 0
  }

  /**
   * Restarts a node with another version. Returns false if the fault model forbids it, or there is no such
   * version.
   */
  #replace(nodeid: number, place: number): boolean {
    if (place > this.#last) return false
    this.#group.world.cause('crash', nodeid)
    if (this.#group.world.isRunning(nodeid)) return false
    this.#places.set(nodeid, place)
    this.#group.census.count('build replaced')
    return true
  }
}
