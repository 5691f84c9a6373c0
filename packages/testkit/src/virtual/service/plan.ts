// The plan of a run: its callers, its faults and its length. After a failure, `shrink` looks for a smaller
// plan that fails in the same way. Each caller and each fault draws its own random numbers, so the remaining
// ones do much the same as before.
//
// The user's function keeps its own variables for each run, such as a model of the state. So a smaller plan
// must be played by calling that function again. It passes only the seed on to `simulateService`, and the
// plan takes a global variable. That also reaches a bundle with its own copy of this package.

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
  /** Faults of one lane follow each other. A harsh run has several lanes, whose faults overlap. */
  readonly lane: number
  /** Earliest start, in milliseconds after that of the callers. */
  readonly afterMs: number
  /** Decides whom the fault hits, and how long it lasts. */
  readonly seed: number
}

export interface RunPlan {
  readonly callers: readonly string[]
  readonly faults: readonly PlannedFault[]
  /** True: the nodes start with the previous build. */
  readonly isUpgraded: boolean
  readonly durationMs: number
}

/** The error of `simulateService`. Its message is the report. */
export interface FailedPlan extends Error {
  /** The plan as far as it was played. */
  readonly plan: RunPlan
  /** Equal for runs that fail in the same way. */
  readonly kind: string
  /**
   * True if the user's `check` has failed. It may rely on any caller, and would then fail without it for
   * another reason.
   */
  readonly needsCallers: boolean
  /** All entries, faults and warnings. */
  readonly trace: string
}

export const isFailedPlan = (error: unknown): error is FailedPlan =>
  error instanceof Error && error.name === 'SimulationFailure' && 'needsCallers' in error

const planKey = Symbol.for('quorate.simulationPlan')

/** Returns the plan that `shrink` wants played; `undefined` if the seed decides. */
export const findGivenPlan = (): RunPlan | undefined => Reflect.get(globalThis, planKey)

/** No run is shortened below this, in milliseconds. Each caller still acts once. */
const durationMsMin = 100

/**
 * Returns the failure of the smallest plan that was found.
 *
 * @param play calls the user's function with the seed that has failed
 * @param budgetMs real time after which no further run starts
 */
export async function shrink(first: FailedPlan, play: () => unknown, budgetMs: number): Promise<FailedPlan> {
  const untilMs = performance.now() + budgetMs
  let smallest = first

  async function attempt(change: Partial<RunPlan>): Promise<boolean> {
    if (performance.now() >= untilMs) return false
    const error = await playPlan({ ...smallest.plan, ...change }, play)
    const isSame = isFailedPlan(error) && error.kind === first.kind
    if (isSame) smallest = error
    return isSame
  }

  /** Tries to do without all of these items, then without each half, and so on. */
  async function drop(
    list: 'faults' | 'callers',
    items: readonly unknown[] = smallest.plan[list],
  ): Promise<void> {
    const current: readonly unknown[] = smallest.plan[list]
    const rest = current.filter((item) => !items.includes(item))
    if (rest.length === current.length || (await attempt({ [list]: rest })) || items.length === 1) return
    await drop(list, items.slice(items.length >> 1))
    await drop(list, items.slice(0, items.length >> 1))
  }

  await drop('faults')
  if (smallest.plan.isUpgraded && !smallest.plan.faults.some(({ name }) => name === 'upgrade')) {
    await attempt({ isUpgraded: false })
  }
  if (first.needsCallers) return smallest
  await drop('callers')
  for (let isShorter = true; isShorter && smallest.plan.durationMs > durationMsMin; ) {
    isShorter = await attempt({
      durationMs: Math.max(durationMsMin, Math.floor(smallest.plan.durationMs / 4)),
    })
  }
  return smallest
}

/** Returns the error of the run; `null` if it has passed. */
async function playPlan(plan: RunPlan, play: () => unknown): Promise<unknown> {
  Reflect.set(globalThis, planKey, plan)
  try {
    await play()
    return null
  } catch (error) {
    return error
  } finally {
    Reflect.deleteProperty(globalThis, planKey)
  }
}

/** Returns a phrase such as `1 caller (ann), no faults, and 2.5 s of calls`. */
export function describePlan({ callers, faults, isUpgraded, durationMs }: RunPlan): string {
  const count = (noun: string, names: readonly string[]): string => {
    if (names.length === 0) return `no ${noun}s`
    return `${names.length} ${noun}${names.length === 1 ? '' : 's'}${names.length > 3 ? '' : ` (${names.join(', ')})`}`
  }
  const names = faults.map(({ name }) => name).filter((name) => name !== 'upgrade')
  return `${count('caller', callers)}, ${count('fault', names)}, ${isUpgraded ? 'an upgrade, ' : ''}and ${(durationMs / 1000).toFixed(1)} s of calls`
}
