// Samples of one kind of memory, such as the heap, for one process on each node.

import type { Row } from '../../scripts/bench/bench.ts'
import { median, row } from '../support/figures.ts'

const bytesPerMegabyte = 1_000_000

export class Series {
  readonly #points = new Map<number, Point[]>()

  add(nodeid: number, minute: number, bytes: number): void {
    const points = this.#points.get(nodeid) ?? []
    this.#points.set(nodeid, [...points, { minute, value: bytes / bytesPerMegabyte }])
  }

  /** The latest value of each node, such as `70.1, 71.0 MB`. */
  get latest(): string {
    return `${[...this.#points.values()].map((points) => points.at(-1)?.value.toFixed(1)).join(', ')} MB`
  }

  /**
   * Returns the first value, the last value and the growth of the process that grows fastest.
   *
   * @throws {RangeError} a process has fewer than two samples
   */
  rows(name: string): Row[] {
    const [fastest] = [...this.#points.values()].map(growthOf).sort((a, b) => b.slope - a.slope)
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

function growthOf(points: readonly Point[]): Growth {
  const first = points.at(0) as Point
  const last = points.at(-1) as Point
  return { first: first.value, last: last.value, slope: slopePerMinute(points) }
}

/** A value at an instant. */
export interface Point {
  readonly minute: number
  readonly value: number
}

/**
 * Returns how much the value grows per minute. This is the Theil-Sen estimator, the median of the slopes
 * between all pairs of points: a garbage collection or a jump has little influence on it.
 *
 * @throws {RangeError} there are no two points at different instants
 */
export function slopePerMinute(points: readonly Point[]): number {
  const slopes = points.flatMap((from, place) =>
    points
      .slice(place + 1)
      .filter(({ minute }) => minute !== from.minute)
      .map(({ minute, value }) => (value - from.value) / (minute - from.minute)),
  )
  return median(slopes)
}
