import type { CmapChange } from './handle.ts'
import type { CmapValue } from './values.ts'

/** Returns the notification that libcmap would send. `undefined` means that the key does not exist. */
export function createChange(
  key: string,
  oldValue: CmapValue | undefined,
  value: CmapValue | undefined,
): CmapChange {
  if (oldValue === undefined) return { event: 'ADD', key, value, oldValue }
  return { event: value === undefined ? 'DELETE' : 'MODIFY', key, value, oldValue }
}
