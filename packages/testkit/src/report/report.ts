// Formats the report for a failed simulation run. To fit on one screen, it shows the error followed by a
// short timeline of the log entries (steps), faults and effect attempts that most likely led to it.

import { inspect } from 'node:util'
import type { EffectOutcome, HistoryRecord, MembershipChange, PendingEffect } from '@quorate/core'
import { formatChange, formatValue } from './state-changes.ts'
import { fullName, type Step } from './transcript.ts'

/** Maximum number of items of each kind in a report. */
const shownMax = {
  frames: 3,
  lastSteps: 4,
  relatedSteps: 3,
  records: 3,
  changes: 3,
  notes: 8,
  attempts: 6,
  unretriedAttempts: 2,
}

const identifyingFrameCount = 2
const resultLengthMax = 40

// The layout of the timeline.
const timeWidth = 8
const actorWidth = 9
const continuationIndent = ' '.repeat(timeWidth + 2)
const changeIndent = ' '.repeat(12)

/** A failure that the simulation itself detected. Two runs fail the same way if their messages are equal. */
export class RunFailure extends Error {
  readonly details: string

  /** Index of the last log entry that the report includes. */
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
 * Returns a string that is equal for failures with the same cause. For an ordinary error this is the top of
 * its stack, because the message can vary between runs while the line that throws does not.
 */
export function identifyFailure(error: unknown): string {
  if (error instanceof RunFailure) return error.message

  const description = inspect(error)
  const frames = description.split('\n').filter(isStackFrame)
  if (frames.length === 0) return description

  return frames.slice(0, identifyingFrameCount).join()
}

/** An item on the timeline. */
export interface Moment {
  /** Virtual time in milliseconds. */
  readonly atMs: number

