// Simulates operators who recover the group from one node's disk, and reset the nodes that it replaces
// (docs/protocol/membership.md).
//
// A careful operator does this only when the group cannot continue without help. A hasty operator also does
// it needlessly: on any node, on both sides of a partition, and with whatever the node's wall clock says.

import { buildRecoveredRecord, type GroupId, sameNodes } from '@quorate/core/internal/simulation'
import type { Disk } from '../world/disk.ts'
import type { Random } from '../world/random.ts'
import { drawId, type Group } from './group.ts'
import type { Replica } from './replica.ts'
import { eligibleCount } from './setting.ts'

/** How often a hasty operator acts after a client's turn at a blocked replica, and at any other. */
const recoverBlockedOneIn = 25
const recoverAnyOneIn = 150

/** How often a hasty operator resets a retired replica after a client's turn. */
const resetOneIn = 5

/** Lets a hasty operator recover or reset this replica, whatever the other nodes are doing. */
export function maybeActInHaste(group: Group, { nodeid, state }: Replica, random: Random): void {
  const { setting, world, census } = group
  if (setting.operator !== 'hasty' || !setting.disks || !world.isRunning(nodeid)) return

  if (state.isRetired && random.oneIn(resetOneIn)) {
    reset(group, nodeid)
    return
  }

  // Every configuration must list the node, or empty voters could start another group while it is away.
  const alwaysListedCount = setting.listsStandbys ? eligibleCount(setting) : setting.voters.nodeids.length
  const isTempted = random.oneIn(state.view?.obstacle ? recoverBlockedOneIn : recoverAnyOneIn)
  if (!isTempted || nodeid > alwaysListedCount || !group.invariants.histories.hasCommits) return

  census.count('operator recovers in haste')
  recover(group, nodeid)
}

/**
 * Helps a group that all nodes have reached, but that cannot continue. Returns false if the operator can do
 * nothing, because a node needs a disk to be recovered.
 */
export function unblock(group: Group): boolean {
  const { setting, census, invariants, configuredVoters } = group
  if (!setting.disks) return false

  // If nothing was ever committed, there is nothing to recover, and the group can simply start again.
  const withData = group.listReplicas().filter(({ state }) => !state.blank)
  if (!invariants.histories.hasCommits) {
    for (const { nodeid } of withData) reset(group, nodeid)
    return withData.length > 0
  }

  const listed = withData.filter(({ nodeid }) => configuredVoters.nodeids.includes(nodeid))
  const [best] = listed.sort((a, b) => b.state.applied - a.state.applied)
  if (best === undefined) return false

  census.count('operator recovers a blocked group')
  recover(group, best.nodeid)
  return true
}

/** Resets every retired replica. Returns whether there was one. */
export function resetRetired(group: Group): boolean {
  const retired = group.listReplicas().filter(({ state }) => state.isRetired)
  for (const { nodeid } of retired) reset(group, nodeid)

  return retired.length > 0
}

/** Gives the initial voters their votes back, as the autopilot would. Returns whether that was necessary. */
export function returnVotes({ setting, census }: Group, replica: Replica): boolean {
  const from = replica.state.voters.nodeids
  const to = setting.voters.nodeids
  if (setting.changes || sameNodes(from, to)) return false

  census.count('operator returns the votes after a recovery')
  replica.loop.input({ type: 'change', change: { from, to } })
  replica.settle()
  return true
}

/** Stops the node's process, and rewrites the record on its disk. The world restarts the process later. */
function recover(group: Group, nodeid: number): void {
  const { world, census, invariants, faultModel } = group
  const disk = stopNode(group, nodeid)

  const old = disk.open()
  if (old === null || old.record.blank) {
    census.count('recovery rejected: the replica is blank')
    return
  }

  const record = buildRecoveredRecord(old.record, {
    nodeid,
    lastIndex: old.start.index + old.entries.length,
    wallMs: world.hardwareOf(nodeid).clock.wallMs(),
    random: () => drawId(world.environment.random),
  })

  // If the disk is slow or full, the operator kills the command, whose write may or may not survive.
  disk.write({ record }, () => {})
  disk.complete(1)
  disk.crash()
  if (disk.open()?.record !== record) {
    census.count('recovery interrupted before its write')
    return
  }

  const groupId = record.group as GroupId
  const hasLostEntries = invariants.histories.onRecovered(nodeid, old, groupId)
  const isLatest = faultModel.onRecovered(nodeid, groupId, record.voters)

  if (hasLostEntries) census.count('recovery gives up committed entries')
  if (!isLatest) census.count('recovery ranks before an earlier one')
  if (old.record.replacedAtMs !== null) census.count('recovery of a retired replica')
  if (old.record.voters.next !== undefined) census.count('recovery in a joint epoch')
}

function reset(group: Group, nodeid: number): void {
  group.census.count('operator resets a replica')
  stopNode(group, nodeid).wipe()
  group.faultModel.onStoreLost(nodeid)
}

function stopNode({ world }: Group, nodeid: number): Disk {
  world.injectFault('crash', nodeid)
  return world.hardwareOf(nodeid).disk as Disk
}
