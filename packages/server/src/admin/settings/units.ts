// Durations and sizes as values of this node's settings.

import type { CmapValue, ConfigMap } from '@quorate/cmap-config'
import { parseUnit } from '@quorate/cmap-config/internal'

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
