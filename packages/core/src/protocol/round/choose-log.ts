// Chooses the log that the group continues after a round. The choice is a pure function of the members'
// PROMISEs, and must keep every entry that may have been committed. As in Raft, only logs of the highest
// epoch are candidates, and usually they differ only in length, so the longest one wins. Unlike in Raft, two
// logs of the same epoch can also conflict, because Corosync may deliver different messages on the two sides
// of a partition. `chooseLog` then counts how many voters could have acked each conflicting entry, and picks
// the entry that may have been committed, or makes no choice if it cannot tell. Logs are compared by their
// chains, the running hashes of all entries up to an index. docs/internals/safety.md works through an
// example, and "Choosing the log" in docs/protocol has the rules.

import { compareBallots, sameBallot } from '../../model/ballot.ts'
import type { Chain, Index, Participant, Position } from '../../model/entry.ts'
import { allVoters, electorates, majorityOf, type VoterSet } from '../../model/group.ts'
import type { EpochRecord } from '../../model/storage-record.ts'
import type { PromiseMessage } from '../../wire/messages.ts'
import { mayNeverHaveStarted } from './strangers.ts'

export interface Promised {
  readonly nodeid: number
  readonly promise: PromiseMessage
}

export type Choice =
  | { readonly choice: 'base'; readonly base: Position }
  /**
   * The PROMISEs do not show which of the conflicting entries at this index was committed, if any. Only
   * missing voters or an operator can decide.
   */
  | { readonly choice: 'ambiguous'; readonly index: Index }
  /**
   * Members have committed conflicting entries at this index, or are `certain` of them. This can only happen
   * if the transport broke its ordering guarantees.
   */
  | { readonly choice: 'broken-order'; readonly index: Index }

export const lastIndex = ({ commit, chains }: PromiseMessage): Index => commit + chains.length - 1

export const endOf = (promise: PromiseMessage): Position => ({
  index: lastIndex(promise),
  chain: promise.chains.at(-1) as Chain,
})

/** Returns the chain that a PROMISE shows at `index`, or `undefined` if it shows none. */
export const shownChain = ({ commit, chains }: PromiseMessage, index: Index): Chain | undefined =>
  chains[index - commit]

/**
 * Whether a participant of an epoch is among `voters` and still has the same store, so that it remembers its
 * acks.
 */
export const isHere = ({ nodeid, storeId }: Participant, voters: readonly Promised[]): boolean =>
  voters.some((voter) => voter.nodeid === nodeid && voter.promise.storeId === storeId)

export const absentVoters = (set: VoterSet, voters: readonly Promised[]): number[] =>
  allVoters(set).filter((nodeid) => !voters.some((voter) => voter.nodeid === nodeid))

/**
 * Returns the highest epoch that any of these members has adopted, or `undefined` if all of them are blank.
 */
export function highestEpoch(members: readonly Pick<Promised, 'promise'>[]): EpochRecord | undefined {
  let highest: EpochRecord | undefined
  for (const { promise } of members) {
    if (promise.blank) continue
    if (highest === undefined || compareBallots(promise.epoch.ballot, highest.ballot) > 0) {
      highest = promise.epoch
    }
  }
  return highest
}

/** Returns the voters and standbys that show the highest epoch. Their logs are the candidates (R6.1). */
export function candidatesOf<T extends Pick<Promised, 'promise'>>(all: readonly T[]): T[] {
  const showing = all.filter(
    ({ promise }) => promise.role !== 'learner' && !promise.blank && !mayNeverHaveStarted(promise),
  )
  const { ballot } = highestEpoch(showing) ?? {}
  return showing.filter(({ promise }) => ballot !== undefined && sameBallot(promise.epoch.ballot, ballot))
}

/**
 * Whether a voter remembers everything that it ever acked, judging by the store id that the candidates'
 * epoch, `highest`, lists for its node. A blank voter qualifies only if it is listed with its current store:
 * it took part in that round but never adopted the epoch, so it has no acks to forget (R2.2).
 */
export function isIntact({ nodeid, promise }: Promised, highest: EpochRecord | undefined): boolean {
  const listed = highest?.participants.find((each) => each.nodeid === nodeid && each.role === 'voter')
  if (!promise.blank) return listed === undefined || listed.storeId === promise.storeId
  return listed?.storeId === promise.storeId
}

/**
 * Returns the end of the chosen log.
 *
 * @param set the voter set of the candidates' epoch
 * @param voters PROMISEs of the voters that count (see `Attendance`)
 * @param all PROMISEs of all members that count. At least one is a candidate
 */
export function chooseLog(set: VoterSet, voters: readonly Promised[], all: readonly Promised[]): Choice {
  const candidates = candidatesOf(all)
  const start = highestCommit(all)
  if (start === null) {
    return { choice: 'broken-order', index: Math.max(...all.map(({ promise }) => promise.commit)) }
  }
  const followers = candidates.filter(({ promise }) => shownChain(promise, start.index) === start.chain)
  if (followers.length === 0) return { choice: 'base', base: start }
  const { participants } = highestEpoch(candidates) as EpochRecord
  return climb(followers, start, (ackers) => mayBeQuorum(set, voters, participants, ackers))
}

