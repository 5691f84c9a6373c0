// The requests that a client sends to a node, and their responses.

import type { CallOptions } from './channels/messages.ts'

export interface Request {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'

  /** Path and query string. Encode any names in it with `encodeURIComponent`. */
  readonly path: string

  /** Sent as JSON. */
  readonly body?: object | string | undefined

  /** Set if the request calls an operation. `body` is then a JSON string, and `path` has no query. */
  readonly call?: CallOptions | undefined
}

export interface NodeResponse {
  /** The URL that responded, which may belong to a load balancer. */
  readonly url: string

  readonly status: number

  /** The parsed JSON, the string for a plain-text response, or `null` if the body is neither. */
  readonly body: unknown

  /** True if a node sent the response: it has the `Quorate-Node` header, or arrived on a WebSocket. */
  readonly isOwn?: boolean

  /**
   * The parts of an event stream or a backup: bytes over HTTP, and strings over a WebSocket. They end early,
   * or throw, if the connection fails or falls silent.
   */
  readonly stream?: AsyncIterable<Uint8Array | string>

  /** The outcome of a failed command across all of its attempts. Set by `Nodes.ask`. */
  readonly outcome?: Outcome
}

/**
 * Whether a failed command may have taken effect.
 *
 * - `unapplied`: the command was not applied, and never will be.
 * - `unknown`: it may have been applied, or may still be applied later.
 */
export type Outcome = 'unapplied' | 'unknown'
