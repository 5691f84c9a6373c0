// The transport for browsers, built on `fetch` and `WebSocket`. Because `fetch` does not reveal why a request
// failed, we must assume that every failed request may have reached the node.

import { reasonOf } from '@quorate/util'
import { webSocketPath } from './messages.ts'
import {
  type Message,
  NoResponse,
  type Reply,
  type Transport,
  type WebSocketConnection,
  type WebSocketListener,
} from './transport.ts'

/** Always returns `undefined`, because a browser does not expose its hostname. */
export const describeApplication = (_file?: string): string | undefined => undefined

/**
 * Creates the transport for one node.
 *
 * @param url may be relative to the page, such as `/api`
 * @throws {TypeError} if `url` is not an HTTP or HTTPS URL
 */
export function openTransport(url: string): Transport {
  const baseUrl = resolveBaseUrl(url)
  const webSocketUrl = baseUrl.replace(/^http/, 'ws') + webSocketPath

  return {
    url: new URL(baseUrl),
    send(message) {
      const controller = new AbortController()
      return {
        reply: fetchReply(baseUrl, message, controller.signal),
        isSent: () => true,
        abort: (reason) => controller.abort(reason),
      }
    },
    openWebSocket: (listener) => openWebSocket(webSocketUrl, listener),
    closeIdle() {
      // The browser manages its own connection pool.
    },
  }
}

/** Returns an absolute URL without a trailing slash. */
function resolveBaseUrl(url: string): string {
  const pageUrl = (globalThis as { location?: URL }).location?.href
  const { protocol, origin, pathname } = new URL(url, pageUrl)
  if (!['http:', 'https:'].includes(protocol)) {
    throw new TypeError(`In a browser, the URL of a node must start with http: or https: (got '${url}')`)
  }

  return origin + pathname.replace(/\/$/, '')
}

function openWebSocket(url: string, { received, closed }: WebSocketListener): WebSocketConnection {
  let socket: WebSocket | undefined
  try {
    socket = new WebSocket(url)
    socket.onmessage = ({ data }) => received(`${data}`)
    socket.onclose = ({ code, reason }) => closed(`the connection has closed (${reason || `code ${code}`})`)
  } catch (error) {
    // The runtime has no WebSockets, or the page's security policy forbids them.
    queueMicrotask(() => closed(`${error}`))
  }

  return {
    send(frame) {
      if (socket?.readyState === WebSocket.OPEN) socket.send(frame)
    },
    close: () => socket?.close(),
  }
}

function fetchReply(
  baseUrl: string,
  { path, body, ...message }: Message,
  signal: AbortSignal,
): Promise<Reply | NoResponse> {
  if (typeof fetch === 'undefined') {
    // The client probes this path after a WebSocket fails. Throwing would keep it from trying another node.
    if (path === webSocketPath) {
      const reason = 'no WebSocket has opened: the node is down, or needs --allow-host for this page'
      return Promise.resolve(new NoResponse(reason, false))
    }
    throw new TypeError(
      `${path} needs fetch, which is missing here. Under jest, use the environment jest-fixed-jsdom`,
    )
  }

  // Following a redirect would turn a command into a GET, whose success would be mistaken for the command's.
  const options = {
    ...message,
    body: body ?? null,
    signal,
    cache: 'no-store',
    redirect: 'manual',
  } as const

  // Build the request outside `fetch`, so an invalid header throws instead of looking like a network failure.
  const request = new Request(baseUrl + path, options)
  return fetch(request).then(
    ({ status, headers, body }) => ({
      status,
      type: headers.get('content-type') ?? '',
      nodeid: headers.get('quorate-node') ?? undefined,
      parts: readParts(body),
      readText: (onPart) => readText(readParts(body), onPart),
    }),
    (error) => new NoResponse(reasonOf(error), true),
  )
}

/** Reads the body with a reader, because Safari cannot iterate over a `ReadableStream`. */
async function* readParts(body: ReadableStream<Uint8Array> | null): AsyncGenerator<Uint8Array> {
  if (body === null) return

  const reader = body.getReader()
  for (;;) {
    const part = await reader.read()
    if (part.done) return
    yield part.value
  }
}

async function readText(parts: AsyncIterable<Uint8Array>, onPart: () => void): Promise<string> {
  // By default, a decoder drops U+FEFF at the start of a string.
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

  let text = ''
  for await (const part of parts) {
    onPart()
    text += decoder.decode(part, { stream: true })
  }
  return text + decoder.decode()
}
