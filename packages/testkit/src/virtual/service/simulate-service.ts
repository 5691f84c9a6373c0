// Plays one seed: callers use a service through its real client, while faults hit the nodes and the ways to
// them.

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
import { describePlan, type FailedPlan, findGivenPlan } from './plan.ts'
import { defaultDurationMs, type OpenPlan, Run } from './run.ts'
import { ServiceCluster, type ServiceClusterOptions } from './service-cluster.ts'

/**
 * Those of `quorate cluster init`, of Corosync's defaults, and of `token: 10000`: see
 * docs/operations/cluster.md.
 */
const failureDetectionsMs = [2_500, 2_500, 8_000, 8_000, 23_400]

/**
 * Plays one seed of a service: three nodes and your callers, with real clients and servers on virtual time.
 * Besides your own checks, no function of the service may have a bug, the replicas must stay equal, every
 * outcome must be true, and calls must succeed while a majority is reachable.
 *
 * It replaces the timers and sockets of its process. So call it in the default export of a file, and pass
 * that file to `runSimulation` or to `quorate-simulate`.
 *
 * @throws {Error} the run has failed. The message is the report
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
  const { seed, node } = options
  const plan = findGivenPlan() ?? createPlan(service, options)
  const observer = new Observer(service.machine, options as SimulateServiceOptions<AnyService>)
  const random = new Random(seed)
  const clusterOptions: ServiceClusterOptions = {
    seed,
    failureDetectionMs: random.pick(failureDetectionsMs),
    laggingNode: random.oneIn(2) ? 1 + random.below(3) : undefined,
    ...(node && { node }),
    onStart(started, nodeid, build) {
      options.onStart?.(started, nodeid, build)
      observer.follow(started, build)
    },
    onError: (message, stack) =>
      observer.bugs.report(`A node has logged an error that expectedErrors does not list: ${message}`, stack),
  }
  /** `undefined` until the nodes have started. */
  let run: Run<S> | undefined
  try {
    const first = plan.isUpgraded ? findPreviousBuild(service) : service
    return await ServiceCluster.run<Machine, SimulationResult>(first, clusterOptions, (cluster) => {
      run = new Run(cluster, service, options, plan, observer)
      return run.play()
    })
  } catch (error) {
    const { steps } = observer.transcript
    const { attempts } = observer
    const played = run?.plan ?? { ...plan, callers: [], faults: [], durationMs: 0 }
    const report = formatReport({
      error,
      summary: describePlan(played),
      steps,
      notes: run?.notes ?? [],
      attempts,
    })
    throw Object.assign(new Error(report, { cause: error }), {
      name: 'SimulationFailure',
      plan: played,
      kind: identifyFailure(error),
      needsCallers: run?.isChecking ?? false,
      trace: formatTrace(steps, [...(run?.cluster.trace ?? []), ...attempts.map(formatMoment)]),
    }) satisfies FailedPlan
  }
}

function createPlan<S extends AnyService>({ machine }: S, options: SimulateServiceOptions<S>): OpenPlan {
  const { seed, callers, faults: names, durationMs = defaultDurationMs } = options
  failOnProblem('simulateService: ', unknownName(names ?? [], Object.keys(faults), 'fault '))
  const hasPrevious = machine.previous !== undefined
  const isUpgraded = names?.includes('upgrade') ?? (hasPrevious && seed % 2 === 1)
  if (isUpgraded && !hasPrevious) {
    throw new TypeError(
      `simulateService cannot play the fault 'upgrade', because version ${machine.version} of the machine has no 'previous'. Add it, or remove the fault`,
    )
  }
  return { callers: Object.keys(callers), faults: null, isUpgraded, durationMs }
}

/**
 * If only the machine names a previous version, the old build has no operations. `migrate` then gets the
 * initial state.
 */
const findPreviousBuild = ({ previous, machine }: Service): Service =>
  previous ?? defineService({ machine: machine.previous as Machine })
