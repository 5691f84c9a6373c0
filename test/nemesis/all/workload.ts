// The workload for long runs: keys, watches, locks and jobs on one cluster of `quorate serve`, while an
// operator works on it. Its history is judged and dropped in rounds, so the run can last for hours. See
// docs/internals/nemesis.md.

import { join } from 'node:path'
import { JobClient, type JobSpec, StoreClient } from '@quorate/client'
import { type ClusterNode, type Findings, Nemesis, type Workload } from '@quorate/testkit'
import { type Fault, killsReplica, mixSeeds } from '@quorate/testkit/internal/nemesis'
import { reportTo, ServiceProcess } from '../../support/service-process.ts'
import { Clocks } from '../clocks.ts'
import { jobNames } from '../jobs/jobs.ts'
import { jobs, longFaultMs } from '../jobs/workload.ts'
import { locks } from '../locks/workload.ts'
import { root } from '../store/clients.ts'
import { seedFault, store } from '../store/workload.ts'
import type { Setting, WorkloadKind } from '../workload.ts'
import { Operator } from './operator.ts'
import { parseReport, probeVariable } from './probe.ts'
import { measureFolder, Resources, steadyNode } from './resources.ts'
import { findFault, Round, type RoundFigures } from './round.ts'

export interface AllStats extends RoundFigures {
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
    .filter((each) => each !== 'short-sessions'),
  keepsEvidence: true,
  create: (setting) => new AllWorkload(setting),
}

/** A round ends with the first episode after this time. Short runs have shorter rounds. */
const roundMsMax = 180_000

/** Outlasts the rounds, so that only `keepRuns` bounds its history. It also has output, and a lock. */
const lastingJob: JobSpec = { every: '3s', command: 'date', lock: 'lasting', keepRuns: 20 }

const objection = (fault: Fault): string | null =>
  fault.kind === 'kill-all' || (killsReplica(fault) && fault.node === steadyNode)
    ? `node ${steadyNode} runs throughout`
    : null

type Counts = Readonly<Record<string, number>>

const addCounts = <Some extends Counts>(before: Counts, added: Some): Some =>
  ({
    ...before,
    ...Object.fromEntries(Object.entries(added).map(([name, count]) => [name, count + (before[name] ?? 0)])),
  }) as Some

class AllWorkload implements Workload<AllStats> {
  readonly nemesis: Nemesis<ServiceProcess>
  readonly #setting: Setting
  readonly #sockets: readonly string[]
  readonly #clocks: Clocks
  readonly #operator: Operator
  readonly #resources = new Resources()
  /** `null` between two rounds. */
  #round: Round | null = null
  #rounds = 0
  #roundEndMs = 0
  /** Sums of the rounds that have ended. */
  #stats: RoundFigures = { responded: 0, events: 0, leases: 0, grants: 0, attempts: 0 }
  #faults: Counts = {}
  #plot = ''

