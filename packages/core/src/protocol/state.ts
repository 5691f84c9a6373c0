// Everything that an engine knows. Only the handlers of this folder change it.

import type { RunningDigest } from '../digest.ts'
import { Fifo } from '../fifo.ts'
import { type Ballot, noBallot } from '../model/ballot.ts'
import type { Entry, Index, Position, ProposedBody, Unchained } from '../model/entry.ts'
import { type GroupId, roleUnder, type VoterSet } from '../model/group.ts'
import type { Departed, Incarnation, Member, Process, RingId, Role, StoreId } from '../model/identity.ts'
import type { ReplicaBounds, ReplicaLimits, ReplicaTimeouts } from '../model/limits-and-timeouts.ts'
import type { EpochRecord, StorageRecord, StoredDigest } from '../model/storage-record.ts'
import { noTimeOfDay, type TimeOfDay } from '../model/time-of-day.ts'
import type { AgreedVersions } from '../model/versions.ts'
import type {
  DigestMessage,
  Fetch,
  Install,
  MachineVersions,
  PartialSnapshot,
  PromiseMessage,
  QuorumNotification,
  Trial,
  VersionRange,
} from '../wire/messages.ts'
import type { Force, VoterChange } from './input.ts'
import { Log, type LogStart } from './log.ts'
import type { Conflict, Obstacle, Output } from './output.ts'
import { Random } from './random.ts'

export interface ViewState {
  /** Sorted by node id, then by pid. */
  readonly members: readonly Member[]
  readonly ring: RingId
  /** Nodes of the ring, whether a member runs on them or not. */
  readonly nodeids: readonly number[]
  /**
   * By member key: what each member has last named in a message of a round. It reveals strangers and
   * siblings.
   */
  readonly claims: Map<string, Claim & { readonly nodeid: number }>
}

/** The generation that a member on this node has named. */
export interface NodeGeneration {
  readonly nodeid: number
  readonly group: GroupId
}

/** A PROMISE without the clocks, which are read only when it is sent (R11.4). */
export type PendingPromise = Omit<PromiseMessage, 'timeMs' | 'wallMs'>

/** The promise that is in force in this view. */
export interface PromiseState {
  readonly ballot: Ballot
  /** When the PREPARE was delivered here. */
  readonly atMs: number
  /** The PROMISE, while it waits for the disk (R9.1). */
  pending: PendingPromise | null
  /** When the last PROMISE of this ballot, or else the PREPARE, was delivered here (R5.47). */
  lastDeliveryMs: number
  /** True once the INSTALL of this ballot has arrived, whether it lists this replica or not. */
  isInstalled: boolean
  /** The PROMISEs of this ballot that were delivered here, by member key (R5.10). */
  readonly delivered: Map<string, PrepareResponse>
  /** The highest epoch that a voter's PROMISE has shown (R5.33). */
  shownEpoch: Ballot | null
  /** The quorum notification that the PROMISE contains. */
  readonly quorum: QuorumNotification | null
  /** By member key: the last direct FETCH of this ballot that has overtaken the INSTALL (R8.13). */
  readonly earlyFetches: Map<string, { readonly from: Process; readonly request: Fetch }>
}

/** A PROMISE that was delivered here. */
export interface PrepareResponse {
  readonly from: Process
  readonly promise: PromiseMessage
  /** When the PROMISE was delivered here. */
  readonly atMs: number
  /**
   * True if the sender does not vote in the new epoch, even if its node is in the voter set (R5.44, R5.45).
   */
  readonly isStandby?: boolean
}

/** The group and the voter set that a member names. */
export interface Claim {
  readonly group: GroupId | null
  readonly voters: VoterSet
}

/** A round that this replica coordinates. */
export interface RoundState {
  readonly ballot: Ballot
  readonly beganMs: number
  /** PROMISEs and REFUSEs, by member key. */
  readonly promises: Map<string, PrepareResponse>
  readonly refusals: Map<
    string,
    { readonly from: Process; readonly stranger: boolean; readonly showsGroup: boolean }
  >
  /** When the collection timeout expires. */
  readonly deadlineMs: number
  expired: boolean
  install: Install | null
  /** The operator's order that this round carries out, if any (R5.30). */
  readonly force: Force | null
}

