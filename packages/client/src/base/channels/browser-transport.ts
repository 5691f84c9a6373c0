// Sends requests in browsers. `fetch` does not tell why a request has failed, so every such request may have
// arrived.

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

/** A browser does not tell the name of its host. */
export const describeApplication = (_file?: string): string | undefined => undefined

/**
 * @param url may be relative to the page, such as `/api`
 *
 * @throws {TypeError} `url` is not a URL of HTTP or HTTPS
 */
export function openTransport(url: string): Transport {
  const { protocol, origin, pathname } = new URL(url, (globalThis as { location?: URL }).location?.href)
  if (!['http:', 'https:'].includes(protocol)) {
    throw new TypeError(`In a browser, the URL of a node must start with http: or https: (got '${url}')`)
  }
  const root = origin + pathname.replace(/\/$/, '')
  return {
    send(message) {
      const end = new AbortController()
      return {
        reply: send(root, message, end.signal),
        isSent: () => true,
        abort: (reason) => end.abort(reason),
      }
    },
    openWebSocket: (listener) => openWebSocket(root.replace(/^http/, 'ws') + webSocketPath, listener),
    // The browser owns the connections.
    closeIdle() {},
  }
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
    send: (frame) => void (socket?.readyState === WebSocket.OPEN && socket.send(frame)),
    close: () => socket?.close(),
  }
}

function send(
  root: string,
  { path, body, ...message }: Message,
  signal: AbortSignal,
): Promise<Reply | NoResponse> {
  if (typeof fetch === 'undefined') {
    // The client probes this path after a WebSocket has failed. It can still use another node.
    const reason = 'no WebSocket has opened: the node is down, or needs --allow-host for this page'
    if (path === webSocketPath) return Promise.resolve(new NoResponse(reason, false))
    throw new TypeError(
      `${path} needs fetch, which is missing here. Under jest, use the environment jest-fixed-jsdom`,
    )
  }
  // A redirect would turn a command into a GET, whose success would count as that of the command.
  const options = {
    ...message,
    body: body ?? null,
    signal,
    cache: 'no-store',
    redirect: 'manual',
  } as const
  // This throws immediately if a header is not valid. Such a request must not count as one without a
  // response.
  const request = new Request(root + path, options)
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

/** Safari cannot iterate over a `ReadableStream`. */
async function* readParts(body: ReadableStream<Uint8Array> | null): AsyncGenerator<Uint8Array> {
  if (body === null) return
  const reader = body.getReader()
  for (let part = await reader.read(); !part.done; part = await reader.read()) yield part.value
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
