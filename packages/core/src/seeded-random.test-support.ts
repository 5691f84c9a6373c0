// Random choices for tests. The same seed gives the same choices, so that a failure can be reproduced.

/** Returns a function that draws an integer from 0 to `count` - 1, using the mulberry32 generator. */
export function choiceFrom(seed: number): (count: number) => number {
  let state = seed
  return (count) => {
    state = (state + 0x6d2b79f5) | 0
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return ((mixed ^ (mixed >>> 14)) >>> 0) % count
  }
}
