// Decides where a chart's line is interrupted. A node measures no latency in a second without commands, so a
// line has to bridge short gaps. Across a long gap, such as an outage, it would show values that nobody measured.

import type { Sample } from '@quorate/client'

export interface ChartSample extends Omit<Sample, 'commitsPerSecond'> {
  readonly commitsPerSecond: number | null
}

export type ReadValue = (sample: ChartSample) => number | null

const bridgedGapMsMax = 5_000

/** Drops the latencies of the seconds without a commit, which are those of commands that failed. */
export function dropFailures(samples: readonly Sample[]): Sample[] {
  return samples.map((sample) => (sample.commitsPerSecond > 0 ? sample : { ...sample, p50: null, p99: null }))
}

/** Returns the newest value, unless a gap has started since. */
export function findCurrentValue(samples: readonly ChartSample[], read: ReadValue): number | null {
  const newestMs = samples.at(-1)?.timeMs ?? 0
  const measured = samples.findLast((sample) => read(sample) !== null)

  const isCurrent = measured !== undefined && newestMs - measured.timeMs <= bridgedGapMsMax
  return isCurrent ? read(measured) : null
}

/** Inserts a sample without values wherever samples are missing, as while no node responded. */
export function markMissingSamples(samples: readonly Sample[]): ChartSample[] {
  return samples.flatMap((sample, index) => {
    const next = samples[index + 1] ?? sample
    if (next.timeMs - sample.timeMs <= bridgedGapMsMax) return [sample]

    const timeMs = (sample.timeMs + next.timeMs) / 2
    return [sample, { timeMs, commitsPerSecond: null, p50: null, p99: null }]
  })
}

/** Returns a line's values for uPlot, which bridges `undefined` and leaves a gap at `null`. */
export function listLineValues(
  samples: readonly ChartSample[],
  read: ReadValue,
): (number | null | undefined)[] {
  const values: (number | null | undefined)[] = samples.map(read)
  let previous: { readonly index: number; readonly timeMs: number } | undefined

  for (const [index, { timeMs }] of samples.entries()) {
    if (values[index] === null) continue

    if (previous !== undefined && timeMs - previous.timeMs <= bridgedGapMsMax) {
      values.fill(undefined, previous.index + 1, index)
    }
    previous = { index, timeMs }
  }

  return values
}

/** Returns the indexes of the values that have a gap on both sides, so that only a dot can show them. */
export function findLoneValues(values: ArrayLike<number | null | undefined>): number[] {
  const isGap = (index: number): boolean => index < 0 || index >= values.length || values[index] === null

  return Array.from(values).flatMap((value, index) => {
    const isLone = typeof value === 'number' && isGap(index - 1) && isGap(index + 1)
    return isLone ? [index] : []
  })
}
