// Detects replicas whose states have diverged. Equal logs should produce equal states, but a nondeterministic
// state machine or faulty memory can break that without the protocol noticing.
//
// After certain entries, every replica therefore multicasts a digest (a hash) of its state. A replica stops
// if a majority of the voters agrees on a different digest than its own. If there is no majority, nobody can
// tell which state is right, so the replicas halt (halt.ts). See "Digests" in docs/protocol/state.md.
//
// A *dispute* is a voter's digest that contradicts this replica's own. The other voters normally decide it
// within milliseconds. It becomes a halt once all have reported without a majority, or after a timeout.
//
// There are two *series* of digests, which are compared and retained separately. Every replica takes the
// *regular* ones, which are far enough apart to reach a replica that lags by minutes. The *frequent* ones come
// every second, and a replica may skip them.

import type { EntryBody, Index, Participant } from '../model/entry.ts'
import { allVoters, electorates, majorityOf, sameGroup, type VoterSet } from '../model/group.ts'
import { type Incarnation, type Process, type StoreId, sameProcess } from '../model/identity.ts'
import { digestFormat, type Halt, type StorageRecord, type StoredDigest } from '../model/storage-record.ts'
import type { DigestMessage } from '../wire/messages.ts'
import { abandonSentCommands } from './commands.ts'
import { votersIn } from './counting.ts'
import { markUnsaved } from './disk.ts'
import { isHalted } from './halt.ts'
import type { DigestSeries, InputOf } from './input.ts'
import { notify, send, stop } from './output.ts'
import type { ReadOnly, State } from './state.ts'
import { estimateTime } from './time.ts'

/** States are compared whenever the index is a multiple of this. */
const digestIntervalEntries = 16_384

/** They are also compared every minute, since a quiet group may take a week to reach the next multiple. */
const digestIntervalMs = 60_000

/** Number of indexes that each series retains, so that lagging replicas can be compared too (R13.3). */
const retainedIndexesMax = 16

/** An older entry gets no frequent digest, because the other replicas are about to forget theirs (R13.1). */
const frequentAgeMsMax = 10_000

/** How long a dispute may wait for the remaining voters, which is about three frequent digests (R13.10). */
const disputeMsMax = 3000

/**
 * The format that each series names in its DIGESTs, which tells the two apart (R13.7). Otherwise the frequent
 * digests would displace the regular ones that a replica retains.
 */
const formats: Readonly<Record<DigestSeries, number>> = {
  regular: digestFormat,
  frequent: 1000 + digestFormat,
}

const allSeries = Object.keys(formats) as DigestSeries[]

interface Series {
  /** Recent digests by index and reporting process, including this one. */
  readonly reports: Map<Index, Map<Incarnation, ReportedDigest>>

  /** Indexes for which this replica has repeated its digest (R13.1). */
  readonly repeated: Set<Index>
}

interface Digests {
  readonly series: Readonly<Record<DigestSeries, Series>>

  /** The digest that is on disk, or that the next write will store (R13.6). */
  saved: StoredDigest | null

  /** The store that the machine's state came from, which may be another replica's (R13.5). */
  source: StoreId

  /** The highest index at which this replica's digest was confirmed. */
  agreedIndex: Index

  /** The dispute that the voters have not decided yet. Always `null` during a halt. */
  dispute: Dispute | null

  halt: Halt | null

  /** True if `halt` was read from the disk, and this process has not seen a dispute since (R13.11). */
  isHaltProvisional: boolean
}

interface Dispute extends Pick<Halt, 'index' | 'nodeids'> {
  readonly haltAtMs: number
}

export type DigestsState = ReadOnly<Digests>

type ReportedDigest = Pick<DigestMessage, 'digest' | 'source'>

interface VoterReport extends ReportedDigest {
  readonly nodeid: number
}

export function createDigestsState(storeId: StoreId, record: StorageRecord | undefined): DigestsState {
  const createSeries = (): Series => ({ reports: new Map(), repeated: new Set() })

  return {
    series: { regular: createSeries(), frequent: createSeries() },
    saved: record?.digest ?? null,
    source: record?.source ?? storeId,
    agreedIndex: 0,
    dispute: null,
    halt: record?.halt ?? null,
    isHaltProvisional: record?.halt !== undefined,
  }
}

function writable(state: State): Digests {
  return state.digests as Digests
}

/** Whether a regular digest follows this entry, which moved cluster time from `fromMs` to `toMs` (R13.1). */
export function isDigestIndex(index: Index, body: EntryBody, fromMs: number, toMs: number): boolean {
  const isFirstOfMinute = startsInterval(digestIntervalMs, fromMs, toMs)
  return body.type === 'view' || index % digestIntervalEntries === 0 || isFirstOfMinute
}

