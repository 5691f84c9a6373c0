// Measures our transport and the C program in turn, for several trials. Their speeds are compared within each
// trial, so it hardly matters if the host is slow for some time.

import { median, pluck, quantile } from '../support/results.ts'
import type { Peers } from './peers.ts'

/**
 * - `node`: our transport with its defaults, which packs small messages into one CPG message.
 * - `unpacked`: our transport with packing turned off.
 * - `c`: the C program, which does not pack either.
 */
export type Kind = 'node' | 'unpacked' | 'c'

/** The peers to compare. `c` is missing if there is no C compiler. */
export type Contestants = Readonly<Partial<Record<Kind, Peers>>>

/** A message size, and the number of messages in flight at which the C peers are fastest. */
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

export interface Result<Value> {
  readonly kind: Kind

  /** Median of all trials. */
  readonly value: Value

  /** The number by which the kinds are compared, for each trial. For round trips, it is their p50. */
  readonly trials: readonly number[]

  /** The same numbers for the C peers. Empty if they did not run. */
  readonly trialsOfC: readonly number[]
}

export interface RoundTrips {
  readonly p50Us: number
  readonly p99Us: number
}

/** Compares the number of messages per second. */
export async function compareThroughput(
  contestants: Contestants,
  { bytes, window }: Load,
  { trials, warmUpMs, throughputMs }: Effort,
): Promise<Result<number>[]> {
  await runTrials(contestants, 1, (peers) => peers.measureThroughput(bytes, window, warmUpMs))
  const ratesByKind = await runTrials(contestants, trials, (peers) =>
    peers.measureThroughput(bytes, window, throughputMs),
  )

  const baseline = ratesByKind.get('c') ?? []
  return [...ratesByKind].map(([kind, rates]) => ({
    kind,
    value: median(rates),
    trials: rates,
    trialsOfC: baseline,
  }))
}

export async function compareRoundTrips(
  contestants: Contestants,
  bytes: number,
  { trials, roundTripMs }: Effort,
): Promise<Result<RoundTrips>[]> {
  const roundTripsByKind = await runTrials(contestants, trials, async (peers) => {
    const samplesUs = await peers.measureRoundTripsUs(bytes, roundTripMs)
    return { p50Us: quantile(samplesUs, 0.5), p99Us: quantile(samplesUs, 0.99) }
  })

  const baseline = roundTripsByKind.get('c') ?? []
  return [...roundTripsByKind].map(([kind, roundTrips]) => ({
    kind,
    value: { p50Us: median(pluck(roundTrips, 'p50Us')), p99Us: median(pluck(roundTrips, 'p99Us')) },
    trials: pluck(roundTrips, 'p50Us'),
    trialsOfC: pluck(baseline, 'p50Us'),
  }))
}

/** Measures every contestant once per trial, and rotates the order so that they take turns going first. */
async function runTrials<T>(
  contestants: Contestants,
  trials: number,
  measure: (peers: Peers) => Promise<T>,
): Promise<Map<Kind, T[]>> {
  const kinds = Object.keys(contestants) as Kind[]
  const resultsByKind = new Map<Kind, T[]>(kinds.map((kind) => [kind, []]))

  for (let trial = 0; trial < trials; trial++) {
    for (let turn = 0; turn < kinds.length; turn++) {
      const kind = kinds[(trial + turn) % kinds.length] as Kind
      const result = await measure(contestants[kind] as Peers)
      resultsByKind.get(kind)?.push(result)
    }
  }

  return resultsByKind
}
