// Durations and sizes as values of settings. The name of a setting says which of them it is.

import { durationForm, parseDuration, parseSize } from '@quorate/client/base'
import type { CmapValue, ConfigMap } from '@quorate/cmap-config'

/** Returns the number for a string with a unit, such as `5m` or `2GiB`; `undefined` if the setting has no such unit. */
export function parseUnit(name: string, value: unknown): number | undefined {
  // A bare number already has the unit of the name.
  if (typeof value !== 'string' || !/[a-z]/i.test(value)) return undefined
  const words = name.slice(name.lastIndexOf('.') + 1).split(/(?=[A-Z])/)
  if (words.includes('Ms')) return durationForm.test(value) ? parseDuration(value) : undefined
  const bytes = words.some((word) => /^(bytes|size)$/i.test(word)) ? parseSize(value) : Number.NaN
  return Number.isNaN(bytes) ? undefined : bytes
}

type Source = Pick<ConfigMap, 'track'>

/** Returns a view of a map in which strings with units are numbers, for the keys that `isNumber` selects. */
export function withUnits(map: Source, isNumber: (key: string) => boolean = () => true): Source {
  const convert = (key: string, found: CmapValue): CmapValue => {
    const value = isNumber(key) ? parseUnit(key, found.value) : undefined
    return value === undefined ? found : { type: 'double', value, length: 8 }
  }
  return {
    async track(keys, handler) {
      const tracking = await map.track(keys, ({ cause, differences }) =>
        handler({
          cause,
          differences: differences.map((each) => ({
            ...each,
            value: each.value && convert(each.key, each.value),
          })),
        }),
      )
      const entries = tracking.entries.map((entry) => ({ ...convert(entry.key, entry), key: entry.key }))
      return { entries, stop: () => tracking.stop() }
    },
  }
}
