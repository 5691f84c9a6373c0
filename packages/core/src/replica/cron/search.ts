// Searches for the next times of cron expressions, and submits them to the group (machine/cron/cron.ts).
// Normally only the first member does this. Each of the others waits for its turn, and searches only if the
// times are still missing.

import { type CronTimes, isCron, searchCron } from '../../machine/cron/cron.ts'
import type { CronTimer } from '../../machine/state/timers.ts'
import type { CancelTimer, Clock } from '../../ports/clock.ts'

interface CronSearchOptions {
  readonly clock: Clock
  /** Returns up to `max` timers whose next times are needed. */
  timersToSearch(max: number): readonly CronTimer[]
  /** Number of members that search before this one. */
  rank(): number
  /** Whether no member searches after this one. */
  isLast(): boolean
  submit(command: '$cron', found: readonly CronTimes[]): Promise<unknown>
  /** Called if no member can find further times of a timer. The timer then fires only at the known times. */
  failed(timer: CronTimer, error: Error): void
}

/** How long a member waits for each member that searches before it. Also the pause after a failed search. */
const turnMs = 3000
/** Maximum number of timers in one command. The search for one timer blocks the replica for up to 3 ms. */
const timersMax = 50

export class CronSearch {
  readonly #options: CronSearchOptions
  /** Cancels the next search of this member; `null` if none is planned. */
  #cancelTimer: CancelTimer | null = null
  /** Key of the first timer that `timersToSearch` returned when the next search was planned. */
  #firstKey = ''
  #isSubmitting = false
  #ended = false

  constructor(options: CronSearchOptions) {
    this.#options = options
  }

  /** To be called after entries were applied or a snapshot was restored. */
  applied(): void {
    if (this.#ended || this.#isSubmitting) return
    const [first] = this.#options.timersToSearch(1)
    // Keep waiting while the same timer is first. If the first timer changes, another member has probably
    // submitted times, and this member starts over.
    if (this.#cancelTimer !== null && this.#firstKey === first?.key) return
    this.#cancel()
    if (first === undefined) return
    const rank = this.#options.rank()
    if (rank === 0) this.#search()
    else this.#searchAfter(rank * turnMs, first)
  }

  end(): void {
    this.#ended = true
    this.#cancel()
  }

  #searchAfter(delayMs: number, { key }: CronTimer): void {
    this.#firstKey = key
    this.#cancelTimer = this.#options.clock.setTimer(delayMs, () => this.#search(), false)
  }

  /** Searches for all missing times, with one command after the other. */
  #search(): void {
    this.#cancel()
    if (this.#ended || this.#isSubmitting) return
    const timers = this.#options.timersToSearch(timersMax)
    const found = timers.flatMap((timer) => this.#timesOf(timer))
    if (found.length < timers.length) this.#searchAfter(turnMs, timers[0] as CronTimer)
    if (found.length === 0) return
    this.#isSubmitting = true
    const onResponse = (): void => {
      this.#isSubmitting = false
      // Do not wait for another turn. With thousands of timers, the last ones would fire minutes late.
      this.#search()
    }
    this.#options.submit('$cron', found).then(onResponse, () => {
      // An immediate retry could fail for the same reason, again and again.
      if (!this.#ended) this.#options.clock.setTimer(turnMs, onResponse, false)
    })
  }

  /**
   * Returns nothing if this node lacks the time zone. The next member then searches, because its node may
   * know it.
   */
  #timesOf(timer: CronTimer): CronTimes[] {
    try {
      return [searchCron(timer)]
    } catch (error) {
      const { key, sequence, cron } = timer
      if (!isCron('* * * * *', cron.timeZone) && !this.#options.isLast()) return []
      this.#options.failed(timer, error as Error)
      return [{ key, sequence, searchedMs: cron.searchedMs, times: [] }]
    }
  }

  #cancel(): void {
    this.#cancelTimer?.()
    this.#cancelTimer = null
  }
}
