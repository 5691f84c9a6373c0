// Decides when a host that asks to join the cluster, the applicant, is admitted.
//
// Corosync cannot form a stable ring from nodes with different node lists, which leads to two rules. All
// reachable nodes must have reloaded their lists before the applicant proceeds. In addition, hosts join one
// at a time, because a new host only learns of later joins once its service is running.

import type { Status } from '@quorate/client'
import type { NodeEntry } from '@quorate/privileged'
import type { ServiceNode } from '@quorate/server'
import {
  type Applicant,
  addClaim,
  addHost,
  applyChanges,
  type Claim,
  findPending,
  isEmpty,
  listEntries,
  matchEntry,
  type Roster,
} from './roster.ts'

/** How long an admitted host may take to start before the next one is let in anyway. */
const startTimeoutMs = 60_000

/**
 * Returns a roster in which the join token is bound to the applicant. If the applicant is new and need not
 * wait, it is also added as a node.
 *
 * @throws {RequestError} if the token cannot be used, or the applicant conflicts with the node list
 */
export function admitApplicant(
  node: ServiceNode,
  roster: Roster,
  applicant: Applicant,
  claim: Claim,
): Roster {
  let updated = addClaim(roster, claim)

  const isNew = matchApplicant(node, roster, applicant) === undefined
  if (isNew && findJoinObstacle(roster, node.status) === null) {
    updated = addHost(updated, listEntries(node), applicant)
  }

  // As soon as the applicant has a node id, bind the token to that too, so that it cannot add a second node.
  const entry = matchApplicant(node, updated, applicant)
  return addClaim(updated, { ...claim, node: entry?.nodeid ?? null })
}

/**
 * Returns the applicant's entry in the up-to-date node list, or `undefined` if it has not been admitted.
 *
 * @throws {RequestError} `conflict` if the applicant cannot be added to the list
 */
export function matchApplicant(
  node: ServiceNode,
  roster: Roster,
  applicant: Applicant,
): NodeEntry | undefined {
  const entries = applyChanges(listEntries(node), roster)
  return matchEntry(entries, applicant)
}

/**
 * Returns a phrase that completes "Waiting for …", or `null` if the applicant may proceed.
 *
 * @param applicantId the applicant's node id, if it already has one
 */
export function findJoinObstacle(roster: Roster, status: Status, applicantId?: number): string | null {
  const startingId = findStartingNode(roster, status)
  if (startingId !== null && startingId !== applicantId) return `node ${startingId}, which is joining`

  const peers = status.nodes.filter(({ node, state }) => node !== applicantId && state !== 'silent')
  const outdated = peers.find(({ nodeList }) => !isEmpty(findPending(roster, nodeList ?? [])))
  if (outdated !== undefined) return `node ${outdated.node} to reload its node list`

  return null
}

/** Returns the id of the node that was admitted last, if it is still expected to start. */
function findStartingNode({ last, removed }: Roster, { nodes }: Status): number | null {
  if (last === null || removed.includes(last.nodeid)) return null

  // The timestamp may come from another host's clock, so it can lie in the future.
  const isRecent = Math.abs(Date.now() - last.atMs) < startTimeoutMs
  const isReady = nodes.some(({ node, state }) => node === last.nodeid && state === 'ready')
  return isRecent && !isReady ? last.nodeid : null
}
