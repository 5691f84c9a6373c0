// The systems, rates and row names that the load benchmark shares with its report.

export const loadSystems = ['client', 'embedded', 'etcd'] as const
export type LoadSystem = (typeof loadSystems)[number]

/** Puts per second, in the order in which they are offered. */
export const offeredRates: readonly number[] = [
  20, 50, 100, 200, 500, 1000, 1500, 2000, 3000, 5000, 7000, 10_000, 15_000, 20_000, 30_000,
]

/** A system sustains a rate if it completes at least this share of it. */
export const sustainedShareMin = 0.95

export type LoadResult =
  'achieved_per_s' | 'p50_ms' | 'p99_ms' | 'daemon_cores' | 'server_cores' | 'client_cores'

/** Returns a name such as `etcd_at_100_p50_ms`. */
export function loadRowName(system: LoadSystem, rate: number, result: LoadResult): string {
  return `${system}_at_${rate}_${result}`
}
