// Causes random faults in a cluster with a service on each node. Design: docs/internals/nemesis.md.

import { setTimeout as sleep } from 'node:timers/promises'
import { type CorosyncCluster, isRingOf } from '../cluster/cluster.ts'
import type { ClusterNode } from '../cluster/node.ts'
import { type Wait, waitFor } from '../cluster/wait.ts'
import { type BystanderCounts, BystanderRule, type Bystanders } from './bystanders.ts'
import {
  brokenPairs,
  connectedGroups,
  describeFault,
  type Episode,
  type Fault,
  type FaultKind,
  nodeCondition,
  Schedule,
  type Scheduled,
  type ScheduleOptions,
} from './faults.ts'
import { instantMs, type Journal } from './journal.ts'
import { bringInto, type ControlledProcess, Reconciler } from './reconciler.ts'
import { type Conditions, cpuWaits, waitWithBudget, wasBusy } from './wait-budget.ts'

export interface NemesisPlan<Service extends ControlledProcess> extends ScheduleOptions {
  /** Determines the order and the duration of the faults. */
  readonly seed: number
  readonly serviceOn: (node: ClusterNode) => Service
  /** Receives the faults, and the errors of the cluster itself, such as a daemon that does not start. */
  readonly journal: Journal
  /** Returns why a fault must not occur now, or `null` if it may. */
  readonly objection?: (fault: Fault) => string | null
  /** Called with the nodes whose clients must be idle from now on. The clients of all other nodes work. */
  readonly rest?: (nodes: readonly number[]) => void
}

/** Time in ms to wait after all clients were told to be idle. Meanwhile, their last responses arrive. */
const hushMs = 300
/** Timeout in ms of `untilFaultless`. Every fault is over before that. */
const endTimeoutMs = 30_000
/** Time in ms in which services without faults must do what they are asked. */
const serviceTimeoutMs = 60_000

/**
 * Kills and pauses daemons and services, splits the network, and delays and loses packets. A `Workload`
 * creates it, and `runNemesis` calls `play`, `calm` and `close`.
 */
export class Nemesis<Service extends ControlledProcess> {
  /** Services in the order of their nodes. */
  readonly services: readonly Service[]
  /** Number of faults by kind. */
  readonly counts: Partial<Record<FaultKind, number>> = {}
  /** Number of faults that were left out because of an objection. */
  leftOut = 0
  /** Current faults, in the order in which they started. */
  faults: readonly Fault[] = []
  readonly #cluster: CorosyncCluster
  readonly #nodes: readonly number[]
  readonly #plan: NemesisPlan<Service>
  readonly #schedule: Schedule
  readonly #bystanderRule: BystanderRule
  /** The parts of the cluster that faults change, such as its daemons. */
  readonly #parts: readonly Pick<Reconciler<unknown>, 'want' | 'renew' | 'settled'>[]

