// Sizes as people write and read them.

/**
 * Returns the bytes of a size such as `512KiB`, `2Gi` or `1.5 GB`; `NaN` if `text` is not a size. As in Kubernetes, a
 * unit with an `i` is a power of 1024, and the others are powers of 1000.
 *
 * @param bareBytes the unit of a bare number
 */
export function parseSize(text: string, bareBytes = 1): number {
  const [, count, unit, prefix, binary] =
    /^(\d+(?:\.\d+)?) *((?:([kmgt])(i)?)?b?|bytes)$/.exec(text.trim().toLowerCase()) ?? []
  const power = prefix === undefined ? 0 : 'kmgt'.indexOf(prefix) + 1
  return Math.round(Number(count) * (unit === '' ? bareBytes : (binary ? 1024 : 1000) ** power))
}

/** Formats a size for people, such as `512 bytes` or `1.5 MiB`. */
export function formatBytes(value: number): string {
  const units = ['bytes', 'KiB', 'MiB', 'GiB']
  const unit = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), units.length - 1)
  return `${unit === 0 ? value : (value / 1024 ** unit).toFixed(1)} ${units[unit]}`
}
