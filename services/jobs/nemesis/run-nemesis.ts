// Runs the nemesis on scheduled jobs. Each node has `quorate serve`, and the commands of the jobs append to a record
// outside of the cluster. In the end, the record and the history must agree with the policies. See docs/nemesis.md.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { JobClient, type JobSpec, type RunInfo } from '@quorate/client'
import {
  type BystanderCounts,
  BystanderRule,
  type ClusterNode,
  CorosyncCluster,
  Journal,
  Nemesis,
} from '@quorate/testkit'
import type { RunResult } from '@quorate/testkit/nemesis'
import { type Attempt, attemptsIn, plannedJobs, withoutLease } from './jobs.ts'
import { LongJobs } from './long-jobs.ts'
import { NodeService } from './node-service.ts'
import { judge, judgeTimes, type PlannedJob, type Suspension, setBackMs } from './verdict.ts'

/**
 * Each seeded fault changes the jobs before the service receives them. `judge` gets the original jobs, and must
 * therefore report violations.
 */
const seededFaults = {
  'deaf-performers': (spec: JobSpec): JobSpec => ({ ...spec, command: withoutLease(`${spec.command}`) }),
  'repeated-runs': (spec: JobSpec): JobSpec => ({ ...spec, whenLost: 'retry' }),
  'skipped-runs': (spec: JobSpec): JobSpec => ({ ...spec, missed: 'skip' }),
} as const

type SeededFault = keyof typeof seededFaults

export const seededJobFaults = Object.keys(seededFaults) as readonly SeededFault[]

export interface JobsNemesisOptions {
  readonly seed: number
  readonly nodes: number
  /** Length of the phase with faults. */
  readonly durationMs: number
  /** Folder for the files of the nodes, and for the record of the commands. */
  readonly folder: string
  readonly seededFault: SeededFault | undefined
  readonly log: (line: string) => void
}

export interface JobsNemesisResult extends RunResult {
  /** Number of runs in the history, by status. */
  readonly runs: Readonly<Record<string, number>>
  readonly attempts: number
  /**
   * Number of attempts that continued after the next attempt of the run had begun. Other systems can refuse them by
   * their lower fencing tokens.
   */
  readonly overlaps: number
  readonly bystanders: BystanderCounts
}

/** Corosync's token timeout. It is long, because the processes of the jobs keep the host busy. */
const tokenMs = 2000
const progressEveryMs = 10_000
/** Length of faults that outlast the leases of nodes. With this token timeout, a lease lasts 18 s. */
const longFaultMs = 24_000
const timeoutMs = 60_000
const hourMs = 3_600_000
/** An attempt that begins at most this long after its due time is punctual. */
const punctualMs = 2000
/** Interval of the small clock changes during the faults: back by `setBackMs`, forward again, and so on. */
const turnEveryMs = 15_000

/** @throws {Error} the cluster cannot be started */
export async function runJobsNemesis(options: JobsNemesisOptions) {
  await using cluster = await CorosyncCluster.start({ nodes: options.nodes, tokenMs, realtime: false })
  const run = new JobsRun(cluster, options)
  const result = await run.play()
  return { result, evidence: run.evidence() }
}

class JobsRun {
  readonly #options: JobsNemesisOptions
  readonly #cluster: CorosyncCluster
  readonly #journal: Journal
  readonly #bystanderRule: BystanderRule
  readonly #record: string
  readonly #nemesis: Nemesis<NodeService>
  /** One client for each node. */
  readonly #clients: readonly JobClient[]
  #history: readonly RunInfo[] = []
  /** Milliseconds by which the clocks are ahead of the right time. */
  #aheadMs = -hourMs

