// Runs a node in a child process, where its heap can be limited and measured, and opens *stalled* calls to
// it: calls whose responses are never read. See stalls.test-support.ts for the tests that use it.

import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import { connect as connectHttp2 } from 'node:http2'
import { connect } from 'node:net'
import { text } from 'node:stream/consumers'
import type { EtcdTarget } from '@quorate/test-support/overload/etcd-targets'
import { RawSocket } from '@quorate/test-support/raw-socket'
import { waitUntil } from '@quorate/test-support/wait-until'
import type { Question } from './stalled-process.test-support.ts'

/** A node counts as idle while its event loop is busy for less than this fraction of the time. */
const idleLoadMax = 0.1

/** Well below the listen backlog, which holds only 511 connections that the node has not accepted yet. */
const connectionsPerBatch = 250

/** A gRPC message starts with a compression flag of one byte and a length of four bytes. */
const grpcHeaderBytes = 5

/** A call to be stalled. */
export interface Stalled {
  readonly method: string
  readonly path: string
  readonly body: string
  readonly token: string

  /** How long the node may delay its response, if the call is a long poll. */
  readonly holdMs?: number | undefined
}

export class StalledNode implements AsyncDisposable {
  readonly url: string

  /** The HTTP statuses and gRPC codes that stalled calls have received so far, such as `429` or `grpc 8`. */
  readonly outcomes = new Set<string>()

  readonly #child: ChildProcess
  readonly #socketPath: string
  readonly #disconnects: (() => void)[] = []

  private constructor(child: ChildProcess, { url, path }: { url: string; path: string }) {
    this.url = url
    this.#child = child
    this.#socketPath = path
  }

  static async open(heapMib: number): Promise<StalledNode> {
    const child = fork(new URL('stalled-process.test-support.ts', import.meta.url), {
      execArgv: [...process.execArgv, '--expose-gc', `--max-old-space-size=${heapMib}`],
    })
    return new StalledNode(child, await receive(child))
  }

