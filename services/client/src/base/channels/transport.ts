// A transport moves bytes between the client and one node. It is the only part of the client that differs
// between Node.js and browsers: the conditions in package.json resolve the import `#transport` to either
// node-transport.ts or browser-transport.ts.

export interface TlsOptions {
  /** CA certificates for verifying the nodes, in PEM. Default: the system's CAs. Ignored in browsers. */
  readonly ca?: string | Uint8Array | undefined

  /** Certificate that authenticates the client, in PEM. Requires `key`. Both are ignored in browsers. */
  readonly cert?: string | Uint8Array | undefined

  /** Private key of `cert`, in PEM. */
  readonly key?: string | Uint8Array | undefined
}

/** The connections to one node. */
export interface Transport {
  /** The node's URL, as this transport has parsed and resolved it. */
  readonly url: URL

  send(message: Message): Exchange

  /** Starts a WebSocket handshake. The connection does not keep the process alive. */
  openWebSocket(listener: WebSocketListener): WebSocketConnection

  /** Closes the idle HTTP connections. */
  closeIdle(): void
}

export interface WebSocketListener {
  received(frame: string): void

  /**
   * Called when the connection closes or the handshake fails, possibly more than once.
   *
   * @param status the HTTP status of a failed handshake, if known
   */
  closed(reason: string, status?: number): void
}

export interface WebSocketConnection {
  /** Must not be called before the first frame is received. Has no effect on a closed connection. */
  send(frame: string): void

  close(): void
}

/** An encoded HTTP request. */
export interface Message {
  readonly method: string

  /** Path and query string, which are appended to the node's URL. */
  readonly path: string

  readonly headers: Readonly<Record<string, string>>
  readonly body: string | undefined
}

/** A request in flight. */
export interface Exchange {
  /** Resolves when the response starts, or the request fails. */
  readonly reply: Promise<Reply | NoResponse>

  /** Returns whether the node may have received the request. */
  isSent(): boolean

  /** Aborts the request, and the reading of its reply. */
  abort(reason: Error): void
}

/**
 * An HTTP response whose headers have arrived. Read its body with either `parts` or `readText`, both of which
 * throw if the connection closes prematurely.
 */
export interface Reply {
  readonly status: number

  /** The content type; empty if there is none. */
  readonly type: string

  /** The `Quorate-Node` header, with which a node identifies itself. */
  readonly nodeid: string | undefined

  readonly parts: AsyncIterable<Uint8Array>

  /** Reads the whole body as a string, and calls `onPart` whenever a part of it arrives. */
  readText(onPart: () => void): Promise<string>
}

/** Why a node did not serve a request. Browsers do not reveal `unreachable` and `untrusted`. */
export type FailureKind =
  /** No connection could be made. */
  | 'unreachable'
  /** The node's certificate is not from a trusted CA. */
  | 'untrusted'
  /** The node did not respond in time. */
  | 'timeout'
  | 'other'

/** The outcome of an attempt that ended without a response. */
export class NoResponse {
  readonly message: string

  /** Whether the node may have received the request. */
  readonly mayHaveApplied: boolean

  /**
   * Whether the host accepted the connection, which shows that something is listening even if the TLS
   * handshake failed.
   */
  readonly isAccepted: boolean

  /** The transport's view. If the attempt itself gave up on the node, see `Attempt.hasTimedOut`. */
  readonly kind: FailureKind

  constructor(
    message: string,
    mayHaveApplied: boolean,
    isAccepted: boolean = mayHaveApplied,
    kind: FailureKind = 'other',
  ) {
    this.kind = kind
    this.isAccepted = isAccepted
    this.message = message
    this.mayHaveApplied = mayHaveApplied
  }
}
