// The entry point for simulating a service. It derives a plan and a cluster from the seed, plays the run (see
// run.ts), and turns any failure into a readable report.

import type { Machine } from '@quorate/core'
import { failOnProblem, unknownName } from '@quorate/core/internal/simulation'
import { defineService, type Service } from '@quorate/server'
import { formatMoment, formatReport, formatTrace, identifyFailure } from '../../report/report.ts'
import type { SimulationResult } from '../../simulate/replicas/simulate.ts'
import { isWorker } from '../../simulate/workers.ts'
import { Random } from '../../simulate/world/random.ts'
import { faults } from './faults.ts'
import { Observer } from './observer.ts'
import type { AnyService, SimulateServiceOptions } from './options.ts'
import { defaultDurationMs, describePlan, type FailedPlan, findPlanOverride, type OpenPlan } from './plan.ts'
import { ReadCoverage } from './read-coverage.ts'
import { Run } from './run.ts'
import { ServiceCluster, type ServiceClusterOptions } from './service-cluster.ts'

/**
 * The failure detection times that result from `quorate cluster init`, from Corosync's defaults and from
 * `token: 10000` (see docs/operate/cluster.md). The first two are listed twice to make them more likely.
 */
const failureDetectionsMs = [2_500, 2_500, 8_000, 8_000, 23_400]

/**
 * Simulates a service for one seed, with three nodes and your callers running real servers and clients on
 * virtual time. In addition to your own checks, it verifies that none of the service's functions has a bug,
 * that the replicas stay equal, that every reported outcome is true, and that calls succeed while a majority
 * is reachable.
 *
 * Because it replaces the process's timers and sockets, you must call it from the default export of a file,
 * and pass that file to `runSimulation` or `quorate-simulate`.
 *
 * @throws {Error} if the run fails. The message is the failure report
 */
export async function simulateService<S extends AnyService>(
  service: S,
  options: SimulateServiceOptions<S>,
): Promise<SimulationResult> {
  if (!isWorker()) {
    throw new Error(
      'simulateService needs its own process. Call it in the default export of a file, and pass that file to runSimulation',
    )
  }

  const plan = findPlanOverride() ?? createPlan(service, options)
  const reads = new ReadCoverage(service)
  const observer = new Observer(service.machine, reads, options as SimulateServiceOptions<AnyService>)
  const clusterOptions = createClusterOptions(options, observer)

  // Stays undefined if the nodes fail to start.
  let run: Run<S> | undefined
  try {
    const initialBuild = plan.isUpgraded ? findPreviousBuild(service) : reads.service
    return await ServiceCluster.run<Machine, SimulationResult>(initialBuild, clusterOptions, (cluster) => {
      run = new Run({ cluster, service: reads.service, options, plan, observer })
      return run.play()
    })
  } catch (error) {
    throw createFailure(error, plan, observer, run)
  }
}

function createPlan<S extends AnyService>({ machine }: S, options: SimulateServiceOptions<S>): OpenPlan {
  const { seed, callers, faults: faultNames, durationMs = defaultDurationMs } = options
  failOnProblem('simulateService: ', unknownName(faultNames ?? [], Object.keys(faults), 'fault '))

  const hasPrevious = machine.previous !== undefined
  const isUpgraded = faultNames?.includes('upgrade') ?? (hasPrevious && seed % 2 === 1)
  if (isUpgraded && !hasPrevious) {
    throw new TypeError(
      `simulateService cannot play the fault 'upgrade', because version ${machine.version} of the machine has no 'previous'. Add it, or remove the fault`,
    )
  }

  return { callers: Object.keys(callers), faults: null, isUpgraded, durationMs }
}

function createClusterOptions<S extends AnyService>(
  options: SimulateServiceOptions<S>,
  observer: Observer,
): ServiceClusterOptions {
  const random = new Random(options.seed)

  return {
    seed: options.seed,
    failureDetectionMs: random.pick(failureDetectionsMs),
    laggingNode: random.oneIn(2) ? random.pick([1, 2, 3]) : undefined,
    node: options.node ?? {},

    onStart(node, nodeid, build) {
      options.onStart?.(node, nodeid, build)
      observer.follow(node, build)
    },

    onError(message, stack) {
      observer.bugs.report(`A node has logged an error that expectedErrors does not list: ${message}`, stack)
    },
  }
}

/**
 * Returns the build to upgrade from. If only the machine has a previous version, that build has no
 * operations, which means that `migrate` receives the initial state. Its empty `setup` lets it do without
 * handlers for its effects.
 */
function findPreviousBuild({ previous, machine }: Service): Service {
  return previous ?? defineService({ machine: machine.previous as Machine, setup() {} })
}

/** Wraps `error` in a report, and attaches the details that are needed to shrink the run. */
function createFailure<S extends AnyService>(
  error: unknown,
  plan: OpenPlan,
  observer: Observer,
  run: Run<S> | undefined,
): FailedPlan {
  const { steps } = observer.transcript
  const { attempts } = observer
  const playedPlan = run?.playedPlan ?? { ...plan, callers: [], faults: [], durationMs: 0 }
  const notes = run?.notes ?? []
  const clusterTrace = run?.cluster.trace ?? []

  const report = formatReport({ error, summary: describePlan(playedPlan), steps, notes, attempts })
  return Object.assign(new Error(report, { cause: error }), {
    name: 'SimulationFailure',
    plan: playedPlan,
    kind: identifyFailure(error),
    needsCallers: run?.isChecking ?? false,
    trace: formatTrace(steps, [...clusterTrace, ...attempts.map(formatMoment)]),
  })
}
