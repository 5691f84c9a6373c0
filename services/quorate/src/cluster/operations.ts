// The server operations with which hosts join and leave a cluster that `quorate cluster init` created. They
// record each change in the replicated roster (see roster.ts), which every host then applies to its own
// corosync.conf.
//
// Joining takes three steps. An operator registers a join token with `createToken`, the new host trades the
// token for Corosync's configuration and key with `claimInvitation`, and then asks for a node id with `join`.
//
// If `join` or `remove` cannot complete yet, it returns `waitingFor`, a phrase that completes "Waiting for
// …". All commands are idempotent, so the client simply sends the same command again.

import { createHmac } from 'node:crypto'
import type { Machine } from '@quorate/core'
import { operationsOf, RequestError, type ServiceNode } from '@quorate/server'
import { strict } from '@quorate/server/conventions'
import { changeVoters, failAfterChange, findCa, writeAudit } from '@quorate/server/internal'
import { z } from 'zod'
import { admitApplicant, findJoinObstacle, matchApplicant } from './admission.ts'
import type { HostPaths } from './conf.ts'
import {
  formatTokenId,
  type Invitation,
  locateInvitation,
  readInvitation,
  sha256,
  tokenIdPattern,
} from './invitation.ts'
import { checkNoOtherVotes } from './other-votes.ts'
import {
  addClaim,
  addToken,
  applyChanges,
  type Claim,
  listEntries,
  markRemoved,
  readRoster,
  revokeToken,
  type TokenRecord,
  unknownTokenError,
  updateRoster,
} from './roster.ts'
import {
  absentService,
  invitationResult,
  type JoinCredentials,
  joinCredentials,
  joinRequest,
  joinResult,
  nodeListChanges,
  removalResult,
  tokenInfo,
  waitingResult,
} from './schemas.ts'

/** A host whose corosync.conf was written by `quorate cluster`. */
export interface ManagedHost {
  readonly clusterId: string
  readonly paths: HostPaths
}

/** The context of each operation is the local host, or `null` if that host is not managed. */
const define = operationsOf<Machine, ManagedHost | null, never, unknown>()

const forOperators = { role: 'operator', idempotent: true } as const

/** A new host has no identity yet, so it needs no role. Its input proves that it was invited. */
const forInvitedHosts = { role: null, idempotent: true } as const

export const commands = {
  createToken: define.command({
    ...forOperators,
    summary: 'Registers a join token whose invitation root has written on this host',
    input: strict({ proof: joinCredentials.shape.proof }),
    result: z.object({ id: tokenInfo.shape.id }),
    async run({ proof }, { node, context }) {
      const { expiresAtMs } = requireInvitation(context, proof)
      const proofHash = sha256(proof)

      await updateRoster(node, (roster) =>
        addToken(roster, { token: proofHash, inviter: node.nodeid, expiresAtMs }),
      )
      return { id: formatTokenId(proofHash) }
    },
  }),

  revokeToken: define.command({
    ...forOperators,
    summary: 'Revokes a join token of any host. A host that has joined with it stays in the cluster',
    audit: ['id'],
    input: strict({ id: z.string().regex(tokenIdPattern).describe('Id of the token') }),
    result: z.void(),
    async run({ id }, { node, context }) {
      requireManaged(context)
      await updateRoster(node, (roster) => revokeToken(roster, id))
    },
  }),

  claimInvitation: define.command({
    ...forInvitedHosts,
    summary: "Binds a join token to a host, and gives that host Corosync's configuration and key",
    input: joinCredentials,
    result: invitationResult,
    async run(credentials, { node, context, address }) {
      const { sealed } = requireInvitation(context, credentials.proof)
      const claim = createClaim(credentials)
      await updateRoster(node, (roster) => addClaim(roster, claim))

      writeAudit(node.log, formatAuditIdentity(claim), "receives Corosync's key", { from: address })
      return { sealed }
    },
  }),

  join: define.command({
    ...forInvitedHosts,
    summary: 'Adds a host that has a join token to the node list',
    input: joinRequest,
    result: z.union([joinResult, waitingResult]),
    async run({ proof, secret, ...applicant }, { node, context, address }) {
      requireInvitation(context, proof)
      const claim = createClaim({ proof, secret })
      const roster = await updateRoster(node, (current) => admitApplicant(node, current, applicant, claim))

      // Even an admitted host has to wait until the other hosts have added it to their node lists.
      const entry = matchApplicant(node, roster, applicant)
      const obstacle = findJoinObstacle(roster, node.status, entry?.nodeid)
      if (obstacle !== null) return { waitingFor: obstacle }
      if (entry === undefined) return { waitingFor: 'its turn' }

      const facts = { from: address, ...applicant }
      writeAudit(node.log, formatAuditIdentity(claim), `joins as node ${entry.nodeid}`, facts)
      return { node: entry.nodeid, changes: roster }
    },
  }),

  remove: define.command({
    ...forOperators,
    summary: 'Drains a node, and takes its vote. It then stops, and leaves the node list',
    audit: ['node', 'killJobs'],
    input: strict({
      node: z.int().min(1).describe('Node id'),
      killJobs: z.boolean().optional().describe('Do not wait for the jobs of the node'),
    }),
    result: z.union([removalResult, waitingResult]),
    async run({ node: nodeid, killJobs }, { node, context }) {
      requireManaged(context)
      await node.barrier()

      const roster = readRoster(node)
      const listedIds = applyChanges(listEntries(node), roster).map((entry) => entry.nodeid)
      const isAlreadyRemoved = roster.removed.includes(nodeid)
      if (!isAlreadyRemoved) {
        checkListed(nodeid, listedIds)

        const { otherGroups } = node
        if (otherGroups === null) return { waitingFor: 'the other services to report their voters' }
        checkNoOtherVotes(otherGroups, nodeid)
      }

      // The last node keeps its vote, because the group ceases to exist along with it.
      const isLastNode = listedIds.every((id) => id === nodeid)
      const leavingVoters = isLastNode ? [] : [nodeid]

      // Start with a dry run, so that a removal that the group rejects does not leave the node drained.
      await changeVoters(node, { remove: leavingVoters, dryRun: true })

      const unfinishedRuns = await ensureDraining(node, nodeid)
      if (unfinishedRuns.length > 0 && !killJobs) {
        return { waitingFor: `node ${nodeid} to finish ${unfinishedRuns.join(', ')}`, runs: unfinishedRuns }
      }

      // The command is now partly applied, so any further failure must be reported with an unknown outcome.
      const change = await changeVoters(node, { remove: leavingVoters }).catch(failAfterChange)
      if (!change.isDone) return { waitingFor: `node ${change.waitingFor.join(' and ')} to catch up` }

      await updateRoster(node, (current) => markRemoved(current, nodeid)).catch(failAfterChange)
      return { voters: change.to.filter((voter) => voter !== nodeid) }
    },
  }),
}

