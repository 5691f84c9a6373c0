// Explains why a history is not linearizable. An explanation is a small timeline that shows the tail of the
// longest valid order, followed by the candidates: the operations whose timing would allow them to come next,
// but none of which leads to a complete order.

import { inspect } from 'node:util'
import { isCompleted, latestEffectAt, type Model, type RecordedOperation, unknownOutput } from './history.ts'
import type { LongestOrder } from './search.ts'

/** Maximum number of operations that an explanation shows before the violation. */
export const tailLength = 6

/** Maximum number of candidates that an explanation shows. The rest are only counted. */
const candidatesShownMax = 8

const columnsPerInstant = 3

/** Returns the subject with which the explanation for a key starts. */
export function describeKey(key: string | number | undefined): string {
  return key === undefined ? 'The history' : `Key ${JSON.stringify(key)}`
}

/** Explains that the search found no valid order, by showing where its longest order got stuck. */
export function explainViolation<State, Input, Output>(
  subject: string,
  operations: readonly RecordedOperation<Input, Output>[],
  longest: LongestOrder<State, Input, Output>,
  model: Model<State, Input, Output>,
): string {
  const { tail, state, completed, candidates } = longest
  const { acceptedLines, rejectedLines } = drawTimeline(tail, candidates.slice(0, candidatesShownMax), model)

  const total = operations.filter((operation) => isCompleted(operation)).length
  let progress = `${completed} of ${total} completed operations can be put in order.`
  if (tail.length > 0) progress += ' The order ends with:'

  const lines = [
    `${subject}: no order of the operations explains their results.`,
    progress,
    ...acceptedLines,
    `The state is then ${formatValue(state)}. No valid order continues with any of these:`,
    ...rejectedLines,
  ]

  const omittedCount = candidates.length - rejectedLines.length
  if (omittedCount > 0) lines.push(`  and ${omittedCount} more`)
  return lines.join('\n')
}

/** Explains that the search ran out of steps. */
export function explainTooLarge(subject: string, operationCount: number, steps: number): string {
  return (
    `${subject}: its ${operationCount} operations could not be decided within ${steps} steps. Raise stepsMax, ` +
    'give the model a finer key, or record a history with fewer unknown outcomes and less overlap.'
  )
}

/** Explains that in a known order, the model does not allow `operation` after those in `tail`. */
export function explainOrder<State, Input, Output>(
  subject: string,
  { tail, state }: Pick<LongestOrder<State, Input, Output>, 'tail' | 'state'>,
  operation: RecordedOperation<Input, Output>,
  model: Model<State, Input, Output>,
): string {
  const { acceptedLines, rejectedLines } = drawTimeline(tail, [operation], model)

  const lines = [
    `${subject}: the results do not match the model in the order in which the operations were applied.`,
  ]
  if (tail.length > 0) lines.push('The last operations that match:', ...acceptedLines)
  lines.push(`The state is then ${formatValue(state)}, in which this result is impossible:`, ...rejectedLines)
  return lines.join('\n')
}

/** Explains that `first` was applied before `second`, although `second` returned before `first` started. */
export function explainTimes<State, Input, Output>(
  subject: string,
  first: RecordedOperation<Input, Output>,
  second: RecordedOperation<Input, Output>,
  model: Model<State, Input, Output>,
): string {
  const { acceptedLines, rejectedLines } = drawTimeline([first], [second], model)

  const headline =
    `${subject}: these operations were applied in this order, ` +
    'although the second one had returned before the first started:'
  return [headline, ...acceptedLines, ...rejectedLines].join('\n')
}

/** Draws one line per operation on a common time axis, marked with ✓ if it was accepted and ✗ if not. */
function drawTimeline<State, Input, Output>(
  accepted: readonly RecordedOperation<Input, Output>[],
  rejected: readonly RecordedOperation<Input, Output>[],
  model: Model<State, Input, Output>,
): { acceptedLines: string[]; rejectedLines: string[] } {
  const operations = [...accepted, ...rejected]
  const rows = operations.map((operation, index) => {
    const mark = index < accepted.length ? '✓' : '✗'
    return {
      operation,
      label: `  ${mark} client ${operation.client}: ${describeOperation(operation, model)}`,
    }
  })

  const columns = assignColumns(operations)
  const labelWidth = Math.max(...rows.map(({ label }) => label.length))
  const lines = rows.map(
    ({ label, operation }) => `${label.padEnd(labelWidth)}  ${drawBar(operation, columns)}`,
  )

  return { acceptedLines: lines.slice(0, accepted.length), rejectedLines: lines.slice(accepted.length) }
}

/** Maps each instant to a column. The columns are evenly spaced, so they show order rather than duration. */
function assignColumns(operations: readonly RecordedOperation<unknown, unknown>[]): Map<number, number> {
  const instants = operations
    .flatMap((operation) => [operation.invokedAt, latestEffectAt(operation)])
    .filter(Number.isFinite)
    .sort((a, b) => a - b)

  const distinctInstants = [...new Set(instants)]
  return new Map(distinctInstants.map((instant, rank) => [instant, rank * columnsPerInstant]))
}

/** Draws `├──┤` for a completed operation, `┼` if it took no time, and `├──?` if its outcome is unknown. */
function drawBar(
  operation: RecordedOperation<unknown, unknown>,
  columns: ReadonlyMap<number, number>,
): string {
  const rightEdge = columns.size * columnsPerInstant
  const start = columns.get(operation.invokedAt) ?? 0
  const end = columns.get(latestEffectAt(operation)) ?? rightEdge

  const indent = ' '.repeat(start)
  if (start === end) return `${indent}┼`

  const endMark = isCompleted(operation) ? '┤' : '?'
  return `${indent}├${'─'.repeat(end - start - 1)}${endMark}`
}

function describeOperation<State, Input, Output>(
  { input, output }: RecordedOperation<Input, Output>,
  model: Model<State, Input, Output>,
): string {
  return model.describe?.(input, output) ?? `${formatValue(input)} → ${formatOutput(output)}`
}

function formatOutput(output: unknown): string {
  return output === unknownOutput ? 'unknown' : formatValue(output)
}

function formatValue(value: unknown): string {
  return inspect(value, {
    breakLength: Number.POSITIVE_INFINITY,
    depth: 4,
    maxArrayLength: 20,
    maxStringLength: 80,
  })
}