/** The part of a round on which its outcome depends. */
export type RoundResponses = Pick<RoundState, 'promises' | 'refusals' | 'force'>

export interface ChangeState extends VoterChange {
  /**
   * True once this replica has sent a joint INSTALL. Withdrawing the order may then no longer prevent the
   * change.
   */
  isInstalled: boolean
}

/** The epoch whose INSTALL was accepted in this view, and what its participants have said since. */
export interface InstalledState {
  readonly install: Install
  /** Highest ack of each voter node. At adoption, a joiner compares these acks with its log (R7.2). */
  readonly acks: Map<number, Position>
  /** Nodes whose voter or standby has sent an ACK in this epoch, and so has caught up (R5.38). */
  readonly upToDate: Set<number>
  /** Voter nodes that have sent TRIED in this epoch (R5.43). */
  readonly tried: Set<number>
  /** When this replica's own trial in this epoch started; `null` if it has not. */
  trialStartMs: number | null
  /** Highest index that this replica has acked, but at least the base. */
  sentAck: Index
  /** For each voter node, the `number` of this replica's last PROBE to which the node has responded. */
  readonly seen: Map<number, number>
  /** For each reader, the `number` of its last PROBE that was delivered here. */
  readonly probes: Map<Incarnation, number>
  /** True if a PROBE still needs its SEEN. */
  owesSeen: boolean
  /** The ASK that waits for responses. */
  ask: AskState | null
  /** The reads before this position of `State.reads` have an ASK of this epoch. */
  askedEnd: number
  /** The reads before this position also use the ring (R12.8). */
  ringEnd: number
  /** ASKs that have enough responses. The reads before `end` are served once `index` is committed (R12.7). */
  confirmed: { readonly end: number; readonly index: Index }[]
  /** Participants that have let a direct request time out, and have sent no direct message since. */
  readonly silent: Set<Incarnation>
  /** Highest cluster time in INSTALL and in the entries of the epoch (R11.9). */
  timeMs: number
  /** Highest cluster time that each voter node has reported in PROBE or SEEN. */
  readonly voterTimes: Map<number, number>
  /** Highest cluster time reached by as many voters as a commit needs. */
  votersMs: number
  /** True once a voter's estimate of cluster time was found to differ from this replica's (R11.13). */
  isSkewed: boolean
  /** Since when entries have waited for a commit after this one; `null` if none waits (R11.14). */
  commitWait: { readonly commit: Index; readonly sinceMs: number } | null
  /**
   * For each chunk that this replica has in flight in the ring, the joiner that requested it, in the order of
   * sending.
   */
  readonly chunksFor: Incarnation[]
}

/** A proposal that a joiner keeps until its log has the base (R8.1). */
export type QueuedProposal = Unchained<ProposedBody>

export interface JoinerState {
  readonly install: Install
  readonly queue: QueuedProposal[]
  queuedBytes: number
  /** True once the queue has exceeded its limit. This replica will then not adopt the epoch (R8.9). */
  overflowed: boolean
  /** Fetched entries that are not known to be committed. Only this epoch can use them. */
  tail: Unchained[]
  /** Position of the last fetched entry. */
  at: Position
  /** Place of the donor to ask. This number only grows, so use it modulo the number of donors. */
  donorTurn: number
  /** The donor that was asked last. */
  asked: Process | null
  /** True while this replica waits for chunks that it has requested on the direct channel (R8.13). */
  isDirect: boolean
  /** When to ask again if no chunk has come. */
  askAgainAtMs: number
  /** True while the joiner requests nothing, because too many writes wait for the disk (R9.6). */
  waitsForDisk: boolean
  /** How often the stall timeout has expired. */
  stalls: number
  /** Number of chunks to request at a time (R8.10). */
  creditMax: number
  /** Number of requested chunks that have not arrived yet. */
  credit: number
}

