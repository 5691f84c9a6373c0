// Validates the `{ signal }` option for all packages. Passing a bare signal in place of the options is an
// easy mistake, and without this check, the call would silently ignore it.

/** Also accepts a signal of another realm, such as that of jsdom. */
const isSignal = (value: unknown): boolean =>
  typeof value === 'object' && value !== null && 'aborted' in value && 'addEventListener' in value

const describeType = (value: unknown): string => (value === null ? 'null' : typeof value)

/** Returns a message, or `null` if `options` is an object whose `signal` is absent or an `AbortSignal`. */
export function signalOptionProblem(options: unknown): string | null {
  if (typeof options !== 'object' || options === null) {
    return `The options must be an object, such as { signal } (got ${describeType(options)})`
  }
  if (Symbol.iterator in options) {
    return 'The options must be an object, such as { signal } (got a collection)'
  }

  if (isSignal(options)) return 'The options are a bare AbortSignal. Pass it as { signal }'
  if (options instanceof AbortController) {
    return 'The options are an AbortController. Pass its signal as { signal }'
  }

  const { signal } = options as { readonly signal?: unknown }
  if (signal === undefined || isSignal(signal)) return null

  return `signal must be an AbortSignal (got ${describeType(signal)}). If you have an AbortController, pass its .signal`
}

/** @throws {TypeError} see `signalOptionProblem` */
export function checkSignalOption(options: unknown): void {
  const problem = signalOptionProblem(options)
  if (problem !== null) throw new TypeError(problem)
}
