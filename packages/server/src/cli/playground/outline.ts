// Describes a machine's code as data, so that `--dev` can say what a save has changed.

import { createHash } from 'node:crypto'
import type { CombinedMachine, Machine } from '@quorate/core'

/** One version of a machine. Its keys are phrases such as `reducer 'buy'`. */
export interface Outline {
  /**
   * The type of each top-level field in the initial state, such as `a number`. Saved data fits only the same
   * type.
   */
  readonly types: Readonly<Record<string, string>>
  /** A digest of each function's source. It does not cover the functions that one calls. */
  readonly code: Readonly<Record<string, string>>
}

/** Returns the outlines of a machine and of its previous versions, by version. */
export function outlineVersions(machine: Machine | undefined): Record<number, Outline> {
  if (machine === undefined) return {}
  const { parts = { '': machine } } = machine as Partial<CombinedMachine>
  const types: Record<string, string> = {}
  const code: Record<string, string> = {}
  for (const [name, part] of Object.entries(parts)) {
    const where = name && ` of ${name}`
    const state = part.functions.initial()
    types[`the state${where}`] = `${describeType(state)}${name && ` of version ${part.version}`}`
    if (describeType(state) === 'an Object') {
      for (const [field, value] of Object.entries(state as object)) {
        types[`field '${field}'${where}`] = describeType(value)
      }
    }
    for (const [label, run] of listFunctions(part)) {
      code[`${label}${where}`] = createHash('sha256').update(`${run}`).digest('base64url').slice(0, 12)
    }
  }
  return { ...outlineVersions(machine.previous), [machine.version]: { types, code } }
}

type Functions = Readonly<Record<string, unknown>>

function* listFunctions(machine: Machine): Iterable<[label: string, run: unknown]> {
  const { initial, onMembership, onSettings, reducers, timers, effects } = Reflect.get(machine, 'definition')
  for (const [label, run] of Object.entries({
    initial,
    onMembership,
    onSettings,
    migrate: machine.functions.migrate,
  })) {
    if (run !== undefined) yield [label, run]
  }
  for (const [name, value] of Object.entries(machine.settings?.defaults ?? {})) {
    yield [`setting '${name}'`, value]
  }
  for (const [name, run] of Object.entries(reducers as Functions)) yield [`reducer '${name}'`, run]
  for (const [name, run] of Object.entries(timers as Functions)) yield [`timer '${name}'`, run]
  for (const [name, effect] of Object.entries(effects as Functions)) {
    yield [`effect '${name}'`, Object(effect).done]
  }
}

/** A field that starts without a value can have any type later. */
const anyType = 'nothing'

function describeType(value: unknown): string {
  if (value === null || value === undefined) return anyType
  const name = typeof value === 'object' ? (value.constructor?.name ?? 'Object') : typeof value
  return `${/^[AO]/.test(name) ? 'an' : 'a'} ${name}`
}

/** Returns why data of the earlier outline does not fit; `undefined` if it does. */
export function findMisfit(earlier: Outline, { types }: Outline): string | undefined {
  for (const [field, before] of Object.entries(earlier.types)) {
    const now = types[field] ?? anyType
    if (now !== before && now !== anyType && before !== anyType) {
      return `${field} was ${before}, and is now ${now}`
    }
  }
  return undefined
}

/** Returns phrases such as `adds reducer 'refund'`. */
export function listEdits(earlier: Outline, outline: Outline): string[] {
  const before = { ...earlier.types, ...earlier.code }
  const now = { ...outline.types, ...outline.code }
  return Object.keys({ ...before, ...now })
    .filter((label) => before[label] !== now[label])
    .map((label) => `${label in before ? (label in now ? 'changes' : 'removes') : 'adds'} ${label}`)
}
