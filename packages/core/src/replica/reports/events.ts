// Reports of a replica to its application: events of the replica, events of the machine, and changes of the
// state. Events of the replica also go to channels of node:diagnostics_channel, such as `quorate:leader`.

import { channel } from 'node:diagnostics_channel'
import { inspect } from 'node:util'
import { failOnProblem, namesOf, unknownName } from '../../check-options.ts'
import { badOption, isolated, QuorateError } from '../../errors.ts'
import type { DrainEnd } from '../../machine/state/nodes.ts'
import { type ReadonlyTable, Table, type TableChange } from '../../machine/tables/table.ts'
import type { Index } from '../../model/entry.ts'
import type { VoterSet } from '../../model/group.ts'
import type { Departed, Member } from '../../model/identity.ts'
import type { ReplicaBounds } from '../../model/limits-and-timeouts.ts'
import type { Obstacle } from '../../protocol/output.ts'
import { givenUp, notAFunction } from '../calls/call-errors.ts'
import { checkCallOptions, onGiveUp, throwIfAborted } from '../calls/call-options.ts'
import type { BlockingWork } from '../loop/loop.ts'
import { systemClock } from '../open/clock.ts'
import { describeWarning } from './describe.ts'
import type { Warning } from './warnings.ts'

/** The replica that leads the group: see `replica.whileLeading`. */
export interface Leader {
  readonly nodeid: number
  /** Fencing token: a safe integer that is higher for each later leader. */
  readonly token: number
  /** Whether this replica is the leader. */
  readonly self: boolean
}

/** The progress of a transfer. */
export interface Fetched {
  /** Size of the entries and of the parts of snapshots. */
  readonly bytes: number
  /** Node that has sent the last of them; `null` before the first. */
  readonly donor: number | null
}

