// The nemesis injects random faults into a real cluster that runs a service on each node. Faults come in
// episodes: short bursts with quiet periods between them. For the design, see docs/internals/fault-testing.md.

import { setTimeout as sleep } from 'node:timers/promises'
import { type CorosyncCluster, isRingOf } from '../cluster/cluster.ts'
import type { ClusterNode } from '../cluster/node.ts'
import { type Wait, waitFor } from '../cluster/wait.ts'
import { type BystanderCounts, BystanderRule, type Bystanders } from './bystanders.ts'
import {
  brokenPairs,
  connectedGroups,
  describeFault,
  type Fault,
  type FaultKind,
  type NodeCondition,
  nodeCondition,
} from './faults.ts'
import { instantMs, type Journal } from './journal.ts'
import { type ControlledProcess, Reconciler, setProcessCondition } from './reconciler.ts'
import { type Episode, Schedule, type ScheduledFault, type ScheduleOptions } from './schedule.ts'
import { type Conditions, readCpuWaits, waitWithBudget, wasBusy } from './wait-budget.ts'

export interface NemesisPlan<Service extends ControlledProcess> extends ScheduleOptions {
  /** Determines the order and the duration of the faults. */
  readonly seed: number

  /** Starts the service on a node. */
  readonly serviceOn: (node: ClusterNode) => Service

  /** Records the faults, as well as errors in the cluster itself, such as a daemon that does not start. */
  readonly journal: Journal

  /** Vetoes a fault by returning a reason to skip it, or allows it by returning `null`. */
  readonly objection?: (fault: Fault) => string | null

  /** Called with the nodes whose clients must be idle from now on. The clients of all other nodes work. */
  readonly rest?: (nodes: readonly number[]) => void
}

/** The reconciler for one part of the cluster, regardless of the type of its condition. */
type AnyReconciler = Pick<Reconciler<unknown>, 'setFaults' | 'reset' | 'settled'>

/** Time for the last responses to arrive after all clients were told to be idle. */
const quiesceMs = 300

/** Timeout for `untilFaultless`, which is longer than any fault. */
const faultsEndTimeoutMs = 30_000

/** Timeout for anything that the services must achieve in the absence of faults. */
const serviceTimeoutMs = 60_000

const localPollIntervalMs = 100
const requestIntervalMs = 500

/** Maximum number of journal lines that a timeout error quotes. */
const quotedLinesMax = 30

/**
 * Kills and pauses daemons and services, splits the network, and delays and drops packets. A `Workload`
 * creates it, and `runNemesis` calls `play`, `calm` and `close`.
 */
export class Nemesis<Service extends ControlledProcess> {
  /** Services in the order of their nodes. */
  readonly services: readonly Service[]

  /** Number of faults by kind. */
  readonly counts: Partial<Record<FaultKind, number>> = {}

  /** Number of faults that were skipped because the plan's `objection` vetoed them. */
  leftOut = 0

  /** Current faults, in the order in which they started. */
  faults: readonly Fault[] = []

  readonly #cluster: CorosyncCluster
  readonly #nodeids: readonly number[]
  readonly #plan: NemesisPlan<Service>
  readonly #schedule: Schedule
  readonly #bystanderRule: BystanderRule
  readonly #reconcilers: readonly AnyReconciler[]

  /** Starts a service on each node. There are no faults before `play`. */
  constructor(cluster: CorosyncCluster, plan: NemesisPlan<Service>) {
    this.#cluster = cluster
    this.#nodeids = cluster.nodes.map(({ id }) => id)
    this.#plan = plan
    this.#schedule = new Schedule(plan.seed, this.#nodeids.length, plan)

    this.services = cluster.nodes.map((node) => plan.serviceOn(node))
    this.#bystanderRule = new BystanderRule(plan.journal)
    this.#reconcilers = createReconcilers(cluster, this.services, (error) => plan.journal.addTrouble(error))
  }

  get seed(): number {
    return this.#plan.seed
  }

  /** Counts of the work that `playSingle` has checked. */
  get bystanders(): BystanderCounts {
    return this.#bystanderRule.counts
  }

  /**
   * Plays episodes of faults until `durationMs` has passed. The last episode is played to its end.
   *
   * @param between called before each episode with its number, from 1; returns whether to start the episode
   */
  async play(durationMs: number, between: (episode: number) => Promise<boolean>): Promise<void> {
    const endMs = instantMs() + durationMs

    for (let number = 1; instantMs() < endMs; number++) {
      const shouldContinue = await between(number)
      if (!shouldContinue) return

      const episode = this.#schedule.next()
      await sleep(episode.quietMs)
      await this.#playEpisode(episode)

      // Put all clients back to work, in case the episode left some of them idle.
      this.#plan.rest?.([])
    }
  }

