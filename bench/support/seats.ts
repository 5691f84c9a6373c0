// Sample data for the benchmarks that need a large table: seat reservations, each derived from an index.

export interface Seat {
  readonly holder: string
  readonly paid: boolean
  readonly cents: number
  readonly atMs: number
  readonly note: string
}

/** A prime, so that every index below it gets a different key. */
const keyCount = 1_000_003
const keyStride = 7_368_787
const customerCount = 100_000
const firstSaleMs = 1.7e12

/** Pads a seat so that it takes up 200 bytes in a snapshot, including its key. */
const noteLength = 115

/** Consecutive indexes get keys that are far apart, so that each access hits a different part of the tree. */
export function seatKey(index: number): string {
  const seatNumber = (index * keyStride) % keyCount
  return `seat-${String(seatNumber).padStart(9, '0')}`
}

export function createSeat(index: number): Seat {
  return {
    holder: `customer-${String(index % customerCount).padStart(6, '0')}`,
    paid: index % 3 === 0,
    cents: 1000 + index,
    atMs: firstSaleMs + index + 0.5,
    note: 'n'.repeat(noteLength),
  }
}
