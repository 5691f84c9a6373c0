// Long polls: requests whose response is delayed until there is something to report, their time is up, or the
// node shuts down (C1.7).

import { QuorateError } from '@quorate/core'
import type { HttpLimits } from '../../overload/limits.ts'
import type { Kind } from '../../service/operation.ts'
import type { Peer } from '../request.ts'
import type { OpenCalls } from './open-calls.ts'

const alreadyAborted = AbortSignal.abort()

/** How often an overdue poll checks whether the majority is back. */
const majorityCheckMs = 50

export interface PollOptions {
  readonly openCalls: OpenCalls
  readonly limits: () => HttpLimits
  readonly majority: { readonly isPresent: boolean }
}

/**
 * Lets `run` wait for up to `holdMs`, and returns its result. The majority disappears briefly whenever a node
 * joins or leaves, so if it is missing at that point, the poll waits up to `deadlineMs` longer for it.
 *
 * @param run produces the response, and must stop waiting when the signal fires
 * @throws {RequestError} `too-many-polls`
 * @throws {QuorateError} if this node lost its majority meanwhile. A command's outcome is then `unknown`
 */
export async function holdPoll<T>(
  { openCalls, limits, majority }: PollOptions,
  peer: Pick<Peer, 'identity' | 'isClosed' | 'onClose'>,
  kind: Kind,
  holdMs: number,
  run: (signal: AbortSignal) => T | Promise<T>,
): Promise<T> {
  if (holdMs === 0 || openCalls.hasEnded) return run(alreadyAborted)

  const controller = new AbortController()
  const { signal } = controller
  const stopWaiting = (): void => controller.abort()
  const fail = (error: QuorateError): void => controller.abort(error)
  const unregister = openCalls.add(peer.identity.name, { kind: 'poll', end: stopWaiting, fail })

  const giveUpAtMs = performance.now() + holdMs + limits().deadlineMs
  const onTimeout = (): void => {
    if (majority.isPresent || performance.now() >= giveUpAtMs) {
      stopWaiting()
    } else {
      timer = setTimeout(onTimeout, majorityCheckMs)
    }
  }
  let timer = setTimeout(onTimeout, holdMs)

  const stopListening = peer.onClose(stopWaiting)
  if (peer.isClosed) stopWaiting()

  try {
    return await run(signal)
  } finally {
    clearTimeout(timer)
    stopListening()
    unregister()

    // This deliberately overrides whatever `run` returned or threw. Without a majority, the local state may
    // be outdated, and `run` could report that a session or lock does not exist although the group has it.
    if (signal.aborted) throwIfMajorityLost(majority, signal.reason, kind)
  }
}

function throwIfMajorityLost(majority: PollOptions['majority'], abortReason: unknown, kind: Kind): void {
  const outcome = kind === 'commands' ? 'unknown' : 'unapplied'

  if (abortReason instanceof QuorateError) {
    throw new QuorateError(abortReason.code, abortReason.message, { outcome })
  }
  if (!majority.isPresent) throw new QuorateError('NoQuorum', 'This node has no majority', { outcome })
}