export type ReportedDigest = Pick<DigestMessage, 'digest' | 'source'>

/** A snapshot that this replica has received in part. It outlives rounds and views (R8.12). */
export interface PartialState {
  readonly at: Position
  readonly versions: AgreedVersions
  source: StoreId
  bytes: number
  readonly digest: RunningDigest
  /** The donor that sent the last chunk. */
  donor: Incarnation
  /** Number of requests without a response since the last chunk came. */
  stalls: number
  /**
   * The joiner's `creditMax` after its last stall, for the next round (R8.10). Missing before the first
   * stall.
   */
  creditMax?: number
}

/** The snapshot that this replica sends to joiners. */
export interface DonorState {
  readonly at: Position
  readonly versions: AgreedVersions
  readonly source: StoreId
  /** The chunks encoded so far. Each has `chunkBytesMax` bytes, and the last one may be shorter. */
  readonly chunks: Uint8Array[]
  /** Total length of `chunks`, and their digest. */
  bytes: number
  readonly running: RunningDigest
  /** Digest of the whole snapshot, or `null` until the last chunk is encoded. */
  digest: number | null
  /** When to drop the snapshot if no joiner asks for it. */
  dropAtMs: number
}

/** The chunks that a joiner has requested and not received yet. */
export interface ChunksWanted {
  readonly joiner: Process
  /** True if the request came on the direct channel. The chunks take the same way (R8.13). */
  readonly isDirect: boolean
  readonly partial: PartialSnapshot | null
  /** Number of chunks that the joiner still accepts. */
  readonly credit: number
  readonly machineVersionMin: number
}

/** A write that was handed to the storage and is not on disk yet. */
export interface WriteState {
  readonly token: number
  /** When the storage received the write. */
  readonly atMs: number
  /** `null` for a chunk of a snapshot, because no PROMISE or ACK waits for such a write. */
  readonly covers: Covered | null
  readonly backlog: Backlog
}

/** The promise and the last entry that PROMISE and ACK may report once a write is on disk (R9.1, R9.2). */
export interface Covered {
  readonly promised: Ballot
  readonly reserved: Ballot
  /** Value of `adoptions` at the time of the write. After another adoption, the write causes no ack. */
  readonly adoption: number
  readonly last: Index
}

/** A command that has a number, and no known outcome yet. */
export interface OpenCommand {
  readonly number: number
  readonly command: Uint8Array
  /** The session in which the command was first sent. The command is never sent in another one (R10.2). */
  readonly session: Index
}

/** A PROBE in flight. */
export interface ProbeState {
  readonly number: number
  /** The PROBE serves the reads before this position of `State.reads`, and `ringReads`. */
  readonly end: number
  readonly ringReads: readonly number[]
}

/** An ASK in flight. */
export interface AskState {
  readonly number: number
  /** The ASK serves the reads before this position of `State.reads`. */
  readonly end: number
  readonly asked: Set<Process>
  /** The response of each voter node. */
  readonly indexes: Map<number, Index>
}

export interface EngineOptions extends ReplicaBounds {
  readonly self: Process
  /** True if this process holds its node's vote (R2.1). Otherwise it is a learner. */
  readonly mayVote: boolean
  /** The configured voters. They apply until this replica belongs to a group (R3.5). */
  readonly voters: VoterSet
  /**
   * A group that this replica starts has at most this many of the configured voters (R5.23). Default: all.
   */
  readonly votersMax?: number | undefined
  /** A new store id, for a replica without a stored one. */
  readonly storeId: StoreId
  readonly protocolVersions: VersionRange
  readonly machineVersions: MachineVersions
  /** Whether the determinism guard is on in the epochs that this replica coordinates. */
  readonly guard: boolean
  /** See the input `wall`, which reports later changes. */
  readonly wallOffsetMs: number
  /** The largest message that this node's transport accepts. Other nodes may have other limits. */
  readonly messageBytesMax: number
  /** The content of the storage, or `null` if it is empty or there is none. */
  readonly stored: StoredState | null
}