/** The events of `replica.on` and `replica.once`, by name. */
export interface ReplicaEventMap {
  /** The members that this replica can reach have changed, or Corosync has formed a new ring. */
  readonly view: {
    readonly members: readonly Member[]
    /** Members of the previous view that are missing in this one, and why. */
    readonly left: readonly Departed[]
    /** Id of the ring as in corosync's log and in `corosync-quorumtool`, such as `1.2c`. */
    readonly ring: string
    /** Nodes of the ring in ascending order, including those without a member. */
    readonly nodeids: readonly number[]
  }
  /** A round has ended with a new epoch, which this replica has adopted. */
  readonly epoch: {
    /** The epoch's ballot, such as `7.1`. */
    readonly ballot: string
    /** Node of the member that has coordinated the round. */
    readonly coordinator: number
    /** Nodes of the participants, ascending. */
    readonly nodeids: readonly number[]
    /** Nodes that vote in this epoch, ascending. With the policy `votequorum`, a commit needs all of them. */
    readonly voting: readonly number[]
    /**
     * Voters that are closing, and hand over to the others in this epoch (R5.44). Only with the policy
     * `votequorum`.
     */
    readonly leaving: readonly number[]
    /** Index of the last entry before the epoch. */
    readonly base: Index
    /** Time from PREPARE to INSTALL, in milliseconds. */
    readonly roundMs: number
    readonly isForced: boolean
  }
  /** This replica is part of a quorum (a primary view), so the group can commit its commands. */
  readonly quorum: object
  /**
   * Nothing can be committed here. `obstacle` says why; `null` if this replica does not know, or Corosync is
   * down.
   */
  readonly 'no-quorum': { readonly obstacle: Obstacle | null }
  /**
   * The group has committed other voters (`replica.admin.changeVoters`), or this replica takes part for the
   * first time.
   */
  readonly voters: { readonly voters: VoterSet }
  /** The leader has changed. `leader` is `null` if nobody leads, or if this replica does not know. */
  readonly leader: { readonly leader: Leader | null }
  /**
   * This replica has started to drain: see `replica.admin.drain`. `until` is `null` if it was resumed
   * instead.
   */
  readonly drain: { readonly until: DrainEnd | null }
  /** `replica.metadata.records` has changed. */
  readonly metadata: object
  /** This replica lacks the entries after `from`, up to `to`, and fetches them or a snapshot. */
  readonly 'catching-up': { readonly from: Index; readonly to: Index } & Fetched
  /** This replica has fetched what it lacked. The event `current` follows. */
  readonly transfer: Fetched & {
    /** The replica had the entries up to `from`, and now has those up to `to`. */
    readonly from: Index
    readonly to: Index
    /** Index of the snapshot that it has received; `null` if entries were enough. */
    readonly snapshot: Index | null
    readonly durationMs: number
  }
  /**
   * The replica blocks the event loop for as long as its state is large: it migrates the state, or restores a
   * snapshot. Listeners run afterwards. To act before, subscribe to the diagnostics channel `quorate:busy`.
   */
  readonly busy: { readonly work: BlockingWork }
  /**
   * The group has migrated its state to another version of the machine, since this replica first took part.
   */
  readonly migrated: { readonly from: number; readonly to: number }
  /**
   * An attempt of an effect has failed in this process. The effect's rules say whether another one follows.
   */
  readonly 'effect-failed': {
    readonly name: string
    readonly key: string
    readonly attempt: number
    /** The message, with those of its causes. */
    readonly error: string
    /** The thrown value, with its stack. */
    readonly cause: unknown
  }
  /**
   * This replica is up to date after it was opened or had to catch up. `snapshot` is the index of the
   * snapshot that it received meanwhile, or `null` if entries were enough.
   */
  readonly current: { readonly index: Index; readonly snapshot: Index | null }
  /**
   * An operator should look at something. Without listeners, the event becomes a process warning with a code
   * such as `QUORATE_SLOW_DISK`.
   */
  readonly warning: Warning
  /**
   * `replica.admin.tune` has changed bounds. `changed` has their names, such as `limits.batchCommandsMax`.
   */
  readonly tuned: ReplicaBounds & { readonly changed: readonly string[] }
  /**
   * This replica's state was equal to that of a majority of the voters at entry `after`, and differs at entry
   * `index`. The replica starts over with an empty state, and fetches the group's state. The third time
   * within ten minutes, it stops instead. There is also a `warning` each time.
   */
  readonly diverged: { readonly after: Index; readonly index: Index }
  /** The local daemon has died, or the group cannot be joined. The replica tries again automatically. */
  readonly down: { readonly error: Error }
  /** The replica has stopped itself and left the group, because it could not continue correctly. */
  readonly stopped: { readonly error: QuorateError }
}

export type ReplicaEventName = keyof ReplicaEventMap

const eventNames = namesOf<ReplicaEventMap>({
  view: true,
  epoch: true,
  quorum: true,
  'no-quorum': true,
  voters: true,
  leader: true,
  drain: true,
  metadata: true,
  'catching-up': true,
  transfer: true,
  busy: true,
  migrated: true,
  'effect-failed': true,
  current: true,
  warning: true,
  tuned: true,
  diverged: true,
  down: true,
  stopped: true,
})

/** The replica that publishes an event. Each message on the diagnostics channels contains these fields. */
export interface EventSource {
  readonly group: string
  readonly nodeid: number
}

type Listener<Name extends ReplicaEventName> = (event: ReplicaEventMap[Name]) => void

export class ReplicaEvents {
  readonly #source: EventSource
  readonly #listeners = new Map<ReplicaEventName, Set<(event: never) => void>>()
  /** Names of the machine's functions whose failure was already reported as a process warning. */
  readonly #printedFailures = new Set<string>()

  constructor(source: EventSource) {
    this.#source = source
  }

