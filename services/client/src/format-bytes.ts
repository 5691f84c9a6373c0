const units = ['bytes', 'KiB', 'MiB', 'GiB']

/** Formats a size for display, such as `512 bytes` or `1.5 MiB`. */
export function formatBytes(bytes: number): string {
  const powerOf1024 = Math.floor(Math.log2(Math.max(bytes, 1)) / Math.log2(1024))
  const unitIndex = Math.min(powerOf1024, units.length - 1)
  if (unitIndex === 0) return bytes === 1 ? '1 byte' : `${bytes} bytes`

  const amount = bytes / 1024 ** unitIndex
  return `${amount.toFixed(1)} ${units[unitIndex]}`
}
