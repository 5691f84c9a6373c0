// Sends requests in Node.js. Unlike `fetch`, `node:http` reaches socket files, accepts other certificate authorities,
// and tells whether a request that failed was sent at all.

import { Agent, type ClientRequest, type IncomingMessage, request } from 'node:http'
import { Agent as TlsAgent, request as tlsRequest } from 'node:https'
import { connect } from 'node:net'
import { hostname as nameOfHost } from 'node:os'
import { basename, isAbsolute } from 'node:path'
import { urlToHttpOptions } from 'node:url'
import type { ClientOptions, WebSocket } from 'ws'
import { reasonOf } from './errors.ts'
import { webSocketPath } from './messages.ts'
import { createClientContext } from './system-trust.ts'
import {
  describeClose,
  type Exchange,
  NoResponse,
  type Reply,
  type TlsOptions,
  type Transport,
  type WebSocketConnection,
  type WebSocketListener,
} from './transport.ts'

/**
 * Idle connections are closed after this time, in milliseconds. If the server announces a shorter time, Node.js closes
 * them a second before the server does. So no request is sent on a connection that the server is closing. Without
 * `idleMs`, Node.js would ignore the time that the server announces.
 */
const idleMs = 60_000

/**
 * Describes this process to people, as in `backup.js on web1 (pid 42)`. The arguments are left out, because they may
 * contain secrets.
 *
 * @param file the program. Default: the script that Node.js runs
 */
export function describeApplication(file: string = findScript()): string | undefined {
  return `${basename(file).slice(-100)} on ${nameOfHost().slice(0, 64)} (pid ${process.pid})`
}

/** With `node --eval`, the first argument is no script. Node.js makes the path of a script absolute. */
function findScript(): string {
  const [, script = ''] = process.argv
  return isAbsolute(script) ? script : 'node'
}

/** @throws {TypeError} `url` is not a URL, `ca` has no certificate, or `cert` and `key` do not belong together */
export function openTransport(url: string, tls: TlsOptions): Transport {
  const { protocol, hostname, port, path: root } = urlToHttpOptions(new URL(url))
  const isSecure = protocol === 'https:'
  const isFile = protocol === 'unix:'
  const place = isFile ? { socketPath: decodeURIComponent(`${root}`) } : { hostname, port }
  const prefix = isFile ? '' : `${root}`.replace(/\/$/, '')
  const options = { keepAlive: true, scheduling: 'lifo', timeout: idleMs } as const
  const secure = isSecure && { secureContext: createClientContext(tls) }
  const agent = secure ? new TlsAgent({ ...options, ...secure }) : new Agent(options)
  return {
    send({ method, path, headers, body }) {
      const sent = (isSecure ? tlsRequest : request)({
        agent,
        ...place,
        method,
        path: prefix + path,
        headers,
      })
      const exchange = followRequest(sent, isSecure ? 'secureConnect' : 'connect')
      sent.end(body)
      return exchange
    },
    openWebSocket(listener) {
      const { socketPath } = place
      const origin = `${isSecure ? 'wss' : 'ws'}://${isFile ? 'localhost' : new URL(url).host}`
      const way = socketPath === undefined ? secure || {} : { createConnection: () => connect(socketPath) }
      return openWebSocket(origin + prefix + webSocketPath, way as ClientOptions, listener)
    },
    close: () => agent.destroy(),
  }
}

function openWebSocket(
  url: string,
  way: ClientOptions,
  { received, closed }: WebSocketListener,
): WebSocketConnection {
  let socket: WebSocket | undefined
  let isClosed = false
  const open = async (): Promise<void> => {
    // A process that uses only HTTP does not pay for loading the library.
    const { WebSocket } = await import('ws')
    if (isClosed) return
    socket = new WebSocket(url, {
      ...way,
      perMessageDeflate: false,
      finishRequest: (sent) => void sent.on('socket', (each) => each.unref()).end(),
    })
    socket.on('message', (frame) => received(frame.toString()))
    socket.on('error', (error) => closed(reasonOf(error)))
    socket.on('close', (code, reason) => closed(describeClose(code, `${reason}`)))
  }
  open().catch((error) => closed(reasonOf(error)))
  return {
    send: (frame) => socket?.send(frame),
    close() {
      isClosed = true
      // The closing handshake would keep the process alive if the node hangs.
      socket?.terminate()
    },
  }
}

/** @param ready the socket's event after which a request can be sent */
function followRequest(sent: ClientRequest, ready: 'connect' | 'secureConnect'): Exchange {
  let isAccepted = false
  let isConnected = false
  sent.on('socket', (socket) => {
    const connected = (): void => {
      isConnected = true
    }
    if (sent.reusedSocket) return connected()
    socket.once(ready, connected)
    socket.once('connect', () => {
      isAccepted = true
    })
    // Node.js removes its own `error` listener once a response is complete. Without this one, an abort at that moment
    // would end the process.
    socket.on('error', () => {})
  })
  const reply = new Promise<Reply | NoResponse>((resolve) => {
    sent.on('error', (error: NodeJS.ErrnoException) =>
      resolve(
        new NoResponse(
          reasonOf(error),
          isConnected,
          error.code === 'ECONNREFUSED',
          isAccepted || isConnected,
        ),
      ),
    )
    sent.on('response', (response) =>
      resolve({
        status: response.statusCode ?? 0,
        type: response.headers['content-type'] ?? '',
        parts: response,
        readText: (onPart) => readText(response, onPart),
      }),
    )
  })
  return { reply, isSent: () => isConnected, abort: (reason) => void sent.destroy(reason) }
}

function readText(response: IncomingMessage, onPart: () => void): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = ''
    response.setEncoding('utf8')
    response.on('data', (part: string) => {
      onPart()
      text += part
    })
    response.on('end', () => resolve(text))
    response.on('error', reject)
  })
}
