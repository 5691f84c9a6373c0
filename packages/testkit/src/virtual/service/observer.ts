// Watches every node of a simulation run from the moment it starts. The observer records log entries and
// effect attempts for the failure report, checks the user's invariant, and looks out for bugs.

import type { EffectOutcome, HistoryEntry, HistoryRecord, Machine, Replica } from '@quorate/core'
import type { OpenNode, Service } from '@quorate/server'
import { describeAttempt, type EffectAttempt, RunFailure } from '../../report/report.ts'
import { fullName, Transcript } from '../../report/transcript.ts'
import { Coverage } from '../../simulate/coverage.ts'
import { type EffectResults, mergeEffectResults } from '../../simulate/effect-results.ts'
import { BugDetector } from './bugs.ts'
import type { AnyService, SimulateServiceOptions } from './options.ts'
import type { ReadCoverage } from './read-coverage.ts'
import type { ServiceCluster } from './service-cluster.ts'

type ObserverOptions = Pick<SimulateServiceOptions<AnyService>, 'invariant' | 'expectedErrors'>

/** Width of the column in the report's timeline that says who acted. */

/** Time for a bug that was found at the last moment to fail the run before it passes. */
const lateFailureGraceMs = 1_000

export class Observer {
  readonly transcript: Transcript
  readonly bugs: BugDetector

  /** How often each kind of event has occurred. */
  readonly events: Record<string, number> = {}

  /** How the attempts have ended since the upgrade, if there was one. */
  effects: EffectResults = {}

  readonly attempts: EffectAttempt[] = []
  readonly #machine: Machine
  readonly #invariant: ObserverOptions['invariant']
  readonly #coverage: Coverage
  readonly #reads: ReadCoverage<Service>

  constructor(
    machine: Machine,
    reads: ReadCoverage<Service>,
    { invariant, expectedErrors = [] }: ObserverOptions,
  ) {
    this.#machine = machine
    this.#invariant = invariant
    this.#coverage = new Coverage(machine)
    this.#reads = reads

    this.bugs = new BugDetector(expectedErrors, failRun)
    this.transcript = new Transcript({
      nowMs: () => performance.now(),
      recorded: (record) => this.#handleRecord(record),
      diverged: (differences, index) => failRun(RunFailure.diverged(differences, index)),
    })
  }

  count(event: string): void {
    this.events[event] = (this.events[event] ?? 0) + 1
  }

  /** Starts watching a node that has just started with the given build of the service. */
  follow(node: OpenNode<Machine>, build: Service): void {
    this.#followEntries(node.replica, build.machine.version)
    this.#followAttempts(node.replica)
    node.replica.on('effect-failed', ({ name, error }) => this.#recordAttempt(name, error))
    this.bugs.follow(node)
  }

  /**
   * Runs the final check that all nodes agree. It compares their digests, which also cover the things that
   * the transcript does not: results, timers and effects.
   */
  async checkNodes(cluster: ServiceCluster): Promise<void> {
    const nodes = [...cluster.services.values()]
    await cluster.until('all nodes have applied the same entries', () =>
      areAllEqual(nodes.map(({ replica }) => replica.status.applied)),
    )

    const digests = nodes.map(({ replica }) => replica.admin.inspect(0).digest)
    if (!areAllEqual(digests)) throw RunFailure.diverged(['Their results, timers or effects differ.'])

    for (const node of nodes) this.bugs.checkTimeline(node)
    await cluster.clock.advance(lateFailureGraceMs)
  }

  /** Returns a label, such as `timer expire`, for each function and fault that never ran. */
  listNeverRan(faults: readonly string[]): string[] {
    const unplayed = faults.map((name) => `fault ${name}`).filter((label) => !(label in this.events))
    return [...this.#coverage.listNeverRan(), ...this.#reads.listNeverRan(), ...unplayed].sort()
  }

  /**
   * Adds each entry to the transcript and checks its state. A replica may not expose that state until the
   * group has switched to the version of the replica's build, so earlier entries are recorded without it.
   */
  #followEntries(replica: Replica, buildVersion: number): void {
    const { nodeid } = replica.status.self
    // The preceding entry, or `null` if we missed it or could not read its state.
    let previous: HistoryEntry | null = null

    replica.history.follow(({ entries, missed, restarted }) => {
      if (restarted || missed > 0) previous = null

      for (const entry of entries) {
        this.transcript.add(nodeid, entry, previous && [previous.state, entry.state])

        // The switch may have happened anywhere in this batch, so only its last entry is known to be safe.
        const isReadable = previous !== null || (replica.version === buildVersion && entry === entries.at(-1))
        if (!isReadable) continue

        if (buildVersion === this.#machine.version) this.#checkInvariant(entry)
        previous = entry
      }
    })
  }

  #checkInvariant(entry: HistoryEntry): void {
    const violation = this.#invariant?.(entry.state)
    if (violation) failRun(new RunFailure('The invariant fails', violation, entry.index))
  }

  /**
   * Assigning an effect to a node leaves no record in the history. To notice it anyway, we use the selector
   * of a subscription as a hook, since it runs whenever entries have been applied.
   */
  #followAttempts(replica: Replica): void {
    const { nodeid } = replica.status.self
    let knownIds = new Set<string>()
    const onApplied = (): void => {
      knownIds = this.#recordNewAttempts(replica, nodeid, knownIds)
    }

    for (let version: Replica | undefined = replica; version !== undefined; version = version.previous) {
      version.subscribe(onApplied, () => {})
    }
  }

  /** Records the node's attempts that are not in `knownIds`. Returns the ids of all its current attempts. */
  #recordNewAttempts(replica: Replica, nodeid: number, knownIds: ReadonlySet<string>): Set<string> {
    const currentIds = new Set<string>()

    for (const effect of replica.admin.effects()) {
      if (effect.nodeid !== nodeid) continue

      const id = `${effect.attempt} ${effect.key}`
      currentIds.add(id)

      // A replica that is catching up replays assignments that were meant for its node's earlier processes.
      if (knownIds.has(id) || !replica.hasQuorum) continue

      this.attempts.push(describeAttempt(effect, nodeid, performance.now()))
    }

    return currentIds
  }

  #handleRecord(record: HistoryRecord): void {
    this.#coverage.record(record)

    const { kind, outcome } = record
    if (kind === 'command' && outcome.status === 'failed') {
      this.bugs.reportFailedCommand(fullName(record), outcome.error)
    }

    // The attempts before an upgrade tested the handlers of the previous version.
    if (kind === 'upgrade') this.effects = {}

    if (kind === 'effect') {
      const [, { status }] = record.input as [unknown, EffectOutcome]
      if (status === 'done') this.#recordAttempt(fullName(record), null)
      if (status === 'timed-out') this.#recordAttempt(fullName(record), 'It timed out')
    }
  }

  /** @param error `null` if the attempt succeeded */
  #recordAttempt(name: string, error: string | null): void {
    this.effects = mergeEffectResults(this.effects, { [name]: { hasSucceeded: error === null, error } })
  }
}

/** Fails the run from within any process, because the event loop stops at the first unhandled rejection. */
function failRun(failure: RunFailure): void {
  void Promise.reject(failure)
}

function areAllEqual(values: readonly unknown[]): boolean {
  return new Set(values).size === 1
}
