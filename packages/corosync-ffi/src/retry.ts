import { setTimeout as sleep } from 'node:timers/promises'
import { CorosyncError } from './errors.ts'

const firstPauseMs = 5
const pauseMsMax = 100

/**
 * Repeats `attempt` with growing pauses as long as it fails with CS_ERR_TRY_AGAIN. Calls get this error for
 * about 160 ms during a membership change, and after cpg_leave until Corosync has delivered the leave.
 *
 * @throws {CorosyncError} `CS_ERR_TRY_AGAIN`: `attempt` has not succeeded within `timeoutMs`
 */
export async function tryAgain<T>(timeoutMs: number, attempt: () => T | Promise<T>): Promise<T> {
  const endMs = performance.now() + timeoutMs
  for (let pauseMs = firstPauseMs; ; pauseMs = Math.min(2 * pauseMs, pauseMsMax)) {
    try {
      return await attempt()
    } catch (error) {
      if (!(error instanceof CorosyncError) || error.code !== 'CS_ERR_TRY_AGAIN') throw error
      if (performance.now() + pauseMs > endMs) {
        const cause = `Gave up after ${timeoutMs / 1000} s. Corosync cannot form a ring, or is overloaded`
        const hint = `${cause}. See corosync-quorumtool -s, and the log of corosync.`
        throw new CorosyncError(error.code, error.call, hint)
      }
    }
    await sleep(pauseMs)
  }
}
