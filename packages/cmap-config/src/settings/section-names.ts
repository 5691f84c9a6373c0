// A setting goes by three names, depending on where it appears:
//
//   property   ttlMsMax                  within its section
//   name       locks.ttlMsMax            within the group, as operators and warnings name it
//   key        quorate.locks.ttlMsMax    in the map

import type { SettingsSection } from '@quorate/core/internal'
import { type ConfigProblem, suggestName } from '../live-config/problems.ts'

export class SectionNames {
  /** The section's keys in all versions of the machine that this build contains. */
  readonly keys: readonly string[]

  readonly #section: SettingsSection
  readonly #keyPrefix: string

  constructor(section: SettingsSection, mapPrefix: string) {
    this.#section = section
    this.#keyPrefix = mapPrefix + section.prefix
    this.keys = section.names.map((property) => this.toKey(property))
  }

  toName(property: string): string {
    return this.#section.prefix + property
  }

  toKey(property: string): string {
    return this.#keyPrefix + property
  }

  toProperty(key: string): string {
    return key.slice(this.#keyPrefix.length)
  }

  /**
   * Returns the unknown keys that resemble one of the section's settings. Other unknown keys are not
   * reported, because they may belong to another section with the same prefix.
   */
  findMisspelt(mapKeys: Iterable<string>): ConfigProblem[] {
    const knownProperties = [...(this.#section.schema?.fields.keys() ?? [])]
    const problems: ConfigProblem[] = []

    for (const key of mapKeys) {
      const property = this.toProperty(key)
      const isInSection = key.startsWith(this.#keyPrefix) && !property.includes('.')
      if (!isInSection || this.keys.includes(key)) continue

      const suggestion = suggestName(property, knownProperties)
      if (suggestion !== undefined) {
        problems.push({ key, reason: `there is no such key. Did you mean ${suggestion}?` })
      }
    }

    return problems
  }
}
