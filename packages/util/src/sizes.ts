// Parses human-readable sizes into bytes.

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
