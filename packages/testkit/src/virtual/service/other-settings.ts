// Chooses a new value for one of the machine's settings, which the `settings` fault then applies.

import type { SettingValue } from '@quorate/core'
import type { SettingsSection } from '@quorate/core/internal'
import type { Random } from '../../simulate/world/random.ts'

export interface SettingChange {
  readonly name: string
  readonly value: SettingValue
}

/** Returns a random change that the schema accepts, or `undefined` if it finds none. */
export function chooseSettingChange(section: SettingsSection, random: Random): SettingChange | undefined {
  const changes = listValidChanges(section)
  return changes.length === 0 ? undefined : random.pick(changes)
}

function listValidChanges({ schema, values }: SettingsSection): SettingChange[] {
  if (!schema) return []

  const changes: SettingChange[] = []
  for (const [name, currentValue] of Object.entries(values)) {
    const choices = schema.fields.get(name)?.choices ?? []

    for (const value of listNeighbors(currentValue, choices)) {
      if (value === currentValue) continue

      const { rejected } = schema.merge(values, { [name]: value })
      if (rejected.size === 0) changes.push({ name, value })
    }
  }
  return changes
}

/**
 * Returns plausible alternatives to `value`. They stay close to it, because a schema rarely rules out all the
 * extreme values that no operator would choose.
 */
function listNeighbors(value: SettingValue, choices: readonly SettingValue[]): readonly SettingValue[] {
  if (choices.length > 0) return choices
  if (typeof value === 'boolean') return [!value]
  if (typeof value === 'string') return [`${value}x`]
  return [value + 1, value * 2, Math.ceil(value / 2)]
}