  constructor(setting: Setting) {
    const { cluster, journal, seed, folder } = setting
    this.#setting = setting
    this.#clocks = new Clocks(setting)
    this.#sockets = cluster.nodes.map(({ id }) => join(folder, `${id}.socket`))
    const serviceOn = (node: ClusterNode): ServiceProcess => this.#startService(node)
    this.nemesis = new Nemesis(cluster, {
      seed,
      journal,
      durable: true,
      longMs: longFaultMs,
      objection,
      serviceOn,
    })
    this.#operator = new Operator({
      nemesis: this.nemesis,
      journal,
      seed: mixSeeds(seed, 0),
      urls: this.#sockets.map((socket) => `unix:${socket}`),
      backupFile: join(folder, 'backup'),
      onBackup: (read) => this.#round?.parts.store.add(read),
    })
  }

  start(): Promise<void> {
    return this.#beginRound()
  }

  /**
   * The operator's work overlaps one episode. So its time limits are not used up by one fault after another.
   */
  async beforeEpisode(episode: number): Promise<void> {
    const { journal } = this.#setting
    await this.#operator.finish()
    const isRoundOver = journal.nowMs >= this.#roundEndMs
    if (isRoundOver) await this.#nextRound()
    if (journal.isFine) await this.#round?.beforeEpisode(episode)
    if (journal.isFine) this.#operator.begin(isRoundOver || episode === 1 ? 'all' : 'one')
  }

  async recover(): Promise<void> {
    await this.#operator.finish()
    await this.#round?.recover()
  }

  async judge(): Promise<void> {
    const { journal } = this.#setting
    await this.#operator.finish().catch((error) => journal.giveUp(error))
    await this.#round?.judge()
    const { text, isViolation } = this.#resources.judge(journal.nowMs)
    if (isViolation) journal.violations.push(`The growth of the heap of node ${steadyNode} is ${text}.`)
    this.#plot = await this.#resources.draw()
  }

  async close(): Promise<void> {
    await this.#round?.close()
  }

  findings(): Findings<AllStats> {
    const { stats, faults } = this.#sum()
    const { responded, events, leases, grants, attempts } = stats
    const work = `${responded} requests, ${events} events, ${leases} leases, ${grants} locks, ${attempts} attempts of jobs`
    return {
      stats: { ...stats, rounds: this.#rounds, heapMbPerMinute: this.#resources.heapMbPerMinute },
      summary: {
        [`Round ${this.#rounds}`]: `${work} so far. Node ${steadyNode}: ${this.#resources.latest}`,
        'Heap growth': this.#resources.judge(this.#setting.journal.nowMs).text,
      },
      faults: { ...faults, ...this.#operator.counts },
    }
  }

  evidence(): Record<string, string> {
    return {
      ...this.#round?.evidence(),
      'resources.csv': this.#resources.formatCsv(),
      'resources.svg': this.#plot,
    }
  }

  #sum(): { stats: RoundFigures; faults: Counts } {
    const { stats = {}, faults = {} } = this.#round?.findings() ?? {}
    return { stats: addCounts(stats, this.#stats), faults: addCounts(faults, this.#faults) }
  }

  #startService(node: ClusterNode): ServiceProcess {
    const { folder, journal } = this.#setting
    const storage = join(folder, `${node.id}`)
    const { preloaded, env } = seedFault(findFault(store, this.#setting), this.#clocks.of(node.id))
    const { note, onCrash } = reportTo(journal, node)
    return new ServiceProcess(node, {
      storage,
      // Some commands end within the drain before a restart, and others are aborted.
      options: [
        '--operator',
        this.#sockets[node.id - 1] as string,
        '--job-kinds',
        'command,handler',
        '--drain-timeout',
        '10',
      ],
      preloaded: [...preloaded, new URL('./probe.ts', import.meta.url)],
      env: { ...env, [probeVariable]: '' },
      onCrash,
      note: (line) => {
        const report = parseReport(line)
        if (report === undefined) note(line)
        else this.#resources.add(journal.nowMs, node.id, report, measureFolder(storage))
      },
    })
  }

  /** A round with a violation stays, because it is the evidence. */
  async #nextRound(): Promise<void> {
    const { journal } = this.#setting
    const round = this.#round as Round
    await this.nemesis.untilFaultless()
    await round.recover()
    await round.judge()
    if (!journal.isFine) return
    await round.close()
    ;({ stats: this.#stats, faults: this.#faults } = this.#sum())
    this.#round = null
    await this.#beginRound()
  }

  async #beginRound(): Promise<void> {
    const { journal, seed, durationMs } = this.#setting
    const first = await this.nemesis.ask('the keys and jobs of the last round to be deleted', () =>
      this.#clear(),
    )
    journal.print(`round ${++this.#rounds} begins at revision ${first}`)
    this.#round = new Round(
      { ...this.#setting, seed: mixSeeds(seed, this.#rounds) },
      this.nemesis,
      this.#sockets,
      first,
      this.#clocks,
    )
    await this.#round.start()
    this.#roundEndMs = journal.nowMs + Math.min(roundMsMax, durationMs / 10)
  }

  /** Deletes the keys and jobs of a round, with their histories. Returns the revision of the empty store. */
  async #clear(): Promise<number> {
    const urls = [`unix:${this.#sockets[steadyNode - 1]}`]
    await using jobs = new JobClient({ urls })
    await using store = new StoreClient({ urls })
    for (const name of jobNames) await jobs.delete(name)
    await jobs.put('lasting', lastingJob)
    await store.deletePrefix(root)
    return await store.compact()
  }
}
