// The workload that tests the framework itself, without a service on top. Each node runs a bare replica of a
// map of registers, which clients read, write and compare-and-set. See docs/internals/fault-testing.md.

import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type ClusterNode, type Findings, Nemesis, type Workload } from '@quorate/testkit'
import {
  type Fault,
  instantMs,
  KillBudget,
  killsReplica,
  overallTimeoutMs,
  ReplicaProcess,
  ReplicaSlot,
  type Report,
} from '@quorate/testkit/internal/nemesis'
import { formatDuration, formatRoughDuration } from '@quorate/util'
import { seededFaultNames } from '../../../packages/core/seeded-faults/catalogue.ts'
import { faultVariable } from '../../../packages/core/seeded-faults/faulty-copy.ts'
import { Clocks } from '../clocks.ts'
import { formatHistory, type WorkloadContext, type WorkloadKind } from '../workload.ts'
import { type Convergence, converge, salvageState, untilCurrent } from './calm.ts'
import { Clients } from './clients.ts'
import {
  checkHistory,
  type FinalState,
  History,
  type OperationCounts,
  type Recorded,
  type Stall,
} from './history.ts'
import { VoterChanges } from './voter-changes.ts'

export interface RegisterStats {
  readonly durable: boolean
  readonly operations: OperationCounts

  /** Number of confirmed changes of the voters. */
  readonly voterChanges: number

  readonly longestStall: Stall

  /** Time that the replicas took to catch up after the last fault, or `null` if they never did. */
  readonly convergedMs: number | null
}

export const registers: WorkloadKind = {
  cluster: { tokenMs: 500 },
  seededFaults: seededFaultNames,
  create: (context) => new RegisterWorkload(context),
}

export const finalStateFile = 'final-state.json'

/** @param finalState `null` if no replica returned its state */
export function formatEvidence(
  operations: readonly Recorded[],
  finalState: FinalState | null,
): Record<string, string> {
  const files = formatHistory(operations)
  if (finalState !== null) files[finalStateFile] = JSON.stringify(finalState)
  return files
}

const replicaEntryPoint = fileURLToPath(new URL('../../support/programs/replica.ts', import.meta.url))
const clientsPerNode = 8

const limits = {
  // A short log makes a replica catch up from a snapshot after a long absence, and from entries otherwise.
  retainedEntriesMax: 300,

  // Small batches need many messages, so that some arrive and others do not when a fault starts.
  batchCommandsMax: 2,
  proposalsInFlightMax: 32,

  // This makes a replica with a disk save a snapshot every few seconds.
  logBytesMax: 256 * 1024,
}

/**
 * How often we check that all replicas are up to date. Commits need only a majority, so a stuck replica could
 * otherwise go unnoticed until a later fault happens to free it.
 */
const episodesPerCatchUpCheck = 4

class RegisterWorkload implements Workload<RegisterStats> {
  readonly nemesis: Nemesis<ReplicaSlot>

  readonly #context: WorkloadContext
  readonly #clocks: Clocks
  readonly #killBudget: KillBudget
  #history = new History(instantMs())

  /** `undefined` until `start` has succeeded. */
  #clients: Clients | undefined

  /** Set by `start`, but only with `--change-voters`. */
  #voterChanges: VoterChanges | undefined

  /** `null` until `recover` has succeeded. */
  #convergence: Convergence | null = null

  /** Set by `judge`, unless no replica returns its state. */
  #finalState: FinalState | null = null

  constructor(context: WorkloadContext) {
    const { cluster, journal, seed, hasStorage, seededFault } = context
    this.#context = context
    this.#clocks = new Clocks(context)
    this.#killBudget = new KillBudget(cluster.nodes.length)

    // The replica processes inherit this variable.
    if (seededFault !== undefined) process.env[faultVariable] = seededFault

    this.nemesis = new Nemesis(cluster, {
      seed,
      journal,
      durable: hasStorage,
      serviceOn: (node) => new ReplicaSlot(() => this.#spawnReplica(node)),
      objection: (fault) => this.#chargeKillBudget(fault),
      rest: (nodes) => this.#clients?.setIdleNodes(nodes),
    })
  }

  async start(): Promise<void> {
    const { changesVoters, seed, journal } = this.#context
    await untilCurrent(this.nemesis)

    // Start a new history, so that the replicas' startup does not count as a stall.
    this.#history = new History(instantMs())
    this.#clients = new Clients({
      nodes: this.#nodeids,
      perNode: clientsPerNode,
      seed,
      history: this.#history,
      replica: (node) => (this.nemesis.services[node - 1] as ReplicaSlot).process,
      onFailure: (error) => journal.addViolation(error.message),
    })

