// The workload of scheduled jobs. Each node has `quorate serve`, and the commands of the jobs append to a
// record outside of the cluster. In the end, the record and the history must agree with the policies. See
// docs/internals/nemesis.md.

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
import { formatHistory, type Setting, type WorkloadKind } from '../workload.ts'
import { attemptsIn, createHandler, plannedJobs, type RecordedAttempt, withoutLease } from './jobs.ts'
import { LongJobs } from './long-jobs.ts'
import { NodeService } from './node-service.ts'
import { judge, judgeTimes, type PlannedJob, type Suspension } from './verdict.ts'

/**
 * Each seeded fault changes the jobs before the service receives them. `judge` gets the original jobs, and
 * must therefore report violations.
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
   * Number of attempts that continued after the next attempt of the run had begun. Other systems can refuse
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
  create: (setting) => new WithOwnServices(setting),
}

/** Length of faults that outlast the leases of nodes. With this token timeout, a lease lasts 18 s. */
export const longFaultMs = 24_000
/** An attempt that begins at most this long after its due time is punctual. */
const punctualMs = 2000
/** Interval of the small clock changes during the faults: back by `setBackMs`, forward again, and so on. */
const turnEveryMs = 15_000

export class JobWorkload implements Workload<JobStats> {
  readonly nemesis: Nemesis<ControlledProcess>
  /** One client for each node. */
  protected readonly clients: readonly JobClient[]
  readonly #clocks: Clocks
  /** Two applications with handlers. They stop when `#stopping` fires. */
  readonly #applications: readonly JobClient[]
  readonly #stopping = new AbortController()
  #nudges: NodeJS.Timeout | undefined
  readonly #setting: Setting<SeededFault>
  readonly #record: string
  #scheduled: readonly Omit<PlannedJob, 'untilMs'>[] = []
  /** `null` until all runs have ended. */
  #ended: readonly PlannedJob[] | null = null
  #history: readonly RunInfo[] = []

