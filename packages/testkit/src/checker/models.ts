// Ready-made models for the linearizability checker: registers, counters and locks.

import { inspect, isDeepStrictEqual } from 'node:util'
import { type Model, type StepResult, type UnknownOutput, unknownOutput } from './history.ts'

export interface Keyed {
  /** Selects one of several independent objects in a history. Without keys, there is a single object. */
  readonly key?: string
}

const keyOf = ({ key = '' }: Keyed): string => key

export type RegisterInput<Value> = Keyed &
  (
    | { readonly type: 'read' }
    | { readonly type: 'write'; readonly value: Value }
    /** Sets `value` if the register holds `expected`. */
    | { readonly type: 'compare-and-set'; readonly expected: Value; readonly value: Value }
  )

/**
 * `read` returns the value, `write` returns `undefined`, and `compare-and-set` returns whether it set the
 * value.
 */
export type RegisterOutput<Value> = Value | boolean | undefined

/**
 * Returns the model of a register, which holds a single value.
 *
 * @param initial value before the first write
 */
export function registerModel<Value>(
  initial: Value,
): Model<Value, RegisterInput<Value>, RegisterOutput<Value>> {
  return {
    initial,
    key: keyOf,
    readOnly: ({ type }) => type === 'read',
    step(value, input, output) {
      const { result, state } = applyToRegister(value, input)
      return { ok: output === unknownOutput || isDeepStrictEqual(output, result), state }
    },
    describe(input, output) {
      const call = describeRegisterInput(input)
      if (output === undefined) return call
      if (output === unknownOutput) return `${call} → unknown`
      return `${call} → ${inspect(output)}`
    },
  }
}

function applyToRegister<Value>(value: Value, input: RegisterInput<Value>) {
  if (input.type === 'read') return { result: value, state: value }
  if (input.type === 'write') return { result: undefined, state: input.value }

  const matches = isDeepStrictEqual(value, input.expected)
  return { result: matches, state: matches ? input.value : value }
}

function describeRegisterInput<Value>(input: RegisterInput<Value>): string {
  if (input.type === 'read') return 'read'
  if (input.type === 'write') return `write ${inspect(input.value)}`
  return `compare-and-set ${inspect(input.expected)} to ${inspect(input.value)}`
}

export type CounterInput = Keyed & ({ readonly type: 'read' } | { readonly type: 'add'; readonly by: number })

/** Returns the model of a counter. Both operations output the counter's resulting value. */
export function counterModel(initial = 0): Model<number, CounterInput, number> {
  return {
    initial,
    key: keyOf,
    readOnly: ({ type }) => type === 'read',
    step(value, input, output) {
      const newValue = input.type === 'add' ? value + input.by : value
      return { ok: output === unknownOutput || output === newValue, state: newValue }
    },
    equal: Object.is,
    describe(input, output) {
      const call = input.type === 'add' ? `add ${input.by}` : 'read'
      return `${call} → ${describeOutput(output)}`
    },
  }
}

export type LockInput = Keyed & {
  readonly type: 'acquire' | 'release'
  readonly owner: string | number
}

/**
 * For `acquire`, the token, or `null` if the lock is taken, even by `owner` itself. For `release`, whether
 * `owner` had the lock.
 */
export type LockOutput = number | null | boolean

export interface LockState {
  readonly owner: string | number | null

  /** All later tokens must be higher than this. */
  readonly highestToken: number
}

/**
 * Returns the model of a lock with fencing tokens. Each holder gets a higher token than all before it, so
 * that the protected resource can reject a former holder.
 */
export function lockModel(): Model<LockState, LockInput, LockOutput> {
  return {
    initial: { owner: null, highestToken: 0 },
    key: keyOf,
    step(state, input, output) {
      return input.type === 'release' ? stepRelease(state, input, output) : stepAcquire(state, input, output)
    },
    equal: (a, b) => a.owner === b.owner && a.highestToken === b.highestToken,
    describe: ({ type, owner }, output) => `${type} by ${owner} → ${describeOutput(output)}`,
  }
}

function stepAcquire(
  state: LockState,
  { owner }: LockInput,
  output: LockOutput | UnknownOutput,
): StepResult<LockState> {
  const isTaken = state.owner !== null
  if (isTaken) return { ok: output === null || output === unknownOutput, state }

  // If the token is unknown, assume the lowest possible one, so that no valid later token is rejected.
  const token = output === unknownOutput ? state.highestToken + 1 : output
  const isValidToken = typeof token === 'number' && token > state.highestToken
  if (!isValidToken) return { ok: false, state }

  return { ok: true, state: { owner, highestToken: token } }
}

function stepRelease(
  state: LockState,
  { owner }: LockInput,
  output: LockOutput | UnknownOutput,
): StepResult<LockState> {
  const isHolder = state.owner === owner
  const ok = output === unknownOutput || output === isHolder
  return { ok, state: isHolder ? { ...state, owner: null } : state }
}

function describeOutput(output: unknown): string {
  return output === unknownOutput ? 'unknown' : `${output}`
}