  /** Calls each listener in its own microtask. If one throws, the others still run. */
  publish<Name extends ReplicaEventName>(name: Name, event: ReplicaEventMap[Name]): void {
    channel(`quorate:${name}`).publish({ ...this.#source, ...event })
    if (name === 'warning' && !this.hasListeners(name)) this.#warnProcess(event as Warning)
    const listeners = this.#listenersTo(name)
    for (const listener of listeners) {
      queueMicrotask(() => {
        if (listeners.has(listener)) listener(event as never)
      })
    }
  }

  #warnProcess(warning: Warning): void {
    const { group, nodeid } = this.#source
    if (warning.notice === 'machine-failed') {
      // Thousands of timers may call the same function, so only its first failure is printed.
      if (this.#printedFailures.has(warning.name)) return
      this.#printedFailures.add(warning.name)
    }
    process.emitWarning(`The replica of '${group}' on node ${nodeid}: ${describeWarning(warning)}`, {
      code: `QUORATE_${warning.notice.toUpperCase().replaceAll('-', '_')}`,
    })
  }

  /** Whether the event has listeners or subscribers on its diagnostics channel. */
  hasListeners(name: ReplicaEventName): boolean {
    return this.#listenersTo(name).size > 0 || channel(`quorate:${name}`).hasSubscribers
  }

  on<Name extends ReplicaEventName>(name: Name, listener: Listener<Name>): () => void {
    failOnProblem('replica: ', unknownName([String(name)], eventNames, 'event '))
    if (typeof listener !== 'function') throw notAFunction('replica.on: listener', listener, '(event) => {}')
    const listeners = this.#listenersTo(name)
    // The same function may be registered several times.
    const own: Listener<Name> = (event) => listener(event)
    listeners.add(own)
    return () => listeners.delete(own)
  }

  once<Name extends ReplicaEventName>(
    name: Name,
    options: { readonly signal?: AbortSignal | undefined },
  ): Promise<ReplicaEventMap[Name]> {
    return new Promise((resolve, reject) => {
      checkCallOptions(options, ['signal'])
      throwIfAborted(options)
      const end = this.on(name, (event) => {
        end()
        disarm()
        resolve(event)
      })
      const disarm = onGiveUp(systemClock, options, (reason, cause) => {
        end()
        reject(givenUp(reason, cause, `before the event '${name}'`))
      })
    })
  }

  #listenersTo(name: ReplicaEventName): Set<(event: never) => void> {
    const listeners = this.#listeners.get(name) ?? new Set()
    this.#listeners.set(name, listeners)
    return listeners
  }
}

/** An event that the machine emitted with `ctx.emit`. */
export interface Emitted<Event = unknown> {
  /** Index of the log entry whose command emitted the event. Several events may have the same index. */
  readonly index: Index
  /** A frozen copy of the value given to `ctx.emit`. */
  readonly event: Event
}

/**
 * A stream of events. It ends with `return()`, with `break` in a `for await` loop, and when the replica
 * stops.
 */
export type EmittedStream<Event = unknown> = AsyncIterableIterator<Emitted<Event>, void, void> &
  AsyncDisposable

/** Returns those events of an entry that a stream yields. */
type EventSelector = (events: readonly unknown[]) => readonly unknown[]

type EventLimits = () => { readonly unreadEventsMax: number }

export class MachineEvents {
  readonly #limits: EventLimits
  readonly #readers = new Set<Reader>()
  /**
   * Index up to which events were emitted; `null` until the replica has entered an epoch or replayed its
   * storage.
   */
  #emittedTo: Index | null = null
  #ended = false

  constructor(limits: EventLimits) {
    this.#limits = limits
  }

