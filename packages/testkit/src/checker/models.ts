// Models of common objects: registers, counters and locks. An input's `key` names one of several objects in a
// history.

import { inspect, isDeepStrictEqual } from 'node:util'
import { type Model, unknownOutput } from './history.ts'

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
 * A register with one value.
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
      const { result, state } = registerStep(value, input)
      return { ok: output === unknownOutput || isDeepStrictEqual(output, result), state }
    },
    describe: (input, output) =>
      `${describeInput(input)}${output === unknownOutput ? ' → unknown' : output === undefined ? '' : ` → ${inspect(output)}`}`,
  }
}

function registerStep<Value>(value: Value, input: RegisterInput<Value>) {
  if (input.type === 'read') return { result: value, state: value }
  if (input.type === 'write') return { result: undefined, state: input.value }
  const matches = isDeepStrictEqual(value, input.expected)
  return { result: matches, state: matches ? input.value : value }
}

function describeInput<Value>(input: RegisterInput<Value>): string {
  if (input.type === 'read') return 'read'
  if (input.type === 'write') return `write ${inspect(input.value)}`
  return `compare-and-set ${inspect(input.expected)} to ${inspect(input.value)}`
}

export type CounterInput = Keyed & ({ readonly type: 'read' } | { readonly type: 'add'; readonly by: number })

/** A counter. The output of both operations is the counter's value afterwards. */
export function counterModel(initial = 0): Model<number, CounterInput, number> {
  return {
    initial,
    key: keyOf,
    readOnly: ({ type }) => type === 'read',
    step(value, input, output) {
      const after = input.type === 'add' ? value + input.by : value
      return { ok: output === unknownOutput || output === after, state: after }
    },
    equal: Object.is,
    describe: (input, output) =>
      `${input.type === 'add' ? `add ${input.by}` : 'read'} → ${output === unknownOutput ? 'unknown' : output}`,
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
  /** Later tokens are higher than this one. */
  readonly highestToken: number
}

/**
 * A lock with fencing tokens. Each holder gets a higher token than all before it, so that the protected
 * resource can reject a former holder.
 */
export function lockModel(): Model<LockState, LockInput, LockOutput> {
  return {
    initial: { owner: null, highestToken: 0 },
    key: keyOf,
    step(state, { type, owner }, output) {
      if (type === 'release') {
        const held = state.owner === owner
        const ok = output === unknownOutput || output === held
        return { ok, state: held ? { ...state, owner: null } : state }
      }
      if (state.owner !== null) return { ok: output === null || output === unknownOutput, state }
      // If the token is unknown, assume the lowest possible one, so that no valid later token is rejected.
      const token = output === unknownOutput ? state.highestToken + 1 : output
      const ok = typeof token === 'number' && token > state.highestToken
      return { ok, state: ok ? { owner, highestToken: token } : state }
    },
    equal: (a, b) => a.owner === b.owner && a.highestToken === b.highestToken,
    describe: ({ type, owner }, output) =>
      `${type} by ${owner} → ${output === unknownOutput ? 'unknown' : output}`,
  }
}

export interface Keyed {
  /** Objects with different keys are independent. Without keys there is one object. */
  readonly key?: string
}

const keyOf = ({ key = '' }: Keyed): string => key