/**
 * Whether a frequent digest follows an entry that moved cluster time from `fromMs` to `toMs`. A replica that
 * is replaying its log or catching up takes none (R13.1).
 */
export function isFrequentDigestDue(state: State, intervalMs: number, fromMs: number, toMs: number): boolean {
  if (!startsInterval(intervalMs, fromMs, toMs)) return false
  return state.active && estimateTime(state) - toMs < frequentAgeMsMax
}

function startsInterval(intervalMs: number, fromMs: number, toMs: number): boolean {
  return Math.floor(toMs / intervalMs) > Math.floor(fromMs / intervalMs)
}

/** Whether `index` belongs to the current epoch, and this replica has sent no regular digest for it (R13.1). */
export function owesDigest({ active, installed, digests, self }: State, index: Index): boolean {
  const isInEpoch = active && installed !== null && index > installed.install.base
  return isInEpoch && !digests.series.regular.reports.get(index)?.has(self.incarnation)
}

/** Handles a digest that the local state machine has computed. */
export function onOwnDigest(state: State, { series, index, digest }: InputOf<'digest'>): void {
  if (state.group === null) return

  recordDigest(state, series, index, state.self.incarnation, { digest, source: state.digests.source })
  sendDigest(state, series, index, digest)
  checkDigests(state, series, index)
}

/** Handles a digest from another member. */
export function onDigest(state: State, from: Process, message: DigestMessage): void {
  const { group, index, format, digest, source } = message
  if (state.group === null || sameProcess(from, state.self)) return

  // Digests are comparable only within one format (R13.7) and one group (R13.2).
  const series = allSeries.find((name) => formats[name] === format)
  if (series === undefined || !sameGroup(group, state.group)) return

  repeatIfDifferent(state, series, index, digest)

  const isFromVoter = listCountedVoters(state).some((voter) => sameProcess(voter, from))
  if (!isFromVoter) return

  recordDigest(state, series, index, from.incarnation, { digest, source })
  checkDigests(state, series, index)
}

/** Keeps the digest for the next write (R13.6). */
export function saveDigest(state: State, digest: StoredDigest | null): void {
  writable(state).saved = digest
}

/**
 * Forgets this replica's own digests, because the machine's state was replaced with one from `source`
 * (R13.5). The other voters' digests remain, as an idle group will not send them again.
 */
export function recordRestoredState(state: State, source: StoreId): void {
  const digests = writable(state)
  digests.source = source
  digests.dispute = null

  for (const { reports, repeated } of Object.values(digests.series)) {
    repeated.clear()
    for (const bySender of reports.values()) bySender.delete(state.self.incarnation)
  }
}

/** Forgets all digests, because this replica gives up its group (R5.27). */
export function resetDigests(state: State): void {
  recordRestoredState(state, state.storeId)

  const digests = writable(state)
  for (const { reports } of Object.values(digests.series)) reports.clear()
  digests.agreedIndex = 0
  digests.saved = null

  if (isHalted(state)) endHalt(state)
}

function sendDigest(state: State, series: DigestSeries, index: Index, digest: number): void {
  const { group, view, digests } = state
  if (group === null || view === null) return

  send(state, { type: 'digest', group, index, format: formats[series], digest, source: digests.source })
}

/** Repeats this replica's digest once if a different one arrives, in case its sender missed ours (R13.1). */
function repeatIfDifferent(state: State, series: DigestSeries, index: Index, receivedDigest: number): void {
  const { reports, repeated } = writable(state).series[series]
  const localDigest = reports.get(index)?.get(state.self.incarnation)?.digest
  if (localDigest === undefined || localDigest === receivedDigest) return
  if (repeated.has(index)) return

  repeated.add(index)
  sendDigest(state, series, index, localDigest)
}

function recordDigest(
  state: State,
  series: DigestSeries,
  index: Index,
  sender: Incarnation,
  report: ReportedDigest,
): void {
  const { reports, repeated } = writable(state).series[series]

  const bySender = reports.get(index) ?? new Map<Incarnation, ReportedDigest>()
  bySender.set(sender, report)
  reports.set(index, bySender)

  if (reports.size > retainedIndexesMax) {
    const oldest = Math.min(...reports.keys())
    reports.delete(oldest)
    repeated.delete(oldest)
  }
}

