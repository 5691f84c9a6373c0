// The framework's random tests and the suites on real daemons run only a sample of their cases in
// `npm test`. `npm test -- --rest` runs each file that imports this module again, with all cases, and so does
// naming the file.

/** True in `npm test` without arguments. */
export const isSample: boolean = process.env['QUORATE_TEST_SAMPLE'] === '1'

/** When sampling, returns `count` evenly spaced cases, starting with the first. Otherwise returns all. */
export function takeSample<Case>(cases: readonly Case[], count: number): readonly Case[] {
  if (!isSample || cases.length <= count) return cases

  return Array.from(
    { length: count },
    (_, index) => cases[Math.floor((index * cases.length) / count)] as Case,
  )
}

/** Returns a function that adds a test to `suite`, or does nothing when sampling. */
export function unlessSample<Args extends unknown[]>(
  suite: (...args: Args) => void,
): (...args: Args) => void {
  return isSample ? () => {} : suite
}
