// A run has a phase of faults, and then a calm phase in which the cluster must recover. A plan identifies a
// run by its seed and the steps to play in the faulty phase. If a plan fails, `shrink` looks for a shorter
// one.

import { mixSeeds } from './world/random.ts'
import type { Statistics, WorldEventKind } from './world/statistics.ts'
import { World } from './world/world.ts'
import type { WorldOptions } from './world/world-options.ts'

export interface Plan {
  /** Seed of 32 bits. */
  readonly seed: number
  /**
   * Numbers of the steps in the faulty phase, ascending. The seed and this number determine what a step does.
   */
  readonly steps: readonly number[]
}

export function wholePlan(seed: number, stepCount: number): Plan {
  return { seed, steps: Array.from({ length: stepCount }, (_, number) => number) }
}

export interface RunOptions extends Omit<WorldOptions, 'seed'> {
  readonly plan: Plan
  /** The goal that the cluster must reach in the calm phase. Without a goal, there is no calm phase. */
  readonly calm?: {
    /** Called after each step. The phase ends once this returns true. */
    readonly reached: (world: World) => boolean
    /** Number of steps after which the run fails. */
    readonly stepsMax: number
    /** Completes the error message "The run did not come to …". */
    readonly what: string
  }
  /** Called once, before the first step. */
  readonly begin?: (world: World) => void
  /** Called after each step. An error that it throws counts as a violation and ends the run. */
  readonly step?: (world: World) => void
}

export interface RunResult {
  /** Describes the violation, or the error that was thrown. `undefined` if the run succeeded. */
  readonly violation: string | undefined
  readonly error: unknown
  readonly phase: 'faults' | 'calm'
  readonly steps: number
  readonly nowMs: number
  /** Equal runs have equal digests, on every version of Node. */
  readonly digest: string
  readonly statistics: Statistics<WorldEventKind>
  readonly trace: readonly string[]
  /** The plan, without the steps after the violation. */
  readonly plan: Plan
}

/** Equal options give equal results. */
export function runPlan({ plan, calm, begin, step, ...options }: RunOptions): RunResult {
  const { seed } = plan
  const world = new World({ ...options, seed })
  let phase: RunResult['phase'] = 'faults'
  let steps = 0
  let faultSteps = 0
  const play = (phaseSeed: number, number: number): void => {
    world.step(mixSeeds(phaseSeed, number))
    steps += 1
    step?.(world)
  }
  const end = (violation?: string, error?: unknown): RunResult => {
    const { nowUs, digest, statistics, trace } = world.environment
    const played = { seed, steps: plan.steps.slice(0, faultSteps) }
    return { violation, error, phase, steps, nowMs: nowUs / 1000, digest, statistics, trace, plan: played }
  }
  try {
    begin?.(world)
    world.beginFaults()
    for (const number of plan.steps) {
      faultSteps += 1
      play(mixSeeds(seed, 2), number)
    }
    if (calm === undefined) return end()
    phase = 'calm'
    world.calm()
    for (let number = 0; number < calm.stepsMax; number++) {
      play(mixSeeds(seed, 3), number)
      if (calm.reached(world)) return end()
    }
    return end(`The run did not come to ${calm.what} within ${calm.stepsMax} steps.`)
  } catch (error) {
    return end(error instanceof Error ? error.message : String(error), error)
  }
}

export interface Shrunk {
  readonly plan: Plan
  readonly runs: number
  /** True if no further step can be left out. False if `runsMax` runs were not enough to find out. */
  readonly isMinimal: boolean
}

/**
 * Looks for a shorter plan that still fails. Leaves out steps, first in large pieces and then one by one
 * (delta debugging). The other steps do much the same as before, because each draws its own random numbers.
 *
 * @param plan a plan that fails
 * @param failing plays a plan and returns whether it fails in the same way
 */
export function shrink(plan: Plan, failing: (plan: Plan) => boolean, runsMax = 2000): Shrunk {
  let shortest = plan
  let runs = 0
  /** Tries to leave out each piece of `size` steps, starting with the last. */
  const leaveOut = (size: number): void => {
    for (let end = shortest.steps.length; end > 0 && runs < runsMax; end -= size) {
      const { seed, steps } = shortest
      const shorter = { seed, steps: [...steps.slice(0, Math.max(0, end - size)), ...steps.slice(end)] }
      runs += 1
      if (failing(shorter)) shortest = shorter
    }
  }
  for (let size = plan.steps.length >> 1; size > 1; size >>= 1) leaveOut(size)
  let before: Plan
  do {
    before = shortest
    leaveOut(1)
  } while (shortest !== before && runs < runsMax)
  return { plan: shortest, runs, isMinimal: runs < runsMax }
}
