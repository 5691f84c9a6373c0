// Explains a failed run. The first screen has the error, and the commands and faults that led to it.

import { inspect } from 'node:util'
import type { EffectOutcome, HistoryRecord, MembershipChange } from '@quorate/core'
import { formatChange, formatValue } from './state-changes.ts'
import { fullName, type Step } from './transcript.ts'

/**
 * A failure that the simulation itself has found. Two runs fail in the same way if their messages are equal.
 */
export class RunFailure extends Error {
  readonly details: string
  /** The entry at which the transcript stops. */
  readonly index: number

  constructor(headline: string, details = '', index: number = Number.POSITIVE_INFINITY) {
    super(headline)
    this.details = details
    this.index = index
  }

  static diverged(differences: readonly string[], index?: number): RunFailure {
    const advice =
      'A function of the machine depends on something besides its arguments, such as a module variable.'
    return new RunFailure('The replicas have diverged', [...differences, advice].join('\n'), index)
  }
}

/**
 * Returns a string that is equal for failures with the same cause. Messages differ, but the line that throws
 * does not.
 */
export function identifyFailure(error: unknown): string {
  if (error instanceof RunFailure) return error.message
  const frames = inspect(error).split('\n').filter(isFrame)
  return frames.length === 0 ? inspect(error) : frames.slice(0, 2).join()
}

/** Something that has happened at a virtual time, in milliseconds. */
export interface Moment {
  readonly atMs: number
  readonly text: string
}

export const formatMoment = ({ atMs, text }: Moment): string =>
  `${(atMs / 1000).toFixed(3).padStart(8)}  ${text}`

export interface FailedRun {
  readonly error: unknown
  /** Completes the sentence "The run has …". */
  readonly summary: string
  readonly steps: readonly Step[]
  /** The faults, and the failed calls. */
  readonly notes?: readonly Moment[]
  readonly attempts?: readonly EffectAttempt[]
}

/** An attempt to perform an effect, which the group has assigned to a node. */
export interface EffectAttempt extends Moment {
  /** The effect's key. */
  readonly key: string
  /** Counts from 1. */
  readonly attempt: number
}

/** Maximum number of items of each kind in a report. */
const shownMax = { frames: 3, lastSteps: 4, relatedSteps: 3, records: 3, changes: 3, notes: 8, attempts: 6 }

export function formatReport({ error, summary, steps, notes = [], attempts = [] }: FailedRun): string {
  const isOwn = error instanceof RunFailure
  const before = isOwn ? steps.filter(({ index }) => index <= error.index) : steps
  const shown = selectSteps(before)
  const headline = isOwn ? `${error.message}${error.details && ':\n'}${error.details}` : inspect(error)
  const moments = [
    ...notes.slice(-shownMax.notes),
    ...selectAttempts(attempts, headline.split('\n    at ')[0] as string),
    ...shown.map((step) => ({ atMs: step.atMs, text: formatStep(step) })),
  ].sort((a, b) => a.atMs - b.atMs)
  return [
    shortenStacks(headline),
    '',
    `The run has ${summary}. These are ${shown.length} of its ${before.length} entries:`,
    ...moments.map(formatMoment),
  ].join('\n')
}

/** Returns all entries with all their changes, between the lines of the cluster's trace. */
export function formatTrace(steps: readonly Step[], trace: readonly string[]): string {
  const entries = steps.map((step) => formatMoment({ atMs: step.atMs, text: formatStep(step, true) }))
  return [...trace, ...entries].sort((a, b) => Number.parseFloat(a) - Number.parseFloat(b)).join('\n')
}

/**
 * Returns the last attempts of repeated effects, which cause most bugs. Those whose keys the error names come
 * first.
 */
function selectAttempts(attempts: readonly EffectAttempt[], error: string): EffectAttempt[] {
  const words = new Set(error.split(/[^\w-]+/))
  const isNamed = ({ key }: EffectAttempt): boolean => words.has(key.split(/[^\w-]+/).at(-1) ?? '')
  const repeated = attempts.filter(({ attempt }) => attempt > 1)
  const named = repeated.filter(isNamed)
  const keys = new Set((named.length > 0 ? named : repeated).map(({ key }) => key))
  return keys.size === 0
    ? attempts.slice(-2)
    : attempts.filter(({ key }) => keys.has(key)).slice(-shownMax.attempts)
}

/**
 * Returns the last steps, and earlier ones that have changed the same rows. A timer's cause can lie far back.
 */
function selectSteps(steps: readonly Step[]): Step[] {
  const listPaths = (step: Step | undefined): string[] => step?.seen?.changes.map(({ path }) => path) ?? []
  const changed = listPaths(steps.at(-1))
  // A field such as a counter changes in most steps, so rows tell more.
  const rows = changed.filter((path) => path.endsWith(']'))
  const paths = rows.length > 0 ? rows.slice(0, 1) : changed
  const related = steps
    .slice(0, -shownMax.lastSteps)
    .filter((step) => listPaths(step).some((path) => paths.includes(path)))
  return [...related.slice(-shownMax.relatedSteps), ...steps.slice(-shownMax.lastSteps)]
}

function formatStep({ records, seen }: Step, isComplete = false): string {
  const cut = (lines: string[], most: number): string[] =>
    isComplete || lines.length <= most + 1
      ? lines
      : [...lines.slice(0, most), `… and ${lines.length - most} more`]
  const changes = cut(seen?.changes.map(formatChange) ?? [], shownMax.changes)
  return [
    ...cut(records.map(formatRecord), shownMax.records),
    ...changes.map((line) => `${''.padEnd(12)}${line}`),
  ].join(`\n${''.padEnd(10)}`)
}

function formatRecord(record: HistoryRecord): string {
  const { kind, caller, origin } = record
  const who = caller ?? (origin === null ? kind : `node ${origin.nodeid}`)
  return `${who.padEnd(9)} ${fullName(record)}(${formatInput(record)})${formatOutcome(record)}`
}

function formatInput({ kind, input }: HistoryRecord): string {
  if (kind === 'membership') {
    return `nodes ${(input as MembershipChange).members.map(({ nodeid }) => nodeid).join(', ')}`
  }
  const given = kind === 'effect' ? (input as [unknown, EffectOutcome]) : [input]
  return given
    .filter((each) => each !== undefined)
    .map((each) => formatValue(each))
    .join(', ')
}

function formatOutcome({ outcome }: HistoryRecord): string {
  if (outcome.status === 'rejected') return ` is rejected: ${outcome.code}`
  if (outcome.status === 'failed') return ' throws'
  return outcome.result === undefined ? '' : ` → ${formatValue(outcome.result, 40)}`
}

const isFrame = (line: string): boolean => /^\s+(at |\.\.\. \d+ lines matching)/.test(line)

/** Keeps the first frames of each stack, without those of Node.js and of libraries. */
function shortenStacks(text: string): string {
  let frames = 0
  const isKept = (line: string): boolean => {
    if (isFrame(line)) return !/node_modules|node:|lines matching/.test(line) && ++frames <= shownMax.frames
    frames = 0
    return true
  }
  return text.split('\n').filter(isKept).join('\n')
}
