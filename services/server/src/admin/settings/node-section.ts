// A section of settings that apply to this node only.
//
// Their values are stored in the host's Corosync map. To change one, the section validates it and writes it
// to the map, from where it takes effect like any other edit to the map.
//
// A setting's name is the section's prefix followed by a property of its schema. If that property is a
// record, a dot and the name of an entry come next, as in `tags.disk`.

import { setImmediate as nextTurn } from 'node:timers/promises'
import type { SettingValue } from '@quorate/client'
import type { ConfigProblem } from '@quorate/cmap-config'
import type { z } from 'zod'
import { RequestError } from '../../errors.ts'
import { type Field, parseFields, readValue, type Values } from './fields.ts'
import {
  invalidValueError,
  recordChange,
  type Section,
  type SectionSetting,
  type SettingsHost,
} from './section.ts'

/** The component that follows the map and puts its values into effect. */
export interface NodeValues {
  /** Returns the values that are currently in effect. */
  read(): Readonly<Record<string, unknown>>

  problems(): readonly ConfigProblem[]

  /**
   * Tries a value in combination with the others, which may already apply it. Returns why it conflicts with
   * them, or `null` if it is accepted. A value of `undefined` stands for the default.
   */
  tryValue(property: string, value: SettingValue | undefined): string | null

  /** Calls `listener` after each change. Returns a function that unsubscribes it. */
  subscribe(listener: () => void): () => void
}

/** The placeholder with which a listing shows that a record accepts entries of any name. */
const wildcardEntry = '*'

/** Allows the same characters as a key in Corosync's map, except for the dot, which separates levels. */
const entryNamePattern = /^[\w/:-]{1,100}$/

export class NodeSection implements Section {
  readonly #host: SettingsHost
  readonly #prefix: string
  readonly #fields: ReadonlyMap<string, Field>
  readonly #values: NodeValues
  readonly #unsubscribe: () => void

  /** The values as of the last change, by setting name. */
  #snapshot: ReadonlyMap<string, SettingValue | null>

  /** @param prefix either empty or ending with a dot */
  constructor(host: SettingsHost, prefix: string, schema: z.ZodObject, values: NodeValues) {
    this.#host = host
    this.#prefix = prefix
    this.#fields = parseFields(prefix, schema)
    this.#values = values

    this.#snapshot = this.#createSnapshot()
    this.#unsubscribe = values.subscribe(() => this.#recordChanges())
  }

  get problems(): readonly ConfigProblem[] {
    return this.#values.problems()
  }

  list(): SectionSetting[] {
    const values = this.#values.read()

    return [...this.#fields].flatMap(([property, { isRecord }]) => {
      if (!isRecord) return [this.#describe(property)]

      const entries = [wildcardEntry, ...Object.keys(values[property] as Values)]
      return entries.map((entry) => this.#describe(property, entry))
    })
  }

  find(name: string): SectionSetting | undefined {
    if (!name.startsWith(this.#prefix)) return undefined

    const [property = '', entry, ...extraLevels] = this.#splitName(name)
    const field = this.#fields.get(property)
    if (field === undefined || extraLevels.length > 0) return undefined

    const namesEntry = entry !== undefined
    return namesEntry === field.isRecord ? this.#describe(property, entry) : undefined
  }

  async change(name: string, input: SettingValue | undefined): Promise<void> {
    const [property = '', entry] = this.#splitName(name)
    if (entry !== undefined && !isValidEntryName(entry)) {
      const rule = 'a name of up to 100 letters, digits, and any of _ / : -, which is not a number'
      throw new RequestError(400, 'bad-request', `Replace the end of ${name} with ${rule}`)
    }

    let value: SettingValue | undefined
    if (input !== undefined) {
      const field = this.#fields.get(property) as Field
      const parsed = readValue(entry ?? property, field.schema, input)
      if (parsed.reason !== undefined) throw invalidValueError(name, input, parsed.reason)
      value = parsed.value
    }

    if (entry === undefined) {
      const conflict = this.#values.tryValue(property, value)
      if (conflict !== null) throw invalidValueError(name, input, conflict)
    }

    const { map } = this.#host
    await map.write(map.prefix + name, value)

    // `liveConfig` processes the change in microtasks. Wait for them, so that the caller sees the new value.
    await nextTurn()
  }

  close(): void {
    this.#unsubscribe()
  }

  #splitName(name: string): string[] {
    return name.slice(this.#prefix.length).split('.')
  }

  #describe(property: string, entry?: string): SectionSetting {
    const { map, replica } = this.#host
    const field = this.#fields.get(property) as Field
    const localName = entry === undefined ? property : `${property}.${entry}`
    const name = this.#prefix + localName
    const key = map.prefix + name

    const value = this.#currentValue(property, entry) ?? null
    const isValidInMap = map.get(key) !== undefined && !this.problems.some((problem) => problem.key === key)

    return {
      name,
      key,
      description: field.description,
      isAdvanced: field.isAdvanced,
      type: field.type,
      scope: 'node',
      node: replica.status.self.nodeid,
      default: field.default,
      value,
      source: isValidInMap || value !== field.default ? 'map' : 'default',
      change: null,
    }
  }

  #currentValue(property: string, entry: string | undefined): SettingValue | undefined {
    const value = this.#values.read()[property]
    if (entry === undefined) return value as SettingValue | undefined

    const entries = value as Values
    return Object.hasOwn(entries, entry) ? entries[entry] : undefined
  }

  #createSnapshot(): Map<string, SettingValue | null> {
    return new Map(this.list().map(({ name, value }) => [name, value]))
  }

  #recordChanges(): void {
    const previous = this.#snapshot
    const current = this.#createSnapshot()
    this.#snapshot = current

    for (const name of new Set([...previous.keys(), ...current.keys()])) {
      const before = previous.get(name) ?? null
      const value = current.get(name) ?? null
      if (value !== before) recordChange(this.#host, { name, scope: 'node', value }, before)
    }
  }
}

function isValidEntryName(entry: string): boolean {
  const isNumber = /^\d+$/.test(entry)
  return entryNamePattern.test(entry) && entry !== '__proto__' && !isNumber
}
