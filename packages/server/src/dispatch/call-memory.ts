// Counts in the backlog what an open call keeps alive, apart from its response. A limit for the number of calls is not
// enough: 64 kB of JSON can take 3 MB, and a backup can keep a whole state.

import type { Replica } from '@quorate/core'
import type { Backlog, Holder } from '../overload/backlog.ts'
import { clientName } from '../overload/fair-scheduler.ts'
import { type JsonSize, jsonValueBytes } from '../overload/json-values.ts'
import type { Peer } from './dispatcher.ts'

/** The client of a call, as any adapter knows it. */
export type CountedPeer = Pick<Peer, 'client' | 'bytes' | 'isClosed' | 'onClose'>

/** A smaller input takes no more than its call does anyway. It counts only in a wait, so renewals and releases always pass. */
const smallBytes = 8 * 1024

/** Memory of a wait or a stream, apart from its request: its timers, its signal, and its place among the readers. */
const waitBytes = 4 * 1024

/** Returns the memory of a decoded input. A character takes up to two bytes. */
export const estimateInputBytes = ({ bytes, values }: JsonSize): number => jsonValueBytes * values + 2 * bytes

/**
 * Reserves the memory of a call until it is closed, and the returned function has been called. Returns `null` if the call
 * does not count.
 *
 * @param waits true if the call can stay open for any time
 * @throws {QuorateError} `Overloaded`
 */
export function reserveCall(
  backlog: Backlog,
  peer: CountedPeer,
  inputBytes: number,
  waits: boolean,
): (() => void) | null {
  if (!waits && inputBytes < smallBytes) return null
  const giveBack = backlog.reserve(clientName(peer.client), inputBytes + (waits ? peer.bytes + waitBytes : 0))
  return () => {
    if (peer.isClosed) giveBack()
    else peer.onClose(giveBack)
  }
}

/**
 * Counts the current state for a call that keeps it, until the call is closed. States share their unchanged parts, so only
 * the later writes count.
 */
export function countOldState(
  backlog: Backlog,
  { history, status }: Replica,
  peer: CountedPeer & Pick<Holder, 'disconnect'>,
): void {
  if (peer.isClosed) return
  const holder = { client: clientName(peer.client), disconnect: () => peer.disconnect() }
  const stateBytes = status.memory.bytes
  const writtenBefore = history.writtenBytes
  const stop = history.follow(() =>
    backlog.pin(holder, Math.min(stateBytes, history.writtenBytes - writtenBefore)),
  )
  peer.onClose(() => {
    stop()
    backlog.delete(holder)
  })
}