export const queries = {
  tokens: define.query({
    summary: 'Lists the join tokens of all hosts that are neither expired nor revoked',
    role: 'operator',
    input: z.void(),
    result: z.array(tokenInfo),
    async run(_, { node, context }) {
      requireManaged(context)
      await node.barrier()

      const { tokens } = readRoster(node)
      return tokens
        .filter(({ isRevoked, expiresAtMs }) => !isRevoked && Date.now() < expiresAtMs)
        .map(toTokenInfo)
    },
  }),

  absentServices: define.query({
    summary: "Lists the services that run on other hosts of the cluster, but not on this node's host",
    role: 'operator',
    input: z.void(),
    result: z.array(absentService).nullable().describe('`null` until all services have reported'),
    run(_, { node: { otherGroups, nodeid } }) {
      if (otherGroups === null) return null

      // Keep one report per group, and then drop the groups that this node's host takes part in.
      const absentGroups = new Map(otherGroups.map((report) => [report.group, report]))
      for (const report of otherGroups) {
        if (report.node === nodeid) absentGroups.delete(report.group)
      }

      return [...absentGroups.values()].map(({ cli, voters }) => ({
        name: cli,
        isVoter: voters.includes(nodeid),
      }))
    },
  }),

  roster: define.query({
    summary: 'Returns the hosts that have joined and left, as this node knows them. Only for other nodes',
    role: null,
    input: strict({ token: z.string().describe('The token that the nodes derive from the key of their CA') }),
    result: nodeListChanges,
    run({ token }, { node, context }) {
      requireManaged(context)
      checkPeerToken(node, token)
      return readRoster(node)
    },
  }),
}

/** Returns the token with which nodes ask each other for the roster. It does not reveal the CA's key. */
export function derivePeerToken(caKey: string): string {
  return createHmac('sha256', caKey).update('roster').digest('hex')
}

function checkPeerToken(node: ServiceNode, token: string): void {
  const caKey = findCa(node.replica)?.key

  // Compare hashes, so that the timing of the comparison reveals nothing about the token.
  if (!caKey || sha256(token) !== sha256(derivePeerToken(caKey))) {
    throw new RequestError(
      401,
      'unauthorized',
      'Only nodes of the cluster may ask for this. See "quorate status"',
    )
  }
}

function requireManaged(host: ManagedHost | null): ManagedHost {
  if (host === null) {
    throw new RequestError(
      404,
      'unmanaged-cluster',
      '"quorate cluster" does not manage the corosync.conf of this node',
    )
  }
  return host
}

/** @throws {RequestError} `unknown-token` unless this host has an unexpired invitation for the proof */
function requireInvitation(host: ManagedHost | null, proof: string): Invitation {
  const { paths, clusterId } = requireManaged(host)

  const invitation = readInvitation(locateInvitation(paths.invitations, clusterId, proof))
  if (invitation === null) throw unknownTokenError()
  return invitation
}

function checkListed(nodeid: number, listedIds: readonly number[]): void {
  if (!listedIds.includes(nodeid)) {
    throw new RequestError(
      404,
      'no-such-node',
      `There is no node ${nodeid}. The cluster has the nodes ${listedIds.join(', ')}`,
    )
  }
}

function createClaim({ proof, secret }: JoinCredentials): Claim {
  return { token: sha256(proof), host: sha256(secret), node: null }
}

function formatAuditIdentity(claim: Claim): string {
  return `join token ${formatTokenId(claim.token)}`
}

function toTokenInfo({ token, inviter, expiresAtMs, host, node }: TokenRecord): z.infer<typeof tokenInfo> {
  return { id: formatTokenId(token), inviter, expiresAtMs, isUsed: host !== null, node }
}

/** Starts to drain a node, unless it is down or already draining, and returns its unfinished job runs. */
async function ensureDraining({ replica, deadlineMs }: ServiceNode, nodeid: number): Promise<string[]> {
  const isPresent = replica.status.members.some((member) => member.nodeid === nodeid)
  if (!isPresent) return []

  const findDrain = () => replica.status.drains.find((drain) => drain.nodeid === nodeid)
  if (findDrain()?.until !== 'resume') {
    await replica.admin.drain({ nodeid, wait: false, deadlineMs })
  }

  const effectKeys = findDrain()?.effects ?? []
  return effectKeys.map((key) => key.replace(/^jobs\//, ''))
}
