// Computes the next firing times of cron timers and submits them to the group. See machine/cron/cron.ts for
// why the replicas do not each compute their own.
//
// Normally, only the first member searches. The others act as fallbacks: each waits one turn for every member
// ahead of it, and then searches only if the times are still missing.

import { type CronRequest, type CronTimes, searchCron } from '../../machine/cron/cron.ts'
import { isKnownTimeZone } from '../../machine/cron/expression.ts'
import type { CronTimer } from '../../machine/state/timers.ts'
import type { CancelTimer, Clock } from '../../ports/clock.ts'

interface CronSearchOptions {
  readonly clock: Clock

  /** Returns up to `max` timers whose next times are needed, or follow older time zone rules than ours. */
  timersToSearch(max: number): readonly CronRequest[]

  /** Returns the number of members whose turn comes before ours. */
  rank(): number

  /** Returns true if no member's turn comes after ours. */
  isLast(): boolean

  submit(command: '$cron', results: readonly CronTimes[]): Promise<unknown>

  /** Called if no member can find more times for a timer, which then fires only at the known times. */
  onFailure(timer: CronTimer, error: Error): void
}

/** The length of one member's turn, and also the delay before a failed search is retried. */
const turnMs = 3000

/** Maximum number of timers in one command. The search blocks the replica for up to 3 ms per timer. */
const batchSizeMax = 50

/** A pending search must not prevent the process from exiting. */
const keepsAlive = false

export class CronSearch {
  readonly #options: CronSearchOptions
  #isSubmitting = false
  #isClosed = false

  /** Our next search, with the key of the timer that was first in line when we scheduled it. */
  #scheduled: { readonly firstKey: string; readonly cancel: CancelTimer } | null = null

  constructor(options: CronSearchOptions) {
    this.#options = options
  }

  /** Starts or schedules a search if times are missing. Call it whenever the replicated state has changed. */
  update(): void {
    if (this.#isClosed || this.#isSubmitting) return

    // Keep waiting for our turn as long as the timer that was first is still in line. If it is not, another
    // member has probably submitted times, and the wait starts again. It need not be first any more, because
    // a timer that only our newer rules concern comes after all others.
    const waitingKey = this.#scheduled?.firstKey
    const timers = this.#options.timersToSearch(waitingKey === undefined ? 1 : batchSizeMax)
    if (timers.some(({ key }) => key === waitingKey)) return

    const [firstTimer] = timers
    this.#cancelScheduledSearch()
    if (firstTimer === undefined) return

    const rank = this.#options.rank()
    if (rank === 0) {
      this.#searchBatch()
    } else {
      this.#scheduleSearch(rank * turnMs, firstTimer)
    }
  }

  close(): void {
    this.#isClosed = true
    this.#cancelScheduledSearch()
  }

  #scheduleSearch(delayMs: number, firstTimer: CronTimer): void {
    const cancel = this.#options.clock.setTimer(delayMs, () => this.#searchBatch(), keepsAlive)
    this.#scheduled = { firstKey: firstTimer.key, cancel }
  }

  #cancelScheduledSearch(): void {
    this.#scheduled?.cancel()
    this.#scheduled = null
  }

  #searchBatch(): void {
    this.#cancelScheduledSearch()
    if (this.#isClosed || this.#isSubmitting) return

    const timers = this.#options.timersToSearch(batchSizeMax)
    const results: CronTimes[] = []
    for (const timer of timers) {
      const result = this.#searchOrReportFailure(timer)
      if (result !== null) results.push(result)
    }

    const hasSkippedTimers = results.length < timers.length
    if (hasSkippedTimers) this.#scheduleSearch(turnMs, timers[0] as CronTimer)
    if (results.length > 0) this.#submit(results)
  }

  /** Returns `null` to leave the timer to a later member, whose node may know a time zone that ours lacks. */
  #searchOrReportFailure(timer: CronRequest): CronTimes | null {
    try {
      return searchCron(timer)
    } catch (error) {
      const { key, sequence, cron } = timer

      if (!isKnownTimeZone(cron.timeZone) && !this.#options.isLast()) return null

      this.#options.onFailure(timer, error as Error)
      return { key, sequence, searchedMs: cron.searchedMs, times: [] }
    }
  }

  #submit(results: readonly CronTimes[]): void {
    // The next batch does not wait for another turn, or the last of thousands of timers would fire minutes
    // late.
    const continueSearch = (): void => {
      this.#isSubmitting = false
      this.#searchBatch()
    }

    // An immediate retry could keep failing for the same reason.
    const retryLater = (): void => {
      if (!this.#isClosed) this.#options.clock.setTimer(turnMs, continueSearch, keepsAlive)
    }

    this.#isSubmitting = true
    this.#options.submit('$cron', results).then(continueSearch, retryLater)
  }
}
