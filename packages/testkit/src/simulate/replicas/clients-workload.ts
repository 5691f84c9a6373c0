// The workload for a user's machine. Whenever a node's clients get a turn, it calls the user's `client`
// function, which decides what to submit and read. The responses are checked in client-history.ts, and the
// user's invariants in client-versions.ts.

import {
  History,
  HistoryLog,
  type Index,
  type Machine,
  MachineView,
  type ReplicatedState,
  reasonOf,
} from '@quorate/core/internal/simulation'
import type { Transcript } from '../../report/transcript.ts'
import type { CommandCounts } from '../command-counts.ts'
import { Coverage } from '../coverage.ts'
import { Random } from '../world/random.ts'
import { BackgroundWork, settleStepsMax } from './background-work.ts'
import { throwBadOption } from './bad-option.ts'
import { ClientHistory, type OnResponse, type Requester } from './client-history.ts'
import { ClientVersions } from './client-versions.ts'
import type {
  AnyClientOptions,
  AnyCommands,
  AnyHandlers,
  SimulatedClient,
  SimulatedModel,
  SimulatedResponse,
} from './clients.ts'
import type { Group, Workload } from './group.ts'
import { type AppliedEntry, ObservedState } from './observed-state.ts'
import type { Replica } from './replica.ts'
import { Violation } from './violation.ts'

type AnyClient = SimulatedClient<unknown, AnyCommands>
type AnyResponse<Value> = SimulatedResponse<Value, unknown, AnyCommands>

/** Calls the `andThen` handlers of a response that has arrived. */
type Continuation = (replica: Replica, random: Random) => void

/**
 * In the faulty phase, an upgrade waits for this many commands, so that `migrate` sees more than the initial
 * state.
 */
const commandsBeforeUpgrade = 10

/** In the calm phase, each replica's clients get this many turns after the switch to the newest version. */
const turnsAfterUpgradeMax = 20

export class ClientsWorkload implements Workload {
  readonly guard = true
  readonly coverage: Coverage

  /** `null` unless the options have `perform` or `check`. */
  readonly background: BackgroundWork | null

  readonly #group: Group
  readonly #model: SimulatedModel | undefined
  readonly #check: AnyClientOptions['check']
  readonly #versions: ClientVersions
  readonly #clientHistory: ClientHistory
  readonly #transcript: Transcript | undefined
  readonly #continuationsByNode = new Map<number, Continuation[]>()

  /** The highest index that any replica has applied. */
  #highestIndex: Index = 0

  /** Number of builds that had been replaced when the clients last acted in the calm phase. */
  #seenReplacements = 0

  #turnsAfterUpgrade = 0

  /** @param transcript if provided, receives the entries that the replicas apply */
  constructor(group: Group, options: AnyClientOptions, transcript?: Transcript) {
    this.coverage = new Coverage(group.builds.newest)
    this.#group = group
    this.#model = options.model
    this.#check = options.check
    this.#versions = new ClientVersions(group, options)
    this.#clientHistory = new ClientHistory(group)
    this.#transcript = transcript

    const hasBackgroundWork = options.perform !== undefined || options.check !== undefined
    this.background = hasBackgroundWork ? this.#createBackgroundWork(options.perform as AnyHandlers) : null

    options.beforeRun?.()
  }

  get afterRecoveryStepsMax(): number {
    return this.background === null ? 0 : settleStepsMax
  }

  get counts(): CommandCounts {
    return this.#clientHistory.counts
  }

  createState(machine: Machine, nodeid: number): ReplicatedState {
    // Each entry is read as soon as it is applied, so the machine's history can be short.
    const limits = { entriesMax: 2, bytesMax: Number.POSITIVE_INFINITY }
    const log = new HistoryLog(limits, machine.functions.hasParts)
    const machineHistory = new History(log, new MachineView(machine))

    const onApplied = (entry: AppliedEntry): void => {
      const isFirstToApply = entry.index > this.#highestIndex
      // The first entry's states are not comparable, because each build has its own initial state.
      const states = entry.index > 1 ? entry.states : null

      for (const logged of machineHistory.since(entry.index - 1)) {
        this.#transcript?.add(nodeid, logged, states)
        if (isFirstToApply) {
          for (const record of logged.records) this.coverage.record(record)
        }
      }

      this.#clientHistory.onApplied(nodeid, entry)
      if (isFirstToApply) this.#onNewEntry(entry)
    }

    return new ObservedState(machine, onApplied, log)
  }