  readonly text: string
}

export function formatMoment({ atMs, text }: Moment): string {
  const seconds = (atMs / 1000).toFixed(3)
  return `${seconds.padStart(timeWidth)}  ${text}`
}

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

export function describeAttempt(
  { key, call, attempt, lastError }: Pick<PendingEffect, 'key' | 'call' | 'attempt' | 'lastError'>,
  nodeid: number,
  atMs: number,
): EffectAttempt {
  const actor = `node ${nodeid}`.padEnd(actorWidth)

  let text = `${actor} performs ${call.name}(${formatValue(call.input)}), attempt ${attempt}`
  if (lastError) text += `, after: ${lastError}`
  return { atMs, text, key, attempt }
}

export function formatReport({ error, summary, steps, notes = [], attempts = [] }: FailedRun): string {
  const lastIndex = error instanceof RunFailure ? error.index : Number.POSITIVE_INFINITY
  const stepsUntilFailure = steps.filter(({ index }) => index <= lastIndex)
  const shownSteps = selectSteps(stepsUntilFailure)

  const headline = formatError(error)
  const [headlineWithoutStack = ''] = headline.split('\n    at ')

  const timeline = [
    ...notes.slice(-shownMax.notes),
    ...selectAttempts(attempts, headlineWithoutStack),
    ...shownSteps.map((step) => toMoment(step, shownMax)),
  ].sort((a, b) => a.atMs - b.atMs)

  return [
    shortenStacks(headline),
    '',
    `The run has ${summary}. These are ${shownSteps.length} of its ${stepsUntilFailure.length} entries:`,
    ...timeline.map(formatMoment),
  ].join('\n')
}

/** Formats all steps in full, and merges them into the cluster's trace by the time that starts each line. */
export function formatTrace(steps: readonly Step[], trace: readonly string[]): string {
  const unlimited = { records: Number.POSITIVE_INFINITY, changes: Number.POSITIVE_INFINITY }
  const entries = steps.map((step) => formatMoment(toMoment(step, unlimited)))

  return [...trace, ...entries].sort((a, b) => Number.parseFloat(a) - Number.parseFloat(b)).join('\n')
}

function formatError(error: unknown): string {
  if (!(error instanceof RunFailure)) return inspect(error)
  if (error.details === '') return error.message
  return `${error.message}:\n${error.details}`
}

/**
 * Selects the last attempts of effects that were retried, because retries cause most bugs. If the error
 * message mentions the last word of such an effect's key, the other effects are left out.
 */
function selectAttempts(attempts: readonly EffectAttempt[], errorMessage: string): EffectAttempt[] {
  const retries = attempts.filter(({ attempt }) => attempt > 1)
  if (retries.length === 0) return attempts.slice(-shownMax.unretriedAttempts)

  const errorWords = new Set(splitWords(errorMessage))
  const mentioned = retries.filter(({ key }) => errorWords.has(splitWords(key).at(-1) ?? ''))
  const suspects = mentioned.length > 0 ? mentioned : retries

  const suspectKeys = new Set(suspects.map(({ key }) => key))
  return attempts.filter(({ key }) => suspectKeys.has(key)).slice(-shownMax.attempts)
}

function splitWords(text: string): string[] {
  return text.split(/[^\w-]+/)
}

/**
 * Selects the last few steps, plus earlier steps that changed the same data as the final one. Those matter
 * because a timer can fire long after the step that set it.
 */
function selectSteps(steps: readonly Step[]): Step[] {
  // Prefer a row, because a plain field such as a counter changes in most steps.
  const finalPaths = listChangedPaths(steps.at(-1))
  const rowPath = finalPaths.find((path) => path.endsWith(']'))
  const tracedPaths = rowPath === undefined ? finalPaths : [rowPath]

  const relatedSteps = steps
    .slice(0, -shownMax.lastSteps)
    .filter((step) => listChangedPaths(step).some((path) => tracedPaths.includes(path)))
  return [...relatedSteps.slice(-shownMax.relatedSteps), ...steps.slice(-shownMax.lastSteps)]
}

function listChangedPaths(step: Step | undefined): string[] {
  const changes = step?.observation?.changes ?? []
  return changes.map(({ path }) => path)
}

function toMoment(
  { atMs, records, observation }: Step,
  linesMax: { records: number; changes: number },
): Moment {
  const changes = observation?.changes ?? []
  const changeLines = truncate(changes.map(formatChange), linesMax.changes).map((line) => changeIndent + line)
  const recordLines = truncate(records.map(formatRecord), linesMax.records)

  return { atMs, text: [...recordLines, ...changeLines].join(`\n${continuationIndent}`) }
}

/** Replaces the lines beyond `max` with their count, unless that would not save a line. */
function truncate(lines: string[], max: number): string[] {
  if (lines.length <= max + 1) return lines
  return [...lines.slice(0, max), `… and ${lines.length - max} more`]
}

function formatRecord(record: HistoryRecord): string {
  const actor = describeActor(record).padEnd(actorWidth)
  return `${actor} ${fullName(record)}(${formatInput(record)})${formatOutcome(record)}`
}

function describeActor({ kind, caller, origin }: HistoryRecord): string {
  const source = origin === null ? kind : `node ${origin.nodeid}`
  return caller ?? source
}

function formatInput({ kind, input }: HistoryRecord): string {
  if (kind === 'membership') {
    const nodeids = (input as MembershipChange).members.map(({ nodeid }) => nodeid)
    return `nodes ${nodeids.join(', ')}`
  }

  // An effect's record holds two arguments: its input and its outcome.
  const args = kind === 'effect' ? (input as [unknown, EffectOutcome]) : [input]
  return args
    .filter((arg) => arg !== undefined)
    .map((arg) => formatValue(arg))
    .join(', ')
}

function formatOutcome({ outcome }: HistoryRecord): string {
  if (outcome.status === 'rejected') return ` is rejected: ${outcome.code}`
  if (outcome.status === 'failed') return ' throws'
  if (outcome.result === undefined) return ''
  return ` → ${formatValue(outcome.result, resultLengthMax)}`
}

/** Keeps only the first few application frames of each stack trace in `text`. */
function shortenStacks(text: string): string {
  const keptLines: string[] = []
  let frameCount = 0

  for (const line of text.split('\n')) {
    if (!isStackFrame(line)) {
      keptLines.push(line)
      frameCount = 0
    } else if (isApplicationFrame(line) && frameCount < shownMax.frames) {
      keptLines.push(line)
      frameCount += 1
    }
  }
  return keptLines.join('\n')
}

/** Also matches the line with which `inspect` abbreviates the frames that an error shares with its cause. */
function isStackFrame(line: string): boolean {
  return /^\s+(at |\.\.\. \d+ lines matching)/.test(line)
}

function isApplicationFrame(frame: string): boolean {
  return !/node_modules|node:|lines matching/.test(frame)
}
