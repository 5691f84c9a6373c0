// Assembles a snapshot from the chunks that a joiner, a replica that is catching up (joiner.ts), receives.
//
// A large snapshot can take longer to transfer than a view lasts, so the partial snapshot survives rounds and
// view changes, and any donor with the same snapshot can continue it. A chunk in the ring does not say which
// joiner it is for, so the joiner must take care not to abandon its progress for somebody else's transfer.
// See "Large snapshots" in docs/protocol/liveness.md.

import { RunningDigest } from '../digest.ts'
import { samePosition } from '../model/entry.ts'
import type { Process } from '../model/identity.ts'
import type { SnapshotMessage } from '../wire/messages.ts'
import { writeChunk } from './disk.ts'
import { listDonors } from './joiner-fetch.ts'
import type { State } from './state.ts'
import type { JoinerState, PartialState } from './transfer-state.ts'

/**
 * Returns the snapshot that a chunk should be added to: the partial one if the chunk continues it, or an
 * empty one if the chunk may start a new transfer. Returns `null` if the chunk is of no use.
 */
export function selectSnapshot(
  state: State,
  joiner: JoinerState,
  from: Process,
  chunk: SnapshotMessage,
): PartialState | null {
  const { partial } = state
  if (partial !== null && isSameSnapshot(partial, chunk) && chunk.offset === partial.bytes) return partial
  if (!mayStartSnapshot(state, joiner, from, chunk)) return null

  return {
    at: chunk.snapshot,
    versions: chunk.versions,
    source: chunk.source,
    donor: from.incarnation,
    bytes: 0,
    digest: new RunningDigest(),
    stalls: 0,
  }
}

/** Writes a chunk to disk and adds it to `partial`, which replaces any other partial snapshot. */
export function addSnapshotChunk(
  state: State,
  partial: PartialState,
  from: Process,
  { offset, bytes }: SnapshotMessage,
): void {
  writeChunk(state, offset, bytes)

  partial.bytes += bytes.length
  partial.digest.add(bytes)
  partial.donor = from.incarnation
  partial.stalls = 0

  state.partial = partial
}

/**
 * Whether a chunk may start a new snapshot. That discards the partial one, which is acceptable only if no
 * donor can continue it, and the chunk looks like the response to this joiner's own FETCH (R8.12).
 */
function mayStartSnapshot(state: State, joiner: JoinerState, from: Process, chunk: SnapshotMessage): boolean {
  const { partial } = state
  if (chunk.offset !== 0) return false
  if (partial === null) return true

  const donors = listDonors(state, joiner.install)
  const isStuck = !donors.includes(partial.donor) || partial.stalls >= donors.length
  const isFromAskedDonor = from.incarnation === joiner.asked?.incarnation
  if (!isStuck || !isFromAskedDonor) return false

  const isFirstSinceFetch = joiner.credit === joiner.creditMax
  return !isSameSnapshot(partial, chunk) || isFirstSinceFetch
}

function isSameSnapshot(partial: PartialState, { snapshot }: SnapshotMessage): boolean {
  return samePosition(partial.at, snapshot)
}
