// `simulate`, the public entry point for testing a machine under faults. It plays one run per seed and adds
// up their counts. When a run fails, it shrinks the run and replays it with a transcript to produce a
// readable report.

import { inspect } from 'node:util'
import { QuorateError } from '@quorate/core'
import { type Machine, trapModules } from '@quorate/core/internal/simulation'
import { type EffectAttempt, formatReport, RunFailure } from '../../report/report.ts'
import { Transcript } from '../../report/transcript.ts'
import { addCounts, type CommandCounts, describeNeverSucceeded } from '../command-counts.ts'
import { describeNeverRan, listFunctions } from '../coverage.ts'
import { describeFailingEffects, type EffectResults, mergeEffectResults } from '../effect-results.ts'
import { type Plan, shrink } from '../run.ts'
import { isWorker } from '../workers.ts'
import type { FaultPlan } from '../world/fault-plan.ts'
import { checkOptions } from './check-options.ts'
import type { AnyClientOptions, ClientOptions } from './clients.ts'
import { ClientsWorkload } from './clients-workload.ts'
import type { Group } from './group.ts'
import { type Played, play } from './play.ts'
import { drawSetting, type Setting } from './setting.ts'
import { Violation } from './violation.ts'

export interface SimulateOptions<State, Commands, Previous = undefined, Effects = unknown>
  extends ClientOptions<State, Commands, Previous, Effects>,
    RunsOptions {}

export type AnySimulateOptions = AnyClientOptions & RunsOptions

interface RunsOptions {
  /** The first seed. 1 by default. */
  readonly seed?: number

  /** Number of seeds to play. 1 by default. */
  readonly seeds?: number

  /** Number of voters. By default each seed draws 3, 5 or 7. */
  readonly nodes?: number

  /** Number of replicas that do not vote. By default each seed draws 0 to 2. */
  readonly learners?: number

  /** Whether nodes have disks. By default each seed decides. */
  readonly disks?: boolean

  /**
   * Whether the group starts with the oldest of the machine's `previous` versions, and is upgraded node by
   * node. By default, the runs with odd seeds do that, if the machine has `previous`.
   */
  readonly upgrade?: boolean

  /** Missing fields are taken from `denseFaults`. */
  readonly faults?: Partial<FaultPlan>

  /** Number of steps in the faulty phase of a run. 2,500 by default. */
  readonly steps?: number

  /** Plan of a {@link SimulationFailure}. Only this run is played, and `seed` and `seeds` are ignored. */
  readonly plan?: Plan

  /**
   * Commands and effects that need not succeed in any run. Any other command that was submitted, and any
   * handler that ran, must succeed at least once. Write `previous.NAME` for a command of `previous.client`.
   */
  readonly neverSucceeds?: readonly string[]
}

export interface SimulationResult {
  readonly seeds: number
  readonly steps: number

  /** How often each kind of event occurred. */
  readonly events: Readonly<Record<string, number>>

  /** How often each command was submitted, and how often its client received a result. */
  readonly commands: CommandCounts

  /** The effects of which an attempt succeeded or failed. */
  readonly effects?: EffectResults

  /** The value of the `neverSucceeds` option. */
  readonly neverSucceeds: readonly string[]

  /**
   * The machine's functions that no seed ran, such as `timer expire`. `simulateService` also lists queries,
   * watches and faults.
   */
  readonly neverRan?: readonly string[] | undefined
}

/** Everything needed to play a run, or to replay it. */
interface RunSpec {
  readonly machine: Machine
  readonly options: AnySimulateOptions
  readonly seed: number
  readonly plan: Plan | undefined
}

interface RunOutcome extends Played {
  readonly counts: CommandCounts
  readonly effects: EffectResults
  readonly attempts: readonly EffectAttempt[]
  readonly neverRan: readonly string[]
}

const shrinkRunsMax = 300

