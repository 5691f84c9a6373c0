// Requests with delayed responses (long polls). They are resolved when there is news, when their time is
// over, or when the node shuts down (C1.7).

import { QuorateError } from '@quorate/core'
import type { HttpLimits } from '../../overload/limits.ts'
import type { Peer } from '../request.ts'
import type { OpenCalls } from './open-calls.ts'

const atOnce = AbortSignal.abort()

/**
 * Time between checks for a majority. The majority is missing for a moment whenever a node joins or leaves.
 */
const majorityCheckMs = 50

export interface PollOptions {
  readonly openCalls: OpenCalls
  readonly limits: () => HttpLimits
  readonly majority: { readonly isPresent: boolean }
}

/**
 * Delays a response for up to `holdMs`. If this node has no majority after that time, the request waits up to
 * `deadlineMs` longer for a majority. Returns the result of `act`.
 *
 * @param act waits for news, and returns the response. When the signal fires, it must stop waiting
 * @throws {RequestError} `too-many-polls`
 * @throws {QuorateError} this node has lost its majority meanwhile. The outcome of a command is then
 * `unknown`
 */
export async function holdPoll<T>(
  { openCalls, limits, majority }: PollOptions,
  peer: Pick<Peer, 'identity' | 'isClosed' | 'onClose'>,
  isCommand: boolean,
  holdMs: number,
  act: (signal: AbortSignal) => T | Promise<T>,
): Promise<T> {
  if (holdMs === 0 || openCalls.hasEnded) return act(atOnce)
  const controller = new AbortController()
  const { signal } = controller
  const end = (): void => controller.abort()
  const fail = (error: QuorateError): void => controller.abort(error)
  const remove = openCalls.add(peer.identity.name, { kind: 'poll', end, fail })
  const latestMs = performance.now() + holdMs + limits().deadlineMs
  const expire = (): void => {
    if (majority.isPresent || performance.now() >= latestMs) end()
    else timer = setTimeout(expire, majorityCheckMs)
  }
  let timer = setTimeout(expire, holdMs)
  const stopListening = peer.onClose(end)
  if (peer.isClosed) end()
  try {
    return await act(signal)
  } finally {
    clearTimeout(timer)
    stopListening()
    remove()
    if (signal.aborted) checkMajority(majority.isPresent, signal.reason, isCommand)
  }
}

/**
 * Throws if this node has lost its majority, whatever `act` has returned or thrown. Its state may be
 * outdated, so `act` may report that a session or lock does not exist, although the group has it.
 */
function checkMajority(hasMajority: boolean, reason: unknown, isCommand: boolean): void {
  const isLost = reason instanceof QuorateError
  if (!isLost && hasMajority) return
  const { code, message } = isLost ? reason : new QuorateError('NoQuorum', 'This node has no majority')
  throw new QuorateError(code, message, { outcome: isCommand ? 'unknown' : 'unapplied' })
}