    if (changesVoters) this.#voterChanges = new VoterChanges(this.nemesis.services, seed, journal)
  }

  async beforeEpisode(episode: number): Promise<void> {
    const waitingSince = instantMs()
    await this.nemesis.untilWorking(
      'a commit before the next episode',
      () => this.#history.lastCommitAt > waitingSince,
    )

    if (episode % episodesPerCatchUpCheck === 0 && this.#context.journal.isFine) {
      await this.nemesis.untilFaultless()
      await untilCurrent(this.nemesis)
    }
  }

  async recover(): Promise<void> {
    const { violations, notJudged } = this.#context.journal

    await this.#voterChanges?.stop()
    if (this.#voterChanges?.confirmed === 0) notJudged.push('No change of the voters was confirmed.')

    this.#convergence = await converge(this.nemesis, this.#clients as Clients)
    violations.push(...this.#convergence.violations)
  }

  async judge(): Promise<void> {
    if (this.#clients === undefined) return
    const { violations, notJudged } = this.#context.journal

    try {
      // Even if the group did not recover, the state of any replica shows which confirmed commands are lost.
      this.#finalState = this.#convergence?.finalState ?? (await salvageState(this.nemesis, this.#clients))
    } catch (error) {
      notJudged.push(`No replica returned its state: ${(error as Error).message}`)
      return
    }

    violations.push(...checkHistory(this.#history.operations, this.#finalState))
  }

  async close(): Promise<void> {
    await this.#voterChanges?.stop()
    await this.#clients?.stop()
  }

  findings(): Findings<RegisterStats> {
    const stats = {
      durable: this.#context.hasStorage,
      operations: this.#history.counts,
      voterChanges: this.#voterChanges?.confirmed ?? 0,
      longestStall: this.#history.longestStall(this.#finalState?.atMs ?? instantMs()),
      convergedMs: this.#convergence?.convergedMs ?? null,
    }
    return { stats, summary: this.#summarize(stats) }
  }

  evidence(): Record<string, string> {
    return formatEvidence(this.#history.operations, this.#finalState)
  }

  get #nodeids(): number[] {
    return this.#context.cluster.nodes.map(({ id }) => id)
  }

  #summarize({ operations, voterChanges, longestStall, convergedMs }: RegisterStats): Record<string, string> {
    const summary: Record<string, string> = {
      Operations: `${operations.ok} ok, ${operations.failed} failed, ${operations.unknown} unknown`,
    }

    if (this.#voterChanges) {
      summary['Voters'] = `${voterChanges} changes, ${this.#voterChanges.failed} rejected or unknown`
    }

    summary['Longest pause'] = this.#describeStall(longestStall)
    summary['Converged'] =
      convergedMs === null ? 'never' : `${formatRoughDuration(convergedMs)} after the last fault`
    return summary
  }

  #describeStall({ beginMs, lastsMs }: Stall): string {
    // Match the timestamps in the journal, which starts earlier than the history.
    const journalTimeMs = this.#history.startMs + beginMs - this.#context.journal.beginMs
    return `${formatDuration(lastsMs)} without a response, from ${formatDuration(journalTimeMs)} on`
  }

  #spawnReplica(node: ClusterNode): ReplicaProcess {
    const { hasStorage, folder, journal } = this.#context

    // Only replicas on even-numbered nodes pack small messages together.
    const packing = node.id % 2 === 1 ? { packBytesMax: 0 } : {}
    const storage = hasStorage ? { storagePath: join(folder, `node-${node.id}`) } : {}

    return new ReplicaProcess(node, {
      program: replicaEntryPoint,
      env: this.#clocks.forNode(node.id).options.env,
      responseTimeoutMs: overallTimeoutMs,
      settings: { group: 'nemesis', voters: this.#nodeids, limits, ...packing, ...storage },
      onReport: (report) => this.#handleReport(node.id, report),
      onCrash: (output) =>
        journal.addViolation(`The replica on node ${node.id} exited unexpectedly. ${output}`),
    })
  }

  /**
   * A replica without a disk loses its state when it is killed, and no protocol survives that on a majority.
   * Counts such a kill against the budget, and returns the reason to skip it if the budget is exhausted.
   */
  #chargeKillBudget(fault: Fault): string | null {
    if (this.#context.hasStorage || !killsReplica(fault)) return null

    const isAllowed = this.#killBudget.spend(fault.node)
    return isAllowed ? null : `node ${this.#killBudget.blank.join(' and node ')} must catch up first`
  }

  #handleReport(node: number, { event, text }: Report): void {
    const { journal } = this.#context
    journal.note(`node ${node}: ${event} ${text}`)

    if (event === 'current') {
      // A report that arrives while a fault keeps the replica dead was sent before the kill.
      if (!this.#isKilledByFault(node)) this.#killBudget.restored(node)
    } else if (event === 'diverged') {
      journal.addViolation(`The replica on node ${node} has diverged: ${text}`)
    } else if (event === 'stopped') {
      const { error } = JSON.parse(text) as { readonly error: Error }
      journal.addViolation(error.message)
    }
  }

  #isKilledByFault(node: number): boolean {
    return this.nemesis.faults.some((fault) => killsReplica(fault) && fault.node === node)
  }
}