export interface StoredState {
  readonly record: StorageRecord
  readonly start: LogStart
  readonly entries: readonly Entry[]
  /** Index up to which the machine was restored: at least `start.index`, at most `record.commit`. */
  readonly applied: number
}

export class State {
  // Identity and options
  self: Process
  readonly mayVote: boolean
  readonly protocolVersions: VersionRange
  readonly machineVersions: MachineVersions
  readonly guard: boolean
  timeouts: ReplicaTimeouts
  limits: ReplicaLimits
  readonly messageBytesMax: number
  readonly votersMax: number | undefined
  readonly random: Random

  // Durable state, mostly documented at `StorageRecord`. Only transitions.ts changes the `readonly` fields.
  storeId: StoreId
  readonly group: GroupId | null
  readonly voters: VoterSet
  readonly promised: Ballot
  readonly epoch: EpochRecord
  readonly blank: boolean
  readonly certain: Index
  /** The highest index up to which others may have counted this replica's acks in `epoch` (R7.5). */
  readonly possible: Index
  readonly commit: Index
  log: Log

  // The disk
  /** Index of the last entry handed to the storage. Later entries of the log are not written yet. */
  written: Index
  /** True if the next `persist` must write even without new entries in the log. */
  unsaved = false
  /**
   * Position of a snapshot whose chunks the storage has. The next write makes this snapshot the current one.
   */
  unsavedSnapshot: Position | null = null
  /**
   * The next write can delete the entries up to this index, because this replica's own snapshot covers them.
   */
  unsavedForget: Index | null = null
  /** If the log was started over since the last write, the position after which it starts. */
  unsavedBegin: Position | null = null
  /** True if the last write was completed while this replica was in no epoch (R5.46). */
  hasStoredSinceEpoch = false
  lastToken = 0
  readonly writes: WriteState[] = []
  readonly backlog = { entries: 0, bytes: 0 }
  /**
   * True after the backlog has exceeded its limit, until everything is on disk or another round starts
   * (R9.6).
   */
  lagging = false
  /** Durations of the last two writes that did not overlap, and the end of the second. Only for reports. */
  writeTimes = { previousMs: 0, lastMs: 0, endMs: 0 }
  /** The highest reserved ballot, and the highest one whose reservation is on disk (R5.46). */
  reserved: Ballot = noBallot
  reservedOnDisk: Ballot = noBallot

  // The machine
  applied: Index
  /** Store in which the state originated (R13.5). */
  source: StoreId
  /** Index of the VIEW entry that opened this process's session, or 0 if it has none. */
  session: Index = 0
  /** See `AppliedInput` (R10.5). */
  openCommandsMax: number = Number.POSITIVE_INFINITY
  /** Estimate of cluster time minus `nowMs`, or `null` if this replica does not know cluster time. */
  clusterOffsetMs: number | null
  /** Wall clock in milliseconds since 1970, minus `nowMs`. */
  wallOffsetMs: number
  /** When the machine's next timer is due, in cluster time. */
  nextTimerMs: number | null = null
  /** Cluster time of the machine. */
  appliedTimeMs = 0
  timeOfDay: TimeOfDay = noTimeOfDay
  /**
   * Number of readings in a row in which this node's wall clock was far from the group's time of day
   * (R11.10).
   */
  wrongReadings = 0

