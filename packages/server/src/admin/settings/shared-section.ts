// Settings of the group, as the routes, the audit and the timeline show them. `GroupSection` of cmap-config does the work.

import type { Setting, SettingValue } from '@quorate/client'
import type { ConfigProblem } from '@quorate/cmap-config'
import { GroupSection } from '@quorate/cmap-config/internal'
import { Rejection, type Replica, type Schema, type SettingsSection, type SettingValues } from '@quorate/core'
import { SettingsSchema } from '@quorate/core/internal'
import { writeAudit } from '../../dispatch/audit.ts'
import { recordChange, rejectValue, type Section, type SettingsHost } from './section.ts'

export class SharedSection implements Section {
  readonly group: GroupSection
  readonly #host: SettingsHost
  readonly #section: SettingsSection

  constructor(host: SettingsHost, section: SettingsSection) {
    const { replica, map, deadlineMs, log } = host
    this.#host = host
    this.#section = section
    this.group = new GroupSection(
      {
        replica,
        map,
        deadlineMs,
        warn: ({ kind, name, value, message }) => host.record('warn', message, { name, [kind]: value }),
        changed: (name, value, before) => recordChange(host, { name, scope: 'group', value }, before),
        passedOn(after, before) {
          const names = Object.keys(after).map((property) => section.prefix + property)
          const by = `corosync on node ${replica.status.self.nodeid}`
          if (log !== null)
            writeAudit(log, by, `has changed the settings ${names.join(', ')}`, { before, after })
        },
      },
      section,
    )
  }

  get problems(): readonly ConfigProblem[] {
    return this.group.problems
  }

  list(): Omit<Setting, 'rejection'>[] {
    const { prefix, names } = this.#section
    return names.flatMap((property) => this.find(prefix + property) ?? [])
  }

  find(name: string): Omit<Setting, 'rejection'> | undefined {
    const { prefix, schema, values } = this.#section
    const property = name.slice(prefix.length)
    const field = schema?.fields.get(property)
    if (!name.startsWith(prefix) || field === undefined) return undefined
    const value = values[property] as SettingValue
    const last = this.group.findNote(property)
    // An application can also change the value by submitting `$settings` itself.
    const note = last?.source !== undefined && last.value === value ? last : undefined
    return {
      name,
      key: this.#host.map.prefix + name,
      ...field,
      scope: 'group',
      node: null,
      value,
      source: note?.source ?? (last === undefined || value === field.default ? 'default' : 'command'),
      change: note === undefined ? null : { by: note.by, node: note.node, atMs: note.atMs },
    }
  }

  async change(name: string, given: SettingValue | undefined, by: string): Promise<void> {
    await this.group.change(name.slice(this.#section.prefix.length), given, by).catch((error) => {
      throw error instanceof Rejection ? rejectValue(name, given, error.message) : error
    })
  }

  close(): void {
    this.group.close()
  }
}

/** Returns settings of the group that no reducer reads. The replica's metadata has their values. */
export function keepInMetadata({ metadata }: Replica, prefix: string, declared: Schema): SettingsSection {
  const key = `settings/${prefix}`
  const schema = new SettingsSchema(declared)
  let record: unknown
  let values = schema.defaults
  return {
    prefix,
    names: [...schema.fields.keys()],
    removedNames: [],
    schema,
    get values() {
      if (record !== metadata.records.get(key)) {
        record = metadata.records.get(key)
        values = { ...schema.defaults, ...(record as SettingValues) }
      }
      return values
    },
    change: (changes, call) =>
      metadata.update(key, (old) => ({ ...(old as SettingValues), ...changes }), call),
  }
}
