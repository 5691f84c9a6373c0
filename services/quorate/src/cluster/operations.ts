// The operations with which hosts join and leave a cluster that `quorate cluster init` has created.

import { createHmac } from 'node:crypto'
import type { Status } from '@quorate/client'
import type { Machine } from '@quorate/core'
import { operationsOf, RequestError, type ServiceNode } from '@quorate/server'
import { strict } from '@quorate/server/conventions'
import { changeVoters, failAfterChange, findCa, writeAudit } from '@quorate/server/internal'
import { linksMax } from '@quorate/server/internal/commands'
import { z } from 'zod'
import { type HostPaths, nodeNamePattern } from './conf.ts'
import { formatTokenId, locateInvitation, readInvitation, sha256 } from './invitation.ts'
import {
  addClaim,
  addHost,
  addToken,
  applyChanges,
  findEntry,
  findPending,
  isEmpty,
  listEntries,
  type Roster,
  readRoster,
  revokeToken,
  unknownToken,
  updateRoster,
} from './roster.ts'

const absentService = z
  .object({
    name: z.string().describe('Name of its CLI'),
    isVoter: z.boolean().describe("True if its group counts on this host's vote"),
  })
  .meta({ title: 'AbsentService', description: 'A service of the cluster that does not run on a host' })

const changes = z.object({
  added: z.array(z.object({ nodeid: z.int(), name: z.string(), addresses: z.array(z.string()) })),
  removed: z.array(z.int()),
})

const waiting = z.object({
  waitingFor: z.string().describe('The event that must happen first. Then send the command again'),
})

const invited = z.object({
  sealed: z.string().describe("Corosync's configuration and key, encrypted with the join token"),
})

const admitted = z.object({
  node: z.int().describe('Node id of the new host'),
  changes: changes.describe('Changes that the node list of the invitation may lack'),
})

const removal = z.object({ voters: z.array(z.int()).describe('The voters after the removal') })

const tokenInfo = z
  .object({
    id: z.string().describe('Names the token, also in the audit'),
    inviter: z.int().describe('Id of the node at which the token works'),
    expiresAtMs: z.number().describe('In milliseconds since 1970'),
    isUsed: z.boolean().describe("True if a host has fetched Corosync's key with the token"),
    node: z.int().nullable().describe('Node id of that host; null until it is in the node list'),
  })
  .meta({ title: 'JoinTokenInfo', description: 'A join token, without its secret' })

const hash = z.string().regex(/^[0-9a-f]{64}$/)

const credentials = strict({
  proof: hash.describe('Proves that the host has a join token of this node'),
  secret: hash.describe('Binds the token to this host'),
})

/** A host that has joined gets this long to start, before the next one may join. In milliseconds. */
const startMs = 60_000

/** Returns the token with which the nodes ask each other for the roster. It does not reveal the CA's key. */
export const derivePeerToken = (key: string): string =>
  createHmac('sha256', key).update('roster').digest('hex')

/** A host whose corosync.conf `quorate cluster` has written. */
export interface ManagedHost {
  readonly clusterId: string
  readonly paths: HostPaths
}

const define = operationsOf<Machine, ManagedHost | null, never, unknown>()

/** @throws {RequestError} `unmanaged-cluster` */
function checkManaged(host: ManagedHost | null): ManagedHost {
  if (host !== null) return host
  throw new RequestError(
    404,
    'unmanaged-cluster',
    '"quorate cluster" does not manage the corosync.conf of this node',
  )
}

/** @throws {RequestError} `unknown-token` */
function findInvitation(host: ManagedHost | null, proof: string) {
  const { paths, clusterId } = checkManaged(host)
  const invitation = readInvitation(locateInvitation(paths.invitations, clusterId, proof))
  if (invitation === null) throw unknownToken()
  return invitation
}

const checkToken = (host: ManagedHost | null, { proof, secret }: z.infer<typeof credentials>) => ({
  sealed: findInvitation(host, proof).sealed,
  claim: { token: sha256(proof), host: sha256(secret), node: null },
})

const forOperators = { role: 'operator', idempotent: true } as const

/** A new host has no identity. Its input proves that it was invited. */
const forInvited = { role: null, idempotent: true } as const

