// Drives one nemesis run: it subjects a workload to random faults, lets it recover, and then checks its
// history to reach a verdict. See docs/internals/fault-testing.md for the design.

import { type ClusterOptions, CorosyncCluster } from '../cluster/cluster.ts'
import type { BystanderCounts } from './bystanders.ts'
import { Journal, type Verdict } from './journal.ts'
import type { Nemesis } from './nemesis.ts'
import type { ControlledProcess } from './reconciler.ts'

/**
 * A service on each node, its clients, and the rules that their history must satisfy. The runner calls the
 * methods in the order below. A workload records violations in the journal, and an error from one of its
 * phases also counts as a violation unless the host was busy.
 */
export interface Workload<Stats = object> {
  /** Controls the services. The workload creates it, and the runner plays and closes it. */
  readonly nemesis: Nemesis<ControlledProcess>

  /** Runs before the random faults. The time that it takes does not count toward their duration. */
  start(): Promise<void>

  /** Waits until the service works, because faults then expose more bugs. Episodes are numbered from 1. */
  beforeEpisode(episode: number): Promise<void>

  /** Waits until the service has recovered from all faults. Skipped after a violation. */
  recover(): Promise<void>

  /** Checks the history. Always called, after the faults have ended and while the services still run. */
  judge(): Promise<void>

  /** Stops the clients, after the services were killed. */
  close(): Promise<void>

  /** Returns the results so far. */
  findings(): Findings<Stats>

  /** Returns the contents of the files that show what happened, by file name. */
  evidence(): Readonly<Record<string, string>>
}

export interface Findings<Stats> {
  /** Additional fields for the run's result. */
  readonly stats: Stats

  /** Lines of the summary, by label. The first line also serves as the progress report. */
  readonly summary: Readonly<Record<string, string>>

  /** Number of faults that the workload injected itself, by kind. */
  readonly faults?: Readonly<Record<string, number>>
}

export interface RunOptions<Stats> {
  /** Options for the cluster, whose daemons always run without real-time priority. */
  readonly cluster: ClusterOptions

  /** Duration of the random faults. They come in episodes, and the last episode is played to its end. */
  readonly durationMs: number

  readonly createWorkload: (cluster: CorosyncCluster, journal: Journal) => Workload<Stats>

  /** Receives a line for each fault, and a progress report every 10 s. Each line starts with a timestamp. */
  readonly log: (line: string) => void
}

export interface RunResult {
  readonly verdict: Verdict
  readonly violations: readonly string[]

  /** Messages about checks that could not be made, for example because the host was busy. */
  readonly notJudged: readonly string[]

  readonly seed: number
  readonly nodes: number
  readonly durationMs: number

  /** Number of faults by kind. */
  readonly faults: Readonly<Record<string, number>>

  /** Number of faults that were skipped because the plan's `objection` vetoed them. */
  readonly leftOut: number

  /**
   * Number of errors in the test cluster itself, such as a daemon that did not start. They are not
   * violations, but a fault may have had no effect.
   */
  readonly troubles: number

  readonly bystanders: BystanderCounts
}

export interface RunReport<Stats = object> {
  readonly result: RunResult & Stats

  /** A human-readable, multi-line version of the result. */
  readonly summary: string

  /** Returns the workload's evidence, the journal and the logs of the daemons, by file name. */
  evidence(): Readonly<Record<string, string>>
}

const progressIntervalMs = 10_000
const summaryLabelWidth = 16

/**
 * Starts a cluster, and runs a workload on it under random faults. Leaves nothing running.
 *
 * @throws {Error} if the cluster cannot be started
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
    verdict,
    violations,
    notJudged,
    seed,
    nodes: cluster.nodes.length,
    durationMs,
    faults: { ...counts, ...faults },
    leftOut,
    troubles,
    bystanders,
    ...stats,
  }

  // Read the logs now, because the cluster is gone by the time `evidence` is called.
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
  const prepareEpisode = async (episode: number): Promise<boolean> => {
    if (journal.isFine) await workload.beforeEpisode(episode)
    return journal.isFine
  }

  await using resources = new AsyncDisposableStack()
  resources.defer(() => workload.close())
  resources.defer(() => nemesis.close())
  const progressTimer = resources.use(setInterval(() => printProgress(workload, journal), progressIntervalMs))

  let hasSucceeded = await awaitPhase(workload.start(), journal)
  if (hasSucceeded) hasSucceeded = await awaitPhase(nemesis.play(durationMs, prepareEpisode), journal)

  journal.print('calm: all faults end')
  await nemesis.calm()

  // After a violation, the service may never recover.
  if (hasSucceeded && journal.isFine) await awaitPhase(workload.recover(), journal)
  clearInterval(progressTimer)

  await awaitPhase(workload.judge(), journal)
}

/** Resolves to whether a phase succeeded. An error is recorded in the journal instead of being thrown. */
function awaitPhase(phase: Promise<void>, journal: Journal): Promise<boolean> {
  return phase.then(
    () => true,
    (error: Error) => {
      journal.giveUp(error)
      return false
    },
  )
}

function printProgress(workload: Workload<unknown>, journal: Journal): void {
  const [firstRow = []] = Object.entries(workload.findings().summary)
  journal.print(firstRow.join(': '))
}

function summarize(result: RunResult, workloadRows: Findings<unknown>['summary']): string {
  const { bystanders, faults, leftOut, troubles, violations, notJudged, verdict } = result

  const rows = { ...workloadRows }
  if (bystanders.faults > 0) rows['Bystanders'] = describeBystanders(bystanders)
  rows['Faults'] = `${listCounts(faults)}; ${leftOut} omitted, ${troubles} unexpected errors`

  const table = Object.entries(rows).map(([label, text]) => formatRow(label, text))
  return [...table, ...violations, ...notJudged, formatRow('Verdict', verdict)].join('\n')
}

function describeBystanders({ judged, faults, ended }: BystanderCounts): string {
  return `${judged} judged on undisturbed hosts, in ${faults} single faults; ${ended} of them were ended`
}

function formatRow(label: string, text: string): string {
  return label.padEnd(summaryLabelWidth) + text
}

/** Returns a string such as `2 isolate, 1 split`, or `none`. */
export function listCounts(counts: Readonly<Record<string, number>>): string {
  const items = Object.entries(counts).map(([kind, count]) => `${count} ${kind}`)
  return items.length > 0 ? items.join(', ') : 'none'
}
