// The roster is the replicated record of the hosts that joined and left a cluster, and of its join tokens.
//
// Each host applies the roster to the node list in its own corosync.conf. Because node ids are never reused,
// a host can do so at any time, no matter how many changes it has missed.
//
// Rosters are immutable. Functions like `addHost` return a modified copy, which `updateRoster` replicates.

import { isIP } from 'node:net'
import type { NodeEntry, NodeListChanges } from '@quorate/privileged'
import { RequestError, type ServiceNode } from '@quorate/server'
import { formatTokenId } from './invitation.ts'

export interface Roster extends NodeListChanges {
  /** The join tokens of all hosts. Revoked tokens are kept, so that they cannot be registered again. */
  readonly tokens: readonly TokenRecord[]

  /** The most recent join, or `null` if no host has joined yet. */
  readonly last: { readonly nodeid: number; readonly atMs: number } | null
}

/** A join token, without its secret. */
export interface TokenRecord {
  /** SHA-256 of the token's proof. */
  readonly token: string

  /** Id of the node that has the invitation. */
  readonly inviter: number

  readonly expiresAtMs: number

  /** SHA-256 of a secret of the first host that used the token; `null` while it is unused. */
  readonly host: string | null

  /** Node id of that host; `null` until it is in the node list. */
  readonly node: number | null

  readonly isRevoked: boolean
}

/** A host's use of a join token. */
export type Claim = Pick<TokenRecord, 'token' | 'host' | 'node'>

/** A host that asks to join the cluster. */
export type Applicant = Omit<NodeEntry, 'nodeid'>

type LocalNode = Pick<ServiceNode, 'replica' | 'deadlineMs'>

const emptyRoster: Roster = { added: [], removed: [], tokens: [], last: null }

/** Expired tokens are kept a week, because a token expires by its own host's clock, which may be behind. */
const tokenRetentionMs = 7 * 24 * 60 * 60 * 1000

const newTokenAdvice = 'Get a new one with "quorate cluster token create" on a host of the cluster'

/** Returns this node's copy of the roster, which may be outdated. */
export function readRoster({ replica }: LocalNode): Roster {
  return toRoster(replica.metadata.records.get(recordKey(replica)))
}

/**
 * Replicates a change to the roster, and returns the new roster.
 *
 * @throws {QuorateError} under the same conditions as `replica.metadata.update`
 */
export async function updateRoster(
  { replica, deadlineMs }: LocalNode,
  change: (roster: Roster) => Roster,
): Promise<Roster> {
  // The record's key contains the group id, which a new node only knows after a barrier.
  await replica.barrier({ deadlineMs })

  const changeRecord = (record: unknown): Roster => change(toRoster(record))
  return replica.metadata.update(recordKey(replica), changeRecord, { deadlineMs })
}

/**
 * The group id in the key makes a restored group ignore the roster in its backup, which is either outdated or
 * from another cluster.
 */
function recordKey({ status }: LocalNode['replica']): string {
  return `cluster/${status.groupId}`
}

function toRoster(record: unknown): Roster {
  return (record as Roster | undefined) ?? emptyRoster
}

/** Returns the node list that Corosync currently uses on this host. */
export function listEntries({ nodeList }: Pick<ServiceNode, 'nodeList'>): NodeEntry[] {
  return nodeList.map(({ nodeid, name = '', addresses }) => ({
    nodeid,
    name,
    addresses: Object.values(addresses),
  }))
}

/** Returns the changes that have yet to be applied to a node list. */
export function findPending(
  { added, removed }: NodeListChanges,
  listedIds: readonly number[],
): NodeListChanges {
  return {
    added: added.filter(({ nodeid }) => !listedIds.includes(nodeid) && !removed.includes(nodeid)),
    removed: removed.filter((nodeid) => listedIds.includes(nodeid)),
  }
}

export function isEmpty({ added, removed }: NodeListChanges): boolean {
  return added.length === 0 && removed.length === 0
}

export function applyChanges(entries: readonly NodeEntry[], changes: NodeListChanges): NodeEntry[] {
  const listedIds = entries.map(({ nodeid }) => nodeid)
  const { added, removed } = findPending(changes, listedIds)

  const remaining = entries.filter(({ nodeid }) => !removed.includes(nodeid))
  return [...remaining, ...added]
}

/**
 * Returns the entry with the applicant's name and addresses, or `undefined` if the host is new. This is how a
 * host keeps its node id when it repeats its join, or replaces a dead host.
 *
 * @throws {RequestError} `conflict` if the addresses do not fit the cluster's links, or an entry matches only
 * in part
 */