  // The view and the epoch
  view: ViewState | null = null
  /** Members to which the direct channel has a connection. */
  connections: readonly Member[] = []
  /** Participants of `epoch` that have left since it started, by incarnation (R4.9). */
  readonly departed: Map<Incarnation, Departed<Process>> = new Map()
  quorum: QuorumNotification | null = null
  promise: PromiseState | null = null
  installed: InstalledState | null = null
  /** True from the adoption of an epoch until this replica leaves it. */
  readonly active: boolean = false
  readonly adoptions: number = 0
  /** The last epoch that this process has adopted. */
  readonly adoptedHere: Ballot = noBallot
  /**
   * Siblings from earlier views, which keep this replica from resuming. Empty once it has adopted an epoch
   * (R5.52).
   */
  metSiblings: readonly NodeGeneration[] = []
  /** Time by which all participants of `epoch` had started; `null` before the first step (R5.22). */
  epochKnownMs: number | null = null
  /**
   * The last epoch of which this process has seen an entry committed, unless it has lost Corosync since
   * (R5.21).
   */
  sawCommit: Ballot = noBallot
  /** Voter nodes of `epoch` that were reported as fenced since it started (R5.22). */
  readonly fenced: Set<number> = new Set()
  /** True once this process is about to stop. It never becomes false again (R5.44). */
  isLeaving = false
  /** By node id: the last process with that node's vote whose PROMISE has said that it is leaving. */
  readonly leaving: Map<number, Incarnation> = new Map()
  /** Why there is no epoch, as last reported. */
  obstacle: Obstacle | null = null
  /** The conflict that was last reported in this view. */
  reportedConflict: Conflict | null = null

  // Rounds
  highestBallotNumber: number
  round: RoundState | null = null
  /** True if this replica will start a round at the next flush, provided that it ranks first (R5.3). */
  roundWanted = false
  /** The operator's order to force a round, as long as it applies (R5.30). */
  force: Force | null = null
  /** The order to change the voters, until this replica adopts an epoch with other voters (R5.39). */
  change: ChangeState | null = null
  /** Whether upgrades are held in the state at `applied` (R5.49). */
  isUpgradeHeld = false
  /** The last trial migration, or `null` (R5.43). */
  trial: Trial | null = null
  /** If `trial` has failed, the first view from this time on forgets it. */
  retryTrialMs = 0
  /** When the postponed round starts, or `null` if there is none (R5.7). */
  delayedRoundMs: number | null = null
  /** Number of rounds in this view that were caused by late PROMISEs and by REFUSEs of an INSTALL (R5.7). */
  causedRounds = 0
  /** Collection timeout: the longest so far in this view, whether used here or seen in a PREPARE (R5.7). */
  collectionMs: number
  lastInstallMs = 0
  /** Key of the member whose PREPARE was promised last in this view. */
  lastCoordinator: string | null = null
  /** Keys of the members that have coordinated in this view without result (R5.4). */
  readonly failedCoordinators: Set<string> = new Set()
  /**
   * By member key: when the member's wait budget is full again, and whether its last PROMISE was prompt
   * (R5.47).
   */
  readonly waitBudgets: Map<string, { fullAtMs: number; wasPrompt: boolean }> = new Map()
  /** The longest pause that this process has noticed in the rounds of this view, or 0 (R5.48). */
  pauseMs = 0
  /** When the takeover timer expires (R5.4). */
  takeoverMs: number | null = null
  /**
   * True if the last restart of that timer was due to a pause. The next pause then does not restart it
   * (R5.48).
   */
  isTakeoverDeferred = false
  /**
   * Why this replica sends neither PREPARE nor REFUSE in this view, or `null` (R5.6). An operator can still
   * order a round here. `left-out`: it cannot run the agreed versions, or another process claims its node's
   * vote. `beside-strangers`: it has no group, and a stranger that has one has refused its PREPARE.
   */
  uncounted: 'left-out' | 'beside-strangers' | null = null

  // Catching up
  joiner: JoinerState | null = null
  partial: PartialState | null = null
  /** Bytes of entries and snapshots that donors have sent, and the node of the last one. Only for reports. */
  readonly fetched: { bytes: number; donor: number | null } = { bytes: 0, donor: null }
  donor: DonorState | null = null
  /** The request for which the machine is taking a snapshot, or encoding a chunk. */
  snapshotWanted: ChunksWanted | null = null

