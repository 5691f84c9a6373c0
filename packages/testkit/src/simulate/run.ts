// Plays one run in a simulated world, and shrinks runs that fail.
//
// A run has two phases. Faults are injected during the faulty phase, and the cluster must recover from them
// in the calm phase that follows. A plan identifies a run by its seed and the faulty phase's steps.

import { mixSeeds } from './world/random.ts'
import type { Statistics, WorldEventKind } from './world/statistics.ts'
import { World } from './world/world.ts'
import type { WorldOptions } from './world/world-options.ts'

export interface Plan {
  /** A 32-bit seed. */
  readonly seed: number

  /** The faulty phase's steps, ascending. The seed and a step's number determine what the step does. */
  readonly steps: readonly number[]
}

interface CalmPhase {
  /** Called after each step. Returns true once the goal is reached, which completes the run. */
  readonly advance: (world: World) => boolean

  /** Number of steps after which the run fails. */
  readonly stepsMax: number

  /** Completes the error message "The run did not reach …". */
  readonly goal: string
}

export interface RunOptions extends Omit<WorldOptions, 'seed'> {
  readonly plan: Plan

  /** If this is omitted, the run stops after the faulty phase. */
  readonly calm?: CalmPhase

  readonly beforeFirstStep?: (world: World) => void

  /** An error thrown by this callback counts as a violation and stops the run. */
  readonly afterStep?: (world: World) => void
}

export interface RunResult {
  /** Describes the violation or the error that was thrown; `undefined` if the run succeeded. */
  readonly violation: string | undefined

  readonly error: unknown

  /** The phase in which the run stopped. */
  readonly phase: 'faults' | 'calm'

  readonly steps: number
  readonly nowMs: number

  /** Identical runs have the same digest, on every version of Node. */
  readonly digest: string

  readonly statistics: Statistics<WorldEventKind>
  readonly trace: readonly string[]

  /** The plan, without the steps after the violation. */
  readonly plan: Plan
}

/** Mixed into the seed, so that steps with the same number draw different random numbers in each phase. */
const phaseSalts = { faults: 2, calm: 3 }

/** Returns a plan that skips no step. */
export function wholePlan(seed: number, stepCount: number): Plan {
  return { seed, steps: Array.from({ length: stepCount }, (_, stepNumber) => stepNumber) }
}

/** Plays a run until it completes or hits a violation. The same options always produce the same result. */
export function runPlan(options: RunOptions): RunResult {
  return new Run(options).play()
}

class Run {
  readonly #options: RunOptions
  readonly #world: World
  #phase: RunResult['phase'] = 'faults'
  #completedSteps = 0

  /** Includes a step that threw, because replaying the failure requires that step. */
  #startedPlanSteps = 0

  constructor(options: RunOptions) {
    this.#options = options
    this.#world = new World({ ...options, seed: options.plan.seed })
  }

  play(): RunResult {
    const { calm, beforeFirstStep } = this.#options

    try {
      beforeFirstStep?.(this.#world)
      this.#playFaultyPhase()
      return calm === undefined ? this.#createResult() : this.#playCalmPhase(calm)
    } catch (error) {
      const violation = error instanceof Error ? error.message : String(error)
      return this.#createResult(violation, error)
    }
  }

  #playFaultyPhase(): void {
    this.#world.startFaults()

    for (const stepNumber of this.#options.plan.steps) {
      this.#startedPlanSteps += 1
      this.#playStep(stepNumber)
    }
  }

  #playCalmPhase(calm: CalmPhase): RunResult {
    this.#phase = 'calm'
    this.#world.stopFaults()

    for (let stepNumber = 0; stepNumber < calm.stepsMax; stepNumber++) {
      this.#playStep(stepNumber)
      const isGoalReached = calm.advance(this.#world)
      if (isGoalReached) return this.#createResult()
    }

    return this.#createResult(`The run did not reach ${calm.goal} within ${calm.stepsMax} steps.`)
  }

  #playStep(stepNumber: number): void {
    const { plan, afterStep } = this.#options
    const phaseSeed = mixSeeds(plan.seed, phaseSalts[this.#phase])

    this.#world.step(mixSeeds(phaseSeed, stepNumber))
    this.#completedSteps += 1
    afterStep?.(this.#world)
  }

  #createResult(violation?: string, error?: unknown): RunResult {
    const { plan } = this.#options
    const { nowMs, digest, statistics, trace } = this.#world.environment

    return {
      violation,
      error,
      phase: this.#phase,
      steps: this.#completedSteps,
      nowMs,
      digest,
      statistics,
      trace,
      plan: { seed: plan.seed, steps: plan.steps.slice(0, this.#startedPlanSteps) },
    }
  }
}

export interface Shrunk {
  readonly plan: Plan

  /** Number of candidate plans that were played. */
  readonly runs: number

  /** True if no further step can be removed, and false if `runsMax` runs were not enough to find out. */
  readonly isMinimal: boolean
}

/**
 * Shortens a failing plan by removing steps, first in large chunks and then one by one (delta debugging). The
 * remaining steps do much the same as before, because each step draws its own random numbers.
 *
 * @param stillFails plays a plan and returns whether it fails in the same way as the original
 */
export function shrink(plan: Plan, stillFails: (plan: Plan) => boolean, runsMax = 2000): Shrunk {
  let shortest = plan
  let runs = 0

  // Work backwards, so that a removal does not shift the chunks that we have yet to try.
  function removeChunks(size: number): void {
    for (let end = shortest.steps.length; end > 0 && runs < runsMax; end -= size) {
      const candidate = withoutSteps(shortest, Math.max(0, end - size), end)
      runs += 1
      if (stillFails(candidate)) shortest = candidate
    }
  }

  for (let size = Math.floor(plan.steps.length / 2); size > 1; size = Math.floor(size / 2)) {
    removeChunks(size)
  }

  // Removing one step can make another unnecessary, so repeat until a whole pass removes nothing.
  while (runs < runsMax) {
    const lengthBefore = shortest.steps.length
    removeChunks(1)
    if (shortest.steps.length === lengthBefore) break
  }

  return { plan: shortest, runs, isMinimal: runs < runsMax }
}

function withoutSteps({ seed, steps }: Plan, start: number, end: number): Plan {
  return { seed, steps: steps.toSpliced(start, end - start) }
}
