// Tracks one kind of memory, such as the heap, over time for a process per node, and estimates its growth.

import type { Row } from '../../scripts/bench/bench.ts'
import { median, row } from '../support/results.ts'

const bytesPerMegabyte = 1_000_000

export class Series {
  readonly #pointsByNode = new Map<number, Point[]>()

  add(nodeid: number, minute: number, bytes: number): void {
    const points = this.#pointsByNode.get(nodeid) ?? []
    this.#pointsByNode.set(nodeid, [...points, { minute, value: bytes / bytesPerMegabyte }])
  }

  /** The latest value of each node, such as `70.1, 71.0 MB`. */
  get latest(): string {
    const values = [...this.#pointsByNode.values()].map((points) => points.at(-1)?.value.toFixed(1))
    return `${values.join(', ')} MB`
  }

  /**
   * Returns the first value, the last value and the growth of the process that grows fastest.
   *
   * @throws {RangeError} if a process has fewer than two samples
   */
  rows(name: string): Row[] {
    const growths = [...this.#pointsByNode.values()].map(estimateGrowth)
    const [fastest] = growths.toSorted((a, b) => b.slope - a.slope)
    if (fastest === undefined) throw new RangeError(`There is no sample of ${name}.`)

    return [
      row(`${name}_first_mb`, fastest.first, 'MB'),
      row(`${name}_last_mb`, fastest.last, 'MB'),
      row(`${name}_mb_per_min`, fastest.slope, 'MB/min'),
    ]
  }
}

interface Growth {
  readonly first: number
  readonly last: number
  readonly slope: number
}

function estimateGrowth(points: readonly Point[]): Growth {
  const first = points.at(0) as Point
  const last = points.at(-1) as Point
  return { first: first.value, last: last.value, slope: slopePerMinute(points) }
}

/** A sample, and the time at which it was taken. */
export interface Point {
  readonly minute: number
  readonly value: number
}

/**
 * Returns how much the value grows per minute. This is the Theil-Sen estimator, the median of the slopes
 * between all pairs of points: a garbage collection or a jump has little influence on it.
 *
 * @throws {RangeError} unless there are at least two points with different times
 */
export function slopePerMinute(points: readonly Point[]): number {
  const slopes: number[] = []

  for (const [index, from] of points.entries()) {
    for (const to of points.slice(index + 1)) {
      if (to.minute === from.minute) continue
      slopes.push((to.value - from.value) / (to.minute - from.minute))
    }
  }

  return median(slopes)
}
