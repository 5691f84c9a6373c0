// The only code that changes what this replica has promised, adopted and committed, and its ack bounds. After
// a failure, each voter must say which of its acks were counted. It cannot know exactly what others received,
// so it gives two bounds, `certain` and `possible` (docs/protocol, "Acks and commit").
//
// Each transition checks the invariants, in production too: `promised` and `epoch` never go back (I4), and
// always `commit` ≤ `certain` ≤ `possible` (R7.6). Only `giveUpLog` resets `epoch`. A broken invariant means
// a bug or damaged memory. The engine then stops, and drops the other outputs of the step.

import { type Ballot, compareBallots, describeBallot, noBallot, sameBallot } from '../model/ballot.ts'
import type { Index } from '../model/entry.ts'
import { type GroupId, sameGroup, type VoterSet } from '../model/group.ts'
import type { Install } from '../wire/messages.ts'
import { replaces } from './round/generations.ts'
import type { State } from './state.ts'

/** `Engine.step` catches this error, and stops the engine. */
export class BrokenInvariant extends Error {}

/** Fields that are read-only everywhere else. */
type Guarded = Pick<
  State,
  | 'group'
  | 'promised'
  | 'epoch'
  | 'voters'
  | 'blank'
  | 'active'
  | 'adoptions'
  | 'adoptedHere'
  | 'certain'
  | 'possible'
  | 'commit'
>
type Writable = { -readonly [Field in keyof Guarded]: Guarded[Field] }

/** Promises a ballot (R5.8). */
export function promiseBallot(state: State, ballot: Ballot): void {
  const writable: Writable = state
  if (compareBallots(ballot, state.promised) <= 0) {
    broken(`ballot ${describeBallot(ballot)} is promised after ${describeBallot(state.promised)}`)
  }
  writable.promised = ballot
  state.unsaved = true
}

/**
 * Changes the group id. A generation gives way only to one that replaces it (I12). `null` leaves the group
 * (R5.27).
 */
export function enterGroup(state: State, group: GroupId | null): void {
  const writable: Writable = state
  const { group: own } = state
  if (own !== null && group !== null && !sameGroup(own, group) && !replaces(group, own)) {
    broken(
      `generation ${describeBallot(group.generation)} does not replace ${describeBallot(own.generation)}`,
    )
  }
  writable.group = group
  state.metSiblings = []
}

/**
 * Adopts an epoch with its voter set (R5.15, R5.36). Acks of earlier epochs do not count for its log (R7.4).
 */
export function enterEpoch(state: State, { ballot, group, voters, participants, base }: Install): void {
  const writable: Writable = state
  const { promised, epoch, commit } = state
  if (!sameBallot(ballot, promised) || compareBallots(ballot, epoch.ballot) < 0) {
    broken(
      `epoch ${describeBallot(ballot)} is adopted after epoch ${describeBallot(epoch.ballot)}, while ballot ${describeBallot(promised)} is promised`,
    )
  }
  enterGroup(state, group)
  writable.epoch = { ballot, participants }
  writable.voters = voters
  writable.adoptedHere = ballot
  state.epochKnownMs = state.nowMs
  state.fenced.clear() // R5.22
  writable.blank = false
  writable.active = true
  writable.adoptions += 1
  writable.certain = Math.max(base, commit)
  writable.possible = state.certain
  state.unsaved = true
  checkAckBounds(state)
}

/**
 * Ends the current epoch and sets the final bounds of the acks (R7.5).
 *
 * @param counted the highest index at which others may have counted an ack of this replica
 */
export function endEpoch(state: State, counted: Index): void {
  const writable: Writable = state
  writable.active = false
  writable.possible = Math.max(state.certain, counted)
  state.unsaved = true
  checkAckBounds(state)
}

/** Notes that an ack of this replica was delivered back to it in the epoch (R7.4). */
export function confirmAck(state: State, index: Index): void {
  const writable: Writable = state
  writable.certain = Math.max(state.certain, index)
  writable.possible = Math.max(state.possible, index)
  checkAckBounds(state)
}

/** Commits the log up to `index`. Nothing committed is ever taken back (R3.1). */
export function advanceCommit(state: State, index: Index): void {
  const writable: Writable = state
  if (index < state.commit) broken(`commit goes back from ${state.commit} to ${index}`)
  writable.commit = index
  writable.certain = Math.max(state.certain, index)
  writable.possible = Math.max(state.possible, state.certain)
  checkAckBounds(state)
}

/** Limits the ack bounds to `commit`, because the end of the log was cut (R8.3). */
export function limitAckBounds(state: State): void {
  const writable: Writable = state
  writable.certain = state.commit
  writable.possible = state.commit
  checkAckBounds(state)
}

/** Gives up this replica's log, because the group continues another one (R5.27, R5.31). The promise stays. */
export function giveUpLog(state: State): void {
  const writable: Writable = state
  writable.epoch = { ballot: noBallot, participants: [] }
  writable.blank = true
  writable.commit = 0
  writable.certain = 0
  writable.possible = 0
  state.unsaved = true
}

/**
 * Gives a blank replica the voter set of the group that it joins. Other replicas keep that of their epoch
 * (R5.36).
 */
export function expectVoters(state: State, voters: VoterSet): void {
  const writable: Writable = state
  if (!state.blank) broken(`the voters change within epoch ${describeBallot(state.epoch.ballot)}`)
  writable.voters = voters
  state.unsaved = true
}

function checkAckBounds({ commit, certain, possible, log }: State): void {
  if (commit <= certain && certain <= possible && commit <= log.last) return
  broken(`commit is ${commit}, certain ${certain}, possible ${possible}, and the log ends at ${log.last}`)
}

function broken(what: string): never {
  throw new BrokenInvariant(
    `An invariant of the protocol is broken: ${what}. To protect the group's data, this replica has stopped. Please report this as a bug, with the application's log messages. A restart continues from the disk.`,
  )
}
