import { checkCallOptions } from '@quorate/core/internal/tools'

/** Options for monitoring and cancelling a long-running task, such as a backup or a restore. */
export interface LongWork {
  /** Called periodically with the number of bytes processed so far. */
  readonly progress?: ((bytes: number) => void) | undefined

  /** Cancels the task, which then fails with the signal's reason. */
  readonly signal?: AbortSignal | undefined
}

/** @throws {QuorateError} `BadOption` */
export function checkLongWork(work: LongWork): void {
  checkCallOptions(work, ['progress', 'signal'])
}
