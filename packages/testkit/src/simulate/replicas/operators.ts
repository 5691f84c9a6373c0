// Simulates what operators do to a running group, including their mistakes: they change the voters, force
// rounds and tune limits. Upgrades are in builds.ts.
//
// Forcing a round (R5.30) lets a blocked group continue, at the risk of losing committed entries, and starts
// a new generation of the group. A careful operator does this only when the group cannot recover without
// help. A hasty operator also does it needlessly, even on both sides of a partition, which creates sibling
// generations (R5.50).

import type { VoterSet } from '@quorate/core'
import { allVoters, findConflict, sameNodes, unite } from '@quorate/core/internal/simulation'
import type { Random } from '../world/random.ts'
import { drawTunedBounds } from './bounds.ts'
import type { Group } from './group.ts'
import type { Replica } from './replica.ts'
import { eligibleCount, nodeidsUpTo, type Setting } from './setting.ts'

/** How often a client's turn is followed by an order to change the voters. */
const changeVotersOneIn = 6

/** How often the operator withdraws a pending order instead of replacing it. */
const withdrawOneIn = 8

/** During a voter change, one step in this many is followed by one of the extra faults. */
const extraFaultOneIn = 150
const extraFaults = ['crash', 'crash', 'powerLoss', 'partition', 'partition', 'ringAlone', 'heal'] as const

/** How often a hasty operator forces an arbitrary replica instead of a blocked one. */
const forceAnyReplicaOneIn = 6

/** How often a hasty operator also chooses the log with which the group continues. */
const chooseLogOneIn = 3

/** How often a hasty operator forces both sides of a partition after a client's turn. */
const forceBothSidesOneIn = 25

interface ForceOptions {
  /** The node with whose log the group continues. By default, the protocol chooses. */
  readonly logOf?: number

  /** By default, the voters stay the same. */
  readonly voters?: VoterSet
}

// Voter changes

/** Occasionally orders a voter change at this replica, or withdraws the pending order (R5.39). */
export function maybeChangeVoters(group: Group, { isStarted, state, loop }: Replica, random: Random): void {
  const { setting, census, configuredVoters, invariants } = group
  if (!setting.changes || !isStarted || !random.oneIn(changeVotersOneIn)) return

  // Bootstrapping requires all nodes to list the same voters, so leave the configuration alone until it is
  // done.
  if (!invariants.generations.hasCommits) return

  if (state.change !== null && random.oneIn(withdrawOneIn)) {
    census.count('change of the voters withdrawn')
    loop.input({ type: 'change', change: null })
    return
  }

  const from = state.voters.nodeids
  const to = drawVoters(from, setting, random)
  if (to.length === 0 || sameNodes(from, to)) return

  census.count('change of the voters ordered')
  group.configuredVoters = { ...configuredVoters, nodeids: unite(configuredVoters.nodeids, to) }
  loop.input({ type: 'change', change: { from, to } })
}

/** Adds or removes either a single node or a random set of nodes, regardless of whether they are running. */
function drawVoters(current: readonly number[], setting: Setting, random: Random): number[] {
  const eligible = nodeidsUpTo(eligibleCount(setting))
  const toggled = random.oneIn(2) ? [random.pick(eligible)] : eligible.filter(() => random.oneIn(2))
  return eligible.filter((nodeid) => current.includes(nodeid) !== toggled.includes(nodeid))
}

/** Injects extra faults during a voter change, which is over too quickly to run into many by chance. */
export function maybeDisruptChange({ world, faultModel, setting }: Group): void {
  const { isCalm, random } = world.environment
  if (isCalm || !faultModel.isChangingVoters || !random.oneIn(extraFaultOneIn)) return

  const fault = random.pick(extraFaults)
  const nodeid = 1 + random.below(eligibleCount(setting))
  world.injectFault(fault, nodeid)
}

/**
 * Restarts every process that has never joined the group and lists none of the current voters. The group
 * treats such a process as a stranger until it has read the new configuration (R5.28).
 */
export function restartOutdated(group: Group): void {
  const replicas = group.listReplicas()
  const activeReplica = replicas.find(({ state }) => state.active)
  if (activeReplica === undefined) return

  const currentVoters = allVoters(activeReplica.state.voters)
  for (const { nodeid, state } of replicas) {
    if (state.group !== null) continue
    if (allVoters(state.voters).some((voter) => currentVoters.includes(voter))) continue

    group.census.count('process restarted, because it lists none of the voters')
    group.world.injectFault('crash', nodeid)
  }
}

// Forced rounds

