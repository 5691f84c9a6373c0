import { allowManyListeners } from './listeners.ts'
import { checkOptions } from './option-names.ts'

/** Resolves after `ms`, or earlier when the signal fires. */
export function pause(
  ms: number,
  options: { readonly signal?: AbortSignal | undefined } = {},
): Promise<void> {
  checkOptions(options, { signal: true })
  const { signal } = options
  if (signal?.aborted) return Promise.resolve()

  return new Promise((resolve) => {
    const finish = (): void => {
      clearTimeout(timer)
      signal?.removeEventListener('abort', finish)
      resolve()
    }
    const timer = setTimeout(finish, Math.max(0, ms))

    if (signal !== undefined) {
      allowManyListeners(signal)
      signal.addEventListener('abort', finish)
    }
  })
}
