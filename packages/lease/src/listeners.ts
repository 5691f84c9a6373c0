/** Missing in browsers. An import would make bundlers look for a replacement. */
const events = globalThis.process?.getBuiltinModule?.('node:events')

/** Stops Node.js from warning about a signal that many requests or child processes share. */
export function allowManyListeners(signal: AbortSignal): void {
  events?.setMaxListeners(0, signal)
}
