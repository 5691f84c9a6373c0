/** Formats a size for people, such as `512 bytes` or `1.5 MiB`. */
export function formatBytes(value: number): string {
  const units = ['bytes', 'KiB', 'MiB', 'GiB']
  const unit = Math.min(Math.floor(Math.log2(Math.max(value, 1)) / 10), units.length - 1)
  return `${unit === 0 ? value : (value / 1024 ** unit).toFixed(1)} ${units[unit]}`
}
