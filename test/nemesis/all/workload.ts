// The workload for long runs. It exercises keys, watches, locks and jobs on one cluster of `quorate serve`,
// while a simulated operator does maintenance. See docs/internals/fault-testing.md.
//
// The run is divided into *rounds*, each of which starts with an empty store, and ends by checking and
// discarding its history. This lets the run last for hours, which is long enough to reveal a memory leak on
// the *steady node*, whose service is never restarted.

import { join } from 'node:path'
import { JobClient, type JobSpec, StoreClient } from '@quorate/client'
import { type ClusterNode, type Findings, Nemesis, type Workload } from '@quorate/testkit'
import { type Fault, killsReplica, mixSeeds } from '@quorate/testkit/internal/nemesis'
import { reportTo, ServiceProcess } from '../../support/service-process.ts'
import { Clocks } from '../clocks.ts'
import { jobNames } from '../jobs/jobs.ts'
import { jobs, longFaultMs } from '../jobs/workload.ts'
import { locks } from '../locks/workload.ts'
import { rootPrefix } from '../store/clients.ts'
import { store, withSeededFault } from '../store/workload.ts'
import type { WorkloadContext, WorkloadKind } from '../workload.ts'
import { Operator } from './operator.ts'
import { parseReport, probeVariable } from './probe.ts'
import { measureDiskUse, Resources, steadyNode } from './resources.ts'
import { findSeededFault, Round, type RoundStats } from './round.ts'

export interface AllStats extends RoundStats {
  readonly rounds: number

  /** Growth of the steady node's heap after 30 minutes; `null` if the run was too short. */
  readonly heapMbPerMinute: number | null
}

export const all: WorkloadKind = {
  cluster: {
    tokenMs: 1000,
    configure(conf) {
      // The log reaches these bounds within a minute.
      conf.set('quorate.limits.retainedEntriesMax', 1000)
      conf.set('quorate.limits.logBytesMax', 1024 * 1024)
    },
  },
  // `short-sessions` concerns only bystanders, and this workload has none.
  seededFaults: [store, locks, jobs]
    .flatMap((kind): readonly string[] => kind.seededFaults)
    .filter((fault) => fault !== 'short-sessions'),
  keepsEvidence: true,
  create: (context) => new AllWorkload(context),
}

/** A round ends at the first break between episodes after this time. */
const roundMsMax = 180_000

/** A short run has shorter rounds, so that it aims for this many. */
const roundsPerShortRun = 10

/** A job that survives all rounds, so that only `keepRuns` bounds its history. It has output and a lock. */
const permanentJob: JobSpec = { every: '3s', command: 'date', lock: 'lasting', keepRuns: 20 }

/** With this timeout, some commands finish during the drain before a restart, and others are aborted. */
const drainTimeoutS = 10

type Counts = Readonly<Record<string, number>>

interface Totals {
  readonly stats: RoundStats
  readonly faults: Counts
}

class AllWorkload implements Workload<AllStats> {
  readonly nemesis: Nemesis<ServiceProcess>

  readonly #context: WorkloadContext
  readonly #sockets: readonly string[]
  readonly #clocks: Clocks
  readonly #operator: Operator
  readonly #resources = new Resources()
  #resourcesSvg = ''

  /** `null` before the first round, and between rounds. */
  #round: Round | null = null

