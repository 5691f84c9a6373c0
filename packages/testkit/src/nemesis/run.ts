// One run of the nemesis: a workload under faults, a calm phase, and the verdict. Design:
// docs/internals/nemesis.md.

import { type ClusterOptions, CorosyncCluster } from '../cluster/cluster.ts'
import type { BystanderCounts } from './bystanders.ts'
import { Journal, type Verdict } from './journal.ts'
import type { Nemesis } from './nemesis.ts'
import type { ControlledProcess } from './reconciler.ts'

/**
 * A service on each node, its clients, and the rules for their history. The runner calls the methods in this
 * order. Workloads write violations into the journal. An error of a method counts as one, too, unless the
 * host was busy.
 */
export interface Workload<Stats = object> {
  /** Controls the services. The workload creates it, and the runner plays and closes it. */
  readonly nemesis: Nemesis<ControlledProcess>
  /** Prepares the random faults. Its time does not count towards their duration. */
  start(): Promise<void>
  /** Waits until the service works, because faults then show more bugs. Episodes count from 1. */
  beforeEpisode(episode: number): Promise<void>
  /** Waits until the service has recovered from all faults. The runner leaves this out after a violation. */
  recover(): Promise<void>
  /** Judges the history. The runner always calls this, while the services still run without faults. */
  judge(): Promise<void>
  /** Ends the clients. The services have been killed. */
  close(): Promise<void>
  /** Returns the results so far. */
  findings(): Findings<Stats>
  /** Returns the contents of the files that show what has happened, by file name. */
  evidence(): Readonly<Record<string, string>>
}

export interface Findings<Stats> {
  /** Become fields of the result. */
  readonly stats: Stats
  /** Lines of the summary, by their labels. The first one also reports the progress. */
  readonly summary: Readonly<Record<string, string>>
  /** Number of faults that the workload has caused itself, by kind. */
  readonly faults?: Readonly<Record<string, number>>
}

export interface RunOptions<Stats> {
  /** The daemons always run without real-time priority. */
  readonly cluster: ClusterOptions
  /** Duration of the random faults. They come in episodes, and the last episode is played to its end. */
  readonly durationMs: number
  readonly createWorkload: (cluster: CorosyncCluster, journal: Journal) => Workload<Stats>
  /**
   * Receives a line for each fault, and one about the progress every 10 s. Each line starts with its time.
   */
  readonly log: (line: string) => void
}

export interface RunResult {
  readonly verdict: Verdict
  readonly violations: readonly string[]
  /** Messages about checks that were impossible, for example because the host was busy. */
  readonly notJudged: readonly string[]
  readonly seed: number
  readonly nodes: number
  readonly durationMs: number
  /** Number of faults by kind. */
  readonly faults: Readonly<Record<string, number>>
  /** Number of faults that were left out because of an objection. */
  readonly leftOut: number
  /**
   * Number of errors of the test cluster itself, such as a daemon that did not start. They are not
   * violations, but a fault may have had no effect.
   */
  readonly troubles: number
  readonly bystanders: BystanderCounts
}

export interface RunReport<Stats = object> {
  readonly result: RunResult & Stats
  /** The result for people, in several lines. */
  readonly summary: string
  /** Returns the workload's evidence, the journal and the logs of the daemons, by file name. */
  evidence(): Readonly<Record<string, string>>
}

const progressEveryMs = 10_000

/**
 * Starts a cluster, and runs a workload on it under random faults. Leaves nothing running.
 *
 * @throws {Error} the cluster cannot be started
 */
export async function runNemesis<Stats>(options: RunOptions<Stats>): Promise<RunReport<Stats>> {
  const { durationMs } = options
  await using cluster = await CorosyncCluster.start({ ...options.cluster, realtime: false })
  const journal = new Journal(options.log)
  const workload = options.createWorkload(cluster, journal)
  await play(workload, journal, durationMs)
  const { stats, summary, faults } = workload.findings()
  const { seed, counts, leftOut, bystanders } = workload.nemesis
  const { verdict, violations, notJudged, troubles } = journal
  const result = {
    ...{ verdict, violations, notJudged, seed, nodes: cluster.nodes.length, durationMs },
    ...{ faults: { ...counts, ...faults }, leftOut, troubles, bystanders },
    ...stats,
  }
  const logs = Object.fromEntries(cluster.nodes.map((node) => [`corosync-${node.id}.log`, node.log()]))
  return {
    result,
    summary: summarize(result, summary),
    evidence: () => ({ ...workload.evidence(), 'nemesis.log': journal.lines.join('\n'), ...logs }),
  }
}

/** Takes a workload through all phases. */
export async function play(workload: Workload<unknown>, journal: Journal, durationMs: number): Promise<void> {
  const { nemesis } = workload
  const succeeds = (phase: Promise<void>): Promise<boolean> =>
    phase.then(
      () => true,
      (error: Error) => {
        journal.giveUp(error)
        return false
      },
    )
  const beforeEpisode = async (episode: number): Promise<boolean> => {
    if (journal.isFine) await workload.beforeEpisode(episode)
    return journal.isFine
  }
  const printProgress = (): void =>
    journal.print(Object.entries(workload.findings().summary)[0]?.join(': ') ?? '')
  const progress = setInterval(printProgress, progressEveryMs)
  const hasPlayed =
    (await succeeds(workload.start())) && (await succeeds(nemesis.play(durationMs, beforeEpisode)))
  journal.print('calm: all faults end')
  await nemesis.calm()
  // After a violation, the service may never recover.
  if (hasPlayed && journal.isFine) await succeeds(workload.recover())
  clearInterval(progress)
  await succeeds(workload.judge())
  await nemesis.close()
  await workload.close()
}

function summarize(result: RunResult, lines: Findings<unknown>['summary']): string {
  const { bystanders, faults, leftOut, troubles, violations, notJudged, verdict } = result
  const label = ([name, text]: readonly [string, string]): string => name.padEnd(16) + text
  const judged = `${bystanders.judged} judged on undisturbed hosts, in ${bystanders.faults} single faults`
  const all = {
    ...lines,
    ...(bystanders.faults > 0 && { Bystanders: `${judged}; ${bystanders.ended} of them were ended` }),
    Faults: `${listCounts(faults)}; ${leftOut} omitted, ${troubles} unexpected errors`,
  }
  return [...Object.entries(all).map(label), ...violations, ...notJudged, label(['Verdict', verdict])].join(
    '\n',
  )
}

/** Returns a string such as `2 isolate, 1 split`. */
export const listCounts = (counts: Readonly<Record<string, number>>): string =>
  Object.entries(counts)
    .map(([kind, count]) => `${count} ${kind}`)
    .join(', ') || 'none'
