/** `undefined` in browsers. We avoid an import, which would make bundlers look for a polyfill. */
const events = globalThis.process?.getBuiltinModule?.('node:events')

/** Stops Node.js from warning about a signal that many requests or child processes share. */
export function allowManyListeners(signal: AbortSignal): void {
  try {
    events?.setMaxListeners(0, signal)
  } catch (error) {
    // Node.js rejects the signals of jsdom, which have no limit.
    if ((error as { code?: string }).code !== 'ERR_INVALID_ARG_TYPE') throw error
  }
}
