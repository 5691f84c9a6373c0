// `replica.history`: the last applied entries, what they did, and the machine's state after each.
//
// States are immutable and share unchanged parts. So an old state takes memory only for what has changed
// since. Commands stay encoded until somebody reads them.

import { setImmediate as turn } from 'node:timers/promises'
import { getHeapStatistics } from 'node:v8'
import { digestOf } from '../../digest.ts'
import { QuorateError } from '../../errors.ts'
import type { Index } from '../../model/entry.ts'
import type { GroupId } from '../../model/group.ts'
import type { Process } from '../../model/identity.ts'
import { frozenCopy } from '../data/frozen-copy.ts'
import { estimateBytes } from '../data/size.ts'
import { settingsCommand } from '../define/settings/settings.ts'
import { isReserved } from '../effects/effects.ts'
import { callsOf } from '../run/commands.ts'
import type { EntryContext } from '../run/context.ts'
import { explain, type Phase } from '../run/machine-failure.ts'
import { type CommandResponse, notCalled, RejectedResponse } from '../run/responses.ts'
import type { ReplicatedState } from '../state/replicated-state.ts'
import { internalsOf, Table } from '../tables/table.ts'
import type { MachineView } from './machine-view.ts'

/** Limits of `replica.history`. When one is reached, the oldest entries are dropped. */
export interface HistoryLimits {
  readonly entriesMax: number
  /** Estimated memory of the entries and of the old states, in bytes. */
  readonly bytesMax: number
}

/**
 * The default limits of `replica.history`: 10,000 entries, and 64 MiB or an eighth of the heap, whichever is
 * less.
 */
export const defaultHistoryLimits: HistoryLimits = {
  entriesMax: 10_000,
  bytesMax: Math.min(64 * 2 ** 20, Math.floor(getHeapStatistics().heap_size_limit / 8)),
}

/** One step of an applied entry, such as a command or a timer that fired. */
export interface HistoryRecord {
  /** `'effect'` is the outcome of an effect, and `'upgrade'` a migration to a new version of the machine. */
  readonly kind: 'command' | 'timer' | 'effect' | 'membership' | 'upgrade'
  /** Part of a combined machine; `null` if the record concerns the whole machine. */
  readonly part: string | null
  /** Name of the command, timer or effect; otherwise `onMembership` or `migrate`. */
  readonly name: string
  /**
   * Input of a command or timer; `[input, outcome]` of an effect; the `MembershipChange`; or the versions of
   * an upgrade, as `{ from, to }`.
   */
  readonly input: unknown
  /** The process that submitted the command; `null` for all other records. */
  readonly origin: Process | null
  /** `ctx.caller.name`; missing if the command has no caller. */
  readonly caller?: string
  readonly outcome: RecordOutcome
}

/** The outcome of a function of the machine. */
export type RecordOutcome =
  | { readonly status: 'done'; readonly result: unknown }
  /** The command threw a `Rejection` with this content. */
  | { readonly status: 'rejected'; readonly code: string; readonly message: string; readonly data: unknown }
  /** The machine's function threw another error, and its changes were undone. */
  | { readonly status: 'failed'; readonly error: string }

/** An applied log entry, and the state after it. */
export interface HistoryEntry<State = unknown> {
  readonly index: Index
  /** Cluster time in milliseconds. */
  readonly timeMs: number
  /** Time of day in milliseconds since 1970. */
  readonly timeOfDayMs: number
  /** Throws as `replica.state` does if the group ran a version with another shape at that time. */
  readonly state: State
  /** Everything that the entry did, in order. Decoded at each access. */
  readonly records: readonly HistoryRecord[]
  /** Everything that the entry emitted with `ctx.emit`, in order. */
  readonly events: readonly unknown[]
}

/** An entry that changed the selected value. */
export interface HistoryChange<Value, State = unknown> {
  readonly entry: HistoryEntry<State>
  readonly before: Value
  readonly after: Value
}

/** Entries for a listener of `follow`. */
export interface HistoryBatch<State = unknown> {
  /** Oldest first. */
  readonly entries: readonly HistoryEntry<State>[]
  /**
   * Number of earlier entries that were dropped before the listener could receive them. If the history has
   * started over, this number includes only entries since then.
   */
  readonly missed: number
  /** Whether the history has started over, so that entries of earlier batches are no longer part of it. */
  readonly restarted: boolean
}

/**
 * The last entries that a replica has applied, and the state after each. Entries that did nothing are left
 * out. The first entry after a start has no records: it only holds the state with which the history started.
 *
 * The history starts over when the replica receives a snapshot, emits `diverged`, or emits the warning
 * `archived`. So each of its states follows from the one before.
 */
