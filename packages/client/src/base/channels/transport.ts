// The only part of a client that differs between Node.js and browsers: how bytes get to a node. The import
// `#transport` leads to node-transport.ts or browser-transport.ts, by the conditions in package.json.

export interface TlsOptions {
  /**
   * Certificates of the CAs of the nodes, in PEM. Default: those that the system trusts. Browsers ignore it.
   */
  readonly ca?: string | Uint8Array | undefined
  /** Client certificate in PEM, which proves who the client is. It needs `key`. Browsers ignore both. */
  readonly cert?: string | Uint8Array | undefined
  /** Private key of `cert`, in PEM. */
  readonly key?: string | Uint8Array | undefined
}

/** The connections to one node. */
export interface Transport {
  send(message: Message): Exchange
  /** Starts the handshake of a WebSocket. It does not keep the process alive. */
  openWebSocket(listener: WebSocketListener): WebSocketConnection
  /** Closes the connections of HTTP that no request uses. */
  closeIdle(): void
}

export interface WebSocketListener {
  received(frame: string): void
  /** Also called if the handshake fails, with its HTTP status if that is known. May be called again. */
  closed(reason: string, status?: number): void
}

export interface WebSocketConnection {
  /** Call this only after a frame was received. It has no effect once the connection has closed. */
  send(frame: string): void
  close(): void
}

export interface Message {
  readonly method: string
  /** Path with its query. It is appended to the node's URL. */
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
 * A response that has started. Read its body in one of the two ways. Both throw if the connection closes too
 * early.
 */
export interface Reply {
  readonly status: number
  /** The content type; empty if there is none. */
  readonly type: string
  /** The header `quorate-node`, with which a node signs its responses. */
  readonly nodeid: string | undefined
  readonly parts: AsyncIterable<Uint8Array>
  /** @param onPart called whenever a part has arrived */
  readText(onPart: () => void): Promise<string>
}

/** The outcome of an attempt that has ended without a response. */
export class NoResponse {
  readonly message: string
  /** Whether the node may have received the request. */
  readonly mayHaveApplied: boolean
  /**
   * Whether the host has accepted the connection. Something listens there, even if the TLS handshake has
   * failed.
   */
  readonly isAccepted: boolean

  constructor(message: string, mayHaveApplied: boolean, isAccepted: boolean = mayHaveApplied) {
    this.isAccepted = isAccepted
    this.message = message
    this.mayHaveApplied = mayHaveApplied
  }
}
