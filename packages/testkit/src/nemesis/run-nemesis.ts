// One run of the nemesis: faults while clients use replicated registers, then a calm phase and the verdict. Design:
// docs/nemesis.md.

import { join } from 'node:path'
import { CorosyncCluster } from '../cluster/cluster.ts'
import type { ClusterNode } from '../cluster/node.ts'
import { type Calm, calmDown, stateOfAnyReplica, untilCurrent } from './calm.ts'
import { Clients } from './clients.ts'
import { type Fault, type FaultKind, KillBudget, killsReplica } from './faults.ts'
import {
  type FinalState,
  History,
  judge,
  type OperationCounts,
  type Recorded,
  type Standstill,
} from './history.ts'
import { instantMs, Journal } from './journal.ts'
import { Nemesis } from './nemesis.ts'
import { overallTimeoutMs } from './patience.ts'
import type { Report } from './registers.ts'
import { ReplicaProcess, ReplicaSlot } from './replica-process.ts'

export interface NemesisOptions {
  readonly seed: number
  readonly nodes: number
  /** Duration of the faulty phase in ms. Faults come in episodes, and the last episode is played to its end. */
  readonly durationMs: number
  /** A program that calls `serveReplica`. */
  readonly program: string
  /** Folder in which each replica gets a storage, or `null` for replicas without one. */
  readonly storageFolder: string | null
  readonly log: (line: string) => void
}

/** Result of `npm run nemesis` for any service. Each service adds fields of its own. */
export interface RunResult {
  /** `undecided` if the run allows no verdict, for example because the host was too busy. */
  readonly verdict: 'ok' | 'violation' | 'undecided'
  readonly violations: readonly string[]
  /** Messages about checks that a busy host has prevented. They are not violations. */
  readonly notJudged: readonly string[]
  readonly seed: number
  readonly nodes: number
  readonly durationMs: number
  /** Number of faults by kind. */
  readonly faults: Readonly<Record<string, number>>
  /**
   * Number of errors of the test cluster itself, such as a daemon that did not start. They are not violations, but a
   * fault may have had no effect.
   */
  readonly troubles: number
}

export interface NemesisResult extends RunResult {
  readonly durable: boolean
  readonly operations: OperationCounts
  readonly faults: Readonly<Partial<Record<FaultKind, number>>>
  /** Number of faults that were left out, so that a majority of the replicas always remembers what it has acked. */
  readonly leftOut: number
  readonly standstill: Standstill
  /** Time in ms until all replicas had caught up in the end, or `null` if they did not. */
  readonly convergedMs: number | null
}

export interface NemesisEvidence {
  readonly operations: readonly Recorded[]
  /** `null` if no replica returned its state. */
  readonly final: FinalState | null
  /** Contents by file name. */
  readonly logs: Readonly<Record<string, string>>
}

const tokenMs = 500
const clientsPerNode = 8
const progressEveryMs = 10_000
const limits = {
  /** With so few entries, a replica receives a snapshot after a long absence, and entries after a short one. */
  retainedEntriesMax: 300,
  /** Small batches need many messages. When a fault begins, some of them arrive and others do not. */
  batchCommandsMax: 2,
  proposalsInFlightMax: 32,
  /** With so few bytes, replicas with a storage store a snapshot every few seconds. */
  logBytesMax: 256 * 1024,
}
/**
 * Number of episodes between two checks that all replicas are up to date. Commits need only a majority. So without
 * these checks, a replica could be stuck unnoticed until a later fault happens to free it.
 */
const wholeEvery = 4
const commitTimeoutMs = 60_000

export async function runNemesis(
  options: NemesisOptions,
): Promise<{ result: NemesisResult; evidence: NemesisEvidence }> {
  await using cluster = await CorosyncCluster.start({ nodes: options.nodes, tokenMs, realtime: false })
  const run = new NemesisRun(cluster, options)
  const result = await run.play()
  await run.close()
  return { result, evidence: run.evidence() }
}

class NemesisRun {
  readonly #cluster: CorosyncCluster
  readonly #options: NemesisOptions
  readonly #nemesis: Nemesis<ReplicaSlot>
  readonly #budget: KillBudget
  readonly #journal: Journal
  #clients: Clients | undefined
  #history = new History(instantMs())
  #final: FinalState | null = null

