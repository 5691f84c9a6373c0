// Settings of one node. The node's map has their values.

import { setImmediate as nextTurn } from 'node:timers/promises'
import type { Setting, SettingValue } from '@quorate/client'
import type { ConfigProblem } from '@quorate/cmap-config'
import type { z } from 'zod'
import { RequestError } from '../../errors.ts'
import { type Field, listFields, readValue, type Values } from './fields.ts'
import { recordChange, rejectValue, type Section, type SettingsHost } from './section.ts'

/** The code that follows the map, and applies its values. */
export interface NodeValues {
  /** Returns the values in force. */
  read(): Readonly<Record<string, unknown>>
  problems(): readonly ConfigProblem[]
  /**
   * Returns why a value does not fit the other values; `null` if it fits. `undefined` stands for the default.
   */
  findConflict(property: string, value: SettingValue | undefined): string | null
  /** Calls `listener` after each change. Returns a function that ends this. */
  subscribe(listener: () => void): () => void
}

/** Stands for any name of a record's entry. */
const anyEntry = '*'

/** Characters of a key in Corosync's map, without the dot, which would start another level. */
const entryName = /^[\w/:-]{1,100}$/

export class NodeSection implements Section {
  readonly close: () => void
  readonly #host: SettingsHost
  readonly #prefix: string
  readonly #fields: ReadonlyMap<string, Field>
  readonly #values: NodeValues
  #recorded: ReadonlyMap<string, SettingValue | null>

  /** @param prefix starts the names of the settings. It is empty, or ends with a dot */
  constructor(host: SettingsHost, prefix: string, schema: z.ZodObject, values: NodeValues) {
    this.#host = host
    this.#prefix = prefix
    this.#fields = listFields(prefix, schema)
    this.#values = values
    this.#recorded = this.#listValues()
    this.close = values.subscribe(() => this.#recordChanges())
  }

  get problems(): readonly ConfigProblem[] {
    return this.#values.problems()
  }

  list(): Omit<Setting, 'rejection'>[] {
    const values = this.#values.read()
    return [...this.#fields].flatMap(([property, { isRecord }]) => {
      const entries = isRecord ? [anyEntry, ...Object.keys(values[property] as Values)] : [undefined]
      return entries.map((entry) => this.#show(property, entry))
    })
  }

  find(name: string): Omit<Setting, 'rejection'> | undefined {
    const [property = '', entry, ...deeper] = name.slice(this.#prefix.length).split('.')
    const isKnown =
      name.startsWith(this.#prefix) && this.#fields.get(property)?.isRecord === (entry !== undefined)
    return isKnown && deeper.length === 0 ? this.#show(property, entry) : undefined
  }

  async change(name: string, given: SettingValue | undefined): Promise<void> {
    const { map } = this.#host
    const [property = '', entry] = name.slice(this.#prefix.length).split('.')
    if (entry !== undefined && (!entryName.test(entry) || entry === '__proto__' || /^\d+$/.test(entry))) {
      const rule = 'a name of up to 100 letters, digits, and any of _ / : -, which is not a number'
      throw new RequestError(400, 'bad-request', `Replace the end of ${name} by ${rule}`)
    }
    const field = this.#fields.get(property) as Field
    const { value, reason = null } =
      given === undefined ? {} : readValue(entry ?? property, field.schema, given)
    const rejection = reason ?? (entry === undefined ? this.#values.findConflict(property, value) : null)
    if (rejection !== null) throw rejectValue(name, given, rejection)
    await map.write(map.prefix + name, value)
    // `liveConfig` evaluates a change in microtasks.
    await nextTurn()
  }

  #show(property: string, entry: string | undefined): Omit<Setting, 'rejection'> {
    const { map, replica } = this.#host
    const { description, isAdvanced, type, default: initial } = this.#fields.get(property) as Field
    const name = `${this.#prefix}${property}${entry === undefined ? '' : `.${entry}`}`
    const whole = this.#values.read()[property]
    const found = entry === undefined ? whole : new Map(Object.entries(whole as Values)).get(entry)
    const key = map.prefix + name
    const value = (found ?? null) as SettingValue | null
    const isSet = map.get(key) !== undefined && !this.problems.some((problem) => problem.key === key)
    const source = isSet || value !== initial ? 'map' : 'default'
    const node = replica.status.self.nodeid
    return {
      name,
      key,
      description,
      isAdvanced,
      type,
      scope: 'node',
      node,
      default: initial,
      value,
      source,
      change: null,
    }
  }

  #listValues(): Map<string, SettingValue | null> {
    return new Map(this.list().map(({ name, value }) => [name, value]))
  }

  #recordChanges(): void {
    const old = this.#recorded
    const values = this.#listValues()
    this.#recorded = values
    for (const name of new Set([...old.keys(), ...values.keys()])) {
      const before = old.get(name) ?? null
      const value = values.get(name) ?? null
      if (value !== before) recordChange(this.#host, { name, scope: 'node', value }, before)
    }
  }
}
