// Comparing the states of replicas (docs/protocol/invariants.md). A difference reveals a machine that is not
// deterministic, or memory that does not return what was written.

import type { EntryBody, Index, Participant } from '../model/entry.ts'
import { allVoters, electorates, majorityOf, sameGroup, type VoterSet } from '../model/group.ts'
import { type Incarnation, type Process, sameProcess } from '../model/identity.ts'
import { digestFormat } from '../model/storage-record.ts'
import type { DigestMessage } from '../wire/messages.ts'
import type { InputOf } from './input.ts'
import { notify, send, stop } from './output.ts'
import type { ReportedDigest, State } from './state.ts'

// States are compared after this many entries, and at least once in a minute: a group with few commands could
// otherwise take a week until the next comparison.
const digestIntervalEntries = 16_384
const digestIntervalMs = 60_000
/** Number of indexes whose digests are kept, for members that lag (R13.3). */
const keptIndexesMax = 16

/**
 * True if replicas compare their states after this entry. It advanced cluster time from `fromMs` to `toMs`
 * (R13.1).
 */
export function isDigestIndex(index: Index, body: EntryBody, fromMs: number, toMs: number): boolean {
  const isLater = Math.floor(toMs / digestIntervalMs) > Math.floor(fromMs / digestIntervalMs)
  return body.type === 'view' || index % digestIntervalEntries === 0 || isLater
}

/** Whether this replica takes part in an epoch, and has not sent its digest at `index` (R13.1). */
export const owesDigest = ({ active, installed, digests, self }: State, index: Index): boolean =>
  active && installed !== null && index > installed.install.base && !digests.get(index)?.has(self.incarnation)

export function onOwnDigest(state: State, { index, digest }: InputOf<'digest'>): void {
  if (state.group === null) return
  note(state, index, state.self.incarnation, { digest, source: state.source })
  sendDigest(state, index, digest)
  compare(state, index)
}

export function onDigest(state: State, from: Process, message: DigestMessage): void {
  const { group, index, digest, source } = message
  if (state.group === null || sameProcess(from, state.self)) return
  if (message.format !== digestFormat) return // R13.7
  // After a forced round, other members may be in another generation (R13.2).
  if (!sameGroup(group, state.group)) return
  respond(state, index, digest)
  if (!voterParticipants(state).some((participant) => sameProcess(participant, from))) return
  note(state, index, from.incarnation, { digest, source })
  compare(state, index)
}

function sendDigest(state: State, index: Index, digest: number): void {
  const { group, view, source } = state
  if (group !== null && view !== null) {
    send(state, { type: 'digest', group, index, format: digestFormat, digest, source })
  }
}

/**
 * Repeats this replica's digest once when a different one arrives: its sender may have missed ours (R13.1).
 */
function respond(state: State, index: Index, digest: number): void {
  const own = state.digests.get(index)?.get(state.self.incarnation)?.digest
  if (own === undefined || own === digest || state.digestsRepeated.has(index)) return
  state.digestsRepeated.add(index)
  sendDigest(state, index, own)
}

function note(
  { digests, digestsRepeated }: State,
  index: Index,
  sender: Incarnation,
  reported: ReportedDigest,
): void {
  const atIndex = digests.get(index) ?? new Map<Incarnation, ReportedDigest>()
  atIndex.set(sender, reported)
  digests.set(index, atIndex)
  if (digests.size <= keptIndexesMax) return
  const oldest = Math.min(...digests.keys())
  digests.delete(oldest)
  digestsRepeated.delete(oldest)
}

export function forgetDigests({ digests, digestsRepeated }: State): void {
  digests.clear()
  digestsRepeated.clear()
}

/**
 * Compares the digests at `index`. If a majority of the voters report the same digest, that digest is right
 * (R13.2). Voters whose states come from the same store count as one (R13.5).
 */
function compare(state: State, index: Index): void {
  const atIndex = state.digests.get(index)
  const own = atIndex?.get(state.self.incarnation)
  if (atIndex === undefined || own === undefined) return
  const participants = voterParticipants(state)
  const reports = participants.flatMap(({ nodeid, incarnation }) => {
    const reported = atIndex.get(incarnation)
    return reported === undefined ? [] : [{ nodeid, ...reported }]
  })
  const { voters } = state.installed?.install ?? state
  const right = reports.find(({ digest }) => isConfirmed(voters, reports, digest))
  const isDisputed = reports.some(({ digest }) => digest !== own.digest)
  const allReported = reports.length === allVoters(voters).length
  if (right !== undefined && right.digest !== own.digest) diverge(state, index)
  else if (right !== undefined || (allReported && !isDisputed)) confirm(state, index)
  else if (isDisputed && reports.length === participants.length) reportDifference(state, index, reports)
}

interface NodeReport extends ReportedDigest {
  readonly nodeid: number
}

/** Whether a quorum of different stores has this digest (R13.5, R5.37). */
function isConfirmed(voters: VoterSet, reports: readonly NodeReport[], digest: number): boolean {
  return electorates(voters).every((electorate) => {
    const agreeing = reports.filter((each) => each.digest === digest && electorate.includes(each.nodeid))
    return new Set(agreeing.map(({ source }) => source)).size >= majorityOf(electorate)
  })
}

/**
 * Notes that others have confirmed this replica's state. If the state came from a donor, it now counts as
 * this replica's own (R13.5).
 */
function confirm(state: State, index: Index): void {
  state.agreedIndex = Math.max(state.agreedIndex, index)
  state.statesDiffer = false
  if (state.source === state.storeId) return
  state.source = state.storeId
  state.unsaved = true
}

/** Reports once that the states differ, and that nothing tells which one is right (R13.2). */
function reportDifference(state: State, index: Index, reports: readonly NodeReport[]): void {
  if (state.statesDiffer) return
  state.statesDiffer = true
  const digests = [...new Set(reports.map(({ digest }) => digest))]
  const nodeids = digests.map((digest) =>
    reports.filter((report) => report.digest === digest).map((report) => report.nodeid),
  )
  notify(state, { notice: 'states-differ', after: state.agreedIndex, index, nodeids })
}

/** Returns the processes whose digests count (R13.2). */
function voterParticipants({ installed, epoch }: State): readonly Participant[] {
  const { participants } = installed?.install ?? epoch
  return participants.filter(({ role }) => role === 'voter')
}

function diverge(state: State, index: Index): void {
  const after = state.agreedIndex
  notify(state, { notice: 'diverged', after, index })
  const text = `This replica's state at index ${index} differs from that of a majority of the voters. The last index at which the states are known to agree is ${after}. Check that the machine handles the entries from ${after + 1} to ${index} deterministically.`
  stop(state, 'diverged', text)
}
