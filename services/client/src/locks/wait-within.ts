import { allowManyListeners, timerMsMax } from '@quorate/util'
import type { Nodes } from '../base/nodes.ts'
import type { RetryOptions } from '../base/retry/loop.ts'

/**
 * Waits for work that several calls share, within the limits of one call. The work continues if the call
 * gives up.
 *
 * @throws {ServiceError} `unavailable` if `untilMs` has passed
 * @throws the signal's reason
 */
export function waitWithin<T>(
  work: Promise<T>,
  { signal, untilMs = Number.POSITIVE_INFINITY }: RetryOptions,
  nodes: Nodes,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const cleanUp = (): void => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', giveUp)
    }

    const giveUp = (): void => {
      cleanUp()

      if (signal?.aborted) {
        reject(signal.reason)
      } else {
        reject(nodes.unavailableError('No node could respond', { outcome: 'unapplied' }))
      }
    }

    // A delay beyond the timer's maximum would fire immediately, so it is treated as no deadline.
    const remainingMs = Math.max(0, Math.ceil(untilMs - performance.now()))
    const timer = remainingMs <= timerMsMax ? setTimeout(giveUp, remainingMs) : undefined
    void work.then(resolve, reject).then(cleanUp)

    if (signal === undefined) return
    allowManyListeners(signal)
    signal.addEventListener('abort', giveUp)
    if (signal.aborted) giveUp()
  })
}