/**
 * Runs replicas of `machine` on virtual time and a simulated Corosync. There are partitions, lost messages,
 * crashes, lost and full disks, processes that hang, clocks that jump, and daemons that die. Each seed is one
 * run. After a phase of faults, the group must recover. The protocol's invariants and yours are checked after
 * each step.
 *
 * ```ts
 * import { defineMachine } from '@quorate/core'
 * import { simulate } from '@quorate/testkit'
 *
 * const counter = defineMachine({
 *   name: 'counter',
 *   version: 1,
 *   initial: () => ({ value: 0 }),
 *   reducers: { add: (state, by: number) => (state.value += by) },
 * })
 * simulate(counter, {
 *   seeds: 20,
 *   client({ submit, read, random, waiting }) {
 *     if (waiting > 3) return
 *     if (random.oneIn(2)) submit('add', random.below(10))
 *     else read('value', ({ value }) => value)
 *   },
 *   invariant: (replicas) => replicas.find(({ state }) => state.value < 0) && 'a negative count',
 * })
 * ```
 *
 * If the machine has `previous`, half of the runs play a rolling upgrade. They fail if a migration fails, or
 * if the group never switches.
 *
 * Without `perform` or `check`, a run performs no effects, and does not wait for long timers or leases. The
 * functions that never ran are printed, and returned as `neverRan`.
 *
 * The same options produce the same runs, on every version of Node. The determinism guard is on, as in
 * development: a reducer that uses a clock or random numbers fails with an error that names them.
 *
 * @throws {QuorateError} `BadOption` if an option is invalid
 * @throws {SimulationFailure} if a run violates an invariant. The error has the seed and a shrunk plan. Its
 *   message shows the last commands of that plan, and what they changed
 * @throws {Error} if a submitted command or a handler does not succeed in any run, and is not listed in `neverSucceeds`
 */
export function simulate<State, Commands, Previous = undefined, Effects = unknown>(
  machine: Machine<State, Commands, Effects> & { readonly previous: Previous },
  given: SimulateOptions<State, Commands, NoInfer<Previous>, NoInfer<Effects>>,
): SimulationResult {
  const options = given as unknown as AnySimulateOptions
  checkOptions(machine, options)
  if (isWorker()) trapModules()

  const result = playAllSeeds(machine as Machine, options)

  // A plan is only part of a run, and a worker sees one seed at a time and leaves these checks to its parent.
  const isWholeSimulation = options.plan === undefined && !isWorker()
  if (isWholeSimulation) {
    const problem =
      describeNeverSucceeded(result.commands, result.neverSucceeds) ??
      describeFailingEffects(result.effects ?? {}, result.neverSucceeds)
    if (problem !== undefined) throw new Error(problem)

    for (const line of describeNeverRan(result.neverRan)) console.log(line)
  }

  return result
}

function playAllSeeds(machine: Machine, options: AnySimulateOptions): SimulationResult {
  const { plan, neverSucceeds = [] } = options
  const { seed: firstSeed = 1, seeds = 1 } = plan === undefined ? options : { seed: plan.seed, seeds: 1 }

  const totals = new Totals(machine)
  let lastUpgradeRun: Played | undefined
  let hasCompletedUpgrade = false

  for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
    const spec = { machine, options, seed, plan }
    const outcome = playRun(spec)
    if (outcome.violation !== undefined) throw shrinkFailure(spec, outcome)

    totals.add(outcome)
    if (isUpgradeRun(spec)) {
      lastUpgradeRun = outcome
      hasCompletedUpgrade ||= outcome.version === machine.version
    }
  }

  if (lastUpgradeRun !== undefined && !hasCompletedUpgrade) {
    throw untestedUpgradeError(machine, lastUpgradeRun)
  }

  const { steps, events, commands, effects, neverRan } = totals
  return { seeds, steps, events, commands, effects, neverSucceeds, neverRan }
}

/** Adds up the runs that have passed. */
class Totals {
  steps = 0
  commands: CommandCounts = {}
  effects: EffectResults = {}
  neverRan: string[]
  readonly events: Record<string, number> = {}
  readonly #newestVersion: number

  constructor(machine: Machine) {
    this.neverRan = listFunctions(machine)
    this.#newestVersion = machine.version
  }

  add(outcome: RunOutcome): void {
    this.steps += outcome.steps
    this.commands = addCounts(this.commands, outcome.counts)
    this.effects = mergeEffectResults(this.effects, outcome.effects)

    for (const [kind, count] of [...outcome.statistics.entries(), ...outcome.events.entries()]) {
      this.events[kind] = (this.events[kind] ?? 0) + count
    }

    // A run that stopped before the switch tested only the functions of a previous version.
    if (outcome.version === this.#newestVersion) {
      this.neverRan = this.neverRan.filter((label) => outcome.neverRan.includes(label))
    }
  }
}

function playRun(spec: RunSpec, createTranscript?: (group: Group) => Transcript): RunOutcome {
  const { machine, options, seed, plan } = spec

  let workload: ClientsWorkload | undefined
  const played = play({
    machine,
    seed,
    plan,
    setting: drawRunSetting(spec),
    faults: options.faults,
    createWorkload: (group) => {
      workload = new ClientsWorkload(group, options, createTranscript?.(group))
      return workload
    },
  })

  // An invalid option is the caller's mistake, and not a failure of this seed.
  if (played.error instanceof QuorateError && played.error.code === 'BadOption') throw played.error

  const explained = isUpgradeRun(spec) ? explainMissingSwitch(machine, played) : played
  return {
    ...explained,
    counts: workload?.counts ?? {},
    effects: workload?.background?.workers.results ?? {},
    attempts: workload?.background?.workers.attempts ?? [],
    neverRan: workload?.coverage.listNeverRan() ?? listFunctions(machine),
  }
}