/**
 * Returns the highest `commit` that any member shows; `null` if two members show different entries there
 * (R6.2).
 */
function highestCommit(all: readonly Promised[]): Position | null {
  const index = Math.max(...all.map(({ promise }) => promise.commit))
  const chains = all.filter(({ promise }) => promise.commit === index).map(({ promise }) => promise.chains[0])
  return new Set(chains).size === 1 ? { index, chain: chains[0] as Chain } : null
}

/**
 * Whether an entry may have been committed, given the nodes that may have acked it according to their
 * PROMISEs (R6.4). Voters of the epoch that are absent or have lost their stores cannot say what they acked,
 * so they are assumed to have acked the entry too.
 */
function mayBeQuorum(
  set: VoterSet,
  voters: readonly Promised[],
  participants: readonly Participant[],
  ackers: readonly number[],
): boolean {
  const voting = participants.filter(({ role }) => role === 'voter')
  const unknown = voting.filter((each) => !isHere(each, voters)).map(({ nodeid }) => nodeid)
  // Under the `votequorum` policy, a node of the voter set may have been a standby in the epoch, in which
  // case its acks did not count (R5.44, R5.45).
  const standbys = participants.filter(({ role }) => role === 'standby').map(({ nodeid }) => nodeid)
  const counted = ackers.filter((nodeid) => !standbys.includes(nodeid))

  return electorates(set).every((electorate) => {
    const count = (nodeids: readonly number[]): number =>
      electorate.filter((nodeid) => nodeids.includes(nodeid)).length
    const needed = set.policy === 'majority' ? majorityOf(electorate) : voting.length
    return count(counted) + count(unknown) >= needed
  })
}

/** Whether an entry may have been committed, given the nodes that may have acked it. */
type MayBeCommitted = (ackers: readonly number[]) => boolean

/**
 * Walks the logs forward from `at`, one index at a time, and returns the position where the last of them
 * ends. Where they conflict, it continues with only the logs that have the winning entry, or gives up if
 * there is no winner (R6.3 to R6.5).
 */
function climb(logs: readonly Promised[], at: Position, mayBeCommitted: MayBeCommitted): Choice {
  let followers = logs
  let base = at
  for (;;) {
    const index = base.index + 1
    const contents = contentsAt(followers, index)
    if (contents.size === 0) return { choice: 'base', base }
    const chosen = contents.size === 1 ? onlyKey(contents) : decide(contents, index, mayBeCommitted)
    if (typeof chosen !== 'number') return chosen
    followers = contents.get(chosen) as Promised[]
    base = { index, chain: chosen }
  }
}

/** Groups the logs that reach `index` by their chain there. */
function contentsAt(logs: readonly Promised[], index: Index): Map<Chain, Promised[]> {
  const contents = new Map<Chain, Promised[]>()
  for (const log of logs) {
    const chain = shownChain(log.promise, index)
    if (chain === undefined) continue
    contents.set(chain, [...(contents.get(chain) ?? []), log])
  }
  return contents
}

const onlyKey = (contents: ReadonlyMap<Chain, unknown>): Chain => contents.keys().next().value as Chain

/**
 * Picks one of the conflicting entries at `index` (R6.4, R6.5). If only one of them may be committed, it
 * wins, and if none may be, any choice is safe. If several may be, `certain` breaks the tie: a voter whose
 * own ack came back within the epoch received its entry before any message was skipped, so the rival entries
 * cannot be committed.
 */
function decide(
  contents: ReadonlyMap<Chain, readonly Promised[]>,
  index: Index,
  mayBeCommitted: MayBeCommitted,
): Chain | Choice {
  const all = [...contents]
  const possible = all.filter(([, logs]) =>
    mayBeCommitted(logs.filter(({ promise }) => promise.possible >= index).map(({ nodeid }) => nodeid)),
  )
  if (possible.length === 0) return longest(all)
  if (possible.length === 1) return (possible[0] as (typeof all)[0])[0]
  const certain = possible.filter(([, logs]) => logs.some(({ promise }) => promise.certain >= index))
  if (certain.length === 1) return (certain[0] as (typeof all)[0])[0]
  return { choice: certain.length === 0 ? 'ambiguous' : 'broken-order', index }
}

/** Returns the chain of the longest log, or the lowest chain among equally long ones. */
function longest(contents: readonly (readonly [Chain, readonly Promised[]])[]): Chain {
  const ranked = contents.map(([chain, logs]) => ({
    chain,
    last: Math.max(...logs.map(({ promise }) => lastIndex(promise))),
  }))
  ranked.sort((a, b) => b.last - a.last || a.chain - b.chain)
  return (ranked[0] as (typeof ranked)[0]).chain
}
