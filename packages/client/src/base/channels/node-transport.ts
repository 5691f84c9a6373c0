// Sends requests in Node.js. Unlike `fetch`, `node:http` reaches socket files, accepts other certificate
// authorities, and tells whether a request that failed was sent at all.

import { Agent, type ClientRequest, type IncomingMessage, request } from 'node:http'
import { Agent as TlsAgent, request as tlsRequest } from 'node:https'
import { hostname as nameOfHost } from 'node:os'
import { basename, isAbsolute } from 'node:path'
import { urlToHttpOptions } from 'node:url'
import { reasonOf } from '@quorate/util'
import { webSocketPath } from './messages.ts'
import { openWebSocket } from './node-web-socket.ts'
import { createClientContext } from './system-trust.ts'
import {
  type Exchange,
  type Message,
  NoResponse,
  type Reply,
  type TlsOptions,
  type Transport,
} from './transport.ts'

/**
 * Idle connections are closed after this time, in milliseconds. If the server announces a shorter time,
 * Node.js closes them a second before the server does. So no request is sent on a connection that the server
 * is closing. Without `idleMs`, Node.js would ignore the time that the server announces.
 */
const idleMs = 60_000

/**
 * Describes this process to people, as in `backup.js on web1 (pid 42)`. The arguments are left out, because
 * they may contain secrets.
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

/**
 * @throws {TypeError} `url` is not a URL, `ca` has no certificate, or `cert` and `key` do not belong together
 */
export function openTransport(url: string, tls: TlsOptions): Transport {
  const { protocol, hostname, port, path: root } = urlToHttpOptions(new URL(url))
  const isSecure = protocol === 'https:'
  const isFile = protocol === 'unix:'
  const place = isFile ? { socketPath: decodeURIComponent(`${root}`) } : { hostname, port }
  const prefix = isFile ? '' : `${root}`.replace(/\/$/, '')
  const options = { keepAlive: true, scheduling: 'lifo', timeout: idleMs } as const
  const secure = isSecure && { secureContext: createClientContext(tls) }
  const agent = secure ? new TlsAgent({ ...options, ...secure }) : new Agent(options)
  const start = ({ path, ...message }: Omit<Message, 'body'>): ClientRequest =>
    (isSecure ? tlsRequest : request)({ agent, ...place, ...message, path: prefix + path })
  return {
    send({ body, ...message }) {
      return followRequest(start(message).end(body), isSecure ? 'secureConnect' : 'connect')
    },
    openWebSocket: (listener) =>
      openWebSocket((headers) => start({ method: 'GET', path: webSocketPath, headers }), listener),
    closeIdle() {
      // `destroy` alone would leave a socket in the pool until the next turn.
      for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy().emit('agentRemove')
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
    // Node.js removes its own `error` listener once a response is complete. Without this one, an abort at
    // that moment would end the process.
    socket.on('error', () => {})
  })
  const reply = new Promise<Reply | NoResponse>((resolve) => {
    sent.on('error', (error) =>
      resolve(new NoResponse(reasonOf(error), isConnected, isAccepted || isConnected)),
    )
    sent.on('response', (response) =>
      resolve({
        status: response.statusCode ?? 0,
        type: response.headers['content-type'] ?? '',
        nodeid: response.headers['quorate-node']?.toString(),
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
