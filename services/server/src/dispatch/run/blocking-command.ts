// Runs blocking commands, which are those with the option `retry`. When the reducer responds with the
// rejection `retry.on`, the node waits until `retry.when` accepts the state, and then submits the command
// again. Once the client's `holdMs` is over, a final attempt decides the outcome.
//
// All attempts share one idempotency key, and the group remembers the rejection only for the final attempt
// (R10.8). As a result, a client that retries gets an earlier success immediately, and no copy of the command
// can succeed after the client was told that it failed.

import { Rejection } from '@quorate/core'
import type { QueryCall } from '../../service/call.ts'
import type { AnyOperation } from '../../service/operation.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { checkSynchronous } from '../../service/shorthand.ts'
import type { CheckedCall } from '../request.ts'

interface BlockingCommand {
  readonly checked: CheckedCall
  readonly retry: NonNullable<AnyOperation['retry']>

  /** Fires when the call must stop waiting. */
  readonly hold: AbortSignal

  /** Makes one attempt. The group does not remember a rejection with the code `retryOn`. */
  submit(retryOn?: string): Promise<unknown>

  /** Runs a task in the client's turn. */
  schedule<T>(task: () => T): Promise<Awaited<T>>
}

/** The tail of each node's retry queue. It settles when all retries queued so far have finished. */
const retryQueues = new WeakMap<ServiceNode, Promise<unknown>>()

export async function submitBlocking(
  call: QueryCall,
  { checked, retry, hold, submit, schedule }: BlockingCommand,
): Promise<unknown> {
  const { on, when } = retry
  const { node, caller } = call
  const { history } = node.replica
  let lastAttemptIndex = -1

  const shouldRetry = (state: unknown): boolean => {
    const isAllowed = checkSynchronous(checked.name, when(state, checked.input.parsed, caller))
    if (!isAllowed) return false

    // `when` may disagree with the reducer. To avoid an endless loop, never try twice on the same state, and
    // wait for any change instead.
    dependOnWholeState(state)
    return history.at(lastAttemptIndex) !== node.state
  }

  const attempt = async (): Promise<{ readonly result: unknown } | null> => {
    lastAttemptIndex = history.last
    try {
      return { result: await submit(on) }
    } catch (error) {
      if (error instanceof Rejection && error.code === on) return null
      throw error
    }
  }

  const attemptIfStillDue = () => (!hold.aborted && shouldRetry(node.state) ? attempt() : null)

  let success = hold.aborted ? null : await attempt()
  while (success === null && !hold.aborted) {
    await call.until(shouldRetry, Boolean)
    if (hold.aborted) break

    success = await enqueueRetry(node, () => schedule(attemptIfStillDue))
  }

  return success === null ? submit() : success.result
}

/**
 * Runs a node's retries one at a time. In a work queue, each new task would otherwise cost one command per
 * idle worker.
 */
function enqueueRetry<T>(node: ServiceNode, retry: () => Promise<T>): Promise<T> {
  const earlierRetries = retryQueues.get(node) ?? Promise.resolve()
  const result = earlierRetries.then(retry)

  retryQueues.set(node, Promise.allSettled([result]))
  return result
}

/** `until` records which parts of the state are read, and listing the keys counts as reading all of it. */
function dependOnWholeState(state: unknown): void {
  Object.keys(Object(state))
}