export function matchEntry(
  entries: readonly NodeEntry[],
  { name, addresses }: Applicant,
): NodeEntry | undefined {
  checkOneAddressPerLink(addresses, entries[0]?.addresses ?? [])

  const match = entries.find(
    (entry) => entry.name === name || entry.addresses.some((address) => addresses.includes(address)),
  )
  if (match === undefined) return undefined

  if (match.name !== name) throw entryConflictError(match, 'This host needs another address')
  if (match.addresses.join() !== addresses.join()) {
    throw entryConflictError(match, 'This host needs another name: change it with hostnamectl')
  }
  return match
}

function entryConflictError({ nodeid, name, addresses }: NodeEntry, advice: string): RequestError {
  return new RequestError(
    409,
    'conflict',
    `Node ${nodeid} has the name ${name} and the address ${addresses.join(' and ')}. ${advice}. ` +
      `Only if it replaces that node, first run "quorate cluster remove ${nodeid}" on a host of the cluster`,
  )
}

/** Checks that a host has a distinct address on each of the networks (links) that an existing node is on. */
function checkOneAddressPerLink(addresses: readonly string[], peerAddresses: readonly string[]): void {
  const areDistinct = new Set(addresses).size === addresses.length
  const haveSameIpVersions = addresses.every((address, link) => {
    // `isIP` returns 0 for a host name, which fits either version.
    const peerVersion = isIP(peerAddresses[link] ?? '')
    return peerVersion === 0 || peerVersion === isIP(address)
  })

  if (addresses.length !== peerAddresses.length || !areDistinct || !haveSameIpVersions) {
    throw new RequestError(
      409,
      'conflict',
      `A host needs one address for each link, like ${peerAddresses.join(' and ')} ` +
        `(got ${addresses.join(' and ')}). Give them with --address`,
    )
  }
}

/** Adds a host under a node id that has never been used. */
export function addHost(roster: Roster, listed: readonly NodeEntry[], applicant: Applicant): Roster {
  const currentIds = [...listed, ...roster.added].map((entry) => entry.nodeid)
  const nodeid = Math.max(...roster.removed, ...currentIds) + 1

  return {
    ...roster,
    added: [...roster.added, { nodeid, ...applicant }],
    last: { nodeid, atMs: Date.now() },
  }
}

export function markRemoved(roster: Roster, nodeid: number): Roster {
  return {
    ...roster,
    added: roster.added.filter((entry) => entry.nodeid !== nodeid),
    removed: [...new Set([...roster.removed, nodeid])],
  }
}

/** Registers an unused join token, and drops long-expired ones. Does nothing if the token is known. */
export function addToken(roster: Roster, newToken: Omit<TokenRecord, 'host' | 'node' | 'isRevoked'>): Roster {
  if (roster.tokens.some(({ token }) => token === newToken.token)) return roster

  const retained = roster.tokens.filter(({ expiresAtMs }) => Date.now() < expiresAtMs + tokenRetentionMs)
  const record: TokenRecord = { ...newToken, host: null, node: null, isRevoked: false }
  return { ...roster, tokens: [...retained, record] }
}

/**
 * Binds a join token to a host and, once known, to its node id. The host alone would not be enough: a host is
 * identified by a secret of its own choosing, which it could reuse to add any number of nodes.
 *
 * @throws {RequestError} `unknown-token`, or `token-used` if the token is bound to another host or node
 */
export function addClaim(roster: Roster, claim: Claim): Roster {
  const record = roster.tokens.find(({ token }) => token === claim.token)
  if (record === undefined || record.isRevoked) throw unknownTokenError()

  // The first claim wins.
  const host = record.host ?? claim.host
  const node = record.node ?? claim.node
  if (claim.host !== host || (claim.node !== null && claim.node !== node)) {
    throw new RequestError(403, 'token-used', `Another host has used this join token. ${newTokenAdvice}`)
  }

  if (host === record.host && node === record.node) return roster
  return replaceToken(roster, { ...record, host, node })
}

/** @throws {RequestError} `not-found` if no token has this id */
export function revokeToken(roster: Roster, id: string): Roster {
  const record = roster.tokens.find(({ token }) => formatTokenId(token) === id)
  if (record === undefined) {
    throw new RequestError(404, 'not-found', `There is no join token ${id}. See "quorate cluster token ls"`)
  }

  return replaceToken(roster, { ...record, isRevoked: true })
}

function replaceToken(roster: Roster, replacement: TokenRecord): Roster {
  const tokens = roster.tokens.map((record) => (record.token === replacement.token ? replacement : record))
  return { ...roster, tokens }
}

/** Returns the error for a join token that is not valid at this node. */
export function unknownTokenError(): RequestError {
  return new RequestError(
    401,
    'unknown-token',
    `This join token is wrong, expired or revoked, or another host has created it. ${newTokenAdvice}`,
  )
}