  /**
   * Starts work on all nodes of a healthy group, causes one fault on one node, and lets the group recover.
   * It is a violation if this interrupts work on any other node. Call this before `play` or between episodes.
   *
   * @param longMs duration of a fault that lasts longer than the leases of the work
   * @param isReady returns whether a service is up to date, and part of a majority
   * @throws the same errors as `untilDone`
   */
  async playSingle(
    bystanders: Bystanders,
    longMs: number,
    isReady: (service: Service) => Promise<boolean>,
  ): Promise<void> {
    const { node, ...scheduled } = this.#schedule.nextSingleFault(longMs)

    await this.#untilHealthy(isReady)
    await bystanders.begin()
    this.#plan.journal.print('bystanders work on all nodes: a single fault follows')

    const before = await this.#sampleConditions()
    await this.#playEpisode({ quietMs: 0, shifts: [], faults: [scheduled] })
    const after = await this.#untilHealthy(isReady)

    const work = await bystanders.finish()
    this.#bystanderRule.check({ fault: scheduled.fault, node, work, wasBusy: wasBusy(before, after) })
  }

  /** Waits until all faults have ended, and then calls `calm`. Call this between two episodes. */
  async untilFaultless(): Promise<void> {
    await waitFor({
      what: 'all faults to end',
      timeoutMs: faultsEndTimeoutMs,
      look: () => (this.faults.length === 0 ? true : undefined),
      seen: () => this.faults.map(describeFault).join(', '),
    })
    await this.calm()
  }

