// Follows all nodes of a run from their first start: it records the entries, checks the invariant, and looks for bugs.

import type { HistoryRecord, Machine } from '@quorate/core'
import type { OpenNode, Service } from '@quorate/server'
import { Bugs } from './bugs.ts'
import type { AnyService, SimulateServiceOptions } from './options.ts'
import { RunFailure } from './report.ts'
import type { ServiceCluster } from './service-cluster.ts'
import { fullName, Transcript } from './transcript.ts'

/** Ends the run from within any of its processes: the event loop stops at the first unhandled error. */
const fail = (failure: RunFailure): void => void Promise.reject(failure)

/** Returns whether a command is `$settings`, which runs `onSettings`, of the machine or of a part. */
export const isSettingsCommand = (name: string): boolean => name.endsWith('$settings')

export class Observer {
  readonly transcript: Transcript
  readonly bugs: Bugs
  /** How often each kind of event has occurred. */
  readonly events: Record<string, number> = {}
  readonly #machine: Machine
  /** The machine's functions that have run, such as `timer expire`. */
  readonly #called = new Set<string>()

  constructor(
    machine: Machine,
    {
      invariant,
      expectedErrors = [],
    }: Pick<SimulateServiceOptions<AnyService>, 'invariant' | 'expectedErrors'>,
  ) {
    this.#machine = machine
    this.bugs = new Bugs(expectedErrors, fail)
    this.transcript = new Transcript({
      recorded: (record) => this.#takeRecord(record),
      diverged: (differences, index) => fail(RunFailure.diverged(differences, index)),
      reached(state, version, index) {
        const violation = version === machine.version && invariant?.(state)
        if (violation) fail(new RunFailure('The invariant fails', violation, index))
      },
    })
  }

  count(event: string): void {
    this.events[event] = (this.events[event] ?? 0) + 1
  }

  follow(node: OpenNode<Machine>, build: Service): void {
    this.transcript.follow(node.replica, build.machine.version)
    this.bugs.follow(node)
  }

  /** The last check of a run. Digests also cover what the transcript does not compare: results, timers and effects. */
  async checkNodes(cluster: ServiceCluster): Promise<void> {
    const nodes = [...cluster.services.values()]
    const agree = (find: (node: OpenNode<Machine>) => unknown): boolean => new Set(nodes.map(find)).size === 1
    await cluster.until('all nodes have applied the same entries', () =>
      agree(({ replica }) => replica.status.applied),
    )
    if (!agree(({ replica }) => replica.inspect(0).digest))
      throw RunFailure.diverged(['Their results, timers or effects differ.'])
    for (const node of nodes) this.bugs.checkProblems(node)
    // A bug that was found just now must end the run before it passes.
    await cluster.clock.advance(1_000)
  }

  /** Returns the commands, timers, effects and faults that have not run, such as `timer expire`. */
  listNeverRan(faults: readonly string[]): string[] {
    const { reducers, timers, effects } = this.#machine.functions
    const functions = Object.entries({ command: reducers, timer: timers, effect: effects }).flatMap(
      ([kind, all]) => [...all.keys()].map((name) => `${kind} ${name}`),
    )
    return [
      ...functions.filter(
        (each) => !this.#called.has(each) && (!each.includes('$') || isSettingsCommand(each)),
      ),
      ...faults.map((name) => `fault ${name}`).filter((each) => !(each in this.events)),
    ].sort()
  }

  #takeRecord(record: HistoryRecord): void {
    const { kind, outcome } = record
    // No caller counts the successes of this command, so it has only run once a change was accepted.
    if (!isSettingsCommand(record.name) || outcome.status === 'done')
      this.#called.add(`${kind} ${fullName(record)}`)
    if (kind === 'command' && outcome.status === 'failed')
      this.bugs.reportCommand(fullName(record), outcome.error)
  }
}
