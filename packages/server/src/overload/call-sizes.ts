// Estimates and counts what a call keeps alive, apart from its response. A limit for the number of calls is
// not enough: 64 kB of JSON can take 3 MB, and a backup can keep a whole state.

import type { Replica } from '@quorate/core'
import type { CallMemory, Holder } from './call-memory.ts'
import { clientName, type Requester } from './fair-scheduler.ts'
import { type JsonSize, jsonValueBytes } from './json-values.ts'

/** The client of a call, as any adapter knows it. */
export interface CountedPeer {
  /** The client in whose turns the call runs: see `FairScheduler`. */
  readonly client: Requester
  /** Estimated memory of the call, apart from its input and its response. */
  readonly bytes: number
  readonly isClosed: boolean
  /** Calls the listener once `isClosed`. Returns a function that removes it. */
  onClose(listener: () => void): () => void
}

/**
 * A smaller input takes no more than its call does anyway. It counts only in a wait, so renewals and releases
 * always pass (C6.3).
 */
const smallBytes = 8 * 1024

/**
 * Memory of a wait or a stream, apart from its request: its timers, its signal, and its place among the
 * readers.
 */
const waitBytes = 4 * 1024

/** Returns the memory of a decoded input. A character takes up to two bytes. */
export const estimateInputBytes = ({ bytes, values }: JsonSize): number => jsonValueBytes * values + 2 * bytes

/**
 * Returns the memory of a call on a WebSocket. Its input exists as text, as JSON, and as its schema has
 * parsed it.
 */
export const estimateCallBytes = (message: string, body: JsonSize): number =>
  8 * 1024 + Math.max(8 * message.length, jsonValueBytes * body.values)

/**
 * Reserves the memory of a call until it is closed, and the returned function has been called. Returns `null`
 * if the call does not count.
 *
 * @param waits true if the call can stay open for any time
 * @throws {QuorateError} `Overloaded`
 */
export function reserveCall(
  memory: CallMemory,
  peer: CountedPeer,
  inputBytes: number,
  waits: boolean,
): (() => void) | null {
  if (!waits && inputBytes < smallBytes) return null
  const giveBack = memory.reserve(clientName(peer.client), inputBytes + (waits ? peer.bytes + waitBytes : 0))
  return () => {
    if (peer.isClosed) giveBack()
    else peer.onClose(giveBack)
  }
}

/**
 * Counts the current state for a call that keeps it, until the call is closed. States share their unchanged
 * parts, so only the later writes count.
 */
export function countOldState(
  memory: CallMemory,
  { history, status }: Replica,
  peer: CountedPeer & Pick<Holder, 'disconnect'>,
): void {
  if (peer.isClosed) return
  const holder = { client: clientName(peer.client), disconnect: () => peer.disconnect() }
  const stateBytes = status.memory.bytes
  const writtenBefore = history.writtenBytes
  const stop = history.follow(() =>
    memory.pin(holder, Math.min(stateBytes, history.writtenBytes - writtenBefore)),
  )
  peer.onClose(() => {
    stop()
    memory.delete(holder)
  })
}
