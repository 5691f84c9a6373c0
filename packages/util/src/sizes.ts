// Sizes as people write them.

/**
 * Returns the bytes of a size such as `512KiB`, `2Gi` or `1.5 GB`; `NaN` if `text` is not a size. As in
 * Kubernetes, a unit with an `i` is a power of 1024, and the others are powers of 1000.
 *
 * @param bareBytes the unit of a bare number
 */
export function parseSize(text: string, bareBytes = 1): number {
  const [, count, unit, prefix, binary] =
    /^(\d+(?:\.\d+)?) *((?:([kmgt])(i)?)?b?|bytes)$/.exec(text.trim().toLowerCase()) ?? []
  const power = prefix === undefined ? 0 : 'kmgt'.indexOf(prefix) + 1
  return Math.round(Number(count) * (unit === '' ? bareBytes : (binary ? 1024 : 1000) ** power))
}
