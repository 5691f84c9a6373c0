// A section of settings that the whole group shares. Three layers are involved:
//
// - core's `SettingsSection` holds the replicated values, with a record of each setting's last change;
// - cmap-config's `GroupSection` keeps those values and Corosync's map in sync;
// - `SharedSection` connects both to the admin operations, the audit log and the timeline.

import type { SettingValue } from '@quorate/client'
import type { ConfigProblem } from '@quorate/cmap-config'
import { GroupSection } from '@quorate/cmap-config/internal'
import {
  type OnceOptions,
  Rejection,
  type Replica,
  type Schema,
  type SettingRecord,
  type SettingValues,
} from '@quorate/core'
import { advanceRecords, SettingsSchema, type SettingsSection } from '@quorate/core/internal'
import { writeAudit } from '../../dispatch/audit.ts'
import {
  invalidValueError,
  recordChange,
  type Section,
  type SectionSetting,
  type SettingsHost,
} from './section.ts'

export class SharedSection implements Section {
  readonly group: GroupSection
  readonly #host: SettingsHost
  readonly #replicated: SettingsSection

  constructor(host: SettingsHost, replicated: SettingsSection) {
    this.#host = host
    this.#replicated = replicated

    this.group = new GroupSection(
      {
        replica: host.replica,
        map: host.map,
        warn: ({ kind, name, message }) => host.record('warn', message, { name, kind }),
        changed: (name, value, before) => recordChange(host, { name, scope: 'group', value }, before),
        passedOn: (after, before) => this.#auditMapChange(before, after),
      },
      replicated,
    )
  }

  get problems(): readonly ConfigProblem[] {
    return this.group.problems
  }

  list(): SectionSetting[] {
    const { prefix, names } = this.#replicated
    return names.map((property) => this.find(prefix + property)).filter((setting) => setting !== undefined)
  }

  find(name: string): SectionSetting | undefined {
    const { prefix, schema, values } = this.#replicated
    if (!name.startsWith(prefix)) return undefined

    const property = name.slice(prefix.length)
    const field = schema?.fields.get(property)
    if (field === undefined) return undefined

    const value = values[property] as SettingValue
    const record = this.#replicated.findRecord(property)
    const origin = record?.origin
    const inferredSource = record === undefined || value === field.default ? 'default' : 'command'

    return {
      name,
      key: this.#host.map.prefix + name,
      type: field.type,
      default: field.default,
      description: field.description,
      isAdvanced: field.isAdvanced,
      scope: 'group',
      node: null,
      value,
      source: origin?.source ?? inferredSource,
      change: origin === undefined ? null : { by: origin.by, node: origin.node, atMs: origin.atMs },
    }
  }

  async change(
    name: string,
    value: SettingValue | undefined,
    by: string,
    options: OnceOptions,
  ): Promise<void> {
    const property = name.slice(this.#replicated.prefix.length)

    await this.group.change({ property, value }, by, options).catch((error) => {
      if (error instanceof Rejection) throw invalidValueError(name, value, error.message)
      throw error
    })
  }

  close(): void {
    this.group.close()
  }

  /** Audits a change that reached the group through this node's map rather than through a request. */
  #auditMapChange(before: SettingValues, after: SettingValues): void {
    const { replica, log } = this.#host
    if (log === null) return

    const names = Object.keys(after).map((property) => this.#replicated.prefix + property)
    const author = `corosync on node ${replica.status.self.nodeid}`
    writeAudit(log, author, `has changed the settings ${names.join(', ')}`, { before, after })
  }
}

/**
 * The settings that have been changed. Values and change records share one metadata key, so that they are
 * updated atomically.
 */
interface StoredSettings {
  readonly values?: SettingValues
  readonly records?: Readonly<Record<string, SettingRecord>>
}

/** Creates a `SettingsSection` stored in the replica's metadata, for settings that no reducer reads. */
export function createMetadataSection(
  { metadata }: Replica,
  prefix: string,
  declaration: Schema,
): SettingsSection {
  const key = `settings/${prefix}`
  const schema = new SettingsSchema(declaration)
  const readStored = (): StoredSettings => metadata.records.get(key) ?? {}

  return {
    prefix,
    names: [...schema.fields.keys()],
    schema,

    get values() {
      return { ...schema.defaults, ...readStored().values }
    },

    findRecord: (name) => readStored().records?.[name],

    async change(changes, details, options) {
      let isApplied = false

      const applyChanges = (stored: unknown): unknown => {
        const { values, records = {} } = (stored ?? {}) as StoredSettings

        // This returns `null` if one of the settings has changed since the caller read it.
        const newRecords = advanceRecords(Object.keys(changes), details, (name) => records[name])
        isApplied = newRecords !== null
        if (!isApplied) return stored

        return { values: { ...values, ...changes }, records: { ...records, ...newRecords } }
      }

      await metadata.update(key, applyChanges, options)
      return isApplied
    },
  }
}