  constructor(cluster: CorosyncCluster, options: JobsNemesisOptions) {
    this.#options = options
    this.#cluster = cluster
    this.#journal = new Journal(options.log)
    this.#bystanderRule = new BystanderRule(this.#journal)
    this.#record = join(options.folder, 'record')
    writeFileSync(this.#record, '')
    this.#nemesis = new Nemesis(cluster, {
      seed: options.seed,
      durable: true,
      longMs: longFaultMs,
      serviceOn: (node) => this.#startService(node),
      log: (line) => this.#journal.print(line),
      onTrouble: (error) => this.#journal.addTrouble(error),
    })
    this.#clients = this.#nemesis.services.map(({ url }) => new JobClient({ urls: [url] }))
  }

  async play(): Promise<JobsNemesisResult> {
    const progress = setInterval(() => {
      this.#journal.print(`${this.#attempts.length} attempts have begun`)
    }, progressEveryMs)
    try {
      const jobs = await this.#scheduleJobs()
      await this.#setClocks(0)
      this.#journal.begin()
      await this.#playSingleFault()
      await this.#playFaults()
      this.#journal.print('calm: all faults end')
      await this.#nemesis.calm()
      await this.#untilPunctual()
      await this.#endJobs(jobs)
    } catch (error) {
      this.#journal.giveUp(error as Error)
    } finally {
      clearInterval(progress)
      for (const client of this.#clients) await client.close()
      await this.#nemesis.close()
    }
    return this.#result()
  }

  evidence() {
    const logs: Record<string, string> = {
      'nemesis.log': this.#journal.lines.join('\n'),
      'record.log': readFileSync(this.#record, 'utf8'),
    }
    for (const node of this.#cluster.nodes) logs[`corosync-${node.id}.log`] = node.log()
    return { operations: this.#history, logs }
  }

  get #attempts(): readonly Attempt[] {
    return attemptsIn(readFileSync(this.#record, 'utf8'))
  }

  get #suspensions(): readonly Suspension[] {
    return this.#nemesis.services.flatMap(({ suspensions }) => suspensions)
  }

  #startService(node: ClusterNode): NodeService {
    return new NodeService(node, {
      folder: join(this.#options.folder, `node-${node.id}`),
      aheadMs: this.#aheadOf(node.id),
      note: (line) => this.#journal.note(`service ${node.id}: ${line}`),
      onCrash: (how) => this.#journal.addViolation(`The service on node ${node.id} ended by itself: ${how}`),
    })
  }

  /** The clock of one node is always an hour ahead of the others, which outvote it. */
  #aheadOf(nodeid: number): number {
    const { seed, nodes } = this.#options
    return this.#aheadMs + (nodeid === 1 + (seed % nodes) ? hourMs : 0)
  }

  /** Sets the clocks of all nodes, and waits until the jobs run at the new time. */
  async #setClocks(aheadMs: number): Promise<void> {
    this.#turnClocks(aheadMs - this.#aheadMs)
    await this.#untilPunctual()
  }

  #turnClocks(byMs: number): void {
    this.#aheadMs += byMs
    for (const [place, service] of this.#nemesis.services.entries())
      service.setClock(this.#aheadOf(place + 1))
    this.#journal.note(`the clocks are ahead by ${this.#aheadMs} ms`)
  }

  async #playFaults(): Promise<void> {
    // The small changes set the clocks back and forward in turn. While a node is cut off, the group does not notice
    // that the node's clock changes. If each change set the clocks back, the changes would add up. When the node
    // returned, the group's time of day could then jump by more than `judge` allows for.
    let byMs = setBackMs
    const turns = setInterval(() => {
      byMs = -byMs
      this.#turnClocks(byMs)
    }, turnEveryMs)
    try {
      await this.#nemesis.play(this.#options.durationMs, async (episode) => {
        await this.#untilPunctual()
        if (episode % 4 === 2) await this.#suspendHost()
        if (episode % 4 === 0) await this.#playSingleFault()
        // Set the clocks back by an hour, and then forward again. In between, only jobs with `every` are due.
        if (episode % 4 === 1)
          for (const byMs of [-hourMs, hourMs]) await this.#setClocks(this.#aheadMs + byMs)
        return this.#journal.isFine
      })
    } finally {
      clearInterval(turns)
    }
  }

  async #playSingleFault(): Promise<void> {
    const nodes = this.#cluster.nodes.map(({ id }) => id)
    const jobs = new LongJobs(
      nodes,
      this.#clients[0] as JobClient,
      this.#options.folder,
      this.#ask.bind(this),
    )
    this.#bystanderRule.judge(await this.#nemesis.playSingle(jobs, longFaultMs, (each) => each.isReady()))
    await this.#untilPunctual()
  }

  async #suspendHost(): Promise<void> {
    const { services } = this.#nemesis
    const place = this.#suspensions.length % services.length
    this.#journal.print(`suspend the host of node ${place + 1} for ${longFaultMs / 1000} s`)
    await services[place]?.suspend(longFaultMs)
    await this.#untilPunctual()
  }

  /** Waits until a job runs on time, because faults test more if they hit a working group. */
  async #untilPunctual(): Promise<void> {
    const isPunctual = ({ dueMs }: Attempt): boolean =>
      Math.abs(Date.now() + this.#aheadMs - dueMs) < punctualMs
    await this.#nemesis.untilDone({
      what: `a run to begin less than ${punctualMs} ms late`,
      timeoutMs,
      intervalMs: 500,
      look: () => this.#attempts.some(isPunctual) || !this.#journal.isFine || undefined,
      seen: () => this.#journal.lines.slice(-30).join('\n'),
    })
  }

  /** Gives the jobs to the service. Returns them with the time from which they are scheduled. */
  async #scheduleJobs(): Promise<readonly Omit<PlannedJob, 'untilMs'>[]> {
    const jobs = []
    for (const [name, spec] of plannedJobs(this.#record))
      jobs.push({ name, spec, fromMs: await this.#put(name, spec) })
    return jobs
  }

  /** Ends the schedules, waits for the end of all runs, and judges them. */
  async #endJobs(jobs: readonly Omit<PlannedJob, 'untilMs'>[]): Promise<void> {
    // After an outage, the group searches for the times that it has missed. A change of the job ends this search.
    // So let the search finish first.
    await this.#ask('a run for each time at which a job was due', async () => {
      const runs = await historyOf(this.#clients[0] as JobClient)
      const untilMs = Date.now() + this.#aheadMs - punctualMs
      for (const job of jobs)
        for (const problem of judgeTimes({ ...job, untilMs }, runs)) throw new Error(problem)
      return true
    })
    const ended: PlannedJob[] = []
    for (const job of jobs) {
      const { cron: _, every: __, ...spec } = job.spec
      ended.push({ ...job, untilMs: await this.#put(job.name, spec) })
    }
    await this.#untilOver()
    const suspensions = this.#suspensions
    const evidence = { jobs: ended, runs: this.#history, attempts: this.#attempts, suspensions }
    for (const problem of judge(evidence)) this.#journal.violations.push(problem)
  }

  /** Creates or changes a job. Returns the group's time of day at this change. */
  async #put(name: string, spec: JobSpec): Promise<number> {
    const { seededFault } = this.#options
    const given = seededFault === undefined ? spec : seededFaults[seededFault](spec)
    const [client] = this.#clients as [JobClient]
    return this.#ask(`the service to accept '${name}'`, async () => {
      await client.put(name, given)
      return (await client.get(name))?.changedMs
    })
  }

  /** Waits until all runs have ended, and all nodes return the same history. */
  async #untilOver(): Promise<void> {
    await this.#ask('all runs to end, and all nodes to have the same history', async () => {
      const histories = await Promise.all(this.#clients.map(historyOf))
      this.#history = histories[0] ?? []
      const open = this.#history.filter(({ endedMs }) => endedMs === null)
      if (open.length > 0) throw new Error(`These runs have not ended: ${JSON.stringify(open)}`)
      return new Set(histories.map((history) => JSON.stringify(history))).size === 1 || undefined
    })
  }

  /** Repeats a request until it has a result. */
  #ask<T>(what: string, request: () => Promise<T | undefined>): Promise<T> {
    let failure = ''
    return this.#nemesis.untilDone({
      what,
      timeoutMs,
      intervalMs: 500,
      look: () =>
        request().catch((error: Error) => {
          failure = error.message
          return undefined
        }),
      seen: () => failure,
    })
  }

  #result(): JobsNemesisResult {
    const { seed, nodes, durationMs } = this.#options
    const { verdict, violations, notJudged, troubles } = this.#journal
    const runs: Record<string, number> = {}
    for (const { status } of this.#history) runs[status] = (runs[status] ?? 0) + 1
    const attempts = this.#attempts
    return {
      verdict,
      violations,
      notJudged,
      seed,
      nodes,
      durationMs,
      troubles,
      runs,
      attempts: attempts.length,
      overlaps: attempts.filter(({ overlapsNext }) => overlapsNext).length,
      bystanders: this.#bystanderRule.counts,
      faults: { ...this.#nemesis.counts, 'suspend-host': this.#suspensions.length },
    }
  }
}

async function historyOf(client: JobClient): Promise<RunInfo[]> {
  const runs: RunInfo[] = []
  for await (const run of client.runs()) runs.push(run)
  return runs
}
