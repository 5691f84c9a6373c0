import { inspect } from 'node:util'
import { QuorateError } from '@quorate/core'
import { type Machine, trapModules } from '@quorate/core/internal/simulation'
import { formatReport, RunFailure } from '../../report/report.ts'
import { Transcript } from '../../report/transcript.ts'
import { addCounts, type CommandCounts, findFutileCommands } from '../command-counts.ts'
import { describeNeverRan, listFunctions } from '../coverage.ts'
import { type Plan, shrink } from '../run.ts'
import { isWorker } from '../workers.ts'
import type { FaultPlan } from '../world/fault-plan.ts'
import { checkOptions } from './check-options.ts'
import { type AnyClientOptions, type ClientOptions, ClientsWorkload } from './clients.ts'
import type { Group } from './group.ts'
import { type Played, play } from './play.ts'
import { drawSetting } from './setting.ts'
import { Violation } from './violation.ts'

export interface SimulateOptions<State, Commands, Previous = undefined>
  extends ClientOptions<State, Commands, Previous>,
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
   * Commands that need not succeed in any run. Any other command that was submitted must succeed at least
   * once. Write `previous.NAME` for a command of `previous.client`.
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
  /** The option with this name. */
  readonly neverSucceeds: readonly string[]
  /**
   * The machine's functions that no seed ran, such as `timer expire`. `simulateService` also lists faults.
   */
  readonly neverRan?: readonly string[] | undefined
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
 * A run performs no effects, and does not wait for long timers or leases. The functions that never ran are
 * printed, and returned as `neverRan`. Test them with `MachineStage`, `VirtualCluster` or `simulateService`.
 *
 * Equal options give equal runs, on every version of Node. The determinism guard is on, as in development: a
 * reducer that uses a clock or random numbers fails with an error that names them.
 *
 * @throws {QuorateError} `BadOption`: an option is wrong, and the message says which
 * @throws {SimulationFailure} a run has violated an invariant. The error has the seed and a shrunk plan. Its
 *   message shows the last commands of that plan, and what they changed
 * @throws {Error} a command was submitted, has not succeeded in any run, and is not listed in `neverSucceeds`
 */
export function simulate<State, Commands, Previous = undefined>(
  machine: Machine<State, Commands> & { readonly previous: Previous },
  given: SimulateOptions<State, Commands, NoInfer<Previous>>,
): SimulationResult {
  const options = given as unknown as AnySimulateOptions
  checkOptions(machine, options)
  if (isWorker()) trapModules()
  const { plan, neverSucceeds = [] } = options
  const { seed = 1, seeds = 1 } = plan === undefined ? options : { seed: plan.seed }
  const events: Record<string, number> = {}
  let steps = 0
  let counts: CommandCounts = {}
  let neverRan = listFunctions(machine as Machine)
  let lastUpgrade: Played | undefined
  let hasSwitched = false
  for (let each = seed; each < seed + seeds; each++) {
    const run: Replay = (shorter = plan, transcribe) =>
      playOnce(machine as Machine, options, each, shorter, transcribe)
    const played = run()
    if (played.violation !== undefined) throw failure(each, played, run)
    if (isUpgrade(machine, options, each)) {
      lastUpgrade = played
      hasSwitched ||= played.version === machine.version
    }
    // A run that stopped before the switch tested only a previous version.
    if (played.version === machine.version) {
      neverRan = neverRan.filter((label) => played.neverRan.includes(label))
    }
    steps += played.steps
    counts = addCounts(counts, played.counts)
    for (const [kind, times] of [...played.statistics.entries(), ...played.events.entries()]) {
      events[kind] = (events[kind] ?? 0) + times
    }
  }
  if (lastUpgrade !== undefined && !hasSwitched) throw untestedUpgrade(machine, lastUpgrade)

  // A plan is only a part of a run. A worker plays one seed at a time, and its parent judges the sum.
  if (plan === undefined && !isWorker()) {
    const futile = findFutileCommands(counts, neverSucceeds)
    if (futile) throw new Error(futile)
    for (const line of describeNeverRan(neverRan)) console.log(line)
  }
  return { seeds, steps, events, commands: counts, neverSucceeds, neverRan }
}

