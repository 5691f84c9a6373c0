// Stores the output of runs. Output is split into chunks, so that appending to a long output is cheap, and
// each chunk is keyed by its run and the position of its first character.
//
// Positions count every character that a run ever wrote. The stored part is always one contiguous range, from
// `run.output.start` to `run.output.end`, and shrinks from the front when a limit is exceeded.

import { outputSizeMax as sizePerRunMax } from '@quorate/client/internal/shared'
import type { Context } from '@quorate/core'
import { charge, remainingShare } from './shares.ts'
import {
  type Draft,
  outputKey,
  type ReadonlyJobsState,
  type Run,
  runKey,
  runKeyLength,
  saveRun,
} from './state.ts'

/** Maximum number of characters in a chunk, unless more are added in a single call. */
const chunkLengthMax = 4_096

/** Only a forged report can come close to this position. `outputKey` has room for ten times as much. */
const positionMax = 1e14

/** Code points above this take up two UTF-16 code units. */
const singleUnitCodePointMax = 0xffff

/** Returns the output of a run from the position `from`, as far as it is still stored. */
export function outputOf(
  { outputs }: Pick<ReadonlyJobsState, 'outputs'>,
  { id, output }: Pick<Run, 'id' | 'output'>,
  from: number = output.start,
): string {
  const text = [...outputs.prefix(runKey(id))].map(([, chunk]) => chunk).join('')
  return text.slice(Math.max(0, from - output.start))
}

/** Returns up to `lengthMax` characters from the end of a run's output, as whole lines if any fit. */
export function readLastLines(
  state: Pick<ReadonlyJobsState, 'outputs'>,
  run: Run,
  lengthMax: number,
): string {
  // One extra character shows whether the cut falls on the start of a line.
  const tail = outputOf(state, run, run.output.end - lengthMax - 1)
  if (tail.length <= lengthMax) return tail

  const lineStart = tail.trimEnd().indexOf('\n') + 1
  return tail.slice(lineStart).slice(-lengthMax)
}

/**
 * Appends to a run's output, and then drops the oldest output to stay within the limits for the run, its
 * account and the whole group.
 *
 * @param omitted number of characters that are missing just before `text`
 */
export function addOutput(state: Draft, ctx: Context, id: number, text: string, omitted = 0): void {
  if (text === '') return

  // While memory is full, the total must not grow, except that there is always room for one run's output.
  const memoryLimit = ctx.isMemoryFull ? Math.max(state.outputSize, sizePerRunMax) : Number.POSITIVE_INFINITY

  const tail = text.slice(-sizePerRunMax)
  skipOutput(state, id, omitted)
  skipOutput(state, id, text.length - tail.length)

  appendText(state, id, tail)

  const { account } = getRun(state, id)
  trimRun(state, id)
  if (account !== null) trimAccount(state, ctx, account)
  trimTotal(state, Math.min(memoryLimit, state.settings.outputSizeMax))
}

/** Advances past characters that are never stored. All earlier output is dropped, so that no gap remains. */
function skipOutput(state: Draft, id: number, length: number): void {
  if (!Number.isSafeInteger(length) || length <= 0) return

  const run = getRun(state, id)
  const end = run.output.end + length
  if (end > positionMax) return

  dropOutput(state, run)
  setStoredRange(state, id, { start: end, end })
}

function appendText(state: Draft, id: number, text: string): void {
  const { output, account } = getRun(state, id)

  const lastChunk = findLastChunk(state, id)
  if (lastChunk !== undefined && lastChunk.text.length + text.length <= chunkLengthMax) {
    state.outputs.set(lastChunk.key, lastChunk.text + text)
  } else {
    state.outputs.set(outputKey(id, output.end), text)
  }

  state.outputSize += text.length
  charge(state, account, 'outputSize', text.length)
  setStoredRange(state, id, { start: output.start, end: output.end + text.length })
}

function findLastChunk({ outputs }: Draft, id: number): { key: string; text: string } | undefined {
  const [entry] = outputs.prefix(runKey(id), { reverse: true, limit: 1 })
  if (entry === undefined) return undefined

  const [key, text] = entry
  return { key, text }
}

function trimRun(state: Draft, id: number): void {
  for (const [key] of state.outputs.prefix(runKey(id))) {
    const { start, end } = getRun(state, id).output
    const excess = end - start - sizePerRunMax
    if (excess <= 0) break

    dropChunk(state, key, excess)
  }
}

/** Drops the oldest output of an account that exceeds its share, so that other clients keep theirs. */
function trimAccount(state: Draft, ctx: Context, account: string): void {
  for (const [, run] of state.runs.where('outputFor', account)) {
    if (remainingShare(state, account, 'outputSize', ctx) >= 0) break
    dropOutput(state, run)
  }
}

function trimTotal(state: Draft, totalSizeMax: number): void {
  for (const [key] of state.outputs) {
    if (state.outputSize <= totalSizeMax) break
    dropChunk(state, key)
  }
}

/** Drops all stored output of a run. */
export function dropOutput(state: Draft, { id }: Run): void {
  for (const [key] of state.outputs.prefix(runKey(id))) dropChunk(state, key)
}

/** Drops a chunk, or only its first `lengthMax` characters. It must be the first chunk of its run. */
function dropChunk(state: Draft, key: string, lengthMax = Number.POSITIVE_INFINITY): void {
  const chunk = state.outputs.get(key) as string
  const { id, output, account } = state.runs.get(key.slice(0, runKeyLength)) as Run

  const splitsSurrogatePair = (chunk.codePointAt(lengthMax - 1) ?? 0) > singleUnitCodePointMax
  const length = Math.min(chunk.length, splitsSurrogatePair ? lengthMax + 1 : lengthMax)
  const start = output.start + length

  state.outputs.delete(key)
  if (length < chunk.length) state.outputs.set(outputKey(id, start), chunk.slice(length))

  state.outputSize -= length
  charge(state, account, 'outputSize', -length)
  setStoredRange(state, id, { ...output, start })
}

function setStoredRange(state: Draft, id: number, output: Run['output']): void {
  saveRun(state, { ...getRun(state, id), output })
}

function getRun({ runs }: Draft, id: number): Run {
  return runs.get(runKey(id)) as Run
}
