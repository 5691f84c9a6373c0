// Runtime validation for the arguments of the bindings. A JavaScript caller can pass a value of any type,
// which would otherwise reach the C library as a wrong number or address.
//
// Every check throws a `CorosyncError` with the code `CS_ERR_INVALID_PARAM`. For its message, `call` names
// the C function that the argument is meant for, and `name` names the argument.

import { inspect } from 'node:util'
import { CorosyncError } from './errors.ts'

/**
 * Throws the error for an invalid argument.
 *
 * @param rule the requirement that `value` violates, such as "The key must be a string"
 */
export function rejectArgument(call: string, rule: string, value: unknown): never {
  throw new CorosyncError('CS_ERR_INVALID_PARAM', call, `${rule} (got ${inspect(value)}).`)
}

export function checkType(
  call: string,
  name: string,
  value: unknown,
  type: 'string' | 'boolean' | 'function',
): void {
  if (typeof value !== type) rejectArgument(call, `${name} must be a ${type}`, value)
}

/**
 * Checks that `value` is an object, but not an array or any other iterable.
 *
 * @param handlers the optional fields of `value` that must be functions
 */
export function checkObject<Value>(
  call: string,
  name: string,
  value: Value,
  handlers: readonly (keyof Value & string)[] = [],
): void {
  if (typeof value !== 'object' || value === null || Symbol.iterator in value) {
    rejectArgument(call, `${name} must be an object`, value)
  }

  for (const field of handlers) {
    if (value[field] !== undefined) checkType(call, field, value[field], 'function')
  }
}

/** Checks that `member` is one of the keys of an enumeration's `table`, and returns its entry. */
export function lookUp<Entry>(
  call: string,
  name: string,
  member: string,
  table: Readonly<Record<string, Entry>>,
): Entry {
  if (typeof member !== 'string' || !Object.hasOwn(table, member)) {
    rejectArgument(call, `${name} must be one of ${Object.keys(table).join(', ')}`, member)
  }

  return table[member] as Entry
}

/** Combines a non-empty list of flag names into a bit mask. */
export function encodeFlags(
  call: string,
  flags: readonly string[],
  bits: Readonly<Record<string, number>>,
): number {
  if (!Array.isArray(flags) || flags.length === 0) {
    rejectArgument(call, 'flags must be an array of at least one flag', flags)
  }

  return flags.reduce((mask, flag) => mask | lookUp(call, 'A flag', flag, bits), 0)
}