/** Lets a hasty operator force a round, even though a majority may be working in another partition. */
export function maybeForceInHaste(group: Group, random: Random): void {
  if (group.setting.operator !== 'hasty') return

  const candidates = group.listReplicas().filter((replica) => mayForce(group, replica))
  const blocked = candidates.filter(({ state }) => state.obstacle !== null)
  const target = random.pick(random.oneIn(forceAnyReplicaOneIn) ? candidates : blocked)
  if (target === undefined) return

  if (random.oneIn(chooseLogOneIn)) {
    forceRound(group, target, { logOf: random.pick(listNodesInView(target)) })
  } else {
    forceRound(group, target)
  }
}

/**
 * Lets a hasty operator force both this replica and one outside its view, because independent orders rarely
 * result in sibling generations.
 */
export function maybeForceBothSides(group: Group, replica: Replica, random: Random): void {
  if (group.setting.operator !== 'hasty' || !mayForce(group, replica)) return
  if (!random.oneIn(forceBothSidesOneIn)) return

  const nodesInView = listNodesInView(replica)
  const outsiders = group
    .listReplicas()
    .filter((other) => mayForce(group, other) && !nodesInView.includes(other.nodeid))
  if (outsiders.length === 0) return

  const outsider = random.pick(outsiders)
  forceSide(group, replica)
  forceSide(group, outsider)
}

/** If the run allows voter changes, the side keeps only the voters that it can see, so that it can commit. */
function forceSide(group: Group, replica: Replica): void {
  const { changes, disks } = group.setting
  const nodesInView = listNodesInView(replica)
  const nodeids = allVoters(replica.state.voters).filter((nodeid) => nodesInView.includes(nodeid))

  if (changes && disks && nodeids.length > 0) {
    forceRound(group, replica, { voters: { nodeids, policy: 'majority' } })
  } else {
    forceRound(group, replica)
  }
}

/** Forces a round to get past an obstacle that the group cannot overcome. All voters must be present. */
export function removeObstacle(group: Group, replica: Replica): void {
  if (hasOpenOrder(group)) return

  group.census.count('operator removes an obstacle')
  forceRound(group, replica)
}

/** Chooses between sibling generations (R5.53). Returns false if no replica reports such a conflict. */
export function resolveSiblings(group: Group): boolean {
  const replicas = group.listReplicas()
  const reports = replicas.flatMap((replica) => {
    const conflict = findConflict(replica.state)
    return conflict?.reason === 'siblings' ? [{ replica, nodeids: conflict.sides.flat() }] : []
  })
  if (reports.length === 0) return false
  if (hasOpenOrder(group)) return true

  const { random } = group.world.environment
  const { replica, nodeids } = random.pick(reports)
  group.census.count('operator chooses between sibling generations')
  forceRound(group, replica, { logOf: random.pick(nodeids) })
  return true
}

/** The operator waits for an order's outcome, because repeating it would hide an order that is stuck (R5.54). */
function hasOpenOrder(group: Group): boolean {
  return group.listReplicas().some(({ state }) => state.order !== null)
}

function forceRound(group: Group, replica: Replica, options: ForceOptions = {}): void {
  const { logOf = null, voters = null } = options
  const nodesInView = listNodesInView(replica)
  const missing = allVoters(replica.state.voters).filter((nodeid) => !nodesInView.includes(nodeid))

  if (logOf !== null) {
    group.census.count('operator chooses whose log the group continues')
  } else if (missing.length > 0) {
    group.census.count('operator forces a round although voters are missing')
  }

  group.hasForced = true
  replica.loop.input({ type: 'force', force: { missing, logOf, voters } })
  replica.settle()
}

function mayForce({ world }: Group, { nodeid, isStarted, state }: Replica): boolean {
  // Forcing a replica that has no group would start a second group, and the first would be lost.
  if (state.group === null) return false
  return isStarted && world.isResponsive(nodeid) && state.view !== null
}

function listNodesInView({ state }: Replica): number[] {
  return state.view?.members.map(({ nodeid }) => nodeid) ?? []
}

// Tuning

/**
 * Changes some limits and timeouts of a running replica (docs/guides/configuration.md, "Local settings of a
 * replica").
 */
export function tune({ setting, census }: Group, replica: Replica | undefined, random: Random): void {
  if (replica === undefined || !replica.isStarted) return

  const { round, joiner, donor, open, writes } = replica.state
  census.count('replica tuned')
  if (round !== null && round.install === null) census.count('replica tuned in a round')
  if (joiner !== null) census.count('replica tuned while it joins')
  if (donor !== null) census.count('replica tuned while it sends a snapshot')
  if (open.size > 0) census.count('replica tuned with commands open')
  if (writes.length > 0) census.count('replica tuned with writes in flight')

  const { limits, timeouts } = drawTunedBounds(replica.state, setting, random)
  replica.loop.input({ type: 'tune', limits, timeouts })
}