const isUpgrade = ({ previous }: Machine, { upgrade }: RunsOptions, seed: number): boolean =>
  upgrade ?? (previous !== undefined && seed % 2 === 1)

const neverSwitched = ({ version }: Machine, played: Played): string =>
  `upgrade: the group never switched to version ${version}, and still runs version ${played.version}`

/** Returns the transcript that receives the entries of a run. */
type Transcribe = (group: Group) => Transcript

type Replay = (plan?: Plan, transcribe?: Transcribe) => ReturnType<typeof playOnce>

function playOnce(
  machine: Machine,
  options: AnySimulateOptions,
  seed: number,
  plan: Plan | undefined,
  transcribe?: Transcribe,
): Played & { readonly counts: CommandCounts; readonly neverRan: readonly string[] } {
  const { nodes, learners, steps, faults } = options
  const upgrade = isUpgrade(machine, options, seed)
  // Without disks, one or two voters would lose the state when one of them restarts with the new build.
  const { disks = upgrade && nodes !== undefined && nodes < 3 ? true : undefined } = options
  // No operator forces a round, so confirmed commands are never lost.
  const fixed = {
    policy: 'majority',
    operator: 'never',
    upgrade,
    strangers: 0,
    standbys: 0,
    changes: false,
  } as const
  let clients: ClientsWorkload | undefined
  const played = play({
    machine,
    seed,
    setting: drawSetting(seed, { nodes, learners, disks, steps, losesMajority: false, ...fixed }),
    plan,
    workload: (group) => {
      clients = new ClientsWorkload(group, options, transcribe?.(group))
      return clients
    },
    faults,
  })
  // A wrong option is not a failure of this seed.
  if (played.error instanceof QuorateError && played.error.code === 'BadOption') throw played.error
  return {
    ...(upgrade ? explainMissingSwitch(machine, played) : played),
    counts: clients?.counts ?? {},
    neverRan: clients?.coverage.listNeverRan() ?? listFunctions(machine),
  }
}

function untestedUpgrade(machine: Machine, played: Played): SimulationFailure {
  const { plan } = played
  const violation = `${neverSwitched(machine, played)}. Each upgrade has ended early, to wait for an operator. Play more seeds`
  return new SimulationFailure({ seed: plan.seed, plan, violation, report: violation })
}

/** Explains a calm phase that did not end because the switch is missing. */
function explainMissingSwitch(machine: Machine, played: Played): Played {
  if (played.invariant !== 'I7' || played.version === machine.version) return played
  const violation =
    `${neverSwitched(machine, played)}. All voters must restart with the new build. Without disks, that takes a ` +
    `group of at least three. ${played.violation}`
  return { ...played, invariant: 'upgrade', violation }
}

/** Looks for a shorter run that fails in the same way, and describes it. */
function failure(seed: number, played: Played, run: Replay): SimulationFailure {
  const { plan } = shrink(played.plan, (each) => run(each).invariant === played.invariant, shrinkRunsMax)
  let transcript: Transcript | undefined
  let divergence: RunFailure | undefined
  const { violation = String(played.violation), error } = run(plan, (group) => {
    transcript = new Transcript({
      nowMs: () => group.world.environment.nowUs / 1000,
      diverged(differences, index) {
        divergence ??= RunFailure.diverged(differences, index)
      },
    })
    return transcript
  })
  // A `Violation` is thrown by the simulator, so only the stack of its cause leads to the user's code.
  const cause = error instanceof Violation ? error.cause : error
  const details = divergence?.details ?? (cause === undefined ? '' : inspect(cause))
  const report = formatReport({
    error: new RunFailure(violation, details, divergence?.index),
    summary: `been shrunk to ${plan.steps.length} steps`,
    steps: transcript?.steps ?? [],
  })
  return new SimulationFailure({ seed, plan, violation, report })
}

export interface FailureDetails {
  readonly seed: number
  /** The shortest failing plan that was found. */
  readonly plan: Plan
  readonly violation: string
  /** Starts the message. It has the violation, and the last entries of the run of `plan`. */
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
