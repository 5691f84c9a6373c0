// The workload for scheduled jobs. Each node runs `quorate serve`, and the jobs append lines to the *record*,
// a file outside the cluster that shows what really ran. At the end, both the record and the service's own
// *history* of runs must agree with the jobs' policies. See docs/internals/fault-testing.md.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { JobClient, type JobSpec, type RunInfo } from '@quorate/client'
import {
  type ClusterNode,
  type ControlledProcess,
  type Findings,
  Nemesis,
  type Workload,
} from '@quorate/testkit'
import { listCounts } from '@quorate/testkit/internal/nemesis'
import { reportTo } from '../../support/service-process.ts'
import { Clocks, hourMs } from '../clocks.ts'
import { FreshReads } from '../fresh-reads.ts'
import { formatHistory, type WorkloadContext, type WorkloadKind } from '../workload.ts'
import { createHandler, createJobSpecs, withoutLease } from './jobs.ts'
import { LongJobs } from './long-jobs.ts'
import { NodeService } from './node-service.ts'
import { parseRecord, type RecordedAttempt } from './record.ts'
import { checkDueTimes, checkJobs, type PlannedJob, type Suspension } from './verdict.ts'

/**
 * Each seeded fault changes the jobs before the service receives them. `checkJobs` gets the original jobs,
 * and must therefore report violations.
 */
const seededFaults = {
  'deaf-workers': (spec: JobSpec): JobSpec =>
    spec.command === undefined ? spec : { ...spec, command: withoutLease(`${spec.command}`) },
  'repeated-runs': (spec: JobSpec): JobSpec => ({ ...spec, whenLost: 'retry' }),
  'skipped-runs': (spec: JobSpec): JobSpec => ({ ...spec, missed: 'skip' }),
} as const

type SeededFault = keyof typeof seededFaults

export interface JobStats {
  /** Number of runs in the history, by status. */
  readonly runs: Readonly<Record<string, number>>

  readonly attempts: number

  /**
   * Number of attempts that continued after the next attempt of the run had started. Other systems can reject
   * them by their lower fencing tokens.
   */
  readonly overlaps: number

  /** Number of attempts that handlers have finished. */
  readonly handled: number
}

export const jobs: WorkloadKind<SeededFault> = {
  // The token timeout is long, because the processes of the jobs keep the host busy.
  cluster: { tokenMs: 2000 },
  seededFaults: Object.keys(seededFaults) as SeededFault[],
  create: (context) => new StandaloneJobWorkload(context),
}

/** Duration of a fault that makes a node's lease expire. With our token timeout, a lease lasts 18 s. */
export const longFaultMs = 24_000

/** An attempt is punctual if it starts within this time of being due. */
const punctualMs = 2000

const clockNudgeIntervalMs = 15_000

/** Extra faults are injected between episodes, each at its own position in a cycle of this length. */
const episodesPerCycle = 4

const cyclePositions = { singleFault: 0, clockJump: 1, suspendHost: 2 }

/** A job whose schedule is still in effect. */
type ScheduledJob = Omit<PlannedJob, 'untilMs'>

/** Runs jobs on services that the caller provides, so that `--service all` can share them. */
export class JobWorkload implements Workload<JobStats> {
  readonly nemesis: Nemesis<ControlledProcess>

  /** One client for each node. */
  protected readonly clients: readonly JobClient[]

  readonly #context: WorkloadContext<SeededFault>
  readonly #recordPath: string
  readonly #clocks: Clocks
  #nudgeTimer: NodeJS.Timeout | undefined

  /** Two applications that run handlers until `#stopping` is aborted. */
  readonly #applications: readonly JobClient[]

  readonly #stopping = new AbortController()

  #scheduledJobs: readonly ScheduledJob[] = []
  #history: readonly RunInfo[] = []

  /** `null` until `recover` has removed the schedules and all runs have ended. */
  #finishedJobs: readonly PlannedJob[] | null = null

  /** @param urls URL of each node's operator socket */
  constructor(
    context: WorkloadContext<SeededFault>,
    nemesis: Nemesis<ControlledProcess>,
    urls: readonly string[],
    clocks: Clocks,
  ) {
    this.nemesis = nemesis
    this.#context = context
    this.#clocks = clocks

    this.#recordPath = join(context.folder, 'record')
    writeFileSync(this.#recordPath, '')

    const applicationUrls = context.balancer ? [context.balancer.socketUrl] : urls
    this.clients = urls.map((url) => new JobClient({ urls: [url] }))
    this.#applications = [
      new JobClient({ urls: applicationUrls }),
      new JobClient({ urls: applicationUrls.toReversed() }),
    ]
  }

