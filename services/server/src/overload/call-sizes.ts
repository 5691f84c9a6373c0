// Estimates the memory that a call keeps alive apart from its response, and charges it to `CallMemory`.
// Limiting the number of calls would not be enough, because 64 kB of JSON can take up 3 MB, and a backup can
// hold on to an entire state.

import type { Replica } from '@quorate/core'
import type { CallMemory, Holder } from './call-memory.ts'
import { clientName, type Requester } from './fair-scheduler.ts'
import { type JsonSize, jsonValueBytes } from './json-values.ts'

/** Long polls and streams are long-lived. All other calls are short-lived. */
type CallDuration = 'short-lived' | 'long-lived'

/** The client of a call, as any adapter knows it. */
export interface CountedPeer {
  /** The client that the `FairScheduler` charges for the call. */
  readonly client: Requester

  /** Estimated memory of the call, apart from its input and its response. */
  readonly bytes: number

  readonly isClosed: boolean

  /** Calls the listener when the call closes. Returns a function that removes it. */
  onClose(listener: () => void): () => void
}

/**
 * An input below this size takes no more memory than the call itself. It only counts if the call stays open,
 * so renewals and releases always get through (C6.3).
 */
const smallInputBytes = 8 * 1024

/** Overhead of a long poll or a stream: its timers, its signal, and its subscription to changes. */
const openCallOverheadBytes = 4 * 1024

const webSocketCallOverheadBytes = 8 * 1024

/** The input of a WebSocket call exists three times: as text, as parsed JSON, and as the schema's output. */
const webSocketBytesPerCharacter = 8

/** Estimates the memory of a decoded input, in which a character takes up to two bytes. */
export function estimateInputBytes({ bytes, values }: JsonSize): number {
  return jsonValueBytes * values + 2 * bytes
}

/** Estimates the memory of a call on a WebSocket, including its input. */
export function estimateCallBytes(message: string, body: JsonSize): number {
  const inputBytes = Math.max(webSocketBytesPerCharacter * message.length, jsonValueBytes * body.values)
  return webSocketCallOverheadBytes + inputBytes
}

/**
 * Reserves memory for a call, or returns `null` if the call is too small to count. The memory is released
 * once the returned function has been called and the call has closed.
 *
 * @throws {QuorateError} `Overloaded`
 */
export function reserveCall(
  memory: CallMemory,
  peer: CountedPeer,
  inputBytes: number,
  duration: CallDuration,
): (() => void) | null {
  const staysOpen = duration === 'long-lived'
  if (!staysOpen && inputBytes < smallInputBytes) return null

  const overheadBytes = staysOpen ? peer.bytes + openCallOverheadBytes : 0
  const release = memory.reserve(clientName(peer.client), inputBytes + overheadBytes)

  return () => {
    if (peer.isClosed) {
      release()
    } else {
      peer.onClose(release)
    }
  }
}

/**
 * Charges a call for holding on to the current state until the call closes. Successive states share their
 * unchanged parts, so the cost starts at zero and grows with each later write.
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

  const stopFollowing = history.follow(() => {
    const writtenSince = history.writtenBytes - writtenBefore
    memory.pin(holder, Math.min(stateBytes, writtenSince))
  })

  peer.onClose(() => {
    stopFollowing()
    memory.delete(holder)
  })
}
