// The inputs of the linearizability checker. A history lists the operations that clients performed, with
// their timing and results, and a model specifies which results are correct. An operation that is known to
// have had no effect does not belong in a history.

/** Output of an operation with an unknown outcome, for example because it timed out or its client crashed. */
export const unknownOutput: unique symbol = Symbol('unknown output')

export type UnknownOutput = typeof unknownOutput

/** An operation whose result reached its client. */
export interface CompletedOperation<Input, Output> {
  /** Used only in explanations. Operations of one client may overlap. */
  readonly client: string | number

  readonly input: Input
  readonly output: Output

  /** Instant in any unit. The whole history must use one clock that never goes back. */
  readonly invokedAt: number

  /** Instant at or after `invokedAt`. Operations are concurrent if one returns when the other is invoked. */
  readonly returnedAt: number
}

/** An operation that takes effect once at some instant after its invocation, or never. */
export type UnknownOperation<Input> = Omit<CompletedOperation<Input, UnknownOutput>, 'returnedAt'>

export type RecordedOperation<Input, Output> = CompletedOperation<Input, Output> | UnknownOperation<Input>

export function isCompleted<Input, Output>(
  operation: RecordedOperation<Input, Output>,
): operation is CompletedOperation<Input, Output> {
  return operation.output !== unknownOutput
}

/** Returns the instant after which an operation can no longer take effect. */
export function latestEffectAt(operation: RecordedOperation<unknown, unknown>): number {
  return isCompleted(operation) ? operation.returnedAt : Number.POSITIVE_INFINITY
}

/** @throws {RangeError} if an instant is not a number, or an operation returned before it was invoked */
export function assertInstants(operation: RecordedOperation<unknown, unknown>): void {
  const { client, invokedAt } = operation
  const returnedAt = latestEffectAt(operation)

  // The comparison is also false if either instant is NaN or missing.
  const isOrdered = invokedAt <= returnedAt
  if (!isOrdered) {
    throw new RangeError(
      `An operation of client ${client} is invoked at ${invokedAt} and returns at ${returnedAt}. ` +
        'Take both instants from one clock that never goes back. ' +
        'If an operation has no result, set its output to unknownOutput.',
    )
  }
}

export interface StepResult<State> {
  /** Whether the operation can have this output in this state. */
  readonly ok: boolean

  /** The state after the operation. Meaningless if `ok` is false. */
  readonly state: State
}

/** Sequential specification of an object: how it behaves when operations run one at a time. */
export interface Model<State, Input, Output> {
  /**
   * The state before the first operation. If `key` divides the object into parts, each part starts in this
   * state.
   */
  readonly initial: State

  /**
   * Returns whether `input` can produce `output` in `state`, along with the resulting state. It must be a
   * pure function that does not modify `state`.
   *
   * For `unknownOutput`, it assumes that the operation took effect. If that could lead to several states, it
   * returns the most permissive one, which allows every later output that any of the others allows. For
   * example, `lockModel` assumes the lowest possible token, because later tokens must be higher.
   */
  step(state: State, input: Input, output: Output | UnknownOutput): StepResult<State>

  /**
   * Returns the part of the object that the operation touches. Parts must be independent, because each is
   * checked separately, which makes long histories feasible. By default, the whole object is one part.
   */
  key?(input: Input): string | number

  /**
   * Returns whether the operation never changes the state. Without this function, the search needs far more
   * steps if many clients use one key.
   */
  readOnly?(input: Input): boolean

  /** Compares two states; `isDeepStrictEqual` by default. */
  equal?(a: State, b: State): boolean

  /** Describes an operation in explanations. By default, `inspect` prints its input and output. */
  describe?(input: Input, output: Output | UnknownOutput): string
}
