// The transport for Node.js. It uses `node:http` because, unlike `fetch`, that supports Unix sockets and
// custom CAs, and reveals whether a failed request was sent at all.

import { Agent, type ClientRequest, request as httpRequest, type IncomingMessage } from 'node:http'
import { Agent as TlsAgent, request as tlsRequest } from 'node:https'
import { hostname as getHostname } from 'node:os'
import { basename, isAbsolute } from 'node:path'
import { urlToHttpOptions } from 'node:url'
import { reasonOf } from '@quorate/util'
import { webSocketPath } from './messages.ts'
import { openWebSocket } from './node-web-socket.ts'
import { createClientContext } from './system-trust.ts'
import {
  type Exchange,
  type FailureKind,
  type Message,
  NoResponse,
  type Reply,
  type TlsOptions,
  type Transport,
} from './transport.ts'

/**
 * Idle connections are closed after this time. If the server announces a shorter timeout, Node.js closes them
 * a second before the server would, so that no request is sent on a connection that is being closed. Node.js
 * honors the announcement only if the agent has a timeout.
 */
const idleTimeoutMs = 60_000

const fileNameLengthMax = 100
const hostnameLengthMax = 64

/**
 * Returns a readable name for this process, such as `backup.js on web1 (pid 42)`. Command-line arguments are
 * left out because they may contain secrets.
 *
 * @param file path of the application. Default: the script that Node.js is running
 */
export function describeApplication(file: string = findScript()): string | undefined {
  const fileName = basename(file).slice(-fileNameLengthMax)
  const hostname = getHostname().slice(0, hostnameLengthMax)
  return `${fileName} on ${hostname} (pid ${process.pid})`
}

/** With `node --eval`, the first argument is not a script. A real script always has an absolute path. */
function findScript(): string {
  const [, script = ''] = process.argv
  return isAbsolute(script) ? script : 'node'
}

/**
 * Creates the transport for one node, with its own connection pool.
 *
 * @throws {TypeError} if `url` is invalid, `ca` contains no certificate, or `cert` and `key` do not match
 */
export function openTransport(url: string, tls: TlsOptions): Transport {
  const parsedUrl = new URL(url)
  const { protocol, hostname, port, path: urlPath } = urlToHttpOptions(parsedUrl)
  const isUnixSocket = protocol === 'unix:'
  const address = isUnixSocket ? { socketPath: decodeURIComponent(`${urlPath}`) } : { hostname, port }
  const pathPrefix = isUnixSocket ? '' : `${urlPath}`.replace(/\/$/, '')

  const isSecure = protocol === 'https:'
  const { agent, readyEvent } = createPool(isSecure ? tls : null)
  const startRequest = ({ path, ...message }: Omit<Message, 'body'>): ClientRequest => {
    const options = { agent, ...address, ...message, path: pathPrefix + path }
    return isSecure ? tlsRequest(options) : httpRequest(options)
  }

  return {
    url: parsedUrl,
    send: ({ body, ...message }) => trackRequest(startRequest(message).end(body), readyEvent),
    openWebSocket: (listener) =>
      openWebSocket((headers) => startRequest({ method: 'GET', path: webSocketPath, headers }), listener),
    closeIdle: () => closeIdleSockets(agent),
  }
}

interface ConnectionPool {
  readonly agent: Agent

  /** The socket event after which a request may have been sent. */
  readonly readyEvent: 'connect' | 'secureConnect'
}

/** Creates a pool of HTTPS connections, or of plain HTTP connections if `tls` is `null`. */
function createPool(tls: TlsOptions | null): ConnectionPool {
  const options = { keepAlive: true, scheduling: 'lifo', timeout: idleTimeoutMs } as const
  if (tls === null) return { agent: new Agent(options), readyEvent: 'connect' }

  const agent = new TlsAgent({ ...options, secureContext: createClientContext(tls) })
  return { agent, readyEvent: 'secureConnect' }
}

function closeIdleSockets(agent: Agent): void {
  for (const socket of Object.values(agent.freeSockets).flat()) {
    // `destroy` alone would leave the socket in the pool until the next turn of the event loop.
    socket?.destroy().emit('agentRemove')
  }
}

/** OpenSSL's codes for a certificate that does not lead to a trusted CA. */
const untrustedCodePattern = /SELF_SIGNED_CERT|^UNABLE_TO_(VERIFY|GET)_/

function classifyError({ code = '', syscall }: NodeJS.ErrnoException): FailureKind {
  if (syscall === 'connect') return 'unreachable'
  if (code === 'ETIMEDOUT') return 'timeout'
  return untrustedCodePattern.test(code) ? 'untrusted' : 'other'
}

/** Tracks how far a request gets, so that a failure can report whether the node may have received it. */
function trackRequest(request: ClientRequest, readyEvent: ConnectionPool['readyEvent']): Exchange {
  let isAccepted = false
  let isConnected = false

  request.on('socket', (socket) => {
    const markConnected = (): void => {
      isConnected = true
    }
    if (request.reusedSocket) return markConnected()

    socket.once(readyEvent, markConnected)
    socket.once('connect', () => {
      isAccepted = true
    })

    // Node.js removes its own `error` listener once a response is complete. Without this one, an abort at
    // that moment would crash the process.
    socket.on('error', () => {})
  })

  const reply = new Promise<Reply | NoResponse>((resolve) => {
    request.on('error', (error) =>
      resolve(new NoResponse(reasonOf(error), isConnected, isAccepted || isConnected, classifyError(error))),
    )
    request.on('response', (response) =>
      resolve({
        status: response.statusCode ?? 0,
        type: response.headers['content-type'] ?? '',
        nodeid: response.headers['quorate-node']?.toString(),
        parts: response,
        readText: (onPart) => readText(response, onPart),
      }),
    )
  })

  return { reply, isSent: () => isConnected, abort: (reason) => void request.destroy(reason) }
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
