// Records what the group has applied, and what each entry has changed. It also compares the replicas after
// each entry. Their own comparison comes seconds later, and cannot tell which command was at fault.

import { isDeepStrictEqual } from 'node:util'
import type { HistoryEntry, HistoryRecord } from '@quorate/core'
import { formatChange, formatValue, listChanges, type StateChange } from './state-changes.ts'

/** An entry, as the first replica that applied it has seen it. */
export interface Step {
  readonly index: number
  /** Virtual time in milliseconds. */
  readonly atMs: number
  readonly records: readonly HistoryRecord[]
  /** `null` until a replica has applied it whose build shows the states before and after it. */
  seen: { readonly nodeid: number; readonly changes: readonly StateChange[] } | null
}

/** A command whose reducer has succeeded. */
export interface AppliedCommand extends Pick<HistoryRecord, 'input'> {
  /** `undefined` if no client has called it. */
  readonly caller: string | undefined
  /** That of a part is named `PART/NAME`. */
  readonly name: string
}

type Entry = Pick<HistoryEntry, 'index' | 'records'>

interface TranscriptListener {
  /** Returns the virtual time in milliseconds. */
  nowMs(): number
  /** Called once for each record, whichever replica applies it first. */
  recorded?(record: HistoryRecord): void
  diverged(differences: readonly string[], index: number): void
}

export const fullName = ({ part, name }: HistoryRecord): string => (part === null ? name : `${part}/${name}`)

export class Transcript {
  readonly #steps = new Map<number, Step>()
  readonly #listener: TranscriptListener

  constructor(listener: TranscriptListener) {
    this.#listener = listener
  }

  /** In the order of the log. */
  get steps(): Step[] {
    return [...this.#steps.values()].sort((a, b) => a.index - b.index)
  }

  get applied(): AppliedCommand[] {
    return this.steps
      .flatMap(({ records }) => records)
      .filter(({ kind, outcome }) => kind === 'command' && outcome.status === 'done')
      .map((record) => ({ name: fullName(record), input: record.input, caller: record.caller }))
  }

  /**
   * Takes an entry that a replica has applied.
   *
   * @param states before and after the entry; `null` if the replica's build does not show both
   */
  add(nodeid: number, entry: Entry, states: readonly [before: unknown, after: unknown] | null): void {
    const step = this.#record(entry)
    if (step !== undefined && states !== null) this.#compare(step, nodeid, [...listChanges(...states)])
  }

  #record(entry: Entry): Step | undefined {
    const { index } = entry
    const records = this.#steps.has(index) ? [] : entry.records
    if (records.length > 0) {
      this.#steps.set(index, { index, atMs: this.#listener.nowMs(), records, seen: null })
    }
    for (const record of records) this.#listener.recorded?.(record)
    return this.#steps.get(index)
  }

  #compare(step: Step, nodeid: number, changes: readonly StateChange[]): void {
    const own = { nodeid, changes }
    step.seen ??= own
    if (isDeepStrictEqual(step.seen.changes, changes)) return
    this.#listener.diverged(
      [describeDifference(step.seen, own), describeDifference(own, step.seen)],
      step.index,
    )
  }
}

function describeDifference(own: NonNullable<Step['seen']>, other: NonNullable<Step['seen']>): string {
  const change = own.changes.find((each, place) => !isDeepStrictEqual(each, other.changes[place]))
  if (change === undefined) return `node ${own.nodeid}: no such change`
  const isAdded = change.before === undefined
  return `node ${own.nodeid}: ${isAdded ? `${change.path}: added ${formatValue(change.after, 400)}` : formatChange(change)}`
}