  stream(select: EventSelector): EmittedStream {
    const reader: Reader = new Reader(this.#limits, select, () => this.#readers.delete(reader))
    if (this.#ended) reader.end()
    else this.#readers.add(reader)
    return reader
  }

  /**
   * Events are emitted only for entries after `index`. Later calls can only lower this limit, for example to
   * 0 when another log replaces this replica's log.
   */
  startAfter(index: Index): void {
    this.#emittedTo = Math.min(this.#emittedTo ?? index, index)
  }

  /**
   * Emits an entry's events. A replica that starts over applies entries again, but does not repeat their
   * events.
   */
  emit(index: Index, events: readonly unknown[]): void {
    if (this.#emittedTo === null || index <= this.#emittedTo) return
    this.#emittedTo = index
    for (const reader of this.#readers) for (const event of reader.select(events)) reader.add(index, event)
  }

  end(): void {
    this.#ended = true
    for (const reader of this.#readers) reader.end()
    this.#readers.clear()
  }
}

type Result = IteratorResult<Emitted, void>
const done: Result = { done: true, value: undefined }

/**
 * A stream of events. It is not a generator, because a generator's `return` does not end a pending `next`.
 */
class Reader implements EmittedStream {
  readonly #limits: EventLimits
  readonly select: EventSelector
  readonly #leave: () => void
  readonly #unread: Emitted[] = []
  readonly #waiting: ((result: Result) => void)[] = []
  #overflowed = false
  #ended = false

  constructor(limits: EventLimits, select: EventSelector, leave: () => void) {
    this.#limits = limits
    this.select = select
    this.#leave = leave
  }

  add(index: Index, event: unknown): void {
    const waiting = this.#waiting.shift()
    if (waiting !== undefined) waiting({ done: false, value: { index, event } })
    else if (this.#unread.length < this.#limits().unreadEventsMax) this.#unread.push({ index, event })
    else {
      this.#leave()
      this.#overflowed = true
      this.#ended = true
    }
  }

  end(): void {
    this.#ended = true
    for (const waiting of this.#waiting.splice(0)) waiting(done)
  }

  async next(): Promise<Result> {
    const event = this.#unread.shift()
    if (event !== undefined) return { done: false, value: event }
    if (this.#overflowed) {
      this.#overflowed = false
      throw new QuorateError(
        'Overloaded',
        `${this.#limits().unreadEventsMax} events were not read in time, and later ones are lost. Read faster, or raise ` +
          'limits.unreadEventsMax. To continue, open a new stream, and read replica.state',
      )
    }
    if (this.#ended) return done
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  async return(): Promise<Result> {
    this.#leave()
    this.#unread.length = 0
    this.#overflowed = false
    this.end()
    return done
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return()
  }
}

/** Returns the selected value; `null` while the replica has no state from which to select it. */
export type Selected<T> = () => { readonly value: T } | null

export class StateSubscriptions {
  /** Functions that check whether a selected value has changed. */
  readonly #all = new Set<() => void>()

  add<T>(
    select: Selected<T>,
    listener: (value: T, before: T) => void,
    equal: (a: T, b: T) => boolean,
  ): () => void {
    let known = select()
    let ended = false
    const look = (): void => {
      const now = select()
      if (now === null || (known !== null && equal(now.value, known.value))) return
      const before = known ?? now
      known = now
      queueMicrotask(() => {
        if (!ended) listener(now.value, before.value)
      })
    }
    this.#all.add(look)
    return () => {
      ended = true
      this.#all.delete(look)
    }
  }

  /** Like `add`, for the entries of a table. A table that is `undefined` counts as empty. */
  addTable<Value>(
    select: Selected<ReadonlyTable<Value> | undefined>,
    listener: (change: TableChange<Value>) => void,
  ): () => void {
    let ended = false
    const end = this.add(
      () => {
        const selected = select()
        return selected && { value: tableOf(selected.value) }
      },
      (table, before) => {
        // Only the first table of a subscription that started without a state comes as both arguments.
        for (const change of table.changesSince(table === before ? noTable : before)) {
          queueMicrotask(() => {
            if (!ended) listener(change)
          })
        }
      },
      Object.is,
    )
    return () => {
      ended = true
      end()
    }
  }

  /** To be called after entries were applied or a snapshot was restored. */
  changed(): void {
    for (const look of this.#all) isolated(look)
  }

  end(): void {
    this.#all.clear()
  }
}

const noTable = new Table<never>()

function tableOf<Value>(selected: ReadonlyTable<Value> | undefined): ReadonlyTable<Value> {
  const table = selected ?? noTable
  if (table instanceof Table) return table
  badOption(
    `replica.changes: select must return a table of the state (got ${inspect(table)}). For other values, use subscribe`,
  )
}