export const commands = {
  createToken: define.command({
    ...forOperators,
    summary: 'Registers a join token whose invitation root has written on this host',
    input: strict({ proof: credentials.shape.proof }),
    result: z.object({ id: tokenInfo.shape.id }),
    async run({ proof }, { node, context }) {
      const { expiresAtMs } = findInvitation(context, proof)
      const token = sha256(proof)
      await updateRoster(node, (old) => addToken(old, { token, inviter: node.nodeid, expiresAtMs }))
      return { id: formatTokenId(token) }
    },
  }),

  revokeToken: define.command({
    ...forOperators,
    summary: 'Revokes a join token of any host. A host that has joined with it stays in the cluster',
    audit: ['id'],
    input: strict({
      id: z
        .string()
        .regex(/^[0-9a-f]{12}$/)
        .describe('Id of the token'),
    }),
    result: z.void(),
    async run({ id }, { node, context }) {
      checkManaged(context)
      await updateRoster(node, (old) => revokeToken(old, id))
    },
  }),

  claimInvitation: define.command({
    ...forInvited,
    summary: "Binds a join token to a host, and gives that host Corosync's configuration and key",
    input: credentials,
    result: invited,
    async run(input, { node, context, address }) {
      const { sealed, claim } = checkToken(context, input)
      await updateRoster(node, (old) => addClaim(old, claim))
      writeAudit(node.log, `join token ${claim.token.slice(0, 12)}`, "receives Corosync's key", {
        from: address,
      })
      return { sealed }
    },
  }),

  join: define.command({
    ...forInvited,
    summary: 'Adds a host that has a join token to the node list',
    input: strict({
      ...credentials.shape,
      name: z.string().regex(nodeNamePattern),
      addresses: z
        .array(
          z
            .union([z.ipv4(), z.ipv6()], 'It must be an IP address')
            .refine((address) => address === address.toLowerCase(), 'It must be in lower case'),
        )
        .min(1)
        .max(linksMax)
        .describe('One for each link'),
    }),
    result: z.union([admitted, waiting]),
    async run({ proof, secret, ...applicant }, { node, context, address }) {
      const { claim } = checkToken(context, { proof, secret })
      const findOwn = (roster: Roster) => findEntry(applyChanges(listEntries(node), roster), applicant)
      const roster = await updateRoster(node, (old) => {
        const claimed = addClaim(old, claim)
        const isDue = findOwn(old) === undefined && findObstacle(old, node.status, undefined) === null
        const next = isDue ? addHost(claimed, listEntries(node), applicant) : claimed
        return addClaim(next, { ...claim, node: findOwn(next)?.nodeid ?? null })
      })
      const own = findOwn(roster)
      const waitingFor = findObstacle(roster, node.status, own?.nodeid)
      if (own === undefined || waitingFor !== null) return { waitingFor: waitingFor ?? 'its turn' }
      writeAudit(node.log, `join token ${claim.token.slice(0, 12)}`, `joins as node ${own.nodeid}`, {
        from: address,
        ...applicant,
      })
      return { node: own.nodeid, changes: roster }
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
    result: z.union([removal, waiting]),
    async run({ node: nodeid, killJobs }, { node, context }) {
      checkManaged(context)
      await node.barrier()
      const roster = readRoster(node)
      const listed = applyChanges(listEntries(node), roster).map((each) => each.nodeid)
      if (![...listed, ...roster.removed].includes(nodeid)) {
        throw new RequestError(
          404,
          'no-such-node',
          `There is no node ${nodeid}. The cluster has the nodes ${listed.join(', ')}`,
        )
      }
      if (!roster.removed.includes(nodeid)) {
        const { otherGroups } = node
        if (otherGroups === null) return { waitingFor: 'the other services to report their voters' }
        checkOtherVotes(otherGroups, nodeid)
      }
      // The last node ends the group, and needs no successor.
      const remove = listed.some((each) => each !== nodeid) ? [nodeid] : []
      // A removal that the group would reject must not leave the node drained.
      await changeVoters(node, { remove, dryRun: true })
      const runs = await drain(node, nodeid)
      if (runs.length > 0 && !killJobs) return { waitingFor: `node ${nodeid} to finish ${runs.join(', ')}` }
      const { to, waitingFor, isDone } = await changeVoters(node, { remove }).catch(failAfterChange)
      if (!isDone) return { waitingFor: `node ${waitingFor.join(' and ')} to catch up` }
      await updateRoster(node, (old) => ({
        ...old,
        added: old.added.filter((each) => each.nodeid !== nodeid),
        removed: [...new Set([...old.removed, nodeid])],
      })).catch(failAfterChange)
      return { voters: to.filter((each) => each !== nodeid) }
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
      checkManaged(context)
      await node.barrier()
      return readRoster(node)
        .tokens.filter(({ isRevoked, expiresAtMs }) => !isRevoked && Date.now() < expiresAtMs)
        .map(({ token, inviter, expiresAtMs, host, node }) => ({
          id: formatTokenId(token),
          inviter,
          expiresAtMs,
          isUsed: host !== null,
          node,
        }))
    },
  }),

  absentServices: define.query({
    summary: "Lists the services that run on other hosts of the cluster, but not on this node's host",
    role: 'operator',
    input: z.void(),
    result: z.array(absentService).nullable().describe('`null` until all services have reported'),
    run(_, { node: { otherGroups, nodeid } }) {
      if (otherGroups === null) return null
      const byGroup = new Map(otherGroups.map((each) => [each.group, each]))
      for (const { node, group } of otherGroups) if (node === nodeid) byGroup.delete(group)
      return [...byGroup.values()].map(({ cli, voters }) => ({ name: cli, isVoter: voters.includes(nodeid) }))
    },
  }),

  roster: define.query({
    summary: 'Returns the hosts that have joined and left, as this node knows them. Only for other nodes',
    role: null,
    input: strict({ token: z.string().describe('The token that the nodes derive from the key of their CA') }),
    result: changes,
    run({ token }, { node, context }) {
      checkManaged(context)
      const key = findCa(node.replica)?.key
      // Comparing hashes takes a time that says nothing about the token.
      if (key && sha256(token) === sha256(derivePeerToken(key))) return readRoster(node)
      throw new RequestError(
        401,
        'unauthorized',
        'Only nodes of the cluster may ask for this. See "quorate status"',
      )
    },
  }),
}

type OtherGroup = NonNullable<ServiceNode['otherGroups']>[number]

/** @throws {RequestError} `votes-elsewhere` */
function checkOtherVotes(groups: readonly OtherGroup[], nodeid: number): void {
  const steps = groups
    .filter(({ voters }) => voters.includes(nodeid))
    .map((other) => `Node ${nodeid} votes in the group ${other.group}. ${describeVoteRemoval(other, nodeid)}`)
  if (steps.length > 0) throw new RequestError(409, 'votes-elsewhere', [...new Set(steps)].join('. '))
}

function describeVoteRemoval({ cli, policy, voters }: OtherGroup, nodeid: number): string {
  // An application with `startNode` has no CLI. Without its socket, "quorate" would act on the wrong group.
  const hasCli = cli !== 'quorate'
  const run = hasCli ? 'run' : 'set $QUORATE_OPERATOR to the socket of that group, and run'

  if (policy === 'majority' && voters.length > 1) {
    const stopOne = hasCli ? `run "${cli} uninstall"` : 'stop the application'
    return `First ${run} "${cli} members remove ${nodeid}". If that host is up, also ${stopOne} there, and move its data away`
  }

  const stopAll = hasCli
    ? `Run "systemctl stop ${cli}" on all hosts and "${cli} uninstall" on node ${nodeid}`
    : 'Unset the variable, stop the application on all hosts'
  return (
    `That group cannot give up this voter, so it needs a restore. First stop its clients, then ${run} "${cli} backup FILE". ` +
    `${stopAll}, and repeat this command. Then move the group's data away on all hosts, ` +
    'restore FILE on one of them, and start the group again: see "Restore a backup" in docs/operations/deploy.md'
  )
}

/** Drains a node if it is present. Returns the runs that it has not finished. */
async function drain(node: ServiceNode, nodeid: number): Promise<string[]> {
  const { replica, deadlineMs } = node
  const findDrain = () => replica.status.drains.find((each) => each.nodeid === nodeid)
  if (!replica.status.members.some((member) => member.nodeid === nodeid)) return []
  if (findDrain()?.until !== 'resume') await replica.admin.drain({ nodeid, wait: false, deadlineMs })
  return findDrain()?.effects.map((key) => key.replace(/^jobs\//, '')) ?? []
}

/**
 * Describes what a joining host must wait for; `null` if it may go on. Corosync forms no stable ring from
 * nodes with different lists. So all present nodes must have reloaded theirs, and hosts join one at a time: a
 * new host learns of later joins only once its service runs.
 *
 * @param own id of the joining host, if it is listed already
 */
function findObstacle(roster: Roster, { nodes }: Status, own: number | undefined): string | null {
  const { last, removed } = roster
  const isStarting =
    last !== null &&
    last.nodeid !== own &&
    !removed.includes(last.nodeid) &&
    Math.abs(Date.now() - last.atMs) < startMs &&
    !nodes.some(({ node, state }) => node === last.nodeid && state === 'ready')
  if (isStarting) return `node ${last.nodeid}, which is joining`
  const laggard = nodes.find(
    ({ node, state, nodeList }) =>
      node !== own && state !== 'silent' && !isEmpty(findPending(roster, nodeList ?? [])),
  )
  return laggard === undefined ? null : `node ${laggard.node} to reload its node list`
}
