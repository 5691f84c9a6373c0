// The messages on a WebSocket, for both of its ends. docs/internals/websocket.md describes the protocol.
//
// A frame has one or more messages. Each is a head in JSON, a line feed, and a body. A node can thus check a
// call before it parses the input.

/** Path of the handshake. Without an upgrade, a node just responds, as a sign of life. */
export const webSocketPath = '/websocket'

/** Separates the messages of a frame. JSON cannot contain this character (RFC 7464). */
export const messageSeparator = '\x1e'

/** Limits of a client's frame. A longer call goes over HTTP, where it delays no other. */
export const frameLimits = { messagesMax: 256, bytesMax: 131_072 } as const

/** A node sends no further part of a stream while the client's caller has not read this many bytes of it. */
export const streamWindowBytes: number = 256 * 1024

/**
 * Maximum `holdMs` that a request may ask for, in milliseconds. nginx and other proxies give up after 60 s.
 */
export const holdMsMax = 50_000

/** The options of a call. Over HTTP, they are headers and query parameters. */
export interface CallOptions {
  /** True if the input and the result are typed JSON. Default: plain JSON. */
  readonly typed?: boolean | undefined
  readonly stale?: boolean | undefined
  readonly holdMs?: number | undefined
  /** An idempotency key. It excludes `client`. */
  readonly key?: string | undefined
  /** A client id. It needs `sequence` and `deadline` (R10.12). */
  readonly client?: string | undefined
  readonly sequence?: number | undefined
  /** Cluster time after which the group rejects the command, in milliseconds. */
  readonly deadline?: number | undefined
  /** The last position that the client of a watch has received. */
  readonly position?: string | undefined
}

export type ClientHead =
  | readonly [type: 'token', token: string | null]
  | readonly [type: 'call', id: number, path: string, options: CallOptions]
  | readonly [type: 'cancel', id: number]
  | readonly [type: 'read', id: number, bytes: number]
  | readonly [type: 'ping']

export type NodeHead =
  | readonly [type: 'response', id: number, status: number]
  | readonly [type: 'stream' | 'part', id: number]
  | readonly [type: 'end', id: number, status?: 401]
  | readonly [type: 'pong' | 'closing']

export const formatMessage = (head: ClientHead | NodeHead, body = ''): string =>
  `${JSON.stringify(head)}\n${body}`

/** @throws {SyntaxError} the head is not JSON */
export function parseMessage(message: string): [head: unknown, body: string] {
  const end = message.indexOf('\n')
  return end === -1 ? [JSON.parse(message), ''] : [JSON.parse(message.slice(0, end)), message.slice(end + 1)]
}
