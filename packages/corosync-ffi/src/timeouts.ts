/**
 * Returns the result of `work`, or of `otherwise()` if `work` takes longer than `ms`. A result that arrives
 * in time counts, even if this process is busy and reads it late.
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