  /** Starts a service on each node. There are no faults before `play`. */
  constructor(cluster: CorosyncCluster, plan: NemesisPlan<Service>) {
    this.#cluster = cluster
    this.#nodes = cluster.nodes.map(({ id }) => id)
    this.#plan = plan
    this.#schedule = new Schedule(plan.seed, this.#nodes.length, plan)
    this.services = cluster.nodes.map((node) => plan.serviceOn(node))
    this.#bystanderRule = new BystanderRule(plan.journal)
    const onTrouble = (error: Error): void => plan.journal.addTrouble(error)
    this.#parts = [
      new Reconciler(
        (faults) => ({ groups: connectedGroups(this.#nodes, faults), pairs: brokenPairs(faults) }),
        ({ groups, pairs }) => cluster.partition(groups, pairs),
        onTrouble,
      ),
      ...cluster.nodes.flatMap(({ id, daemon }, place) => [
        new Reconciler(
          (faults) => nodeCondition(id, faults).daemon,
          (condition) => bringInto(daemon, condition),
          onTrouble,
        ),
        new Reconciler(
          (faults) => nodeCondition(id, faults).replica,
          (condition) => bringInto(this.services[place] as Service, condition),
          onTrouble,
        ),
        new Reconciler(
          (faults) => nodeCondition(id, faults).link,
          (link) => (link === null ? cluster.unimpair([id]) : cluster.impair({ ...link, from: [id] })),
          onTrouble,
        ),
        new Reconciler(
          (faults) => nodeCondition(id, faults).mtuBytes,
          (mtuBytes) => cluster.setMtu(id, mtuBytes),
          onTrouble,
        ),
        new Reconciler(
          (faults) => nodeCondition(id, faults).direct,
          (link) =>
            link === null
              ? cluster.unimpair([id], 'direct')
              : cluster.impair({ ...link, from: [id], traffic: 'direct' }),
          onTrouble,
        ),
      ]),
    ]
  }

  get seed(): number {
    return this.#plan.seed
  }

  /** How much work `playSingle` has judged. */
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
    for (let episode = 1; instantMs() < endMs && (await between(episode)); episode++) {
      const next = this.#schedule.next()
      await sleep(next.quietMs)
      await this.#play(next)
      this.#plan.rest?.([])
    }
  }

  /**
   * Starts work on all nodes of a healthy group, causes one fault on one node, and lets the group recover.
   * Work that has ended on another node is a violation. Call this before `play`, or between two episodes.
   *
   * @param longMs duration of a fault that lasts longer than the leases of the work
   * @param isReady returns whether a service is up to date, and part of a majority
   * @throws as `untilDone`
   */
  async playSingle(
    bystanders: Bystanders,
    longMs: number,
    isReady: (service: Service) => Promise<boolean>,
  ): Promise<void> {
    const { node, ...scheduled } = this.#schedule.single(longMs)
    await this.#untilHealthy(isReady)
    await bystanders.begin()
    this.#plan.journal.print('bystanders work on all nodes: a single fault follows')
    const before = await this.#conditions()
    await this.#play({ quietMs: 0, shifts: [], faults: [scheduled] })
    const after = await this.#untilHealthy(isReady)
    const work = await bystanders.finish()
    this.#bystanderRule.judge({ fault: scheduled.fault, node, work, wasBusy: wasBusy(before, after) })
  }

  /** Waits until all faults have ended, and then calls `calm`. Call this between two episodes. */
  async untilFaultless(): Promise<void> {
    await waitFor({
      what: 'all faults to end',
      timeoutMs: endTimeoutMs,
      look: () => (this.faults.length === 0 ? true : undefined),
      seen: () => this.faults.map(describeFault).join(', '),
    })
    await this.calm()
  }

  /**
   * Waits for something that the services must achieve while there are no faults. Time without a working
   * cluster does not count.
   *
   * @throws {NotJudged} the host was too busy for a verdict
   * @throws {Error} it takes too long
   */
  untilDone<T>(wait: Wait<T>): Promise<T> {
    return waitWithBudget(wait, () => this.#conditions())
  }

  /**
   * Waits for a sign that the services work, or for a violation.
   *
   * @throws as `untilDone`
   */
  async untilWorking(what: string, holds: () => boolean): Promise<void> {
    const { journal } = this.#plan
    await this.untilDone({
      what,
      timeoutMs: serviceTimeoutMs,
      intervalMs: 100,
      look: () => holds() || !journal.isFine || undefined,
      seen: () => journal.lines.slice(-30).join('\n'),
    })
  }

  /**
   * Repeats a request while it fails or returns `undefined`.
   *
   * @throws as `untilDone`, with the last error of the request
   */
  ask<T>(what: string, request: () => Promise<T | undefined>): Promise<T> {
    let failure = ''
    const noteFailure = (error: Error): undefined => {
      failure = error.message
    }
    const look = () => request().catch(noteFailure)
    return this.untilDone({ what, timeoutMs: serviceTimeoutMs, intervalMs: 500, look, seen: () => failure })
  }

  /** Ends all faults, and starts everything that has exited on its own. Resolves when everything runs. */
  async calm(): Promise<void> {
    this.faults = []
    for (const part of this.#parts) part.renew()
    await Promise.all(this.#parts.map((part) => part.settled()))
    // Otherwise, a run of hours would fill gigabytes of memory.
    for (const { daemon } of this.#cluster.nodes) daemon.removeLeftovers()
  }

  /** Kills the services. They do not report this as a crash. */
  async close(): Promise<void> {
    await Promise.all(this.services.map((service) => service.kill('SIGKILL')))
  }

  async #untilHealthy(isReady: (service: Service) => Promise<boolean>): Promise<Conditions> {
    await this.untilFaultless()
    let ready: readonly boolean[] = []
    return this.untilDone({
      what: 'all services to be ready in one ring',
      timeoutMs: serviceTimeoutMs,
      intervalMs: 500,
      look: async () => {
        const conditions = await this.#conditions()
        ready = await Promise.all(this.services.map(isReady))
        return conditions.ringId !== undefined && ready.every(Boolean) ? conditions : undefined
      },
      seen: () => `Not ready: ${this.#nodes.filter((_, place) => !ready[place]).join(', ')}`,
    })
  }

  async #play({ shifts, faults }: Episode): Promise<void> {
    if (shifts.length > 0) {
      this.#plan.rest?.(this.#nodes)
      await sleep(hushMs)
    }
    for (const { beginMs, working } of shifts) {
      const resting = this.#nodes.filter((node) => !working.includes(node))
      setTimeout(() => this.#plan.rest?.(resting), beginMs)
    }
    const beganAt = instantMs()
    const untilMs = (ms: number): Promise<void> => sleep(Math.max(0, beganAt + ms - instantMs()))
    for (const scheduled of faults) {
      await untilMs(scheduled.beginMs)
      this.#begin(scheduled)
    }
    await untilMs(Math.max(...faults.map(({ beginMs, lastsMs }) => beginMs + lastsMs)))
  }

  #begin({ fault, lastsMs }: Scheduled): void {
    const what = describeFault(fault)
    const objection = this.#plan.objection?.(fault) ?? null
    if (objection !== null) {
      this.leftOut += 1
      this.#plan.journal.print(`(${what} is left out: ${objection})`)
      return
    }
    this.counts[fault.kind] = (this.counts[fault.kind] ?? 0) + 1
    this.#plan.journal.print(`${what} for ${(lastsMs / 1000).toFixed(2)} s`)
    this.#change([...this.faults, fault])
    setTimeout(() => this.#change(this.faults.filter((other) => other !== fault)), lastsMs)
  }

  #change(faults: readonly Fault[]): void {
    this.faults = faults
    for (const part of this.#parts) part.want(faults)
  }

  /** Returns the ring, and how long daemons, services and this process have waited for a CPU. */
  async #conditions(): Promise<Conditions> {
    const { nodes } = this.#cluster
    const statuses = await Promise.all(nodes.map((node) => node.status()))
    const processes = [process, ...nodes.map(({ daemon }) => daemon), ...this.services]
    return {
      atMs: instantMs(),
      ringId: isRingOf(statuses, this.#nodes) ? statuses[0]?.ringId : undefined,
      waitedMs: cpuWaits(processes.map(({ pid }) => pid)),
    }
  }
}