  constructor(cluster: CorosyncCluster, options: NemesisOptions) {
    this.#cluster = cluster
    this.#journal = new Journal(options.log)
    this.#options = options
    const { nodes, seed } = options
    this.#budget = new KillBudget(nodes)
    this.#nemesis = new Nemesis(cluster, {
      seed,
      durable: this.#durable,
      serviceOn: (node) => new ReplicaSlot(() => this.#spawn(node)),
      log: (line) => this.#journal.print(line),
      objection: (fault) => this.#objection(fault),
      rest: (resting) => this.#clients?.rest(resting),
      onTrouble: (error) => this.#journal.addTrouble(error),
    })
  }

  async play(): Promise<NemesisResult> {
    const isReady = await this.#attempt(() => untilCurrent(this.#nemesis))
    if (!isReady) return this.#result(null)
    this.#journal.begin()
    this.#history = new History(this.#journal.beginMs)
    const clients = new Clients({
      nodes: this.#nodes,
      perNode: clientsPerNode,
      seed: this.#options.seed,
      history: this.#history,
      replica: (node) => (this.#nemesis.services[node - 1] as ReplicaSlot).process,
      onFailure: (error) => this.#journal.addViolation(error.message),
    })
    this.#clients = clients
    const progress = setInterval(() => this.#printProgress(), progressEveryMs)
    await this.#attempt(() => this.#playFaults())
    clearInterval(progress)
    this.#journal.print('calm: all faults end')
    // After a violation, the group may never recover.
    const calm = this.#journal.isFine ? await this.#attempt(() => calmDown(this.#nemesis, clients)) : null
    this.#journal.violations.push(...(calm?.violations ?? []))
    // If the group did not recover, the state of any replica shows which confirmed commands are lost.
    const printFailure = ({ message }: Error): null => {
      this.#journal.print(`No replica returned its state: ${message}`)
      return null
    }
    this.#final = calm?.final ?? (await stateOfAnyReplica(this.#nemesis, clients).catch(printFailure))
    return this.#result(calm)
  }

  async close(): Promise<void> {
    await this.#nemesis.close()
    // The replicas are dead, so clients that still wait for an answer stop at once.
    await this.#clients?.stop()
  }

  evidence(): NemesisEvidence {
    const logs: Record<string, string> = { 'nemesis.log': this.#journal.lines.join('\n') }
    for (const node of this.#cluster.nodes) logs[`corosync-${node.id}.log`] = node.log()
    return { operations: this.#history.operations, final: this.#final, logs }
  }

  get #durable(): boolean {
    return this.#options.storageFolder !== null
  }

  get #nodes(): number[] {
    return this.#cluster.nodes.map(({ id }) => id)
  }

  #spawn(node: ClusterNode): ReplicaProcess {
    const { program, storageFolder } = this.#options
    return new ReplicaProcess(node, {
      program,
      answerTimeoutMs: overallTimeoutMs,
      settings: {
        group: 'nemesis',
        voters: this.#nodes,
        limits,
        // Replicas on nodes with an odd id do not pack small messages together. The others do.
        ...(node.id % 2 === 1 && { packBytesMax: 0 }),
        ...(storageFolder !== null && { storagePath: join(storageFolder, `node-${node.id}`) }),
      },
      onReport: (report) => this.#receive(node.id, report),
      onCrash: (lastWords) =>
        this.#journal.addViolation(`The replica on node ${node.id} ended by itself. ${lastWords}`),
    })
  }

  /** Returns `null` if `work` fails. The journal then has the error. */
  async #attempt<T>(work: () => Promise<T>): Promise<T | null> {
    try {
      return await work()
    } catch (error) {
      this.#journal.giveUp(error as Error)
      return null
    }
  }

  #playFaults(): Promise<void> {
    return this.#nemesis.play(this.#options.durationMs, async (episode) => {
      await this.#untilCommit()
      if (episode % wholeEvery === 0 && this.#journal.isFine) {
        await this.#nemesis.untilFaultless()
        await untilCurrent(this.#nemesis)
      }
      return this.#journal.isFine
    })
  }

  /** Waits for a commit, because faults show more bugs in a group that works. */
  async #untilCommit(): Promise<void> {
    const calmSince = instantMs()
    await this.#nemesis.untilDone({
      what: 'a commit before the next episode',
      timeoutMs: commitTimeoutMs,
      look: () => (this.#history.lastCommitAt > calmSince || !this.#journal.isFine ? true : undefined),
      seen: () => this.#journal.lines.slice(-30).join('\n'),
    })
  }

  #objection(fault: Fault): string | null {
    if (this.#durable || !killsReplica(fault) || this.#budget.spend(fault.node)) return null
    return `node ${this.#budget.blank.join(' and node ')} must catch up first`
  }

  #result(calm: Calm | null): NemesisResult {
    const { seed, nodes, durationMs } = this.#options
    const judged = this.#final && judge(this.#history.operations, this.#final)
    const violations = [...this.#journal.violations, ...(judged ?? [])]
    return {
      seed,
      nodes,
      durationMs,
      violations,
      durable: this.#durable,
      notJudged: this.#journal.notJudged,
      verdict: violations.length > 0 ? 'violation' : judged === null ? 'undecided' : 'ok',
      operations: this.#history.counts,
      faults: this.#nemesis.counts,
      leftOut: this.#nemesis.leftOut,
      troubles: this.#journal.troubles,
      standstill: this.#history.standstill(this.#final?.atMs ?? instantMs()),
      convergedMs: calm?.convergedMs ?? null,
    }
  }

  #receive(node: number, { event, text }: Report): void {
    this.#journal.note(`node ${node}: ${event} ${text}`)
    if (event === 'current' && !this.#isForgetting(node)) this.#budget.restored(node)
    if (event === 'diverged') this.#journal.addViolation(`The replica on node ${node} has diverged: ${text}`)
    if (event === 'stopped')
      this.#journal.addViolation((JSON.parse(text) as { readonly error: Error }).error.message)
  }

  /** True while a fault keeps the replica dead. Reports that arrive during this time are from before the fault. */
  #isForgetting(node: number): boolean {
    return this.#nemesis.faults.some((fault) => killsReplica(fault) && fault.node === node)
  }

  #printProgress(): void {
    const { ok, failed, unknown } = this.#history.counts
    const { lastsMs } = this.#history.standstill(instantMs())
    this.#journal.print(
      `${ok} operations ok, ${failed} failed, ${unknown} open or unknown; ` +
        `longest time without a success: ${(lastsMs / 1000).toFixed(1)} s`,
    )
  }
}