export class History<State> {
  readonly #log: HistoryLog
  readonly #view: MachineView

  /** Only `Replica` calls this. */
  constructor(log: HistoryLog, view: MachineView) {
    this.#log = log
    this.#view = view
  }

  /**
   * Identifies the log. Replicas with the same id have the same entry at each index. It changes when the
   * group starts over, or is forced or restored. Empty before the first entry.
   */
  get id(): string {
    const { groupId } = this.#log
    if (groupId === null) return ''
    const { number, nodeid, incarnation } = groupId.generation
    return digestOf(`${[groupId.random, number, nodeid, incarnation]}`).toString(36)
  }

  /** Index of the oldest entry whose state is known. */
  get first(): Index {
    return (this.#log.entries[0] as LoggedEntry).index
  }

  /** Index of the last applied entry. */
  get last(): Index {
    return this.#log.last
  }

  /**
   * Estimated bytes of all entries and states that this history has had. Its growth is the memory that
   * somebody adds by keeping an old state. Starting over counts as writing the whole state.
   */
  get writtenBytes(): number {
    return this.#log.writtenBytes
  }

  /**
   * Returns the state after the entry `index`; `undefined` if the history does not contain it, or if the
   * group ran a version with another shape at that time.
   *
   * ```ts
   * const before = replica.history.at(index - 1)?.balance
   * ```
   */
  at(index: Index): State | undefined {
    if (index > this.last) return undefined
    const entry = this.#log.entries[this.#log.placeAfter(index) - 1]
    if (entry === undefined || !this.#view.shows(entry.version)) return undefined
    return this.#view.select(entry.state, entry.version) as State
  }

  /** Iterates over the entries before the index `before`, the newest first. Default: all entries. */
  *entries(before: Index = Number.POSITIVE_INFINITY): IterableIterator<HistoryEntry<State>> {
    for (const entry of this.#log.entries.toReversed()) if (entry.index < before) yield this.#show(entry)
  }

  /** Iterates over the entries after the index `after`, the oldest first. Do not use `await` in the loop. */
  *since(after: Index): IterableIterator<HistoryEntry<State>> {
    const { entries } = this.#log
    for (let at = this.#log.placeAfter(after); at < entries.length; at++) {
      yield this.#show(entries[at] as LoggedEntry)
    }
  }

  /**
   * Iterates over the entries that changed the selected value, the newest first. Lets other work of this
   * process run in between. Leaves out the entries of versions with another shape.
   *
   * ```ts
   * for await (const { entry, before, after } of replica.history.changes((state) => state.jobs.get('backup')))
   *   console.log(entry.records, before, after)
   * ```
   *
   * @param before only entries before this index are returned
   */
  async *changes<Value>(
    select: (state: State) => Value,
    before: Index = Number.POSITIVE_INFINITY,
  ): AsyncIterableIterator<HistoryChange<Value, State>> {
    let newer: { readonly entry: HistoryEntry<State>; readonly value: Value } | undefined
    let compared = 0
    for (const logged of this.#log.entries.toReversed()) {
      if (logged.index >= before || !this.#view.shows(logged.version)) continue
      if (++compared % comparedPerTurn === 0) await turn()
      const entry = this.#show(logged)
      const value = select(entry.state)
      if (newer !== undefined && !Object.is(newer.value, value)) {
        yield { entry: newer.entry, before: value, after: newer.value }
      }
      newer = { entry, value }
    }
  }

  /**
   * Calls `listener` with the entries that are applied from now on. If the listener returns a promise, the
   * next call waits for it, and brings all entries that were applied meanwhile. Returns a function that
   * cancels the calls.
   *
   * ```ts
   * const stop = replica.history.follow(async ({ entries, missed }) => {
   *   show(entries, missed)
   *   await sleep(250)
   * })
   * ```
   */
  follow(listener: (batch: HistoryBatch<State>) => unknown): () => void {
    let isFollowing = true
    const run = async (): Promise<void> => {
      let seen = this.#log.count
      while ((await this.#log.hasMore(run, seen)) && isFollowing) {
        const { entries, ...rest } = this.#log.after(seen)
        seen = this.#log.count
        await listener({ ...rest, entries: entries.map((entry) => this.#show(entry)) })
      }
    }
    void run()
    return () => {
      isFollowing = false
      this.#log.wake(run)
    }
  }

  #show({ index, timeMs, timeOfDayMs, state, version, calls, events }: LoggedEntry): HistoryEntry<State> {
    const log = this.#log
    const view = this.#view
    const { part } = view
    const isShown = view.shows(version)
    const entry: HistoryEntry<State> = {
      index,
      timeMs,
      timeOfDayMs,
      state: (isShown ? view.select(state, version) : undefined) as State,
      get records() {
        const records = log.recordsOf(calls, version)
        return part === null ? records : records.filter((each) => each.part === null || each.part === part)
      },
      get events() {
        return view.selectEvents(events, version)
      },
    }
    if (isShown) return entry
    const get = (): never => {
      const message = `After entry ${index}, the state had the shape of version ${view.version(version)}. Read it from the history of that version`
      throw new QuorateError(view.isOutdated(version) ? 'VersionTooNew' : 'VersionTooOld', message)
    }
    return Object.defineProperty(entry, 'state', { get, enumerable: false })
  }
}

/** The functions of the machine that an entry called in one phase. */
interface Calls extends Pick<EntryContext, 'phase' | 'origin'> {
  /** The functions' names and inputs, encoded as commands. */
  readonly commands: Uint8Array
  readonly responses: readonly CommandResponse[]
  /** Errors that the functions threw. `errors[i]` belongs to `responses[i]`. */
  readonly errors: readonly string[]
}

interface LoggedEntry extends Omit<HistoryEntry, 'records'> {
  /** The version of the machine after the entry. */
  readonly version: number
  readonly calls: readonly Calls[]
  /** Estimated memory of the entry, without what its state shares with the previous state. */
  readonly bytes: number
}

/** `changes` compares this many states before other work can run. That takes some milliseconds. */
const comparedPerTurn = 250

/** Records the applied entries. When a replica replaces its `ReplicatedState`, it keeps its `HistoryLog`. */
export class HistoryLog {
  readonly #limits: HistoryLimits
  readonly #hasParts: boolean
  /** The entries that were not dropped, oldest first. There is always at least one. */
  entries: LoggedEntry[] = []
  /** Index of the last applied entry, even if it did nothing. */
  last: Index = 0
  groupId: GroupId | null = null
  writtenBytes = 0
  #calls: Calls[] = []
  #bytes = 0
  #dropped = 0
  /** Value of `count` when the history last started over. */
  #start = 0
  #hasEnded = false
  /** For each listener that waits for an entry, the function that wakes it. */
  readonly #waiting = new Map<object, () => void>()

  /** @param hasParts whether the machine is a combined one */
  constructor(limits: HistoryLimits, hasParts: boolean) {
    this.#limits = limits
    this.#hasParts = hasParts
  }

  /** Number of entries, including those that were dropped. */
  get count(): number {
    return this.#dropped + this.entries.length
  }

  /** Returns the place in `entries` of the first entry after an index; their length if there is none. */
  placeAfter(index: Index): number {
    let low = 0
    let high = this.entries.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.entries[middle] as LoggedEntry).index <= index) low = middle + 1
      else high = middle
    }
    return low
  }

  restart(replicated: ReplicatedState): void {
    this.#start = this.#dropped = this.count
    this.entries = []
    this.#bytes = 0
    this.#calls = []
    this.groupId = replicated.groupId
    this.writtenBytes += replicated.memory.bytes
    this.#add(replicated, [], 0)
  }

  /** Records functions that the current entry has called. */
  called(
    { phase, origin, failures }: EntryContext,
    commands: Uint8Array,
    responses: readonly CommandResponse[] = [undefined],
  ): void {
    const errors: string[] = []
    // In a combined machine, `onMembership` runs for each part, but all these calls share one record. If
    // several of them fail, the record keeps the last error.
    for (const { phase: failed, place, error } of failures) {
      if (failed === phase) errors[Math.min(place, responses.length - 1)] = explain(error)
    }
    // Without the copy, the whole message or file that contains the commands would stay in memory.
    this.#calls.push({ phase, origin, commands: new Uint8Array(commands), responses, errors })
  }

  /** Forgets the calls of an entry that was undone. */
  undone(): void {
    this.#calls = []
  }

  /** Records the applied entry, unless it did nothing. */
  applied(replicated: ReplicatedState, events: readonly unknown[]): void {
    const before = this.entries.at(-1)?.state
    const { state, index } = replicated
    this.last = index
    this.groupId = replicated.groupId
    if (state !== before || this.recordsOf(this.#calls, replicated.versions.machine).length > 0) {
      this.#add(
        replicated,
        events,
        entryBytes + estimateBytes([this.#calls, events]) + newBytes(state, before),
      )
    } else {
      this.#calls = []
    }
  }

  /** Returns what an entry did, without the commands of Quorate itself, except for changes of settings. */
  recordsOf(calls: readonly Calls[], version: number): HistoryRecord[] {
    return calls.flatMap(({ phase, origin, commands, responses, errors }) =>
      [...callsOf({ commands, count: responses.length }, version)].flatMap(
        ({ name: fullName, input, caller }, place) => {
          const response = responses[place]
          if (response === notCalled || (isReserved(fullName) && fullName !== settingsCommand)) return []
          const end = this.#hasParts ? fullName.indexOf('/') : -1
          const part = end < 0 ? null : fullName.slice(0, end)
          const name = fullName.slice(end + 1)
          const outcome = outcomeOf(response, errors[place])
          return [
            {
              kind: kinds[phase],
              part,
              name,
              input,
              origin,
              outcome,
              ...(caller !== undefined && { caller }),
            },
          ]
        },
      ),
    )
  }

  /** Returns the entries after the first `seen` ones. */
  after(seen: number): Omit<HistoryBatch, 'entries'> & { readonly entries: readonly LoggedEntry[] } {
    const from = Math.max(seen, this.#start)
    return {
      entries: this.entries.slice(Math.max(0, from - this.#dropped)),
      missed: Math.max(0, this.#dropped - from),
      restarted: seen <= this.#start,
    }
  }

  /**
   * Waits until there are more than `seen` entries, or until `wake`. Returns false if the replica has ended.
   */
  async hasMore(reader: object, seen: number): Promise<boolean> {
    if (this.count === seen && !this.#hasEnded) {
      await new Promise<void>((resolve) => this.#waiting.set(reader, resolve))
    }
    return !this.#hasEnded
  }

  wake(reader: object): void {
    this.#waiting.get(reader)?.()
    this.#waiting.delete(reader)
  }

  /** Ends the calls to all listeners of `follow`. The entries stay readable. */
  end(): void {
    this.#hasEnded = true
    this.#wakeAll()
  }

  #add(
    { index, timeMs, timeOfDayOffsetMs, state, versions }: ReplicatedState,
    events: readonly unknown[],
    bytes: number,
  ): void {
    const timeOfDayMs = timeMs + timeOfDayOffsetMs
    this.entries.push({
      index,
      timeMs,
      timeOfDayMs,
      state,
      version: versions.machine,
      calls: this.#calls,
      events,
      bytes,
    })
    this.#calls = []
    this.last = index
    this.#bytes += bytes
    this.writtenBytes += bytes
    this.#drop()
    this.#wakeAll()
  }

  /** If a limit is exceeded, drops an eighth of the entries. Removing them one by one would be slow. */
  #drop(): void {
    const { entriesMax, bytesMax } = this.#limits
    const entries = this.entries
    while (entries.length > entriesMax || (this.#bytes > bytesMax && entries.length > 1)) {
      const dropped = entries.splice(0, Math.ceil(entries.length / 8))
      this.#dropped += dropped.length
      for (const { bytes } of dropped) this.#bytes -= bytes
    }
  }

  #wakeAll(): void {
    for (const reader of this.#waiting.keys()) this.wake(reader)
  }
}

const kinds: Readonly<Record<Phase, HistoryRecord['kind']>> = {
  timers: 'timer',
  migration: 'upgrade',
  membership: 'membership',
  commands: 'command',
  effects: 'effect',
}

/**
 * A Date or Uint8Array in a response cannot be frozen. Without a copy, a reader could change the replicated
 * state.
 */
function outcomeOf(response: CommandResponse, error: string | undefined): RecordOutcome {
  if (error !== undefined) return { status: 'failed', error }
  if (!(response instanceof RejectedResponse)) {
    return { status: 'done', result: frozenCopy(response, 'A result') }
  }
  const { code, message, data } = response
  return { status: 'rejected', code, message, data: frozenCopy(data, 'The data of a Rejection') }
}

/** Estimated memory of an entry without its calls and state. */
const entryBytes = 200

/** Estimates the memory of a frozen value, without what it shares with `before`. */
function newBytes(value: unknown, before: unknown): number {
  if (value === before) return 0
  if (value instanceof Table) return writtenBytes(value) - writtenBytes(before)
  if (typeof value === 'string' || value instanceof Uint8Array) return estimateBytes(value)
  if (typeof value !== 'object' || value === null) return 0
  if (typeof before !== 'object') return estimateBytes(value)
  const parts = value instanceof Map || value instanceof Set ? value.entries() : Object.entries(value)
  let bytes = 0
  for (const [key, part] of parts) {
    // `before[key]` could throw if the key is an object. The state has no such keys (state-check.ts).
    const partBefore = before instanceof Map ? before.get(key) : (before as Record<string, unknown>)?.[key]
    bytes += 16 + newBytes(part, partBefore)
  }
  return bytes
}

const writtenBytes = (table: unknown): number =>
  table instanceof Table ? internalsOf(table).tree.writtenBytes : 0
