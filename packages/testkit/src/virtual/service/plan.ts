// A plan lists a run's callers, its faults and its duration. After a failure, `shrink` looks for a smaller
// plan that fails in the same way. This works because every caller and fault has its own random numbers, so
// those that remain behave much as they did before.
//
// To try a plan, we have to call the user's simulation function again, because it sets up fresh variables for
// each run, such as a model of the state. That function passes only the seed on to `simulateService`, so the
// plan travels in a global variable, which also reaches a bundle that has its own copy of this package.

export const defaultDurationMs = 60_000

/** No run is shortened below this duration, in which each caller still acts once. */
const durationMsMin = 100

/** Each attempt to shorten a run divides its duration by this number. */
const durationDivisor = 4

/** `describePlan` gives only a count if there are more names than this. */
const listedNamesMax = 3

const planOverrideKey = Symbol.for('quorate.simulationPlan')

export type ServiceFault =
  | 'crash'
  | 'restart'
  | 'pause'
  | 'power-loss'
  | 'slow-disk'
  | 'slow-group'
  | 'lost-disk'
  | 'drain'
  | 'voters'
  | 'partition'
  | 'daemon-pause'
  | 'stall'
  | 'burst'
  | 'upgrade'
  | 'settings'
  | 'reset'
  | 'silence'
  | 'delay'
  | 'proxy-errors'
  | 'proxy-losses'
  | 'client-pause'
  | 'long-client-pause'

export interface PlannedFault {
  readonly name: ServiceFault

  /** Faults in the same lane happen one after another. A harsh run has several concurrent lanes. */
  readonly lane: number

  /** Earliest start time, relative to the start of the callers. */
  readonly afterMs: number

  /** Determines the fault's victim and duration. */
  readonly seed: number
}

export interface RunPlan {
  readonly callers: readonly string[]
  readonly faults: readonly PlannedFault[]

  /** True if the nodes start with the previous build. */
  readonly isUpgraded: boolean

  readonly durationMs: number
}

/** A plan that may leave its faults open. If they are `null`, the seed chooses them during the run. */
export interface OpenPlan extends Omit<RunPlan, 'faults'> {
  readonly faults: RunPlan['faults'] | null
}

/** The error that `simulateService` throws. Its message is the failure report. */
export interface FailedPlan extends Error {
  /** The part of the plan that was played before the failure. */
  readonly plan: RunPlan

  /** Equal for runs that fail in the same way. */
  readonly kind: string

  /**
   * True if one of the user's checks failed. Such a check may rely on any of the callers, so removing a
   * caller could make it fail for an unrelated reason.
   */
  readonly needsCallers: boolean

  /** All entries, faults and warnings. */
  readonly trace: string
}

export function isFailedPlan(error: unknown): error is FailedPlan {
  return error instanceof Error && error.name === 'SimulationFailure' && 'needsCallers' in error
}

/** Returns the plan that `shrink` is currently trying, or `undefined` if the seed decides. */
export function findPlanOverride(): RunPlan | undefined {
  return Reflect.get(globalThis, planOverrideKey)
}

/**
 * Searches for the smallest plan that reproduces `failure`, and returns that plan's failure.
 *
 * @param play calls the user's function with the seed that failed
 * @param budgetMs real time after which no further run is started
 */
export async function shrink(
  failure: FailedPlan,
  play: () => unknown,
  budgetMs: number,
): Promise<FailedPlan> {
  const shrinker = new Shrinker(failure, play, budgetMs)

  await shrinker.remove('faults')
  await shrinker.removeUpgrade()
  if (!failure.needsCallers) {
    await shrinker.remove('callers')
    await shrinker.shorten()
  }

  return shrinker.smallest
}

/** Tries out reductions of a plan, and keeps each one that preserves the failure. */
class Shrinker {
  smallest: FailedPlan
  readonly #play: () => unknown
  readonly #deadlineMs: number

  constructor(failure: FailedPlan, play: () => unknown, budgetMs: number) {
    this.smallest = failure
    this.#play = play
    this.#deadlineMs = performance.now() + budgetMs
  }

  /** Tries to remove all of `items` from a list, failing that each half of them, and so on. */
  async remove(
    list: 'faults' | 'callers',
    items: readonly unknown[] = this.smallest.plan[list],
  ): Promise<void> {
    const current: readonly unknown[] = this.smallest.plan[list]
    const remaining = current.filter((item) => !items.includes(item))
    if (remaining.length === current.length) return

    const wasKept = await this.#tryChange({ [list]: remaining })
    if (wasKept || items.length === 1) return

    const middle = Math.floor(items.length / 2)
    await this.remove(list, items.slice(middle))
    await this.remove(list, items.slice(0, middle))
  }

  async removeUpgrade(): Promise<void> {
    const { isUpgraded, faults } = this.smallest.plan
    const hasUpgradeFault = faults.some(({ name }) => name === 'upgrade')

    if (isUpgraded && !hasUpgradeFault) await this.#tryChange({ isUpgraded: false })
  }

  async shorten(): Promise<void> {
    while (this.smallest.plan.durationMs > durationMsMin) {
      const shorterMs = Math.floor(this.smallest.plan.durationMs / durationDivisor)
      const wasKept = await this.#tryChange({ durationMs: Math.max(durationMsMin, shorterMs) })
      if (!wasKept) return
    }
  }

  /** Plays the plan with one change. Keeps the change and returns true if the run fails in the same way. */
  async #tryChange(change: Partial<RunPlan>): Promise<boolean> {
    if (performance.now() >= this.#deadlineMs) return false

    const error = await playPlan({ ...this.smallest.plan, ...change }, this.#play)
    if (!isFailedPlan(error) || error.kind !== this.smallest.kind) return false

    this.smallest = error
    return true
  }
}

/** Returns the run's error, or `null` if it passed. */
async function playPlan(plan: RunPlan, play: () => unknown): Promise<unknown> {
  Reflect.set(globalThis, planOverrideKey, plan)
  try {
    await play()
    return null
  } catch (error) {
    return error
  } finally {
    Reflect.deleteProperty(globalThis, planOverrideKey)
  }
}

/** Returns a phrase such as `1 caller (ann), no faults, and 2.5 s of calls`. */
export function describePlan({ callers, faults, isUpgraded, durationMs }: RunPlan): string {
  const faultNames = faults.map(({ name }) => name).filter((name) => name !== 'upgrade')
  const parts = [describeList('caller', callers), describeList('fault', faultNames)]
  if (isUpgraded) parts.push('an upgrade')

  const seconds = (durationMs / 1000).toFixed(1)
  return `${parts.join(', ')}, and ${seconds} s of calls`
}

function describeList(noun: string, names: readonly string[]): string {
  if (names.length === 0) return `no ${noun}s`
  if (names.length === 1) return `1 ${noun} (${names[0]})`
  if (names.length <= listedNamesMax) return `${names.length} ${noun}s (${names.join(', ')})`
  return `${names.length} ${noun}s`
}
