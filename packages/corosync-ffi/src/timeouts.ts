/**
 * Returns the result of `work`, or of `otherwise()` if `work` takes longer than `ms`. A result that arrives in time
 * counts, even if this process is busy and reads it late.
 */
export async function within<T>(ms: number, work: Promise<T>, otherwise: () => T | Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const late = Symbol('late')
  const limit = new Promise<typeof late>((resolve) => {
    timer = setTimeout(() => setImmediate(resolve, late), ms)
  })
  const first = await Promise.race([work, limit]).finally(() => clearTimeout(timer))
  return first === late ? otherwise() : first
}

/** The longest delay of Node's timers, about 25 days. A longer one, or NaN, would count as one millisecond. */
const delayMsMax = 2 ** 31 - 1

/**
 * Checks a delay from a user's options, and limits it to what timers accept.
 *
 * @param name the option's name, for the error message
 * @throws {RangeError} `delayMs` is not a number above 0
 */
export function checkedDelayMs(name: string, delayMs: number): number {
  if (!(delayMs > 0))
    throw new RangeError(`${name} must be a number of milliseconds above 0 (got ${delayMs}).`)
  return Math.min(delayMs, delayMsMax)
}