function drawRunSetting(spec: RunSpec): Setting {
  const { nodes, learners, steps } = spec.options
  const upgrade = isUpgradeRun(spec)

  // Without disks, one or two voters would lose the state when one of them restarts with the new build.
  const needsDisks = upgrade && nodes !== undefined && nodes < 3
  let { disks } = spec.options
  if (disks === undefined && needsDisks) disks = true

  return drawSetting(spec.seed, {
    nodes,
    learners,
    disks,
    steps,
    upgrade,
    policy: 'majority',
    strangers: 0,
    standbys: 0,
    changes: false,
    losesMajority: false,
    // Without recoveries, confirmed commands are never lost.
    operator: 'never',
  })
}

function isUpgradeRun({ machine, options, seed }: RunSpec): boolean {
  return options.upgrade ?? (machine.previous !== undefined && seed % 2 === 1)
}

/** Gives a clearer message to a liveness violation (I7) in which the group is stuck on an old version. */
function explainMissingSwitch(machine: Machine, played: Played): Played {
  if (played.invariant !== 'I7' || played.version === machine.version) return played

  const hint =
    'All voters must restart with the new build. Without disks, that takes a group of at least three.'
  const violation = `${describeMissingSwitch(machine, played)}. ${hint} ${played.violation}`
  return { ...played, invariant: 'upgrade', violation }
}

function untestedUpgradeError(machine: Machine, played: Played): SimulationFailure {
  const { plan } = played
  const hint = 'Each upgrade has ended early, to wait for an operator. Play more seeds'
  const violation = `${describeMissingSwitch(machine, played)}. ${hint}`

  return new SimulationFailure({ seed: plan.seed, plan, violation, report: violation })
}

function describeMissingSwitch({ version }: Machine, played: Played): string {
  return `upgrade: the group never switched to version ${version}, and still runs version ${played.version}`
}

/** Looks for a shorter run that violates the same invariant, and returns an error that describes that run. */
function shrinkFailure(spec: RunSpec, original: Played): SimulationFailure {
  const stillFails = (candidate: Plan): boolean =>
    playRun({ ...spec, plan: candidate }).invariant === original.invariant
  const { plan } = shrink(original.plan, stillFails, shrinkRunsMax)

  // Play the shortest plan once more, recording its entries and the first divergence between replicas.
  let transcript: Transcript | undefined
  let divergence: RunFailure | undefined
  const replay = playRun({ ...spec, plan }, (group) => {
    transcript = new Transcript({
      nowMs: () => group.world.environment.nowMs,
      diverged(differences, index) {
        divergence ??= RunFailure.diverged(differences, index)
      },
    })
    return transcript
  })

  const violation = replay.violation ?? String(original.violation)
  const details = divergence?.details ?? describeCause(replay.error)
  const report = formatReport({
    error: new RunFailure(violation, details, divergence?.index),
    summary: `been shrunk to ${plan.steps.length} steps`,
    steps: transcript?.steps ?? [],
    attempts: replay.attempts,
  })

  return new SimulationFailure({ seed: spec.seed, plan, violation, report })
}

function describeCause(error: unknown): string {
  // A `Violation` is thrown by the simulator, so only the stack of its cause leads to the user's code.
  const cause = error instanceof Violation ? error.cause : error
  return cause === undefined ? '' : inspect(cause)
}

export interface FailureDetails {
  readonly seed: number

  /** The shortest failing plan that was found. */
  readonly plan: Plan

  readonly violation: string

  /** The first part of the error message, which shows the violation and the last entries of the run. */
  readonly report: string
}

/** Thrown if a simulated run has violated an invariant of the protocol or of the caller. */
export class SimulationFailure extends Error {
  declare readonly seed: number

  /** Pass this to `simulate` as `plan` to get the same failure in fewer steps. */
  declare readonly plan: Plan

  declare readonly violation: string

  constructor({ report, ...details }: FailureDetails) {
    const { seed, plan } = details
    super(
      `${report}\n\nPlay it again: simulate(machine, { …, seed: ${seed}, seeds: 1 })\n` +
        `In fewer steps: simulate(machine, { …, plan: { seed: ${seed}, steps: [${plan.steps.join(', ')}] } })`,
    )

    Object.assign(this, details, { name: 'SimulationFailure' })
  }
}
