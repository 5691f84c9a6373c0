// Explains why a history is not linearizable. A small timeline shows the end of the longest valid order of
// operations. Below are the operations whose times allow them to come next. None of them makes a complete
// order possible.

import { inspect } from 'node:util'
import { isCompleted, latestEffectAt, type Model, type RecordedOperation, unknownOutput } from './history.ts'
import type { LongestOrder } from './search.ts'

/** Maximum number of operations that an explanation shows before the violation. */
export const tailLength = 6
/** Maximum number of rejected operations that an explanation shows. Further ones are only counted. */
const candidatesShownMax = 8

export function explainViolation<State, Input, Output>(
  name: string,
  operations: readonly RecordedOperation<Input, Output>[],
  longest: LongestOrder<State, Input, Output>,
  model: Model<State, Input, Output>,
): string {
  const { tail, state, completed } = longest
  const candidates = longest.candidates.slice(0, candidatesShownMax)
  const omitted = longest.candidates.length - candidates.length
  const lines = drawTimeline(tail, candidates, model)
  const total = operations.filter((operation) => isCompleted(operation)).length
  return [
    `${name}: no order of the operations explains their results.`,
    `${completed} of ${total} completed operations can be put in order.${tail.length > 0 ? ' The order ends with:' : ''}`,
    ...lines.slice(0, tail.length),
    `The state is then ${show(state)}. No valid order continues with any of these:`,
    ...lines.slice(tail.length),
    ...(omitted > 0 ? [`  and ${omitted} more`] : []),
  ].join('\n')
}

/**
 * Explains why an operation is impossible at its place in a known order. `tail` has the operations before it.
 */
export function explainOrder<State, Input, Output>(
  name: string,
  { tail, state }: Pick<LongestOrder<State, Input, Output>, 'tail' | 'state'>,
  operation: RecordedOperation<Input, Output>,
  model: Model<State, Input, Output>,
): string {
  const lines = drawTimeline(tail, [operation], model)
  return [
    `${name}: the results do not match the model in the order in which the operations were applied.`,
    ...(tail.length > 0 ? ['The last operations that match:', ...lines.slice(0, -1)] : []),
    `The state is then ${show(state)}, in which this result is impossible:`,
    ...lines.slice(-1),
  ].join('\n')
}

/**
 * Explains that `earlier` was applied before `later`, although `later` had returned before `earlier` was
 * invoked.
 */
export function explainTimes<State, Input, Output>(
  name: string,
  earlier: RecordedOperation<Input, Output>,
  later: RecordedOperation<Input, Output>,
  model: Model<State, Input, Output>,
): string {
  return [
    `${name}: these operations were applied in this order, although the second one had returned before the first started:`,
    ...drawTimeline([earlier], [later], model),
  ].join('\n')
}

export function nameOfPart(key: string | number | undefined): string {
  return key === undefined ? 'The history' : `Key ${JSON.stringify(key)}`
}

function show(value: unknown): string {
  return inspect(value, {
    breakLength: Number.POSITIVE_INFINITY,
    depth: 4,
    maxArrayLength: 20,
    maxStringLength: 80,
  })
}

const columnsPerInstant = 3

/**
 * Draws one line per operation: a mark, the operation, and `├──┤`, or `├──?` if the outcome is unknown. The
 * mark is ✓ for the operations in the order, and ✗ for the others. Columns show the order of instants, not
 * durations.
 */
function drawTimeline<State, Input, Output>(
  inOrder: readonly RecordedOperation<Input, Output>[],
  others: readonly RecordedOperation<Input, Output>[],
  model: Model<State, Input, Output>,
): string[] {
  const describe = ({ input, output }: RecordedOperation<Input, Output>): string =>
    model.describe?.(input, output) ??
    `${show(input)} → ${output === unknownOutput ? 'unknown' : show(output)}`
  const row = (mark: string, operation: RecordedOperation<Input, Output>) => ({
    label: `  ${mark} client ${operation.client}: ${describe(operation)}`,
    operation,
  })
  const rows = [...inOrder.map((each) => row('✓', each)), ...others.map((each) => row('✗', each))]
  const instants = rows
    .flatMap(({ operation }) => [operation.invokedAt, latestEffectAt(operation)])
    .filter(Number.isFinite)
    .sort((a, b) => a - b)
  const columnOf = new Map([...new Set(instants)].map((instant, rank) => [instant, rank * columnsPerInstant]))
  const labelWidth = Math.max(...rows.map(({ label }) => label.length))
  return rows.map(({ label, operation }) => `${label.padEnd(labelWidth)}  ${bar(operation, columnOf)}`)
}

function bar(operation: RecordedOperation<unknown, unknown>, columnOf: ReadonlyMap<number, number>): string {
  const start = columnOf.get(operation.invokedAt) ?? 0
  const end = columnOf.get(latestEffectAt(operation)) ?? columnOf.size * columnsPerInstant
  if (start === end) return `${' '.repeat(start)}┼`
  return `${' '.repeat(start)}├${'─'.repeat(end - start - 1)}${isCompleted(operation) ? '┤' : '?'}`
}
