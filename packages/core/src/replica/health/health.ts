// Evaluates the conditions (conditions.ts), and remembers what they need from the past: the latest warning of
// each kind, and since when each condition has held.
//
// Every read of the status is a check. Checks also run once a second, but only after somebody has subscribed
// to the `problem` event, so that an idle replica on virtual time can skip ahead.

import type { CancelTimer, Clock } from '../../ports/clock.ts'
import type { ReplicaEventMap, ReplicaEventName } from '../reports/events.ts'
import type { StatusFacts } from '../reports/status.ts'
import type { Warning, WarningOf } from '../reports/warnings.ts'
import { spellActions } from './actions.ts'
import { type Condition, conditions, type Facts, type PastWarning } from './conditions.ts'
import type { Problem } from './problem.ts'

interface HealthOptions {
  readonly clock: Clock
  status(): StatusFacts
  version(): number
  unhandledEffects(): Facts['unhandledEffects']
  onChange(event: ReplicaEventMap['problem']): void
}

interface RecordedWarning {
  readonly warning: Warning
  readonly atMs: number
  readonly epoch: number
  readonly version: number
}

const checkIntervalMs = 1_000
const timerSampleCount = 9

export class Health {
  readonly #options: HealthOptions
  readonly #warnings = new Map<Warning['notice'] | 'migration-failed', RecordedWarning>()
  #conditions = conditions
  #epochCount = 0

  /** The last applied entry, and when a check first saw it. */
  #progress = { applied: 0, atMs: 0 }

  /** How late the recent periodic checks started, oldest first, and the median of that. */
  #delaysMs: readonly number[] = Array(timerSampleCount).fill(0)
  #timerDelayMs = 0

  /** When a check first found each occurrence that still holds, by its key. */
  #foundSinceMs: ReadonlyMap<string, number> = new Map()

  /** The problems whose start was published, by their keys. */
  #published: ReadonlyMap<string, Problem> = new Map()

  /** `null` until the periodic checks start. */
  #cancelCheck: CancelTimer | null = null

  #isClosed = false

  constructor(options: HealthOptions) {
    this.#options = options
  }

  /** Adds a row for something outside of core, and returns a function that removes it. */
  add(condition: Condition): () => void {
    this.#conditions = [...this.#conditions, condition].sort(
      (a, b) => Number(b.isCritical) - Number(a.isCritical),
    )

    return () => {
      this.#conditions = this.#conditions.filter((other) => other !== condition)
    }
  }

  /** @param cli see `spellActions` */
  findProblems(status: StatusFacts, cli?: string): Problem[] {
    return [...this.#check(status, cli).values()]
  }

  /** Receives every event of the replica, before its listeners do. */
  published<Name extends ReplicaEventName>(name: Name, event: ReplicaEventMap[Name]): void {
    if (name === 'epoch') this.#epochCount += 1
    if (name === 'warning') this.#recordWarning(event as Warning)

    // No periodic check follows a stop.
    if (name === 'stopped' && this.#cancelCheck !== null) this.#publishChanges()
  }

  subscribed(name: ReplicaEventName): void {
    if (name === 'problem') this.startChecks()
  }

  startChecks(): void {
    if (this.#cancelCheck === null && !this.#isClosed) this.#scheduleCheck()
  }

  close(): void {
    this.#isClosed = true
    this.#cancelCheck?.()
  }

  #scheduleCheck(): void {
    const { clock } = this.#options
    const dueMs = clock.monotonicMs() + checkIntervalMs

    this.#cancelCheck = clock.setTimer(checkIntervalMs, () => {
      this.#recordDelay(clock.monotonicMs() - dueMs)
      this.#scheduleCheck()
      this.#publishChanges()
    })
  }

  #recordDelay(delayMs: number): void {
    this.#delaysMs = [...this.#delaysMs.slice(1), delayMs]
    this.#timerDelayMs = this.#delaysMs.toSorted((a, b) => a - b)[Math.floor(timerSampleCount / 2)] as number
  }

  #recordWarning(warning: Warning): void {
    const { clock, version } = this.#options
    const isMigration = warning.notice === 'machine-failed' && warning.phase === 'migration'

    const recorded = { warning, atMs: clock.monotonicMs(), epoch: this.#epochCount, version: version() }
    this.#warnings.set(isMigration ? 'migration-failed' : warning.notice, recorded)
  }

  #publishChanges(): void {
    const { status, onChange } = this.#options
    const previous = this.#published
    const current = this.#check(status())

    // A problem keeps its first wording, so that the event for its end repeats that of its start.
    this.#published = new Map(current.entries().map(([key, problem]) => [key, previous.get(key) ?? problem]))

    for (const [key, problem] of previous) {
      if (!current.has(key)) onChange({ problem, isResolved: true })
    }
    for (const [key, problem] of current) {
      if (!previous.has(key)) onChange({ problem, isResolved: false })
    }
  }

  /** Returns the current problems by their keys, which omit the message because it may change. */
  #check(status: StatusFacts, cli?: string): Map<string, Problem> {
    const nowMs = this.#options.clock.monotonicMs()
    if (status.applied !== this.#progress.applied) this.#progress = { applied: status.applied, atMs: nowMs }

    const facts = this.#collectFacts(status, cli, nowMs)
    const foundSinceMs = new Map<string, number>()
    const problems = new Map<string, Problem>()

    for (const condition of this.#conditions) {
      const found = condition.find(facts)
      if (found === false) continue

      const { isCritical, scope, forMs = 0 } = condition
      const affectedNode = scope === 'node' ? status.self.nodeid : null

      for (const occurrence of 'message' in found ? [found] : found) {
        const { code = condition.code, node = affectedNode, message, hint } = occurrence
        const key = JSON.stringify([code, node, isCritical, occurrence.key])
        const sinceMs = this.#foundSinceMs.get(key) ?? nowMs

        foundSinceMs.set(key, sinceMs)
        if (nowMs - sinceMs >= forMs) problems.set(key, { code, message, hint, node, isCritical })
      }
    }

    this.#foundSinceMs = foundSinceMs
    return problems
  }

  #collectFacts(status: StatusFacts, cli: string | undefined, nowMs: number): Facts {
    const recall = <W>(recorded: RecordedWarning | undefined): PastWarning<W> | undefined =>
      recorded && {
        warning: recorded.warning as W,
        ageMs: nowMs - recorded.atMs,
        epochsSince: this.#epochCount - recorded.epoch,
        version: recorded.version,
      }

    return {
      status,
      actions: spellActions(cli),
      unhandledEffects: this.#options.unhandledEffects(),
      idleMs: nowMs - this.#progress.atMs,
      timerDelayMs: this.#timerDelayMs,
      migrationFailure: recall<WarningOf<'machine-failed'>>(this.#warnings.get('migration-failed')),
      latest: (notice) => recall(this.#warnings.get(notice)),
    }
  }
}
