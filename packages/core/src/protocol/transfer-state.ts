// The parts of the engine's state (state.ts) that track catching up. A joiner is a replica that lacks part of
// the log that a round has chosen, and a donor is one that can supply it. The joiner sends FETCH with a
// credit, the number of chunks that it is ready to receive, and the donor responds with chunks of entries or
// of a snapshot. A stall means that a requested chunk did not arrive in time.

import type { RunningDigest } from '../digest.ts'
import type { Position, ProposedBody, Unchained } from '../model/entry.ts'
import type { Incarnation, Process, StoreId } from '../model/identity.ts'
import type { AgreedVersions } from '../model/versions.ts'
import type { Install, PartialSnapshot } from '../wire/messages.ts'

/** A proposal that a joiner holds back until it has fetched the log that precedes it (R8.1). */
export type QueuedProposal = Unchained<ProposedBody>

/** An entry from a donor. It keeps its payload's digest, which is costly to compute and needed repeatedly. */
export interface FetchedEntry extends Unchained {
  readonly digest: number
}

/** A joiner's progress toward adopting the epoch that `install` starts. */
export interface JoinerState {
  readonly install: Install

  /** The proposals delivered since the INSTALL, and the total size of their payloads. */
  readonly queue: QueuedProposal[]
  queuedBytes: number

  /** True once the queue has exceeded its limit, which rules out adopting this epoch (R8.9). */
  overflowed: boolean

  /** Fetched entries that are not known to be committed, and are therefore valid only for this epoch. */
  tail: FetchedEntry[]

  /** Position of the last fetched entry. */
  at: Position

  /** List index of the donor to ask. It only ever grows, so it is used modulo the number of donors. */
  donorTurn: number

  /** The donor that was asked last. */
  asked: Process | null

  /** True while the joiner waits for chunks that it requested on the direct channel (R8.13). */
  isDirect: boolean

  /** When to ask again if no chunk arrives. */
  askAgainAtMs: number

  /** True while fetching is paused because too many writes are waiting for the disk (R9.6). */
  waitsForDisk: boolean

  /** Number of stalls so far. */
  stalls: number

  /** Number of chunks to request at a time (R8.10). */
  creditMax: number

  /** Number of requested chunks that have not arrived yet. */
  credit: number
}

/** A partly received snapshot. Unlike `JoinerState`, it survives rounds and view changes (R8.12). */
export interface PartialState {
  readonly at: Position
  readonly versions: AgreedVersions

  /** The store that the snapshot's state came from (R13.5). */
  source: StoreId

  /** The length and the digest of the data received so far. */
  bytes: number
  readonly digest: RunningDigest

  /** The donor that sent the last chunk. */
  donor: Incarnation

  /** Number of donors that were asked in vain since the last chunk arrived. */
  stalls: number

  /** The joiner's `creditMax` after its last stall, if any, which the next round starts with (R8.10). */
  creditMax?: number
}

/** The snapshot that a donor is serving to joiners. */
export interface DonorState {
  readonly at: Position
  readonly versions: AgreedVersions

  /** The store that the snapshot's state came from (R13.5). */
  readonly source: StoreId

  /** The chunks encoded so far. All but the snapshot's last one have `chunkBytesMax` bytes. */
  readonly chunks: Uint8Array[]

  /** The total length of `chunks`, and their digest. */
  bytes: number
  readonly running: RunningDigest

  /** The digest of the whole snapshot, or `null` until the last chunk is encoded. */
  digest: number | null

  /** When to drop the snapshot if no joiner asks for it. */
  dropAtMs: number
}

/** The part of a FETCH that the donor has yet to fulfill. */
export interface ChunkRequest {
  readonly joiner: Process

  /** True if the FETCH came on the direct channel, in which case the chunks use it too (R8.13). */
  readonly isDirect: boolean

  /** How much of which snapshot the joiner already has. */
  readonly partial: PartialSnapshot | null

  /** Number of chunks that may still be sent. */
  readonly credit: number

  /** The oldest machine version that the joiner's build can run. */
  readonly machineVersionMin: number
}
