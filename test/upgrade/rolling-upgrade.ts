// The steps of a rolling upgrade, and the checks that apply to every kind of group.

import type { ReplicaStatus } from '@quorate/core'
import { protocolVersions } from '@quorate/core/internal/simulation'
import { equal, is } from 'uvu/assert'
import { waitForValue } from '../support/wait-until.ts'
import { type Build, currentBuild } from './builds.ts'

export const nodeids = [1, 2, 3]

/** Three nodes under load. Each keeps its data directory from one start to the next. */
export interface Group {
  start(nodeid: number, build: Build): Promise<void>
  stop(nodeid: number): Promise<void>
  status(nodeid: number): Promise<ReplicaStatus>

  /** Waits until the load has advanced, and throws if it has found a fault. */
  waitForProgress(): Promise<void>
}

/** Replaces the nodes one by one, and waits until the group runs this build's highest protocol version. */
export async function upgradeOneByOne(group: Group): Promise<void> {
  await group.waitForProgress()
  const { groupId, versions } = await group.status(1)

  for (const nodeid of nodeids) {
    for (const status of await checkAllNodes(group, groupId)) {
      equal(status.versions, versions, 'The versions were raised while a node ran the previous release')
    }

    // The other nodes continue, so that the new build has to fetch their entries.
    await group.stop(nodeid)
    await group.waitForProgress()

    await group.start(nodeid, currentBuild)
    await group.waitForProgress()
  }

  for (const nodeid of nodeids) {
    await waitForValue(
      () => group.status(nodeid),
      (status) => status.versions.protocol === protocolVersions.highest,
    )
  }
  await group.waitForProgress()
  await checkAllNodes(group, groupId)
}

/** Waits until all nodes are up to date, checks that none of them has diverged, and returns their statuses. */
async function checkAllNodes(group: Group, groupId: number | null): Promise<ReplicaStatus[]> {
  const statuses: ReplicaStatus[] = []

  for (const nodeid of nodeids) {
    const status = await waitForValue(
      () => group.status(nodeid),
      ({ primary, upToDate }) => primary && upToDate.length === nodeids.length,
    )

    is(status.groupId, groupId)
    equal(status.voters.nodeids, nodeids)
    is(status.divergences, 0, `Node ${nodeid} has diverged`)
    is(status.statesDiffer, false, `Node ${nodeid} reports that the states differ`)
    is(Math.max(...Object.values(status.unreadable)), 0, `Node ${nodeid} could not read a message`)
    statuses.push(status)
  }

  return statuses
}
