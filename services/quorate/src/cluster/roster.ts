// The roster: the replicated record of the hosts that have joined and left a cluster. Each host applies it to
// its own corosync.conf. Node ids are never used again, so a host can apply it at any time, and whatever it
// has missed.

import { isIP } from 'node:net'
import type { NodeEntry, NodeListChanges } from '@quorate/privileged'
import { RequestError, type ServiceNode } from '@quorate/server'
import { formatTokenId } from './invitation.ts'

export interface Roster extends NodeListChanges {
  /** The join tokens of all hosts. Revoked ones stay, so that they cannot be registered again. */
  readonly tokens: readonly TokenRecord[]
  /** The last join; `null` before the first. */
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

const empty: Roster = { added: [], removed: [], tokens: [], last: null }

type Host = Pick<ServiceNode, 'replica' | 'deadlineMs'>

/** A restored group ignores the roster of its backup, which is outdated or belongs to another cluster. */
const recordKey = ({ status }: Host['replica']): string => `cluster/${status.groupId}`

export const readRoster = ({ replica }: Host): Roster =>
  (replica.metadata.records.get(recordKey(replica)) as Roster | undefined) ?? empty

/** @throws {QuorateError} as `replica.metadata.update` */
export async function updateRoster(
  { replica, deadlineMs }: Host,
  change: (roster: Roster) => Roster,
): Promise<Roster> {
  // Only then does a new node know its group.
  await replica.barrier({ deadlineMs })
  const changeRecord = (old: unknown): Roster => change((old as Roster | undefined) ?? empty)
  return replica.metadata.update(recordKey(replica), changeRecord, { deadlineMs })
}

/** Returns the node list of this host's Corosync. */
export const listEntries = ({ nodeList }: Pick<ServiceNode, 'nodeList'>): NodeEntry[] =>
  nodeList.map(({ nodeid, name = '', addresses }) => ({ nodeid, name, addresses: Object.values(addresses) }))

/** Returns the changes that a node list with these ids still lacks. */
export const findPending = (
  { added, removed }: NodeListChanges,
  nodeids: readonly number[],
): NodeListChanges => ({
  added: added.filter(({ nodeid }) => !nodeids.includes(nodeid) && !removed.includes(nodeid)),
  removed: removed.filter((nodeid) => nodeids.includes(nodeid)),
})

export const isEmpty = ({ added, removed }: NodeListChanges): boolean => added.length + removed.length === 0

/** Returns a node list with the changes applied. */
export function applyChanges(entries: readonly NodeEntry[], changes: NodeListChanges): NodeEntry[] {
  const { added, removed } = findPending(
    changes,
    entries.map(({ nodeid }) => nodeid),
  )
  return [...entries.filter(({ nodeid }) => !removed.includes(nodeid)), ...added]
}

export type Applicant = Omit<NodeEntry, 'nodeid'>

/**
 * Returns the node that has this name and these addresses; `undefined` if the host is new. A host keeps its
 * id if it repeats its join, or replaces a dead host.
 *
 * @throws {RequestError} `conflict`: the host cannot be added to this node list
 */
export function findEntry(
  entries: readonly NodeEntry[],
  { name, addresses }: Applicant,
): NodeEntry | undefined {
  const conflict = (message: string): RequestError => new RequestError(409, 'conflict', message)
  const links = entries[0]?.addresses ?? []
  const suits = (address: string, link: number): boolean =>
    [0, isIP(address)].includes(isIP(links[link] ?? ''))
  if (
    addresses.length !== links.length ||
    !addresses.every(suits) ||
    new Set(addresses).size < links.length
  ) {
    throw conflict(
      `A host needs one address for each link, like ${links.join(' and ')} (got ${addresses.join(' and ')}). Give them with --address`,
    )
  }
  const found = entries.find(
    (each) => each.name === name || each.addresses.some((it) => addresses.includes(it)),
  )
  if (found === undefined || (found.name === name && `${found.addresses}` === `${addresses}`)) return found
  throw conflict(
    `Node ${found.nodeid} has the name ${found.name} and the address ${found.addresses.join(' and ')}. ` +
      `This host needs another ${found.name === name ? 'name: change it with hostnamectl' : 'address'}. Only if it replaces ` +
      `that node, first run "quorate cluster remove ${found.nodeid}" on a host of the cluster`,
  )
}

/** Adds a host with an id that no node has ever had. */
export function addHost(roster: Roster, listed: readonly NodeEntry[], applicant: Applicant): Roster {
  const { added, removed } = roster
  const nodeid = Math.max(...removed, ...[...listed, ...added].map((each) => each.nodeid)) + 1
  return { ...roster, added: [...added, { nodeid, ...applicant }], last: { nodeid, atMs: Date.now() } }
}

/** Registers an unused join token. Does nothing if the roster has it already. */
export function addToken(roster: Roster, added: Omit<TokenRecord, 'host' | 'node' | 'isRevoked'>): Roster {
  if (roster.tokens.some(({ token }) => token === added.token)) return roster
  // A token expires by its own host's clock, which may be behind.
  const kept = roster.tokens.filter(({ expiresAtMs }) => Date.now() < expiresAtMs + 7 * 86_400_000)
  return { ...roster, tokens: [...kept, { ...added, host: null, node: null, isRevoked: false }] }
}

const getAnother = 'Get a new one with "quorate cluster token create" on a host of the cluster'

/** Returns the error for a join token that does not work at this node. */
export const unknownToken = (): RequestError =>
  new RequestError(
    401,
    'unknown-token',
    `This join token is wrong, expired or revoked, or another host has created it. ${getAnother}`,
  )

/**
 * Binds a join token to a host and its node. The host chooses its secret, so the secret alone would let it
 * add many nodes.
 *
 * @throws {RequestError} `unknown-token`; `token-used`: the token is bound to another host or node
 */
export function addClaim(roster: Roster, { token, host, node }: Claim): Roster {
  const old = roster.tokens.find((each) => each.token === token)
  if (old === undefined || old.isRevoked) throw unknownToken()
  const bound = { ...old, host: old.host ?? host, node: old.node ?? node }
  if (bound.host !== host || (node !== null && bound.node !== node)) {
    throw new RequestError(403, 'token-used', `Another host has used this join token. ${getAnother}`)
  }
  return bound.host === old.host && bound.node === old.node ? roster : replaceToken(roster, bound)
}

/** @throws {RequestError} `not-found` */
export function revokeToken(roster: Roster, id: string): Roster {
  const old = roster.tokens.find(({ token }) => formatTokenId(token) === id)
  if (old !== undefined) return replaceToken(roster, { ...old, isRevoked: true })
  throw new RequestError(404, 'not-found', `There is no join token ${id}. See "quorate cluster token ls"`)
}

const replaceToken = (roster: Roster, record: TokenRecord): Roster => ({
  ...roster,
  tokens: roster.tokens.map((each) => (each.token === record.token ? record : each)),
})
