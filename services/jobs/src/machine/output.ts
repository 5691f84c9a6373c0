// The output of runs. It is stored in pieces, so that adding to a long output is cheap. The key of a piece
// contains the run and the position of the first character.

import { outputSizeMax } from '@quorate/client/internal/shared'
import type { Context } from '@quorate/core'
import { charge, roomOf } from './shares.ts'
import { type Draft, outputKey, type ReadonlyJobsState, type Run, runKey } from './state.ts'

/** Maximum number of characters in a piece, unless more are added in one call. */
const pieceSize = 4_096
/** Positions stay far below this, unless a report is forged. `outputKey` has room for ten times as much. */
const positionMax = 1e14

/** Returns the output of a run from a position on. Everything before `run.output.start` was dropped. */
export function outputOf(
  { outputs }: Pick<ReadonlyJobsState, 'outputs'>,
  { id, output }: Pick<Run, 'id' | 'output'>,
  from: number = output.start,
): string {
  const text = [...outputs.prefix(runKey(id))].map(([, piece]) => piece).join('')
  return text.slice(Math.max(0, from - output.start))
}

/**
 * Returns at most `lengthMax` characters from the end of a run's output. They are whole lines, if one fits.
 */
export function lastLinesOf(state: Pick<ReadonlyJobsState, 'outputs'>, run: Run, lengthMax: number): string {
  const text = outputOf(state, run, run.output.end - lengthMax - 1)
  if (text.length <= lengthMax) return text
  return text.slice(text.trimEnd().indexOf('\n') + 1).slice(-lengthMax)
}

/**
 * Adds to the output of a run, and drops the oldest output if a limit is exceeded or the memory is full.
 *
 * @param omitted number of characters that are missing just before `text`
 */
export function addOutput(state: Draft, ctx: Context, id: number, text: string, omitted = 0): void {
  if (text === '') return
  const room = ctx.isMemoryFull ? Math.max(state.outputSize, outputSizeMax) : Number.POSITIVE_INFINITY
  const added = text.slice(-outputSizeMax)
  skipOutput(state, id, omitted)
  skipOutput(state, id, text.length - added.length)
  const { output, account } = state.runs.get(runKey(id)) as Run
  const [last] = state.outputs.prefix(runKey(id), { reverse: true, limit: 1 })
  const isExtended = last !== undefined && last[1].length + added.length <= pieceSize
  state.outputs.set(isExtended ? last[0] : outputKey(id, output.end), isExtended ? last[1] + added : added)
  state.outputSize += added.length
  charge(state, account, 'outputSize', added.length)
  setOutput(state, id, { start: output.start, end: output.end + added.length })
  for (const [key] of state.outputs.prefix(runKey(id))) {
    const { start, end } = (state.runs.get(runKey(id)) as Run).output
    if (end - start <= outputSizeMax) break
    dropPiece(state, key, end - start - outputSizeMax)
  }
  // A client that exceeds its share loses its own oldest output, and not that of others.
  if (account !== null) {
    for (const [, run] of state.runs.where('outputFor', account)) {
      if (roomOf(state, account, 'outputSize', ctx) >= 0) break
      dropOutput(state, run)
    }
  }
  for (const [key] of state.outputs) {
    if (state.outputSize <= Math.min(room, state.settings.outputSizeMax)) break
    dropPiece(state, key)
  }
}

/**
 * Counts characters that are never stored. The kept output has no gaps, so everything before them is dropped.
 */
function skipOutput(state: Draft, id: number, length: number): void {
  if (!Number.isSafeInteger(length) || length <= 0) return
  const run = state.runs.get(runKey(id)) as Run
  const end = run.output.end + length
  if (end > positionMax) return
  dropOutput(state, run)
  setOutput(state, id, { start: end, end })
}

export function dropOutput(state: Draft, { id }: Run): void {
  for (const [key] of state.outputs.prefix(runKey(id))) dropPiece(state, key)
}

/**
 * Drops the first piece of a run's output. If the piece has more than `lengthMax` characters, the rest is
 * kept.
 */
function dropPiece(state: Draft, key: string, lengthMax = Number.POSITIVE_INFINITY): void {
  const piece = state.outputs.get(key) as string
  const { id, output, account } = state.runs.get(key.slice(0, runKey(0).length)) as Run
  const splitsCharacter = (piece.codePointAt(lengthMax - 1) ?? 0) > 0xffff
  const length = Math.min(piece.length, lengthMax + (splitsCharacter ? 1 : 0))
  const start = output.start + length
  state.outputs.delete(key)
  if (length < piece.length) state.outputs.set(outputKey(id, start), piece.slice(length))
  state.outputSize -= length
  charge(state, account, 'outputSize', -length)
  setOutput(state, id, { ...output, start })
}

const setOutput = ({ runs }: Draft, id: number, output: Run['output']): void => {
  runs.set(runKey(id), { ...(runs.get(runKey(id)) as Run), output })
}