  /**
   * Waits for something that the services must achieve while there are no faults. Time without a working
   * cluster does not count.
   *
   * @throws {NotJudged} if the host was too busy for a verdict
   * @throws {Error} if it takes too long
   */
  untilDone<T>(wait: Wait<T>): Promise<T> {
    return waitWithBudget(wait, () => this.#sampleConditions())
  }

  /**
   * Waits for a sign that the services work, or for a violation.
   *
   * @throws the same errors as `untilDone`
   */
  async untilWorking(what: string, holds: () => boolean): Promise<void> {
    const { journal } = this.#plan
    await this.untilDone({
      what,
      timeoutMs: serviceTimeoutMs,
      intervalMs: localPollIntervalMs,
      look: () => (holds() || !journal.isFine ? true : undefined),
      seen: () => journal.lines.slice(-quotedLinesMax).join('\n'),
    })
  }

  /**
   * Repeats a request while it fails or returns `undefined`.
   *
   * @throws the same errors as `untilDone`, quoting the request's last error
   */
  ask<T>(what: string, request: () => Promise<T | undefined>): Promise<T> {
    let lastError = ''
    const rememberError = (error: Error): undefined => {
      lastError = error.message
    }

    return this.untilDone({
      what,
      timeoutMs: serviceTimeoutMs,
      intervalMs: requestIntervalMs,
      look: () => request().catch(rememberError),
      seen: () => lastError,
    })
  }

  /** Clears all faults and restarts any process that exited on its own. Resolves once everything runs. */
  async calm(): Promise<void> {
    this.faults = []
    for (const reconciler of this.#reconcilers) reconciler.reset()
    await Promise.all(this.#reconcilers.map((reconciler) => reconciler.settled()))

    // The daemons' leftovers would fill gigabytes of memory in a run that takes hours.
    for (const { daemon } of this.#cluster.nodes) daemon.removeLeftovers()
  }

  /** Kills the services, which do not report this as a crash. */
  async close(): Promise<void> {
    await Promise.all(this.services.map((service) => service.kill('SIGKILL')))
  }

  async #untilHealthy(isReady: (service: Service) => Promise<boolean>): Promise<Conditions> {
    await this.untilFaultless()

    let ready: readonly boolean[] = []
    return this.untilDone({
      what: 'all services to be ready in one ring',
      timeoutMs: serviceTimeoutMs,
      intervalMs: requestIntervalMs,
      look: async () => {
        const conditions = await this.#sampleConditions()
        ready = await Promise.all(this.services.map(isReady))
        return conditions.ringId !== undefined && ready.every(Boolean) ? conditions : undefined
      },
      seen: () => `Not ready: ${this.#nodeids.filter((_, index) => !ready[index]).join(', ')}`,
    })
  }

  async #playEpisode({ shifts, faults }: Episode): Promise<void> {
    if (shifts.length > 0) {
      this.#plan.rest?.(this.#nodeids)
      await sleep(quiesceMs)
    }

    for (const { beginMs, working } of shifts) {
      const idleNodes = this.#nodeids.filter((node) => !working.includes(node))
      setTimeout(() => this.#plan.rest?.(idleNodes), beginMs)
    }

    const startMs = instantMs()
    const sleepUntil = (offsetMs: number): Promise<void> =>
      sleep(Math.max(0, startMs + offsetMs - instantMs()))
    for (const scheduled of faults) {
      await sleepUntil(scheduled.beginMs)
      this.#injectFault(scheduled)
    }

    const durationMs = Math.max(...faults.map(({ beginMs, lastsMs }) => beginMs + lastsMs))
    await sleepUntil(durationMs)
  }

  /** Starts a fault and schedules its end, unless the plan vetoes it. */
  #injectFault({ fault, lastsMs }: ScheduledFault): void {
    const description = describeFault(fault)
    const objection = this.#plan.objection?.(fault) ?? null
    if (objection !== null) {
      this.leftOut += 1
      this.#plan.journal.print(`(${description} is left out: ${objection})`)
      return
    }

    this.counts[fault.kind] = (this.counts[fault.kind] ?? 0) + 1
    this.#plan.journal.print(`${description} for ${(lastsMs / 1000).toFixed(2)} s`)

    this.#setFaults([...this.faults, fault])
    setTimeout(() => this.#setFaults(this.faults.filter((other) => other !== fault)), lastsMs)
  }

  #setFaults(faults: readonly Fault[]): void {
    this.faults = faults
    for (const reconciler of this.#reconcilers) reconciler.setFaults(faults)
  }

  /** Samples the current ring, and how long daemons, services and this process have waited for a CPU. */
  async #sampleConditions(): Promise<Conditions> {
    const { nodes } = this.#cluster
    const statuses = await Promise.all(nodes.map((node) => node.status()))
    const processes = [process, ...nodes.map(({ daemon }) => daemon), ...this.services]

    return {
      atMs: instantMs(),
      ringId: isRingOf(statuses, this.#nodeids) ? statuses[0]?.ringId : undefined,
      waitedMs: readCpuWaits(processes.map(({ pid }) => pid)),
    }
  }
}

/** Creates one reconciler for network partitions, and one for each aspect of each node's condition. */
function createReconcilers(
  cluster: CorosyncCluster,
  services: readonly ControlledProcess[],
  onError: (error: Error) => void,
): AnyReconciler[] {
  const nodeids = cluster.nodes.map(({ id }) => id)
  const partitionReconciler = new Reconciler(
    (faults) => ({ groups: connectedGroups(nodeids, faults), pairs: brokenPairs(faults) }),
    ({ groups, pairs }) => cluster.partition(groups, pairs),
    onError,
  )

  const nodeReconcilers = cluster.nodes.flatMap((node, index) =>
    createNodeReconcilers(cluster, node, services[index] as ControlledProcess, onError),
  )
  return [partitionReconciler, ...nodeReconcilers]
}

function createNodeReconcilers(
  cluster: CorosyncCluster,
  { id, daemon }: ClusterNode,
  service: ControlledProcess,
  onError: (error: Error) => void,
): AnyReconciler[] {
  function reconcile<Aspect extends keyof NodeCondition>(
    aspect: Aspect,
    transitionTo: (condition: NodeCondition[Aspect]) => Promise<void>,
  ): AnyReconciler {
    return new Reconciler((faults) => nodeCondition(id, faults)[aspect], transitionTo, onError)
  }

  return [
    reconcile('daemon', (condition) => setProcessCondition(daemon, condition)),
    reconcile('replica', (condition) => setProcessCondition(service, condition)),
    reconcile('link', (fault) => {
      if (fault === null) return cluster.unimpair([id])
      return cluster.impair({ ...fault, from: [id] })
    }),
    reconcile('mtuBytes', (mtuBytes) => cluster.setMtu(id, mtuBytes)),
    reconcile('direct', (fault) => {
      if (fault === null) return cluster.unimpair([id], 'direct')
      return cluster.impair({ ...fault, from: [id], traffic: 'direct' })
    }),
  ]
}
