const timedOut = Symbol('timed out')

/**
 * Returns the result of `work`, or the result of `otherwise()` if `work` takes longer than `ms`. A timeout
 * does not cancel the work.
 */
export async function within<T>(ms: number, work: Promise<T>, otherwise: () => T | Promise<T>): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const timeout = new Promise<typeof timedOut>((resolve) => {
    // If this process was busy, the result may have arrived in time without having been read yet.
    // `setImmediate` lets the event loop handle pending I/O first, so that such a result still wins.
    timer = setTimeout(() => setImmediate(resolve, timedOut), ms)
  })

  const result = await Promise.race([work, timeout]).finally(() => clearTimeout(timer))
  return result === timedOut ? otherwise() : result
}