  /**
   * Requests a measurement from the child process.
   *
   * @throws {Error} if the process has exited
   */
  ask(question: Question): Promise<number> {
    const response = receive<number>(this.#child)

    // A failure to send is ignored, because `response` reports that the process has exited.
    this.#child.send(question, () => {})
    return response
  }

  /** Waits until the node is idle in two consecutive samples. */
  untilIdle(): Promise<void> {
    const isIdle = async () => (await this.ask('load')) < idleLoadMax
    return waitUntil(async () => (await isIdle()) && (await isIdle()))
  }

  /**
   * Waits until the store has no space alarm. A successful write does not prove this: the write that fills
   * the store still succeeds, and only later ones are rejected until a compaction finishes.
   */
  untilStoreHasRoom(): Promise<void> {
    return waitUntil(async () => !('alarms' in (await this.post<object>('/v3/maintenance/alarm', {}))))
  }

  /** Sends a request on a new connection and reads the response, as a well-behaved client does. */
  async send(
    method: string,
    path: string,
    input?: unknown,
    token = 'bob',
  ): Promise<{ status: number; body: string }> {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
    const outgoing = request({ socketPath: this.#socketPath, path, method, headers, agent: false })
    const [response] = (await once(outgoing.end(JSON.stringify(input)), 'response')) as [IncomingMessage]
    return { status: response.statusCode ?? 0, body: await text(response) }
  }

  /**
   * Like `send`, but returns the parsed response. Retries while the store is full, and throws on any other
   * failure.
   */
  async post<Response>(path: string, input: unknown, token?: string): Promise<Response> {
    const { status, body } = await waitUntil(async () => {
      const response = await this.send('POST', path, input, token)
      const isStoreFull = response.status === 507 || response.body.includes('database space exceeded')
      return !isStoreFull && response
    })

    if (status !== 200) throw new Error(`${path} has failed: ${status} ${body}`)
    return JSON.parse(body)
  }

  /** Opens `count` connections, each of which sends the call and stops reading after the first chunk. */
  async stallHttp(call: Stalled, count: number): Promise<void> {
    const rawRequest = formatHttpRequest(call)

    for (let remaining = count; remaining > 0; remaining--) {
      // A response on a new connection shows that the node has accepted all earlier connections.
      if (remaining % connectionsPerBatch === 0) await this.send('GET', '/readyz')

      const socket = connect(this.#socketPath)
      await once(socket, 'connect')
      this.#disconnects.push(() => socket.destroy())

      // The node may disconnect an attacker at any time.
      socket.on('error', () => {}).write(rawRequest)
      socket.once('data', (bytes: Buffer) => {
        socket.pause()
        this.outcomes.add(parseHttpStatus(bytes))
      })
    }
  }

  /**
   * Opens a WebSocket that ignores pings. The node uses pongs for flow control, so it still sends short
   * responses, but only the first parts of long ones.
   */
  openWebSocket(): Promise<RawSocket> {
    return RawSocket.open('http://localhost', {
      createConnection: () => connect(this.#socketPath),
      autoPong: false,
    })
  }

  /** Sends the call `count` times on a single WebSocket. */
  async stallWebSocket({ path, body, token, holdMs }: Stalled, count: number): Promise<void> {
    const socket = await this.openWebSocket()
    socket.webSocket.on('error', () => {})
    this.#disconnects.push(() => socket.webSocket.terminate())

    for (let remaining = count; remaining > 0; remaining--) {
      void socket.begin(path, { token, body, options: { holdMs } }).then(({ status }) => {
        // 0 means that the call was closed without a status.
        if (status !== 0) this.outcomes.add(`${status}`)
      })
    }
  }

  /** Opens `count` streams on a single HTTP/2 connection, and reads only their headers. */
  async stallGrpc({ grpcPath, bytes, takesStream }: EtcdTarget, token: string, count: number): Promise<void> {
    const createConnection = () => connect(`${this.#socketPath}-http2`)
    const session = connectHttp2('http://localhost', { createConnection, maxSessionMemory: 1_000 })
    await once(session, 'remoteSettings')
    session.on('error', () => {})
    this.#disconnects.push(() => session.destroy())

    const message = frameGrpcMessage(bytes)
    const headers = { ':method': 'POST', ':path': grpcPath, 'content-type': 'application/grpc', token }

    for (let remaining = count; remaining > 0; remaining--) {
      const stream = session.request(headers).on('error', () => {})
      stream.on('response', (fields) => this.outcomes.add(`grpc ${fields['grpc-status'] ?? 0}`))

      if (takesStream) {
        stream.write(message)
      } else {
        stream.end(message)
      }
    }
  }

  /** Closes the connections of all stalled calls. */
  disconnect(): void {
    for (const disconnect of this.#disconnects.splice(0)) disconnect()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.disconnect()

    const wasRunning = this.#child.kill('SIGKILL')
    if (wasRunning) await once(this.#child, 'exit')
  }
}

function formatHttpRequest({ method, path, body, token, holdMs }: Stalled): string {
  const query = holdMs ? `?holdMs=${holdMs}` : ''

  return [
    `${method} ${path}${query} HTTP/1.1`,
    'host: localhost',
    `authorization: Bearer ${token}`,
    'content-type: application/json',
    `content-length: ${body.length}`,
    '',
    body,
  ].join('\r\n')
}

function parseHttpStatus(response: Buffer): string {
  return response.toString('latin1', 'HTTP/1.1 '.length, 'HTTP/1.1 200'.length)
}

function frameGrpcMessage(bytes: Uint8Array): Buffer {
  const header = Buffer.alloc(grpcHeaderBytes)
  header.writeUInt32BE(bytes.length, 1)
  return Buffer.concat([header, bytes])
}

/** Resolves with the child's next message, or rejects if the child exits first. */
function receive<Message>(child: ChildProcess): Promise<Message> {
  return new Promise((resolve, reject) => {
    const fail = (): void => reject(new Error(`The node has aborted (${child.signalCode ?? child.exitCode})`))
    if ((child.signalCode ?? child.exitCode) !== null) return fail()

    child.once('exit', fail).once('message', (message) => {
      child.off('exit', fail)
      resolve(message as Message)
    })
  })
}
