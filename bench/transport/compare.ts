// Measures our transport and the C program in turn, for several trials. Their speeds are compared within each
// trial, so it hardly matters if the host is slow for some time.

import { median, quantile } from '../support/figures.ts'
import type { Peers } from './peers.ts'

/**
 * `node` is our transport with its defaults. `unpacked` sends each message as a CPG message of its own, like
 * the peers in C.
 */
export type Kind = 'node' | 'unpacked' | 'c'

/** The peers to compare. Without a C compiler there are only ours. */
export type Contestants = Readonly<Partial<Record<Kind, Peers>>>

/** A message size, and the number of messages in flight at which the peers in C are fastest. */
export interface Load {
  readonly bytes: number
  readonly window: number
}

/** How often and how long to measure. */
export interface Effort {
  readonly trials: number
  readonly warmUpMs: number
  readonly throughputMs: number
  readonly roundTripMs: number
}

/** The result of one kind of peers. */
export interface Result<Figure> {
  readonly kind: Kind
  /** Median of all trials. */
  readonly figure: Figure
  /**
   * The figure (for round trips, the p50) divided by that of the peers in C, as the median of all trials.
   * `undefined` without peers in C.
   */
  readonly ratio: number | undefined
}

/** Quantiles in µs. */
export interface RoundTrips {
  readonly p50: number
  readonly p99: number
}

/** Compares the messages per second. */
export async function compareThroughput(
  contestants: Contestants,
  { bytes, window }: Load,
  { trials, warmUpMs, throughputMs }: Effort,
): Promise<Result<number>[]> {
  await inTurns(contestants, 1, (peers) => peers.throughput(bytes, window, warmUpMs))
  const runs = await inTurns(contestants, trials, (peers) => peers.throughput(bytes, window, throughputMs))
  return [...runs].map(([kind, figures]) => ({
    kind,
    figure: median(figures),
    ratio: medianRatio(figures, runs.get('c')),
  }))
}

export async function compareRoundTrips(
  contestants: Contestants,
  bytes: number,
  { trials, roundTripMs }: Effort,
): Promise<Result<RoundTrips>[]> {
  const runs = await inTurns(contestants, trials, async (peers) => {
    const samples = await peers.roundTripsUs(bytes, roundTripMs)
    return { p50: quantile(samples, 0.5), p99: quantile(samples, 0.99) }
  })
  const p50s = (figures: readonly RoundTrips[] = []) => figures.map(({ p50 }) => p50)
  return [...runs].map(([kind, figures]) => ({
    kind,
    figure: { p50: median(p50s(figures)), p99: median(figures.map(({ p99 }) => p99)) },
    ratio: medianRatio(p50s(figures), p50s(runs.get('c'))),
  }))
}

/** Measures each kind in each trial. Each trial begins with another kind. */
async function inTurns<T>(
  contestants: Contestants,
  trials: number,
  measure: (peers: Peers) => Promise<T>,
): Promise<Map<Kind, T[]>> {
  const order = Object.entries(contestants) as [Kind, Peers][]
  const runs = new Map<Kind, T[]>(order.map(([kind]) => [kind, []]))
  for (let trial = 0; trial < trials; trial++) {
    for (const [kind, peers] of order) runs.get(kind)?.push(await measure(peers))
    order.push(...order.splice(0, 1))
  }
  return runs
}

function medianRatio(figures: readonly number[], reference: readonly number[] = []): number | undefined {
  const ratios = reference.map((figure, trial) => (figures[trial] as number) / figure)
  return ratios.length > 0 ? median(ratios) : undefined
}
