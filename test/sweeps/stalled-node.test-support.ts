// A node in a separate process, and clients that open calls there and never read them.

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

export interface Stalled {
  readonly method: string
  readonly path: string
  readonly body: string
  readonly token: string
  readonly holdMs?: number | undefined
}

export class StalledNode implements AsyncDisposable {
  readonly url: string

  /** The HTTP statuses and codes of gRPC that the stalled calls have received so far. */
  readonly outcomes = new Set<string>()

  readonly #child: ChildProcess
  readonly #path: string
  readonly #disconnects: (() => void)[] = []

  private constructor(child: ChildProcess, { url, path }: { url: string; path: string }) {
    this.url = url
    this.#child = child
    this.#path = path
  }

  static async open(heapMib: number): Promise<StalledNode> {
    const child = fork(new URL('stalled-process.test-support.ts', import.meta.url), {
      execArgv: [...process.execArgv, '--expose-gc', `--max-old-space-size=${heapMib}`],
    })
    return new StalledNode(child, await receive(child))
  }

  /** @throws {Error} the node has aborted */
  ask(question: Question): Promise<number> {
    const response = receive<number>(this.#child)
    this.#child.send(question, () => {})
    return response
  }

  untilIdle(): Promise<void> {
    return waitUntil(async () => (await this.ask('load')) < 0.1 && (await this.ask('load')) < 0.1)
  }

  /**
   * The request that fills the store still succeeds. Later puts are rejected, until a compaction finishes.
   */
  untilStoreHasRoom(): Promise<void> {
    return waitUntil(async () => !('alarms' in (await this.post<object>('/v3/maintenance/alarm', {}))))
  }

  /** Sends a request of a well-behaved client, on a new connection. */
  async send(
    method: string,
    path: string,
    input?: unknown,
    token = 'bob',
  ): Promise<{ status: number; body: string }> {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
    const sent = request({ socketPath: this.#path, path, method, headers, agent: false })
    const [response] = (await once(sent.end(JSON.stringify(input)), 'response')) as [IncomingMessage]
    return { status: response.statusCode ?? 0, body: await text(response) }
  }

  /**
   * Like `send`, but returns the parsed response. It waits while the store is full, until a compaction has
   * finished.
   */
  async post<Response>(path: string, input: unknown, token?: string): Promise<Response> {
    const { status, body } = await waitUntil(async () => {
      const response = await this.send('POST', path, input, token)
      return response.status !== 507 && !response.body.includes('database space exceeded') && response
    })

    if (status !== 200) throw new Error(`${path} has failed: ${status} ${body}`)
    return JSON.parse(body)
  }

  async stallHttp({ method, path, body, token, holdMs }: Stalled, count: number): Promise<void> {
    const head = `${method} ${path}${holdMs ? `?holdMs=${holdMs}` : ''} HTTP/1.1\r\nhost: localhost\r\n`
    const headers = `authorization: Bearer ${token}\r\ncontent-type: application/json\r\ncontent-length: ${body.length}`

    for (let left = count; left > 0; left--) {
      // The kernel queues only 511 connections that the node has not accepted yet.
      if (left % 250 === 0) await this.send('GET', '/readyz')

      const socket = connect(this.#path)
      await once(socket, 'connect')
      this.#disconnects.push(() => socket.destroy())

      // The node may disconnect an attacker at any time.
      socket.on('error', () => {}).write(`${head}${headers}\r\n\r\n${body}`)
      socket.once('data', (bytes: Buffer) => {
        socket.pause()
        this.outcomes.add(bytes.toString('latin1', 9, 12))
      })
    }
  }

  /** Without pongs, the node sends only short messages and the first parts. */
  openWebSocket(): Promise<RawSocket> {
    return RawSocket.open('http://localhost', {
      createConnection: () => connect(this.#path),
      autoPong: false,
    })
  }

  async stallWebSocket({ path, body, token, holdMs }: Stalled, count: number): Promise<void> {
    const socket = await this.openWebSocket()
    socket.webSocket.on('error', () => {})
    this.#disconnects.push(() => socket.webSocket.terminate())

    for (let left = count; left > 0; left--) {
      void socket.begin(path, { token, body, options: { holdMs } }).then(({ status }) => {
        if (status !== 0) this.outcomes.add(`${status}`)
      })
    }
  }

  async stallGrpc({ grpcPath, bytes, takesStream }: EtcdTarget, token: string, count: number): Promise<void> {
    const createConnection = () => connect(`${this.#path}-http2`)
    const session = connectHttp2('http://localhost', { createConnection, maxSessionMemory: 1_000 })
    await once(session, 'remoteSettings')
    session.on('error', () => {})
    this.#disconnects.push(() => session.destroy())

    const head = Buffer.alloc(5)
    head.writeUInt32BE(bytes.length, 1)
    const headers = { ':method': 'POST', ':path': grpcPath, 'content-type': 'application/grpc', token }

    for (let left = count; left > 0; left--) {
      const stream = session.request(headers).on('error', () => {})
      stream.on('response', (fields) => this.outcomes.add(`grpc ${fields['grpc-status'] ?? 0}`))
      stream[takesStream ? 'write' : 'end'](Buffer.concat([head, bytes]))
    }
  }

  /** Closes the connections of all stalled calls. */
  disconnect(): void {
    for (const disconnect of this.#disconnects.splice(0)) disconnect()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.disconnect()
    if (this.#child.kill('SIGKILL')) await once(this.#child, 'exit')
  }
}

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
