// Gives the replica's advice in the terms of a service: with the commands of its CLI, and with what only the
// server knows about the host and the other nodes.

import type { Obstacle, Problem, Replica, ReplicaStatus } from '@quorate/core'
import {
  capitalize,
  explainObstacle,
  explainOutage as explainReplicaOutage,
  type Finding,
  formatAsClause,
  spellActions,
} from '@quorate/core/internal'
import { formatExplanation } from '@quorate/util'
import { cliName } from '../../service/cli-name.ts'
import { explainWithQdevice, mentionQdevice } from './qdevice.ts'

/** @param listedNodes the nodes in corosync.conf, or none if this node does not follow that file */
export function listReplicaProblems(replica: Replica, listedNodes: readonly number[]): Problem[] {
  const { status } = replica

  // The replica knows only the list with which it was opened.
  const listsAllVoters = status.voters.nodeids.every((voter) => listedNodes.includes(voter))

  return replica.internals
    .listProblems(status, cliName())
    .filter(({ code }) => code !== 'voters-differ' || !listsAllVoters)
    .map((problem) => refine(problem, status))
}

/** Explains why a replica cannot respond or, if it is part of a majority, why a read may still have timed out. */
export function explainOutage(status: ReplicaStatus): Finding {
  return refine(explainReplicaOutage(status, spellActions(cliName())), status)
}

/** Returns the result of `explainOutage` as one message. */
export function describeOutage(status: ReplicaStatus): string {
  return formatExplanation(explainOutage(status))
}

/** Describes an obstacle in the form `cause: advice`. */
export function describeObstacle(obstacle: Obstacle): string {
  return formatAsClause(explainWithQdevice(obstacle) ?? explainObstacle(obstacle, spellActions(cliName())))
}

function refine<F extends Finding>(finding: F, { obstacle, self }: ReplicaStatus): F {
  // The right advice depends on the other nodes, so the status adds it (histories.ts).
  if (finding.code === 'replaced') {
    const hint = `Run "${cliName()} status" on the host of node ${self.nodeid}, which compares the two sides`
    return { ...finding, message: 'The group was recovered on another node', hint }
  }

  if (finding.code !== 'no-quorum') return finding
  if (obstacle === null) return mentionQdevice(finding)

  const withQdevice = explainWithQdevice(obstacle)
  if (withQdevice === null) return finding

  const message = `Nothing can be committed here: ${withQdevice.message}`
  return { ...finding, message, hint: capitalize(withQdevice.hint) }
}
