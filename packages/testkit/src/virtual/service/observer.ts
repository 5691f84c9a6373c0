// Follows all nodes of a run from their first start: it records the entries, checks the invariant, and looks
// for bugs.

import type { HistoryEntry, HistoryRecord, Machine, Replica } from '@quorate/core'
import type { OpenNode, Service } from '@quorate/server'
import { type EffectAttempt, RunFailure } from '../../report/report.ts'
import { formatValue } from '../../report/state-changes.ts'
import { fullName, Transcript } from '../../report/transcript.ts'
import { Coverage } from '../../simulate/coverage.ts'
import { Bugs } from './bugs.ts'
import type { AnyService, SimulateServiceOptions } from './options.ts'
import type { ServiceCluster } from './service-cluster.ts'

/** Ends the run from within any of its processes: the event loop stops at the first unhandled error. */
const fail = (failure: RunFailure): void => void Promise.reject(failure)

export class Observer {
  readonly transcript: Transcript
  readonly bugs: Bugs
  /** How often each kind of event has occurred. */
  readonly events: Record<string, number> = {}
  readonly attempts: EffectAttempt[] = []
  readonly #machine: Machine
  readonly #invariant: SimulateServiceOptions<AnyService>['invariant']
  readonly #coverage: Coverage

  constructor(
    machine: Machine,
    {
      invariant,
      expectedErrors = [],
    }: Pick<SimulateServiceOptions<AnyService>, 'invariant' | 'expectedErrors'>,
  ) {
    this.#machine = machine
    this.#coverage = new Coverage(machine)
    this.bugs = new Bugs(expectedErrors, fail)
    this.#invariant = invariant
    this.transcript = new Transcript({
      nowMs: () => performance.now(),
      recorded: (record) => this.#takeRecord(record),
      diverged: (differences, index) => fail(RunFailure.diverged(differences, index)),
    })
  }

  count(event: string): void {
    this.events[event] = (this.events[event] ?? 0) + 1
  }

  follow(node: OpenNode<Machine>, build: Service): void {
    this.#followEntries(node.replica, build.machine.version)
    this.#followAttempts(node.replica)
    this.bugs.follow(node)
  }

  /**
   * @param version that of the replica's build. Until the group runs it, the replica may not show the state
   */
  #followEntries(replica: Replica, version: number): void {
    const { nodeid } = replica.status.self
    /** The last entry; `null` if the group ran an older version. */
    let last: HistoryEntry | null = null
    replica.history.follow(({ entries, missed, restarted }) => {
      if (restarted || missed > 0) last = null
      for (const entry of entries) {
        this.transcript.add(nodeid, entry, last && [last.state, entry.state])
        // The switch may have come anywhere within this batch.
        if (last === null && (replica.version !== version || entry !== entries.at(-1))) continue
        const violation = version === this.#machine.version && this.#invariant?.(entry.state)
        if (violation) fail(new RunFailure('The invariant fails', violation, entry.index))
        last = entry
      }
    })
  }

  /**
   * An assignment leaves no record in the history. But a subscription's selector runs whenever entries were
   * applied.
   */
  #followAttempts(replica: Replica): void {
    const { nodeid: own } = replica.status.self
    let running = new Set<string>()
    const look = (): void => {
      const before = running
      running = new Set()
      for (const effect of replica.admin.effects()) {
        const { key, attempt, nodeid, lastError } = effect
        const id = `${attempt} ${key}`
        if (nodeid !== own) continue
        running.add(id)
        // A replica that catches up passes the assignments of its node's earlier processes.
        if (before.has(id) || !replica.hasQuorum) continue
        const call = `${effect.call.name}(${formatValue(effect.call.input)})`
        const text = `${`node ${own}`.padEnd(9)} performs ${call}, attempt ${attempt}${lastError ? `, after: ${lastError}` : ''}`
        this.attempts.push({ atMs: performance.now(), text, key, attempt })
      }
    }
    for (let version: Replica | undefined = replica; version !== undefined; version = version.previous) {
      version.subscribe(look, () => {})
    }
  }

  /**
   * The last check of a run. Digests also cover what the transcript does not compare: results, timers and
   * effects.
   */
  async checkNodes(cluster: ServiceCluster): Promise<void> {
    const nodes = [...cluster.services.values()]
    const agree = (find: (node: OpenNode<Machine>) => unknown): boolean => new Set(nodes.map(find)).size === 1
    await cluster.until('all nodes have applied the same entries', () =>
      agree(({ replica }) => replica.status.applied),
    )
    if (!agree(({ replica }) => replica.admin.inspect(0).digest)) {
      throw RunFailure.diverged(['Their results, timers or effects differ.'])
    }
    for (const node of nodes) this.bugs.checkProblems(node)
    // A bug that was found just now must end the run before it passes.
    await cluster.clock.advance(1_000)
  }

  /** Returns the functions and faults that have not run, such as `timer expire`. */
  listNeverRan(faults: readonly string[]): string[] {
    const unplayed = faults.map((name) => `fault ${name}`).filter((label) => !(label in this.events))
    return [...this.#coverage.listNeverRan(), ...unplayed].sort()
  }

  #takeRecord(record: HistoryRecord): void {
    const { kind, outcome } = record
    this.#coverage.record(record)
    if (kind === 'command' && outcome.status === 'failed') {
      this.bugs.reportCommand(fullName(record), outcome.error)
    }
  }
}