  async start(): Promise<void> {
    this.#startApplications()
    this.#scheduledJobs = await this.#scheduleJobs()

    // If the clocks started an hour behind, correct them now, which makes the jobs miss that hour.
    if (this.#clocks.aheadMs <= -hourMs) await this.#shiftClocks(hourMs)

    await this.beforeRandomFaults()
    this.#nudgeTimer = setInterval(() => this.#clocks.nudge(), clockNudgeIntervalMs)
  }

  async beforeEpisode(episode: number): Promise<void> {
    await this.untilPunctual()

    if (episode % episodesPerCycle === cyclePositions.clockJump) {
      // While the clocks are behind, only jobs with `every` are due.
      await this.#shiftClocks(-hourMs)
      await this.#shiftClocks(hourMs)
    }
  }

  async recover(): Promise<void> {
    clearInterval(this.#nudgeTimer)
    await this.untilPunctual()

    // After an outage, the group searches for the due times that it missed. Changing a job would cancel that
    // search, so we let it finish first.
    await this.#untilAllDueTimesHaveRuns()

    const unscheduledJobs = await this.#unscheduleJobs()
    await this.#collectFinalHistory()
    this.#finishedJobs = unscheduledJobs
  }

  async judge(): Promise<void> {
    // The rules only hold for a complete history. The journal already says why this one is incomplete.
    if (this.#finishedJobs === null) return

    const violations = checkJobs({
      jobs: this.#finishedJobs,
      runs: this.#history,
      attempts: this.#readAttempts(),
      suspensions: this.suspensions,
    })
    this.#context.journal.violations.push(...violations)
  }

  async close(): Promise<void> {
    clearInterval(this.#nudgeTimer)
    this.#stopping.abort()
    for (const client of [...this.clients, ...this.#applications]) await client.close()
  }

  findings(): Findings<JobStats> {
    const runs: Record<string, number> = {}
    for (const { status } of this.#history) runs[status] = (runs[status] ?? 0) + 1

    const attempts = this.#readAttempts()
    const overlaps = attempts.filter(({ overlapsNext }) => overlapsNext).length
    const handled = attempts.filter(
      ({ job, exitCode }) => job.startsWith('handler-') && exitCode === 0,
    ).length

    return {
      stats: { runs, attempts: attempts.length, overlaps, handled },
      summary: {
        Attempts: `${attempts.length}; ${overlaps} of them went on after the next attempt had begun`,
        Handlers: `${handled} attempts finished`,
        Runs: listCounts(runs),
      },
    }
  }

  evidence(): Record<string, string> {
    return { ...formatHistory(this.#history), 'record.log': readFileSync(this.#recordPath, 'utf8') }
  }

  /** A subclass that suspends hosts must list the suspensions here, because they excuse some overlaps. */
  protected get suspensions(): readonly Suspension[] {
    return []
  }

  /** A hook for subclasses, which runs once the jobs are scheduled. */
  protected async beforeRandomFaults(): Promise<void> {}

  /** Waits until a job runs on time, because faults expose more bugs when they hit a working group. */
  protected async untilPunctual(): Promise<void> {
    const isPunctual = ({ dueMs }: RecordedAttempt): boolean =>
      Math.abs(this.#groupTimeMs - dueMs) < punctualMs

    await this.nemesis.untilWorking(`a run to start less than ${punctualMs} ms late`, () =>
      this.#readAttempts().some(isPunctual),
    )
  }

  get #groupTimeMs(): number {
    return Date.now() + this.#clocks.aheadMs
  }

  /** Shifts the clocks of all nodes, and waits until the jobs follow the new time. */
  async #shiftClocks(byMs: number): Promise<void> {
    this.#clocks.shift(byMs)
    await this.untilPunctual()
  }

  #startApplications(): void {
    for (const application of this.#applications) {
      application
        .work({ work: createHandler(this.#recordPath) }, { signal: this.#stopping.signal })
        .catch((error) => this.#context.journal.addViolation(`An application has stopped working: ${error}`))
    }
  }

  async #scheduleJobs(): Promise<ScheduledJob[]> {
    const scheduled: ScheduledJob[] = []

    for (const [name, spec] of createJobSpecs(this.#recordPath)) {
      const fromMs = await this.#putJob(name, spec)
      scheduled.push({ name, spec, fromMs })
    }
    return scheduled
  }

  async #unscheduleJobs(): Promise<PlannedJob[]> {
    const unscheduled: PlannedJob[] = []

    for (const job of this.#scheduledJobs) {
      const { cron: _cron, every: _every, ...specWithoutSchedule } = job.spec
      const untilMs = await this.#putJob(job.name, specWithoutSchedule)
      unscheduled.push({ ...job, untilMs })
    }
    return unscheduled
  }

  /** Creates or updates a job, and returns the group's time of day at which this took effect. */
  async #putJob(name: string, spec: JobSpec): Promise<number> {
    const { seededFault } = this.#context
    const submittedSpec = seededFault === undefined ? spec : seededFaults[seededFault](spec)
    const client = this.clients[0] as JobClient

    return this.nemesis.ask(`the service to accept '${name}'`, async () => {
      await client.put(name, submittedSpec)
      const job = await client.get(name)
      return job?.changedMs
    })
  }

  async #untilAllDueTimesHaveRuns(): Promise<void> {
    await this.nemesis.ask('a run for each time at which a job was due', async () => {
      const runs = await this.#readHistory(this.clients[0] as JobClient)
      const untilMs = this.#groupTimeMs - punctualMs

      for (const job of this.#scheduledJobs) {
        const [firstProblem] = checkDueTimes({ ...job, untilMs }, runs)
        if (firstProblem !== undefined) throw new Error(firstProblem)
      }
      return true
    })
  }

  /** Keeps refreshing `#history` until all runs have ended and all nodes agree on them. */
  async #collectFinalHistory(): Promise<void> {
    await this.nemesis.ask('all runs to end, and all nodes to have the same history', async () => {
      const histories = await Promise.all(this.clients.map((client) => this.#readHistory(client)))
      this.#history = histories[0] ?? []

      const openRuns = this.#history.filter(({ endedMs }) => endedMs === null)
      if (openRuns.length > 0) throw new Error(`These runs have not ended: ${JSON.stringify(openRuns)}`)

      const distinctHistories = new Set(histories.map((history) => JSON.stringify(history)))
      return distinctHistories.size === 1 ? true : undefined
    })
  }

  /** Returns the runs of the jobs that this workload scheduled. */
  async #readHistory(client: JobClient): Promise<RunInfo[]> {
    const runs: RunInfo[] = []
    for await (const run of client.runs()) runs.push(run)

    return runs.filter(({ job }) => this.#scheduledJobs.some(({ name }) => name === job))
  }

  #readAttempts(): readonly RecordedAttempt[] {
    return parseRecord(readFileSync(this.#recordPath, 'utf8'))
  }
}

/**
 * The workload of `--service jobs`, which starts its own services. It also suspends hosts, checks for stale
 * reads, and checks that a single fault does not interrupt jobs on other hosts.
 */
class StandaloneJobWorkload extends JobWorkload {
  declare readonly nemesis: Nemesis<NodeService>
  readonly #context: WorkloadContext<SeededFault>
  readonly #reads: FreshReads

  constructor(context: WorkloadContext<SeededFault>) {
    const { cluster, journal, seed, folder } = context
    const clocks = new Clocks(context, -hourMs)

    const serviceOn = (node: ClusterNode): NodeService =>
      new NodeService(node, {
        folder: join(folder, `node-${node.id}`),
        clock: clocks.forNode(node.id),
        ...reportTo(journal, node),
      })
    const nemesis = new Nemesis(cluster, { seed, journal, durable: true, longMs: longFaultMs, serviceOn })
    const urls = nemesis.services.map(({ url }) => url)

    super(context, nemesis, urls, clocks)
    this.#reads = new FreshReads(urls, context)
    this.#context = context
  }

  protected override beforeRandomFaults(): Promise<void> {
    return this.#playSingleFault()
  }

  override async beforeEpisode(episode: number): Promise<void> {
    await super.beforeEpisode(episode)

    const position = episode % episodesPerCycle
    if (position === cyclePositions.suspendHost) await this.#suspendNextHost()
    if (position === cyclePositions.singleFault) await this.#playSingleFault()
  }

  override async close(): Promise<void> {
    await this.#reads.close()
    await super.close()
  }

  override findings(): Findings<JobStats> {
    const findings = super.findings()
    const summary = { ...findings.summary, Reads: `${this.#reads.count} checked` }

    return { ...findings, summary, faults: { 'suspend-host': this.suspensions.length } }
  }

  protected override get suspensions(): readonly Suspension[] {
    return this.nemesis.services.flatMap(({ suspensions }) => suspensions)
  }

  async #playSingleFault(): Promise<void> {
    const { cluster, folder } = this.#context
    const nodes = cluster.nodes.map(({ id }) => id)
    const bystanders = new LongJobs(nodes, this.clients[0] as JobClient, folder, this.nemesis)

    await this.nemesis.playSingle(bystanders, longFaultMs, (service) => service.isReady())
    await this.untilPunctual()
  }

  async #suspendNextHost(): Promise<void> {
    const { services } = this.nemesis
    const index = this.suspensions.length % services.length

    this.#context.journal.print(`suspend the host of node ${index + 1} for ${longFaultMs / 1000} s`)
    await services[index]?.suspend(longFaultMs)
    await this.untilPunctual()
  }
}
