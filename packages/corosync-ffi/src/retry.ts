import { setTimeout as sleep } from 'node:timers/promises'
import { formatDuration } from '@quorate/util'
import { CorosyncError } from './errors.ts'

const initialDelayMs = 5
const delayMsMax = 100

/**
 * Retries `attempt` with exponential backoff for as long as it fails with CS_ERR_TRY_AGAIN. Corosync returns
 * this status for about 160 ms during a membership change, and after cpg_leave until it has delivered the
 * leave. Any other error is rethrown immediately.
 *
 * @throws {CorosyncError} `CS_ERR_TRY_AGAIN` if no attempt succeeds within `timeoutMs`
 */
export async function tryAgain<T>(timeoutMs: number, attempt: () => T | Promise<T>): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs
  let delayMs = initialDelayMs

  while (true) {
    try {
      return await attempt()
    } catch (error) {
      if (!isRetryable(error)) throw error
      if (performance.now() + delayMs > deadlineMs) throw timeoutError(error, timeoutMs)
    }

    await sleep(delayMs)
    delayMs = Math.min(2 * delayMs, delayMsMax)
  }
}

function isRetryable(error: unknown): error is CorosyncError {
  return error instanceof CorosyncError && error.code === 'CS_ERR_TRY_AGAIN'
}

function timeoutError(lastError: CorosyncError, timeoutMs: number): CorosyncError {
  const hint =
    `Gave up after ${formatDuration(timeoutMs)}. Corosync cannot form a ring, or is overloaded. ` +
    'See corosync-quorumtool -s and the Corosync log.'
  return new CorosyncError(lastError.code, lastError.call, hint)
}
