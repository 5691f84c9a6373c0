// The workload of the framework itself: clients use replicated registers through the replica of their node.
// See docs/internals/nemesis.md.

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
import { seededFaultNames } from '../../../packages/core/seeded-faults/catalogue.ts'
import { faultVariable } from '../../../packages/core/seeded-faults/faulty-copy.ts'
import { Clocks } from '../clocks.ts'
import { formatHistory, type Setting, type WorkloadKind } from '../workload.ts'
import { type Calm, calmDown, stateOfAnyReplica, untilCurrent } from './calm.ts'
import { Clients } from './clients.ts'
import {
  type FinalState,
  History,
  judge,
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
  /** Time in ms until all replicas had caught up in the end, or `null` if they did not. */
  readonly convergedMs: number | null
}

export const registers: WorkloadKind = {
  cluster: { tokenMs: 500 },
  seededFaults: seededFaultNames,
  create: (setting) => new RegisterWorkload(setting),
}

export const finalStateFile = 'final-state.json'

/** @param final `null` if no replica returned its state */
export const formatEvidence = (
  operations: readonly Recorded[],
  final: FinalState | null,
): Record<string, string> => ({
  ...formatHistory(operations),
  ...(final !== null && { [finalStateFile]: JSON.stringify(final) }),
})

const program = fileURLToPath(new URL('../../support/programs/replica.ts', import.meta.url))
const clientsPerNode = 8
const limits = {
  /**
   * With so few entries, a replica receives a snapshot after a long absence, and entries after a short one.
   */
  retainedEntriesMax: 300,
  /** Small batches need many messages. When a fault begins, some of them arrive and others do not. */
  batchCommandsMax: 2,
  proposalsInFlightMax: 32,
  /** With so few bytes, replicas with a storage store a snapshot every few seconds. */
  logBytesMax: 256 * 1024,
}
/**
 * Number of episodes between two checks that all replicas are up to date. Commits need only a majority. So
 * without these checks, a replica could be stuck unnoticed until a later fault happens to free it.
 */
const wholeEvery = 4

const inSeconds = (ms: number): string => `${(ms / 1000).toFixed(2)} s`

class RegisterWorkload implements Workload<RegisterStats> {
  readonly nemesis: Nemesis<ReplicaSlot>
  readonly #setting: Setting
  readonly #clocks: Clocks
  readonly #budget: KillBudget
  #clients: Clients | undefined
  #changes: VoterChanges | undefined
  #history = new History(instantMs())
  #calm: Calm | null = null
  #final: FinalState | null = null

