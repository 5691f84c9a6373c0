// Checks the arguments of the bindings. JavaScript allows any type, and the libraries would get a wrong
// number or address. `call` is always the C function for which the argument is meant.

import { inspect } from 'node:util'
import { CorosyncError } from './errors.ts'

/** @param rule such as `The key must be a string` */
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

/** @param handlers the fields that must be functions, if they are given */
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

/** Returns the entry of `table` for a member of an enumeration. */
export function lookUp<Entry>(
  call: string,
  name: string,
  member: string,
  table: Readonly<Record<string, Entry>>,
): Entry {
  if (typeof member === 'string' && Object.hasOwn(table, member)) return table[member] as Entry
  return rejectArgument(call, `${name} must be one of ${Object.keys(table).join(', ')}`, member)
}

/** Returns the bit mask of a list of flags. */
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
