// The requests that a client sends to a node, and their responses.

import type { CallOptions } from './channels/messages.ts'

export interface Request {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  /** Path with its query. Encode the names in it with `encodeURIComponent`. */
  readonly path: string
  /** Sent as JSON. */
  readonly body?: object | string | undefined
  /** Marks the call of an operation, which has its JSON as a string, and no query. */
  readonly call?: CallOptions | undefined
}

export interface NodeResponse {
  /** The URL that has responded. It may be that of a balancer. */
  readonly url: string
  readonly status: number
  /** The parsed JSON, or `null` if there is none. For plain text, the text. */
  readonly body: unknown
  /** True if the response has the header `Quorate-Node`, or came on a node's WebSocket. */
  readonly isOwn?: boolean
  /**
   * The parts of an event stream or a backup: bytes over HTTP, and strings over a WebSocket. They end early,
   * or throw, if the connection fails or falls silent.
   */
  readonly stream?: AsyncIterable<Uint8Array | string>
  /** The outcome of a command that has failed, over all its attempts. `Nodes.ask` sets it. */
  readonly outcome?: Outcome
}

/**
 * `unapplied`: the command was not applied, and never will be. `unknown`: it may have been, or may be later.
 */
export type Outcome = 'unapplied' | 'unknown'
