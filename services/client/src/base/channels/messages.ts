// The WebSocket message format, shared by the client and the server (see docs/reference/http.md).
//
// A frame contains one or more messages, each of which consists of a JSON head, a line feed and a body.
// Keeping the head separate lets a node check a call before it parses the input.

/** Path of the handshake. A node also responds to a plain GET here, which clients use as a probe. */
export const webSocketPath = '/websocket'

/** Separates the messages of a frame. JSON cannot contain this character (RFC 7464). */
export const messageSeparator = '\x1e'

/** Limits for a frame sent by a client. A larger call uses HTTP, where it cannot delay other calls. */
export const frameLimits = { messagesMax: 256, bytesMax: 131_072 } as const

/** Flow control: a node pauses a stream once the client has this many unread bytes of it. */
export const streamWindowBytes: number = 256 * 1024

/** Maximum `holdMs` for a request. It is below 60 s, after which nginx and other proxies time out. */
export const holdMsMax = 50_000

/** The options of a call. Over HTTP, they are headers and query parameters. */
export interface CallOptions {
  /** True if the input and the result are typed JSON. Default: plain JSON. */
  readonly typed?: boolean | undefined

  readonly stale?: boolean | undefined
  readonly holdMs?: number | undefined

  /** An idempotency key. It cannot be combined with `client`. */
  readonly key?: string | undefined

  /** A client id. It requires `sequence` and `deadline` (R10.12). */
  readonly client?: string | undefined

  readonly sequence?: number | undefined

  /** Cluster time after which the group rejects the command, in milliseconds. */
  readonly deadline?: number | undefined

  /** The position from which a watch resumes, which is the last one that the client received. */
  readonly position?: string | undefined
}

/** The head of a message from a client to a node. */
export type ClientHead =
  | readonly [type: 'token', token: string | null]
  | readonly [type: 'call', id: number, path: string, options: CallOptions]
  | readonly [type: 'cancel', id: number]
  | readonly [type: 'read', id: number, bytes: number]
  | readonly [type: 'ping']

/** The head of a message from a node to a client. */
export type NodeHead =
  | readonly [type: 'response', id: number, status: number]
  | readonly [type: 'stream' | 'part', id: number]
  | readonly [type: 'end', id: number, status?: 401]
  | readonly [type: 'pong' | 'closing']

export function formatMessage(head: ClientHead | NodeHead, body = ''): string {
  return `${JSON.stringify(head)}\n${body}`
}

/**
 * Splits a message into its parsed head and its raw body. The head is not validated.
 *
 * @throws {SyntaxError} if the head is not JSON
 */
export function parseMessage(message: string): [head: unknown, body: string] {
  const headEnd = message.indexOf('\n')
  if (headEnd === -1) return [JSON.parse(message), '']

  const head: unknown = JSON.parse(message.slice(0, headEnd))
  const body = message.slice(headEnd + 1)
  return [head, body]
}