  #roundNumber = 0
  #roundEndMs = 0
  #finishedRoundTotals: Totals = {
    stats: { responded: 0, events: 0, leases: 0, grants: 0, attempts: 0 },
    faults: {},
  }

  constructor(context: WorkloadContext) {
    const { cluster, journal, seed, folder } = context
    this.#context = context
    this.#clocks = new Clocks(context)
    this.#sockets = cluster.nodes.map(({ id }) => join(folder, `${id}.socket`))

    this.nemesis = new Nemesis(cluster, {
      seed,
      journal,
      durable: true,
      longMs: longFaultMs,
      objection: vetoKillOfSteadyNode,
      serviceOn: (node) => this.#startService(node),
    })

    this.#operator = new Operator({
      nemesis: this.nemesis,
      journal,
      seed: mixSeeds(seed, 0),
      urls: this.#sockets.map((socket) => `unix:${socket}`),
      backupFile: join(folder, 'backup'),
      onBackup: (read) => this.#round?.workloads.store.addOperation(read),
    })
  }

  start(): Promise<void> {
    return this.#startRound()
  }

  async beforeEpisode(episode: number): Promise<void> {
    const { journal } = this.#context

    // The operator's tasks overlap only one episode, because a long series of faults would time them out.
    await this.#operator.finishTasks()

    const isRoundOver = journal.nowMs >= this.#roundEndMs
    if (isRoundOver) await this.#advanceToNextRound()
    if (!journal.isFine) return

    await this.#round?.beforeEpisode(episode)
    if (!journal.isFine) return

    const isFirstEpisodeOfRound = isRoundOver || episode === 1
    this.#operator.startTasks(isFirstEpisodeOfRound ? 'all' : 'one')
  }

  async recover(): Promise<void> {
    await this.#operator.finishTasks()
    await this.#round?.recover()
  }

  async judge(): Promise<void> {
    const { journal } = this.#context
    await this.#operator.finishTasks().catch((error) => journal.giveUp(error))
    await this.#round?.judge()

    const { description, isViolation } = this.#resources.checkHeapGrowth(journal.nowMs)
    if (isViolation) {
      journal.violations.push(`The growth of the heap of node ${steadyNode} is ${description}.`)
    }

    // Plot now, because `evidence` is synchronous.
    this.#resourcesSvg = await this.#resources.plot()
  }

  async close(): Promise<void> {
    await this.#round?.close()
  }

  findings(): Findings<AllStats> {
    const { stats, faults } = this.#computeTotals()
    const { responded, events, leases, grants, attempts } = stats
    const work = `${responded} requests, ${events} events, ${leases} leases, ${grants} locks, ${attempts} attempts of jobs`
    const resourceUse = this.#resources.describeSteadyNode()

    return {
      stats: { ...stats, rounds: this.#roundNumber, heapMbPerMinute: this.#resources.heapMbPerMinute },
      summary: {
        [`Round ${this.#roundNumber}`]: `${work} so far. Node ${steadyNode}: ${resourceUse}`,
        'Heap growth': this.#resources.checkHeapGrowth(this.#context.journal.nowMs).description,
      },
      faults: { ...faults, ...this.#operator.counts },
    }
  }

  evidence(): Record<string, string> {
    return {
      ...this.#round?.evidence(),
      'resources.csv': this.#resources.formatCsv(),
      'resources.svg': this.#resourcesSvg,
    }
  }

  /** Returns the totals of all rounds, including the current one. */
  #computeTotals(): Totals {
    const finished = this.#finishedRoundTotals
    if (this.#round === null) return finished

    const { stats, faults = {} } = this.#round.findings()
    return { stats: addCounts(stats, finished.stats), faults: addCounts(faults, finished.faults) }
  }

  #startService(node: ClusterNode): ServiceProcess {
    const { folder, journal } = this.#context
    const storage = join(folder, `${node.id}`)
    const socket = this.#sockets[node.id - 1] as string

    const storeFault = findSeededFault(store, this.#context)
    const { preloaded, env } = withSeededFault(this.#clocks.forNode(node.id).options, storeFault)
    const { note: log, onCrash } = reportTo(journal, node)

    return new ServiceProcess(node, {
      storage,
      options: [
        '--operator',
        socket,
        '--job-kinds',
        'command,handler',
        '--drain-timeout',
        `${drainTimeoutS}`,
      ],
      preloaded: [...preloaded, new URL('./probe.ts', import.meta.url)],
      env: { ...env, [probeVariable]: '' },
      onCrash,
      note: (line) => {
        const report = parseReport(line)
        if (report === undefined) {
          log(line)
        } else {
          this.#resources.add(journal.nowMs, node.id, report, measureDiskUse(storage))
        }
      },
    })
  }

  async #advanceToNextRound(): Promise<void> {
    const round = this.#round as Round
    await this.nemesis.untilFaultless()
    await round.recover()
    await round.judge()

    // Keep a round that has a violation, because its history is the evidence.
    if (!this.#context.journal.isFine) return

    await round.close()
    this.#finishedRoundTotals = this.#computeTotals()
    this.#round = null

    await this.#startRound()
  }

  async #startRound(): Promise<void> {
    const { journal, seed, durationMs } = this.#context
    const baseRevision = await this.nemesis.ask('the keys and jobs of the last round to be deleted', () =>
      this.#resetServices(),
    )

    this.#roundNumber += 1
    journal.print(`round ${this.#roundNumber} begins at revision ${baseRevision}`)

    this.#round = new Round(
      { ...this.#context, seed: mixSeeds(seed, this.#roundNumber) },
      { nemesis: this.nemesis, clocks: this.#clocks, sockets: this.#sockets, baseRevision },
    )
    await this.#round.start()
    this.#roundEndMs = journal.nowMs + Math.min(roundMsMax, durationMs / roundsPerShortRun)
  }

  /**
   * Deletes the previous round's keys and jobs along with their histories, and makes sure that the permanent
   * job exists. Returns the revision of the empty store.
   */
  async #resetServices(): Promise<number> {
    const urls = [`unix:${this.#sockets[steadyNode - 1]}`]
    await using jobClient = new JobClient({ urls })
    await using storeClient = new StoreClient({ urls })

    for (const name of jobNames) await jobClient.delete(name)
    await jobClient.put('lasting', permanentJob)

    await storeClient.deletePrefix(rootPrefix)
    return await storeClient.compact()
  }
}

/** Returns the reason to skip a fault, or `null` to allow it. */
function vetoKillOfSteadyNode(fault: Fault): string | null {
  const killsSteadyNode = fault.kind === 'kill-all' || (killsReplica(fault) && fault.node === steadyNode)
  return killsSteadyNode ? `node ${steadyNode} runs throughout` : null
}

function addCounts<T extends Counts>(left: T, right: T): T {
  const sums: Record<string, number> = { ...left }

  for (const [name, count] of Object.entries(right)) {
    sums[name] = (sums[name] ?? 0) + count
  }
  return sums as T
}
