/** Shows how long something took, in its two largest units. Examples: `1.2s`, `1m 30s`, `26h 0m`. */
export function formatElapsed(ms: number): string {
  if (ms < 60_000) return `${(Math.floor(ms / 100) / 10).toFixed(1)}s`
  const minutes = Math.floor(ms / 60_000)
  if (minutes < 60) return `${minutes}m ${Math.floor(ms / 1_000) % 60}s`
  return `${Math.floor(minutes / 60)}h ${minutes % 60}m`
}
