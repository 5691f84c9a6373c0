// Records the log entries that a simulated group applies and the changes that they make, and checks that each
// entry makes the same changes on every replica. The replicas would notice a divergence themselves, but only
// seconds later, when they can no longer tell which command caused it.

import { isDeepStrictEqual } from 'node:util'
import type { HistoryEntry, HistoryRecord } from '@quorate/core'
import { formatChange, formatValue, listChanges, type StateChange } from './state-changes.ts'

/** Maximum length at which an added value is shown when replicas disagree about it. */
const divergedValueLengthMax = 400

/** The changes that an entry made on one replica. */
interface Observation {
  readonly nodeid: number
  readonly changes: readonly StateChange[]
}

/** A log entry, as reported by the first replica that applied it. */
export interface Step {
  readonly index: number

  /** Virtual time in milliseconds. */
  readonly atMs: number

  readonly records: readonly HistoryRecord[]

  /**
   * The first observation, with which all later ones are compared. `null` until the entry is applied by a
   * replica whose build exposes the states before and after it.
   */
  observation: Observation | null
}

/** A command whose reducer succeeded. */
export interface AppliedCommand extends Pick<HistoryRecord, 'input'> {
  /** `undefined` if the command did not come from a client. */
  readonly caller: string | undefined

  /** The command's name, which has the form `PART/NAME` in a combined machine. */
  readonly name: string
}

type Entry = Pick<HistoryEntry, 'index' | 'records'>

interface TranscriptListener {
  /** Returns the virtual time in milliseconds. */
  nowMs(): number

  /** Called once for each record, whichever replica applies it first. */
  recorded?(record: HistoryRecord): void

  /** Called if the entry at `index` made different changes on two replicas. */
  diverged(differences: readonly string[], index: number): void
}

/** Returns a record's name, prefixed with its part if the machine is a combined one. */
export const fullName = ({ part, name }: HistoryRecord): string => (part === null ? name : `${part}/${name}`)

export class Transcript {
  readonly #steps = new Map<number, Step>()
  readonly #listener: TranscriptListener

  constructor(listener: TranscriptListener) {
    this.#listener = listener
  }

  /** All steps, in log order. */
  get steps(): Step[] {
    return [...this.#steps.values()].sort((a, b) => a.index - b.index)
  }

  /** All successful commands, in log order. */
  get applied(): AppliedCommand[] {
    return this.steps
      .flatMap(({ records }) => records)
      .filter(({ kind, outcome }) => kind === 'command' && outcome.status === 'done')
      .map((record) => ({ name: fullName(record), input: record.input, caller: record.caller }))
  }

  /**
   * Adds an entry that a replica has just applied. Entries without records are ignored.
   *
   * @param states the states before and after the entry, or `null` unless the replica's build exposes both
   */
  add(nodeid: number, entry: Entry, states: readonly [before: unknown, after: unknown] | null): void {
    if (!this.#steps.has(entry.index)) this.#addStep(entry)

    const step = this.#steps.get(entry.index)
    if (step === undefined || states === null) return

    const [before, after] = states
    this.#addObservation(step, { nodeid, changes: [...listChanges(before, after)] })
  }

  #addStep({ index, records }: Entry): void {
    if (records.length === 0) return

    this.#steps.set(index, { index, atMs: this.#listener.nowMs(), records, observation: null })
    for (const record of records) this.#listener.recorded?.(record)
  }

  #addObservation(step: Step, observation: Observation): void {
    const expected = step.observation
    if (expected === null) {
      step.observation = observation
      return
    }

    if (!isDeepStrictEqual(expected.changes, observation.changes)) {
      const differences = [
        describeDifference(expected, observation),
        describeDifference(observation, expected),
      ]
      this.#listener.diverged(differences, step.index)
    }
  }
}

/** Describes the first change on one replica that does not match the `other` replica's. */
function describeDifference({ nodeid, changes }: Observation, other: Observation): string {
  const mismatch = changes.find((change, index) => !isDeepStrictEqual(change, other.changes[index]))
  if (mismatch === undefined) return `node ${nodeid}: no such change`

  if (mismatch.before === undefined) {
    return `node ${nodeid}: ${mismatch.path}: added ${formatValue(mismatch.after, divergedValueLengthMax)}`
  }
  return `node ${nodeid}: ${formatChange(mismatch)}`
}
