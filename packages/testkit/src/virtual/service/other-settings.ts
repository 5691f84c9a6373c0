// Chooses values for the fault `settings`.

import type { SettingValue } from '@quorate/core'
import type { SettingsSection } from '@quorate/core/internal'
import type { Random } from '../../simulate/world/random.ts'

/** Returns one setting with another value that the schema accepts; `undefined` if there is none. */
export function chooseOtherSetting(
  { schema, values }: SettingsSection,
  random: Random,
): readonly [name: string, value: SettingValue] | undefined {
  const candidates = Object.entries(values).flatMap(([name, current]) =>
    listNeighbors(current, schema?.fields.get(name)?.choices ?? [])
      .filter((value) => value !== current && schema?.merge(values, { [name]: value }).rejected.size === 0)
      .map((value) => [name, value] as const),
  )
  return candidates.length === 0 ? undefined : random.pick(candidates)
}

/**
 * The values stay near the current one, because a schema rarely rules out all that an operator would never
 * choose.
 */
function listNeighbors(value: SettingValue, choices: readonly SettingValue[]): readonly SettingValue[] {
  if (choices.length > 0) return choices
  if (typeof value === 'boolean') return [!value]
  if (typeof value === 'string') return [`${value}x`]
  return [value + 1, value * 2, Math.ceil(value / 2)]
}
