// The framework's random tests and the suites on real daemons play only a sample of their cases in
// `npm test`. `npm test -- --rest` runs each file that imports this module again, with all cases, and so does
// naming the file.

/** True in `npm test` without arguments. */
export const isSample: boolean = process.env['QUORATE_TEST_SAMPLE'] === '1'

/** Returns `count` evenly spaced cases in a sample, the first among them. Otherwise returns all. */
export function takeSample<Case>(cases: readonly Case[], count: number): readonly Case[] {
  if (!isSample || cases.length <= count) return cases
  return Array.from(
    { length: count },
    (_, place) => cases[Math.floor((place * cases.length) / count)] as Case,
  )
}

/** Returns a function that adds a test to `suite`, except in a sample. */
export function unlessSample<Args extends unknown[]>(
  suite: (...args: Args) => void,
): (...args: Args) => void {
  return isSample ? () => {} : suite
}
