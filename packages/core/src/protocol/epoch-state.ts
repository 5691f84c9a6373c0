// The parts of the engine's state (state.ts) that belong to one epoch, the period of normal operation between
// two rounds. A replica creates an `InstalledState` when it accepts the INSTALL that starts the epoch, and
// drops it when it leaves, so that an ack from one epoch can never be counted in the next (R5.1).
//
// The fields for reads refer to positions in the queue of reads.ts. An `end` is exclusive, and stands for
// all reads before that position.

import type { Index, Position } from '../model/entry.ts'
import type { Incarnation, Process } from '../model/identity.ts'
import type { Install } from '../wire/messages.ts'

/** The accepted INSTALL, and what the epoch's participants have said since. */
export interface InstalledState {
  readonly install: Install

  // Acks (epoch.ts)

  /** Each voter's highest ack, by node id. A joiner checks these against its log at adoption (R7.2). */
  readonly acks: Map<number, Position>

  /** Nodes whose voter or standby has sent an ACK, which shows that it has caught up (R5.38). */
  readonly upToDate: Set<number>

  /** The highest index that this replica has acked. Adoption sets it to the epoch's base. */
  sentAck: Index

  /** Since when `commit` has been stuck although entries are waiting, or `null` if none are (R11.14). */
  commitWait: { readonly commit: Index; readonly sinceMs: number } | null

  // Upgrades (round/trial.ts)

  /** Voter nodes that have sent TRIED (R5.43). */
  readonly tried: Set<number>

  /** When this replica started its trial migration, or `null` if it has not. */
  trialStartMs: number | null

  // Reads (reads.ts)

  /** For each voter node, the number of the last PROBE from this replica that it has confirmed. */
  readonly seen: Map<number, number>

  /** For each reader, the number of the last PROBE received from it. */
  readonly probes: Map<Incarnation, number>

  /** True if this replica has yet to respond to one of those PROBEs. */
  owesSeen: boolean

  /** The ASK that is waiting for responses. */
  ask: AskState | null

  /** The end of the reads for which an ASK has been sent. */
  askedEnd: number

  /** The end of the reads that also need a PROBE in the ring (R12.8). */
  ringEnd: number

  /** ASKs that a quorum has responded to. Their reads are served once `index` is committed (R12.7). */
  confirmed: { readonly end: number; readonly index: Index }[]

  // Cluster time (time.ts)

  /** The highest cluster time in the INSTALL and the epoch's entries (R11.9). */
  timeMs: number

  /** The highest cluster time that each voter node has reported in a PROBE or SEEN. */
  readonly voterTimes: Map<number, number>

  /** The highest cluster time that a quorum of the voters has reached. */
  votersMs: number

  /** True once a voter's estimate of cluster time was found to differ from this replica's (R11.13). */
  isSkewed: boolean

  // The direct channel and transfers (direct.ts, donor.ts)

  /** Participants that let a direct request time out, and have sent no direct message since. */
  readonly silent: Set<Incarnation>

  /** The joiner that requested each chunk that this replica has in flight in the ring, oldest first. */
  readonly chunksFor: Incarnation[]
}

/** An ASK in flight. It confirms the reads before `end`. */
export interface AskState {
  readonly number: number
  readonly end: number
  readonly asked: Set<Process>

  /** The index that each voter responded with, by node id. */
  readonly indexes: Map<number, Index>
}

export function createInstalledState(install: Install): InstalledState {
  return {
    install,
    acks: new Map(),
    upToDate: new Set(),
    tried: new Set(),
    trialStartMs: null,
    sentAck: 0,
    seen: new Map(),
    probes: new Map(),
    owesSeen: false,
    ask: null,
    askedEnd: 0,
    ringEnd: 0,
    confirmed: [],
    silent: new Set(),
    timeMs: install.timeMs,
    voterTimes: new Map(),
    votersMs: 0,
    isSkewed: false,
    commitWait: null,
    chunksFor: [],
  }
}