  /** @param urls URL of the operator's socket of each node */
  constructor(
    setting: Setting<SeededFault>,
    nemesis: Nemesis<ControlledProcess>,
    urls: readonly string[],
    clocks: Clocks,
  ) {
    this.#clocks = clocks
    this.nemesis = nemesis
    this.#setting = setting
    this.#record = join(setting.folder, 'record')
    writeFileSync(this.#record, '')
    this.clients = urls.map((url) => new JobClient({ urls: [url] }))
    const ways = setting.balancer ? [setting.balancer.socketUrl] : urls
    this.#applications = [ways, ways.toReversed()].map((urls) => new JobClient({ urls }))
  }

  async start(): Promise<void> {
    for (const application of this.#applications) {
      application
        .work({ work: createHandler(this.#record) }, { signal: this.#stopping.signal })
        .catch((error) => this.#setting.journal.addViolation(`An application has stopped working: ${error}`))
    }
    this.#scheduled = await this.#scheduleJobs()
    // If the clocks start an hour behind, the jobs now miss that hour.
    if (this.#clocks.aheadMs <= -hourMs) await this.#turnClocks(hourMs)
    await this.beforeFaults()
    this.#nudges = setInterval(() => this.#clocks.nudge(), turnEveryMs)
  }

  async beforeEpisode(episode: number): Promise<void> {
    await this.untilPunctual()
    // Set the clocks back by an hour, and then forward again. In between, only jobs with `every` are due.
    if (episode % 4 === 1) for (const byMs of [-hourMs, hourMs]) await this.#turnClocks(byMs)
  }

  async recover(): Promise<void> {
    clearInterval(this.#nudges)
    await this.untilPunctual()
    this.#ended = await this.#endJobs(this.#scheduled)
  }

  async judge(): Promise<void> {
    // The rules hold only for complete histories. The journal says why this one is not complete.
    if (this.#ended === null) return
    const [attempts, suspensions] = [this.#attempts, this.suspensions]
    this.#setting.journal.violations.push(
      ...judge({ jobs: this.#ended, runs: this.#history, attempts, suspensions }),
    )
  }

  async close(): Promise<void> {
    clearInterval(this.#nudges)
    this.#stopping.abort()
    for (const client of [...this.clients, ...this.#applications]) await client.close()
  }

  findings(): Findings<JobStats> {
    const runs: Record<string, number> = {}
    for (const { status } of this.#history) runs[status] = (runs[status] ?? 0) + 1
    const attempts = this.#attempts
    const overlaps = attempts.filter(({ overlapsNext }) => overlapsNext).length
    const handled = attempts.filter(({ job, code }) => job.startsWith('handler-') && code === 0).length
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
    return { ...formatHistory(this.#history), 'record.log': readFileSync(this.#record, 'utf8') }
  }

  get #attempts(): readonly RecordedAttempt[] {
    return attemptsIn(readFileSync(this.#record, 'utf8'))
  }

  protected get suspensions(): readonly Suspension[] {
    return []
  }

  protected async beforeFaults(): Promise<void> {}

  /** Changes the clocks of all nodes, and waits until the jobs run at the new time. */
  async #turnClocks(byMs: number): Promise<void> {
    this.#clocks.turn(byMs)
    await this.untilPunctual()
  }

  /** Waits until a job runs on time, because faults test more if they hit a working group. */
  protected async untilPunctual(): Promise<void> {
    const isPunctual = ({ dueMs }: RecordedAttempt): boolean =>
      Math.abs(Date.now() + this.#clocks.aheadMs - dueMs) < punctualMs
    await this.nemesis.untilWorking(`a run to begin less than ${punctualMs} ms late`, () =>
      this.#attempts.some(isPunctual),
    )
  }

  /** Gives the jobs to the service. Returns them with the time from which they are scheduled. */
  async #scheduleJobs(): Promise<readonly Omit<PlannedJob, 'untilMs'>[]> {
    const jobs = []
    for (const [name, spec] of plannedJobs(this.#record)) {
      jobs.push({ name, spec, fromMs: await this.#put(name, spec) })
    }
    return jobs
  }

  /** Ends the schedules, and waits for the end of all runs. */
  async #endJobs(jobs: readonly Omit<PlannedJob, 'untilMs'>[]): Promise<PlannedJob[]> {
    // After an outage, the group searches for the times that it has missed. A change of the job ends this
    // search. So let the search finish first.
    await this.nemesis.ask('a run for each time at which a job was due', async () => {
      const runs = await this.#readHistory(this.clients[0] as JobClient)
      const untilMs = Date.now() + this.#clocks.aheadMs - punctualMs
      for (const job of jobs) {
        for (const problem of judgeTimes({ ...job, untilMs }, runs)) throw new Error(problem)
      }
      return true
    })
    const ended: PlannedJob[] = []
    for (const job of jobs) {
      const { cron: _, every: __, ...spec } = job.spec
      ended.push({ ...job, untilMs: await this.#put(job.name, spec) })
    }
    await this.#untilOver()
    return ended
  }

  /** Creates or changes a job. Returns the group's time of day at this change. */
  async #put(name: string, spec: JobSpec): Promise<number> {
    const { seededFault } = this.#setting
    const given = seededFault === undefined ? spec : seededFaults[seededFault](spec)
    const [client] = this.clients as [JobClient]
    return this.nemesis.ask(`the service to accept '${name}'`, async () => {
      await client.put(name, given)
      return (await client.get(name))?.changedMs
    })
  }

  /** Waits until all runs have ended, and all nodes return the same history. */
  async #untilOver(): Promise<void> {
    await this.nemesis.ask('all runs to end, and all nodes to have the same history', async () => {
      const histories = await Promise.all(this.clients.map((client) => this.#readHistory(client)))
      this.#history = histories[0] ?? []
      const open = this.#history.filter(({ endedMs }) => endedMs === null)
      if (open.length > 0) throw new Error(`These runs have not ended: ${JSON.stringify(open)}`)
      return new Set(histories.map((history) => JSON.stringify(history))).size === 1 || undefined
    })
  }

  /** Returns the runs of the planned jobs. */
  async #readHistory(client: JobClient): Promise<RunInfo[]> {
    const runs: RunInfo[] = []
    for await (const run of client.runs()) runs.push(run)
    return runs.filter(({ job }) => this.#scheduled.some(({ name }) => name === job))
  }
}

/** Runs on dedicated services, and adds suspended hosts, single faults and reads. */
class WithOwnServices extends JobWorkload {
  declare readonly nemesis: Nemesis<NodeService>
  readonly #setting: Setting<SeededFault>
  readonly #reads: FreshReads

  constructor(setting: Setting<SeededFault>) {
    const { cluster, journal, seed, folder } = setting
    const clocks = new Clocks(setting, -hourMs)
    const serviceOn = (node: ClusterNode): NodeService =>
      new NodeService(node, {
        folder: join(folder, `node-${node.id}`),
        clock: clocks.of(node.id),
        ...reportTo(journal, node),
      })
    const nemesis = new Nemesis(cluster, { seed, journal, durable: true, longMs: longFaultMs, serviceOn })
    const urls = nemesis.services.map(({ url }) => url)
    super(setting, nemesis, urls, clocks)
    this.#reads = new FreshReads(urls, setting)
    this.#setting = setting
  }

  protected override beforeFaults(): Promise<void> {
    return this.#playSingleFault()
  }

  override async beforeEpisode(episode: number): Promise<void> {
    await super.beforeEpisode(episode)
    if (episode % 4 === 2) await this.#suspendHost()
    if (episode % 4 === 0) await this.#playSingleFault()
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
    const { cluster, folder } = this.#setting
    const nodes = cluster.nodes.map(({ id }) => id)
    const jobs = new LongJobs(nodes, this.clients[0] as JobClient, folder, this.nemesis)
    await this.nemesis.playSingle(jobs, longFaultMs, (each) => each.isReady())
    await this.untilPunctual()
  }

  async #suspendHost(): Promise<void> {
    const { services } = this.nemesis
    const place = this.suspensions.length % services.length
    this.#setting.journal.print(`suspend the host of node ${place + 1} for ${longFaultMs / 1000} s`)
    await services[place]?.suspend(longFaultMs)
    await this.untilPunctual()
  }
}