  constructor(setting: Setting) {
    const { cluster, journal, seed, hasStorage, seededFault } = setting
    this.#setting = setting
    this.#clocks = new Clocks(setting)
    this.#budget = new KillBudget(cluster.nodes.length)
    // The replicas' processes inherit this variable.
    if (seededFault !== undefined) process.env[faultVariable] = seededFault
    this.nemesis = new Nemesis(cluster, {
      seed,
      journal,
      durable: hasStorage,
      serviceOn: (node) => new ReplicaSlot(() => this.#spawn(node)),
      objection: (fault) => this.#objection(fault),
      rest: (resting) => this.#clients?.rest(resting),
    })
  }

  async start(): Promise<void> {
    await untilCurrent(this.nemesis)
    this.#history = new History(instantMs())
    this.#clients = new Clients({
      nodes: this.#nodes,
      perNode: clientsPerNode,
      seed: this.#setting.seed,
      history: this.#history,
      replica: (node) => (this.nemesis.services[node - 1] as ReplicaSlot).process,
      onFailure: (error) => this.#setting.journal.addViolation(error.message),
    })
    const { changesVoters, seed, journal } = this.#setting
    if (changesVoters) this.#changes = new VoterChanges(this.nemesis.services, seed, journal)
  }

  async beforeEpisode(episode: number): Promise<void> {
    const calmSince = instantMs()
    await this.nemesis.untilWorking(
      'a commit before the next episode',
      () => this.#history.lastCommitAt > calmSince,
    )
    if (episode % wholeEvery !== 0 || !this.#setting.journal.isFine) return
    await this.nemesis.untilFaultless()
    await untilCurrent(this.nemesis)
  }

  async recover(): Promise<void> {
    await this.#changes?.stop()
    if (this.#changes?.done === 0) {
      this.#setting.journal.notJudged.push('No change of the voters was confirmed.')
    }
    this.#calm = await calmDown(this.nemesis, this.#clients as Clients)
    this.#setting.journal.violations.push(...this.#calm.violations)
  }

  async judge(): Promise<void> {
    if (this.#clients === undefined) return
    const { violations, notJudged } = this.#setting.journal
    const noteFailure = ({ message }: Error): null => {
      notJudged.push(`No replica returned its state: ${message}`)
      return null
    }
    // If the group did not recover, the state of any replica shows which confirmed commands are lost.
    this.#final =
      this.#calm?.final ?? (await stateOfAnyReplica(this.nemesis, this.#clients).catch(noteFailure))
    if (this.#final !== null) violations.push(...judge(this.#history.operations, this.#final))
  }

  async close(): Promise<void> {
    await this.#changes?.stop()
    await this.#clients?.stop()
  }

  findings(): Findings<RegisterStats> {
    const operations = this.#history.counts
    const longestStall = this.#history.longestStall(this.#final?.atMs ?? instantMs())
    const voterChanges = this.#changes?.done ?? 0
    const convergedMs = this.#calm?.convergedMs ?? null
    // The times of the journal begin earlier than the history.
    const fromMs = this.#history.beginMs + longestStall.beginMs - this.#setting.journal.beginMs
    return {
      stats: { durable: this.#setting.hasStorage, operations, voterChanges, longestStall, convergedMs },
      summary: {
        Operations: `${operations.ok} ok, ${operations.failed} failed, ${operations.unknown} unknown`,
        ...(this.#changes && {
          Voters: `${voterChanges} changes, ${this.#changes.failed} refused or unknown`,
        }),
        'Longest pause': `${inSeconds(longestStall.lastsMs)} without an answer, from ${inSeconds(fromMs)} on`,
        Converged: convergedMs === null ? 'never' : `${inSeconds(convergedMs)} after the last fault`,
      },
    }
  }

  evidence(): Record<string, string> {
    return formatEvidence(this.#history.operations, this.#final)
  }

  get #nodes(): number[] {
    return this.#setting.cluster.nodes.map(({ id }) => id)
  }

  #spawn(node: ClusterNode): ReplicaProcess {
    const { hasStorage, folder } = this.#setting
    return new ReplicaProcess(node, {
      program,
      env: this.#clocks.of(node.id).options.env,
      responseTimeoutMs: overallTimeoutMs,
      settings: {
        group: 'nemesis',
        voters: this.#nodes,
        limits,
        // Replicas on nodes with an odd id do not pack small messages together. The others do.
        ...(node.id % 2 === 1 && { packBytesMax: 0 }),
        ...(hasStorage && { storagePath: join(folder, `node-${node.id}`) }),
      },
      onReport: (report) => this.#receive(node.id, report),
      onCrash: (lastWords) =>
        this.#setting.journal.addViolation(`The replica on node ${node.id} ended by itself. ${lastWords}`),
    })
  }

  #objection(fault: Fault): string | null {
    if (this.#setting.hasStorage || !killsReplica(fault) || this.#budget.spend(fault.node)) return null
    return `node ${this.#budget.blank.join(' and node ')} must catch up first`
  }

  #receive(node: number, { event, text }: Report): void {
    this.#setting.journal.note(`node ${node}: ${event} ${text}`)
    if (event === 'current' && !this.#isForgetting(node)) this.#budget.restored(node)
    if (event === 'diverged') {
      this.#setting.journal.addViolation(`The replica on node ${node} has diverged: ${text}`)
    }
    if (event === 'stopped') {
      this.#setting.journal.addViolation((JSON.parse(text) as { readonly error: Error }).error.message)
    }
  }

  /**
   * True while a fault keeps the replica dead. Reports that arrive during this time are from before the
   * fault.
   */
  #isForgetting(node: number): boolean {
    return this.nemesis.faults.some((fault) => killsReplica(fault) && fault.node === node)
  }
}
