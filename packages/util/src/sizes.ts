// Converts between bytes and human-readable sizes.

const sizePattern = /^(?<count>\d+(?:\.\d+)?) *(?<unit>(?:(?<prefix>[kmgt])(?<binary>i)?)?b?|bytes)$/

/** Kilo, mega, giga and tera, in the order of their exponents. */
const prefixes = 'kmgt'

/**
 * Returns the bytes of a size such as `512KiB`, `2Gi` or `1.5 GB`; `NaN` if `text` is not a size. As in
 * Kubernetes, a unit with an `i` is a power of 1024, and the others are powers of 1000.
 *
 * @param bareBytes the unit of a bare number
 */
export function parseSize(text: string, bareBytes = 1): number {
  const groups = sizePattern.exec(text.trim().toLowerCase())?.groups
  if (groups === undefined) return Number.NaN

  const { count, unit, prefix, binary } = groups
  if (unit === '') return Math.round(Number(count) * bareBytes)

  const base = binary === undefined ? 1000 : 1024
  const exponent = prefix === undefined ? 0 : prefixes.indexOf(prefix) + 1
  return Math.round(Number(count) * base ** exponent)
}

const units = ['bytes', 'KiB', 'MiB', 'GiB']

/** Formats a size for display, such as `512 bytes` or `1.5 MiB`. */
export function formatBytes(bytes: number): string {
  const powerOf1024 = Math.floor(Math.log2(Math.max(bytes, 1)) / Math.log2(1024))
  const unitIndex = Math.min(powerOf1024, units.length - 1)
  if (unitIndex === 0) return bytes === 1 ? '1 byte' : `${bytes} bytes`

  const amount = bytes / 1024 ** unitIndex
  return `${amount.toFixed(1)} ${units[unitIndex]}`
}