  act(replica: Replica, random: Random): void {
    if (!replica.isStarted) return

    const continuations = this.#continuationsByNode.get(replica.nodeid) ?? []
    this.#continuationsByNode.delete(replica.nodeid)
    for (const continuation of continuations) continuation(replica, random)

    const version = this.#versions.find(replica)
    version.client(this.#createClient(version, replica, random))
  }

  mayUpgrade(phase: 'faults' | 'calm'): boolean {
    if (phase === 'calm') return this.#highestIndex > 0
    return this.#group.census.statistics.of('write confirmed') >= commandsBeforeUpgrade
  }

  /**
   * Switching to a new version requires all voters, so it usually happens in the calm phase, when clients are
   * otherwise silent. They get a turn at each restart, so that requests are in flight during the switch, and
   * more turns afterwards, so that they use the migrated state.
   */
  actAtRest(): boolean {
    const { setting, census, builds, world, instant } = this.#group
    if (!setting.upgrade) return false

    const replicas = this.#group.listReplicas().filter(({ nodeid }) => world.isRunning(nodeid))
    const replacements = census.statistics.of('build replaced')
    const hasSwitched = replicas.some(
      ({ loop }) => loop.replicated.versions.machine === builds.newest.version,
    )

    if (hasSwitched) {
      this.#turnsAfterUpgrade += 1
      if (this.#turnsAfterUpgrade > turnsAfterUpgradeMax) return false
    } else if (replacements === this.#seenReplacements) {
      return false
    }
    this.#seenReplacements = replacements

    const random = new Random(instant + this.#turnsAfterUpgrade)
    for (const replica of replicas) {
      this.act(replica, random)
      replica.settle()
    }
    return true
  }

  sendFinalRequests(replica: Replica): void {
    replica.read(() => {})
  }

  onEvents(replica: Replica, index: Index, events: readonly unknown[]): void {
    this.#versions.recordEvents(replica, index, events)
  }

  checkReplicas(): void {
    this.#versions.checkInvariants()
    if (!this.#group.world.environment.isCalm) this.background?.act()
  }

  checkHistory(): void {
    if (this.#model !== undefined) this.#clientHistory.checkAgainst(this.#model)
  }

  afterRecovery(): boolean {
    if (this.background === null) return true
    if (!this.background.settle()) return false

    this.checkHistory()
    this.#checkFinalState(this.background.unfinished)
    return true
  }

  #createBackgroundWork(handlers: AnyHandlers = {}): BackgroundWork {
    const requester = { view: new MachineView(this.#group.builds.newest), path: '' }

    return new BackgroundWork(this.#group, handlers, (replica, name, input, onResponse) => {
      checkCommandExists(requester.view, name)
      this.#clientHistory.submit(requester, replica, name, input, onResponse)
    })
  }

  #checkFinalState(unfinished: string | null): void {
    const [{ loop }] = this.#group.listReplicas() as [Replica]
    const view = new MachineView(this.#group.builds.newest)
    const state = view.select(loop.replicated.state, loop.replicated.versions.machine)
    const caveat = unfinished === null ? '' : ` (but ${unfinished})`

    let problem: unknown
    try {
      problem = this.#check?.(state)
    } catch (error) {
      throw new Violation('your check', `${reasonOf(error)}${caveat}`, { cause: error })
    }

    if (problem instanceof Promise) throwBadOption('check must not be async, because a run is synchronous')
    if (problem) throw new Violation('your check', `${problem}${caveat}`)
  }

  #onNewEntry({ index, hasFiredTimers }: AppliedEntry): void {
    this.#highestIndex = index
    if (hasFiredTimers) this.#group.census.count('timer fired inside the machine')
  }

  #createClient(requester: Requester, replica: Replica, random: Random): AnyClient {
    const { nodeid } = replica

    return {
      nodeid,
      random,
      waiting: replica.openRequestCount,
      as: (caller) => this.#createClient({ ...requester, caller }, replica, random),

      submit: (name, ...[input]) => {
        checkCommandExists(requester.view, name)
        return this.#startRequest(requester, nodeid, (onResponse) =>
          this.#clientHistory.submit(requester, replica, name, input, onResponse),
        )
      },

      read: (name, select) =>
        this.#startRequest(requester, nodeid, (onResponse) =>
          this.#clientHistory.read(requester, replica, name, select, onResponse),
        ),
    }
  }

  /**
   * Sends a request and returns the object on which the user can register handlers. The response arrives
   * while the replica is in the middle of a step, so the handlers are deferred until the node's clients get
   * their next turn.
   */
  #startRequest<Value>(
    requester: Requester,
    nodeid: number,
    send: (onResponse: OnResponse) => void,
  ): AnyResponse<Value> {
    const handlers: Parameters<AnyResponse<Value>['andThen']>[] = []

    send((response) => {
      this.#defer(nodeid, (replica, random) => {
        const client = this.#createClient(requester, replica, random)

        for (const [onResult, onRejection] of handlers) {
          if ('result' in response) {
            onResult(response.result as Value, client)
          } else {
            onRejection?.(response.rejection, client)
          }
        }
      })
    })

    return {
      andThen: (...callbacks) => {
        handlers.push(callbacks)
      },
    }
  }

  #defer(nodeid: number, continuation: Continuation): void {
    const continuations = this.#continuationsByNode.get(nodeid) ?? []
    continuations.push(continuation)
    this.#continuationsByNode.set(nodeid, continuations)
  }
}

function checkCommandExists(view: MachineView, name: string): void {
  if (!view.hasCommand(name)) {
    throwBadOption(
      `the machine has no command '${name}': define a reducer of that name, or let the client submit another`,
    )
  }
}