  // This replica's commands
  /** Commands that have no number yet, by request, in the order of submission. */
  readonly waiting: Map<number, Uint8Array> = new Map()
  /** Commands that have a number, in ascending order. */
  readonly open: Map<number, OpenCommand> = new Map()
  nextNumber = 1
  /** Numbers of open commands that must still be sent in this epoch, in ascending order. */
  unsent: number[] = []
  /** Value of `adoptions` when `sendFrom` last sent commands again. */
  resentInAdoption = 0
  /** Number of this replica's proposals of commands that are in flight. */
  proposalsInFlight = 0
  /** Number of uncommitted entries in the log that contain commands of this replica. */
  uncommittedOwn = 0
  /** True if this replica will propose a TICK, because a timer is due. */
  tickDue = false
  /** True if this voter will propose a CLOCK, because its wall clock has changed. */
  clockDue = false
  /**
   * Time that limits how often this voter sends a CLOCK (R11.4). Each CLOCK moves this time forward. While
   * this time is too far ahead of `nowMs`, the voter sends no CLOCK.
   */
  reportDueMs = 0
  /** True if this replica has sent a TICK or CLOCK, and none was delivered since. */
  tickInFlight = false
  /**
   * Index of the last TICK or CLOCK in the log. An adoption resets this index to 0 if the log has no
   * uncommitted TICK or CLOCK.
   */
  tickIndex: Index = 0

  // Linearizable reads
  /** Open reads that an ASK or a PROBE may serve, in the order of their start. */
  readonly reads: Fifo<{ readonly read: number; readonly startMs: number }> = new Fifo()
  /** Reads that only a PROBE may serve, and that have none yet (R12.9). */
  ringReads: number[] = []
  probe: ProbeState | null = null
  lastProbe = 0
  /** Cluster time in the last PROBE. */
  lastProbeTimeMs = 0
  lastAsk = 0

  // Digests
  /** Digests by index and reporting process, this one included. */
  readonly digests: Map<Index, Map<Incarnation, ReportedDigest>> = new Map()
  /** The digest that the storage has, or gets with the next write (R13.6). */
  savedDigest: StoredDigest | null
  /** Indexes for which this replica has repeated its digest (R13.1). */
  readonly digestsRepeated: Set<Index> = new Set()
  /** Highest index at which this replica's digest was confirmed. */
  agreedIndex: Index = 0
  /** True from the notice `states-differ` until the voters' states agree again. */
  statesDiffer = false

  // The current step
  nowMs = 0
  stopped = false
  outputs: Output[] = []

  constructor(options: EngineOptions) {
    const { stored, self, timeouts } = options
    const record = stored?.record
    this.self = self
    this.mayVote = options.mayVote
    this.protocolVersions = options.protocolVersions
    this.machineVersions = options.machineVersions
    this.guard = options.guard
    this.timeouts = timeouts
    this.limits = options.limits
    this.messageBytesMax = options.messageBytesMax
    this.votersMax = options.votersMax
    this.random = new Random(self.incarnation)
    this.storeId = record?.storeId ?? options.storeId
    this.group = record?.group ?? null
    this.voters = record?.group ? record.voters : options.voters
    this.promised = record?.promised ?? noBallot
    this.epoch = record?.epoch ?? { ballot: noBallot, participants: [] }
    this.blank = record?.blank ?? true
    this.commit = record?.commit ?? 0
    this.log = new Log(stored?.start, stored?.entries)
    this.certain = Math.max(record?.certain ?? 0, this.commit)
    // After a crash, it is not known which acks were sent. Each entry on disk may have been acked (R7.7).
    this.possible = Math.max(this.certain, this.log.last)
    this.written = this.log.last
    this.applied = stored?.applied ?? 0
    this.source = record?.source ?? this.storeId
    this.savedDigest = record?.digest ?? null
    this.highestBallotNumber = this.promised.number
    this.collectionMs = timeouts.collectionMs
    this.wallOffsetMs = options.wallOffsetMs
    // Cluster time has gone on while this replica was away. The wall clock tells for how long (R11.8).
    const wallAheadMs = record?.wallAheadMs ?? null
    this.clusterOffsetMs = wallAheadMs === null ? null : options.wallOffsetMs - wallAheadMs
  }

  get role(): Role {
    return roleUnder(this.voters, this.self.nodeid, this.mayVote)
  }
}

export const memberKey = ({ nodeid, pid }: Member): string => `${nodeid}:${pid}`

export interface Backlog {
  readonly entries: number
  readonly bytes: number
}
