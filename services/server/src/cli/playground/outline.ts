// An outline is a JSON summary of a state machine: the shape of its state and a digest of each function.
// `--dev` compares the outlines of consecutive runs to tell the developer what an edit changed, and to decide
// whether the saved data is still usable.

import { createHash } from 'node:crypto'
import type { CombinedMachine, Machine } from '@quorate/core'

/** The outline of one machine version. Both maps are keyed by readable labels such as `reducer 'buy'`. */
export interface Outline {
  /** The type of the initial state and of each of its top-level fields, such as `a number`. */
  readonly types: Readonly<Record<string, string>>

  /** A digest of each function's source and each setting's default. It omits the helpers that they call. */
  readonly code: Readonly<Record<string, string>>
}

/** A function in a machine's definition, or a setting's default. */
interface Definition {
  readonly label: string
  readonly value: unknown
}

const digestLength = 12

/** The type of a field that starts out without a value. It is compatible with every other type. */
const unknownType = 'nothing'

/** Returns the outlines of a machine and all its previous versions, keyed by version. */
export function outlineVersions(machine: Machine | undefined): Record<number, Outline> {
  if (machine === undefined) return {}

  const outline = outlineMachine(machine)
  return { ...outlineVersions(machine.previous), [machine.version]: outline }
}

function outlineMachine(machine: Machine): Outline {
  // Treat an ordinary machine as a combined machine with a single, unnamed part.
  const { parts = { '': machine } } = machine as Partial<CombinedMachine>
  const types: Record<string, string> = {}
  const code: Record<string, string> = {}

  for (const [name, part] of Object.entries(parts)) {
    const partSuffix = name === '' ? '' : ` of ${name}`
    const versionSuffix = name === '' ? '' : ` of version ${part.version}`

    const state = part.functions.initial()
    const stateType = describeType(state)
    types[`the state${partSuffix}`] = `${stateType}${versionSuffix}`

    if (stateType === 'an Object') {
      for (const [field, value] of Object.entries(state as object)) {
        types[`field '${field}'${partSuffix}`] = describeType(value)
      }
    }

    for (const { label, value } of listDefinitions(part)) {
      code[`${label}${partSuffix}`] = digestSource(value)
    }
  }

  return { types, code }
}

function* listDefinitions(machine: Machine): Iterable<Definition> {
  const { initial, onMembership, onSettings, reducers, timers, effects } = Reflect.get(machine, 'definition')

  const hooks = { initial, onMembership, onSettings, migrate: machine.functions.declaredMigrate }
  for (const [label, value] of Object.entries(hooks)) {
    if (value !== undefined) yield { label, value }
  }

  yield* labelEntries('setting', machine.settings?.defaults ?? {})
  yield* labelEntries('reducer', reducers)
  yield* labelEntries('timer', timers)

  // Only an effect's `done` handler changes the state.
  for (const { label, value: effect } of labelEntries('effect', effects)) {
    yield { label, value: Object(effect).done }
  }
}

function labelEntries(kind: string, valuesByName: object): Definition[] {
  return Object.entries(valuesByName).map(([name, value]) => ({ label: `${kind} '${name}'`, value }))
}

function digestSource(value: unknown): string {
  return createHash('sha256').update(`${value}`).digest('base64url').slice(0, digestLength)
}

function describeType(value: unknown): string {
  if (value === null || value === undefined) return unknownType

  const name = typeof value === 'object' ? value.constructor?.name || 'Object' : typeof value
  const article = /^[AO]/.test(name) ? 'an' : 'a'
  return `${article} ${name}`
}

/** Describes the first type change that makes the old machine's data unusable, if there is one. */
export function findTypeConflict(oldOutline: Outline, newOutline: Outline): string | undefined {
  for (const [label, oldType] of Object.entries(oldOutline.types)) {
    const newType = newOutline.types[label] ?? unknownType
    const isCompatible = newType === oldType || newType === unknownType || oldType === unknownType
    if (!isCompatible) return `${label} was ${oldType}, and is now ${newType}`
  }

  return undefined
}

/** Lists the differences between two outlines as phrases such as `adds reducer 'refund'`. */
export function listEdits(oldOutline: Outline, newOutline: Outline): string[] {
  const before = { ...oldOutline.types, ...oldOutline.code }
  const after = { ...newOutline.types, ...newOutline.code }
  const editedLabels = Object.keys({ ...before, ...after }).filter((label) => before[label] !== after[label])

  return editedLabels.map((label) => {
    if (!(label in before)) return `adds ${label}`
    if (!(label in after)) return `removes ${label}`
    return `changes ${label}`
  })
}