/** Compares the local digest at `index` with the voters', and acts once the result is conclusive (R13.2). */
function checkDigests(state: State, series: DigestSeries, index: Index): void {
  const bySender = state.digests.series[series].reports.get(index)
  const local = bySender?.get(state.self.incarnation)
  if (bySender === undefined || local === undefined) return

  const countedVoters = listCountedVoters(state)
  const reports = countedVoters.flatMap(({ nodeid, incarnation }) => {
    const report = bySender.get(incarnation)
    return report === undefined ? [] : [{ nodeid, ...report }]
  })

  const voterSet = state.installed?.install.voters ?? state.voters
  const majority = reports.find(({ digest }) => hasMajority(voterSet, reports, digest))
  const isDisputed = reports.some(({ digest }) => digest !== local.digest)
  const isUnanimous = !isDisputed && reports.length === allVoters(voterSet).length
  const haveAllReported = reports.length > 0 && reports.length === countedVoters.length

  if (majority !== undefined && majority.digest !== local.digest) {
    stopAsDiverged(state, index)
  } else if (majority !== undefined || isUnanimous) {
    recordAgreement(state, index)
  } else if (isDisputed) {
    recordDispute(state, index, reports, haveAllReported)
  } else if (haveAllReported) {
    endProvisionalHalt(state, index)
  }
}

/** Returns the processes whose digests count, which are the voters in the latest INSTALL (R13.2). */
function listCountedVoters({ installed, epoch }: State): readonly Participant[] {
  return votersIn(installed?.install ?? epoch)
}

/**
 * Whether a majority of the voters reports this digest (R5.37). States that came from the same store count
 * only once, or a wrong state and its copy could outvote the right one (R13.5).
 */
function hasMajority(voterSet: VoterSet, reports: readonly VoterReport[], digest: number): boolean {
  return electorates(voterSet).every((electorate) => {
    const agreeing = reports.filter(
      (report) => report.digest === digest && electorate.includes(report.nodeid),
    )
    const stores = new Set(agreeing.map(({ source }) => source))
    return stores.size >= majorityOf(electorate)
  })
}

function recordAgreement(state: State, index: Index): void {
  const digests = writable(state)
  digests.agreedIndex = Math.max(digests.agreedIndex, index)

  // A repeated digest can confirm an index from before the states began to differ.
  const difference = digests.halt ?? digests.dispute
  if (difference !== null && index < difference.index) return

  digests.dispute = null
  if (isHalted(state)) endHalt(state)

  // Once confirmed, a state that was copied from a donor counts as this replica's own (R13.5).
  if (digests.source !== state.storeId) {
    digests.source = state.storeId
    markUnsaved(state)
  }
}

/** Records that the states differ at `index`, and that none of them has a majority so far (R13.9, R13.10). */
function recordDispute(state: State, index: Index, reports: readonly VoterReport[], isFinal: boolean): void {
  const digests = writable(state)
  if (index <= digests.agreedIndex) return

  if (digests.halt !== null) {
    digests.isHaltProvisional = false
    if (index > digests.halt.index) setHalt(state, { ...digests.halt, index })
    return
  }

  const earlier = digests.dispute
  digests.dispute = {
    index: Math.max(index, earlier?.index ?? 0),
    nodeids: groupByState(reports),
    haltAtMs: earlier?.haltAtMs ?? state.nowMs + disputeMsMax,
  }
  if (isFinal) haltOverDispute(state, digests.dispute)
}

function groupByState(reports: readonly VoterReport[]): number[][] {
  const groups = Map.groupBy(reports, ({ digest }) => digest)
  return [...groups.values()].map((group) => group.map(({ nodeid }) => nodeid))
}

/** Starts a halt, because the voters cannot decide the dispute (R13.9), or did not in time (R13.10). */
export function haltOverDispute(state: State, { index, nodeids }: Dispute): void {
  const halt = { after: state.digests.agreedIndex, index, nodeids }
  writable(state).dispute = null
  setHalt(state, halt)

  notify(state, { notice: 'states-differ', ...halt })
  abandonSentCommands(state)
}

/** Warns of a halt that was read from the disk, because this process has not announced it (R13.11). */
export function repeatHaltWarning(state: State): void {
  const { halt, isHaltProvisional } = state.digests
  if (halt !== null && isHaltProvisional) notify(state, { notice: 'states-differ', ...halt })
}

/** Ends a halt that was read from the disk, because no voter of the epoch disputes `index` (R13.11). */
function endProvisionalHalt(state: State, index: Index): void {
  const { halt, isHaltProvisional } = state.digests
  if (halt === null || !isHaltProvisional) return

  if (index >= halt.index) endHalt(state)
}

function endHalt(state: State): void {
  setHalt(state, null)
  notify(state, { notice: 'halt-ended' })
}

function setHalt(state: State, halt: Halt | null): void {
  const digests = writable(state)
  digests.halt = halt
  digests.isHaltProvisional = false
  markUnsaved(state)
}

function stopAsDiverged(state: State, index: Index): void {
  const after = state.digests.agreedIndex
  notify(state, { notice: 'diverged', after, index })

  const message =
    `This replica's state at index ${index} differs from that of a majority of the voters. ` +
    `The last index at which the states are known to agree is ${after}. ` +
    `Check that the machine handles the entries from ${after + 1} to ${index} deterministically.`
  stop(state, 'diverged', message)
}
