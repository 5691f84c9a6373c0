// The overload test attacks a node (large-node.ts) while a well-behaved client keeps using it. A sweep checks
// the node's memory, and bench/overload.ts measures how long that client has to wait.
//
// A *target* is a request, an *attack* is a way to abuse it on many connections, and a *round* runs one
// attack on one target. Rounds are grouped into *fronts*, mostly by the interface that they use.

import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { type IncomingMessage, request } from 'node:http'
import { connect as connectHttp2 } from 'node:http2'
import { connect, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { formatTarget, type Parts, type Route, readRoutes, sampleOf } from '../openapi.ts'
import { isOperation, RawSocket } from '../raw-socket.ts'
import { type EtcdTarget, listEtcdTargets, listLargeEtcdTargets } from './etcd-targets.ts'
import { listHttp2Rounds, listLargeHttp2Rounds } from './http2-attacks.ts'
import { listCallRounds, listFrameRounds } from './websocket-attacks.ts'

/** A request that an attacker repeats. */
interface Target {
  readonly title: string

  /** The request line, and any headers. Each line ends with CRLF. */
  readonly head: string

  readonly body: string
}

/** Overrides for routes whose generated sample would be rejected, or would get only a short response. */
const adjustments: Readonly<Record<string, Parts>> = {
  'POST /queries/admin/rows': { body: { service: 'store', table: 'changes', limit: 200 } },
  'POST /queries/admin/setting': { body: { name: 'http.deadlineMs' } },
  'POST /commands/jobs/put': { body: { job: 'small', spec: { handler: 'absent' } } },
}

function makeTarget({ method, template, schema, isBodyText, isRead }: Route, lastIndex: number): Target {
  const title = `${method} ${template}`

  // Reads ask for the largest items, which writes must leave unchanged.
  const sample = sampleOf(schema, '', isRead ? 'large' : 'small') as Parts
  if (template.endsWith('/logState')) Object.assign(sample.body as object, { index: lastIndex })
  const parts = { ...withMaximumLimit(sample, schema), ...adjustments[title] }

  const requestLine = `${method} ${formatTarget(template, parts)} HTTP/1.1\r\n`
  if (parts.body === undefined) return { title, head: requestLine, body: '' }

  const body = isBodyText ? `${parts.body}` : JSON.stringify(parts.body)
  const type = isBodyText ? 'text/plain' : 'application/json'
  return { title, head: `${requestLine}content-type: ${type}\r\ncontent-length: ${body.length}\r\n`, body }
}

/** Returns a copy of a request in which `limit`, if the route has one, is as high as the schema allows. */
function withMaximumLimit(sample: Parts, schema: Route['schema']): Parts {
  const parts = { ...sample }
  for (const part of ['query', 'body'] as const) {
    const limit = schema.properties?.[part]?.properties?.['limit']?.maximum
    if (limit !== undefined) parts[part] = { ...(sample[part] as object), limit }
  }
  return parts
}

/** Requests that the OpenAPI document does not list. */
const unlistedTargets: readonly Target[] = [
  { title: 'the web page', head: 'GET / HTTP/1.1\r\n', body: '' },
  { title: 'an unknown path', head: 'GET /nothing HTTP/1.1\r\n', body: '' },
  { title: 'a wrong method', head: 'DELETE /queries/admin/status HTTP/1.1\r\n', body: '' },
  { title: 'a malformed path', head: 'GET /%ff HTTP/1.1\r\n', body: '' },
  {
    title: 'an unknown token',
    head: 'GET /queries/admin/status HTTP/1.1\r\nauthorization: Bearer eve\r\n',
    body: '',
  },
  { title: 'no HTTP', head: 'nonsense\r\n', body: '' },
  {
    title: 'an unknown expectation',
    head: 'GET /queries/admin/status HTTP/1.1\r\nexpect: more\r\n',
    body: '',
  },
  {
    title: 'a body in chunks of one byte',
    head: 'PUT /keys/small HTTP/1.1\r\ncontent-type: text/plain\r\ntransfer-encoding: chunked\r\n',
    body: `${'1\r\nx\r\n'.repeat(10_000)}0\r\n\r\n`,
  },
]

const formatRequest = ({ head, body }: Target, headers = ''): string =>
  `${head}host: localhost\r\n${headers}\r\n${body}`

const tokenHeader = 'authorization: Bearer ann\r\n'

/** Repeats a request until it fills 64 KiB. */
const pipeline = (request: string): string => request.repeat(Math.ceil(65_536 / request.length))

export interface Attack {
  readonly connections: number

  /** The bytes that each connection sends. Each step is sent only once the node is no longer busy. */
  readonly steps: readonly (string | Buffer)[]

  /** How the attacker consumes the responses. */
  readonly reads: 'all' | 'slowly' | 'nothing'

  readonly isHttp2?: true
  readonly isWebSocket?: true
}

/**
 * Each front needs a fresh node. Otherwise the memory peaks of different attacks would add up, because a
 * process keeps freed memory.
 */
export const fronts = ['routes', 'websocket', 'gateway', 'http2', 'uploads'] as const
export type Front = (typeof fronts)[number]

/** One attack on one target. */
export interface Round {
  readonly title: string

  /** The kind of attack, such as `unread`. */
  readonly name: string

  readonly attack: Attack
}

const attacks: Readonly<Record<string, (target: Target) => Attack>> = {
  unauthenticated: (target) => ({ connections: 80, steps: [pipeline(formatRequest(target))], reads: 'all' }),
  pipelined: (target) => ({
    connections: 80,
    steps: [pipeline(formatRequest(target, tokenHeader))],
    reads: 'all',
  }),
  unread: (target) => ({
    connections: 200,
    steps: [formatRequest(target, tokenHeader).repeat(2)],
    reads: 'nothing',
  }),

  slow(target) {
    const request = formatRequest(target, `${tokenHeader}padding: ${'x'.repeat(15_000)}\r\n`)
    return { connections: 50, steps: [request.slice(0, -1), request.slice(-1)], reads: 'slowly' }
  },
}

const listAttacks = (target: Target): Round[] =>
  Object.entries(attacks).map(([name, make]) => ({ title: target.title, name, attack: make(target) }))

function makeGatewayTarget({ title, gatewayPath, json }: EtcdTarget, body = JSON.stringify(json)): Target {
  const head = `POST ${gatewayPath} HTTP/1.1\r\ncontent-length: ${body.length}\r\n`
  return { title: `gateway ${title}`, head, body }
}

/** The OpenAPI document does not list the routes of etcd's gateway. */
function* listGatewayRounds(): Iterable<Round> {
  const targets = listEtcdTargets()
  for (const target of targets) yield* listAttacks(makeGatewayTarget(target))

  const large = listLargeEtcdTargets().map((target) => makeGatewayTarget(target))
  for (const target of targets.filter(({ title }) => title === 'KV/Put' || title === 'Watch/Watch')) {
    const title = `${target.title} with many requests`
    large.push(makeGatewayTarget({ ...target, title }, '{}'.repeat(1e6)))
  }

  for (const target of large) {
    yield {
      title: target.title,
      name: 'large',
      attack: { connections: 10, steps: [formatRequest(target, tokenHeader)], reads: 'all' },
    }
  }
}

const slowReadIntervalMs = 100
const clientPauseMs = 50

/** The node counts as busy while its event loop utilization is above this. */
const busyUtilization = 0.5

/** Maximum duration of an HTTP/2 or WebSocket attack that reads its responses. */
const multiplexedAttackMs = 2_000

/**
 * The node's memory for calls. The default depends on the host, and this is the default for a heap of about
 * 340 MB.
 */
export const callMemoryMb = 48

export interface AttackResult {
  /** Longest time that the well-behaved client waited for a response. */
  readonly waitMs: number

  /** The node's peak memory so far, minus its memory before the first attack. */
  readonly growthMb: number

  /** HTTP statuses of the first response on each connection. */
  readonly statuses: ReadonlySet<number>
}

export class OverloadTest implements AsyncDisposable {
  readonly #routes: readonly Route[]
  readonly #child: ChildProcess
  readonly #socketPath: string
  readonly #baselineMb: number

  private constructor(child: ChildProcess, path: string, routes: readonly Route[]) {
    this.#child = child
    this.#socketPath = path
    this.#routes = routes

    // Reset the peak RSS, so that building the state does not count (see proc(5)).
    writeFileSync(`/proc/${child.pid}/clear_refs`, '5')
    this.#baselineMb = readPeakMemoryMb(this.#child)
  }

  static async open(): Promise<OverloadTest> {
    const child = fork(fileURLToPath(new URL('large-node.ts', import.meta.url)), [`${callMemoryMb}`])
    const { url, path } = await receive<{ url: string; path: string }>(child)
    return new OverloadTest(child, path, await readRoutes(url))
  }

  /** The `routes` front covers the OpenAPI document, as well as some requests that match no route. */
  async *listRounds(front: Front): AsyncIterable<Round> {
    switch (front) {
      case 'routes':
        return yield* this.#listHttpRounds()
      case 'websocket':
        return yield* this.#listWebSocketRounds()
      case 'gateway':
        return yield* listGatewayRounds()
      case 'http2':
        return yield* listHttp2Rounds()
      case 'uploads':
        return yield* listLargeHttp2Rounds()
    }
  }

  /**
   * Runs an attack and the well-behaved client concurrently.
   *
   * @throws {Error} if the node exits, or rejects a request from the well-behaved client
   */
  async run(attack: Attack): Promise<AttackResult> {
    const sockets = await Promise.all(Array.from({ length: attack.connections }, () => this.#connect(attack)))
    const attacker = new Attacker(attack, sockets)

    try {
      const [waitMs] = await Promise.all([
        this.#runWellBehavedClient(() => attacker.isOver),
        attacker.run(() => this.#isBusy()),
      ])
      const growthMb = readPeakMemoryMb(this.#child) - this.#baselineMb
      return { waitMs, growthMb, statuses: attacker.statuses }
    } finally {
      attacker.close()
    }
  }

  /** Sends a request as the well-behaved client, on a new connection. Returns the response body. */
  async ask(method: string, path: string, body?: string): Promise<string> {
    const headers = { authorization: 'Bearer bob' }
    const httpRequest = request({ socketPath: this.#socketPath, path, method, headers, agent: false }).end(
      body,
    )
    const [response] = (await once(httpRequest, 'response')) as [IncomingMessage]

    const result = await text(response)
    if ((response.statusCode ?? 0) >= 300) throw new Error(`${method} ${path} was rejected: ${result}`)
    return result
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#child.connected) return

    this.#child.disconnect()
    await once(this.#child, 'exit')
  }

  async *#listHttpRounds(): AsyncIterable<Round> {
    for (const route of this.#routes) {
      yield* listAttacks(makeTarget(route, await this.#readAppliedIndex()))
    }
    yield* unlistedTargets.flatMap(listAttacks)
  }

  async *#listWebSocketRounds(): AsyncIterable<Round> {
    for (const route of this.#routes) {
      const { body } = makeTarget(route, await this.#readAppliedIndex())
      const canLongPoll = route.schema.properties?.['query']?.properties?.['holdMs'] !== undefined
      if (isOperation(route)) yield* listCallRounds(route.template, body, { canLongPoll })
    }
    yield* listFrameRounds()
  }

  async #readAppliedIndex(): Promise<number> {
    const response = await this.ask('GET', '/queries/admin/replica')
    return JSON.parse(response).result.applied
  }

  /**
   * Writes and reads a key, also through gRPC and a WebSocket, until the attack is over. Returns the longest
   * wait in milliseconds.
   */
  async #runWellBehavedClient(isOver: () => boolean): Promise<number> {
    let longestMs = 0
    const steps = [
      () => this.ask('PUT', '/keys/own', 'value'),
      () => this.ask('GET', '/keys/own'),
      () => this.#readThroughGrpc(),
      () => this.#readThroughWebSocket(),
    ]

    for (let count = 0; count < steps.length || !isOver(); count++) {
      const startMs = performance.now()
      await steps[count % steps.length]?.()
      longestMs = Math.max(longestMs, performance.now() - startMs)

      // Without a pause, this client alone would keep the node busy.
      if (!isOver()) await sleep(clientPauseMs)
    }
    return longestMs
  }

  async #readThroughWebSocket(): Promise<void> {
    using socket = await RawSocket.open('http://localhost', {
      createConnection: () => connect(this.#socketPath),
    })
    const [status, body] = await socket.call('/queries/store/get', { token: 'bob', body: '{"key":"own"}' })
    if (status !== 200) throw new Error(`A call on a WebSocket failed: ${status} ${body}`)
  }

  async #readThroughGrpc(): Promise<void> {
    const session = connectHttp2('http://localhost', {
      createConnection: () => connect(`${this.#socketPath}-http2`),
    })

    try {
      const headers = {
        ':method': 'POST',
        ':path': '/etcdserverpb.KV/Range',
        'content-type': 'application/grpc',
      }
      // Session errors can be ignored, because the stream receives them too.
      session.on('error', () => {})
      const call = session.request({ ...headers, token: 'bob' })
      const status = {}
      for (const event of ['response', 'trailers']) call.on(event, (fields) => Object.assign(status, fields))

      // This is a gRPC message with a RangeRequest for the key `own`.
      const response = await text(call.end('\0\0\0\0\x05\x0a\x03own'))
      if (!response.includes('value')) {
        throw new Error(`KV/Range failed: ${JSON.stringify({ status, rstCode: call.rstCode })}`)
      }
    } finally {
      session.destroy()
    }
  }

  async #connect({ isHttp2 }: Attack): Promise<Socket> {
    const socket = connect(isHttp2 ? `${this.#socketPath}-http2` : this.#socketPath)
    await once(socket, 'connect')
    // The node may disconnect an attacker at any time.
    return socket.on('error', () => {})
  }

  async #isBusy(): Promise<boolean> {
    this.#child.send('load')
    return (await receive<number>(this.#child)) > busyUtilization
  }
}

/** Drives the connections of one attack. */
class Attacker {
  /** HTTP statuses of the first response on each connection. */
  readonly statuses = new Set<number>()

  isOver = false

  readonly #attack: Attack
  readonly #sockets: readonly Socket[]
  readonly #slowReadTimer: NodeJS.Timeout | undefined

  /** Number of connections that have neither received a response nor been closed. */
  #waitingCount: number

  constructor(attack: Attack, sockets: readonly Socket[]) {
    this.#attack = attack
    this.#sockets = sockets
    this.#waitingCount = sockets.length

    for (const socket of sockets) {
      void this.#recordFirstStatus(socket).then(() => {
        this.#waitingCount -= 1
      })
    }

    if (attack.reads === 'slowly') {
      this.#slowReadTimer = setInterval(() => {
        for (const socket of sockets) socket.read()
      }, slowReadIntervalMs)
    }
  }

  /** @param isNodeBusy samples the node's load for a while, which paces the loops that poll it */
  async run(isNodeBusy: () => Promise<boolean>): Promise<void> {
    for (const step of this.#attack.steps) {
      while (await isNodeBusy()) {
        // Let the node finish the previous step.
      }

      const bytes = Buffer.from(step)
      for (const socket of this.#sockets) socket.write(bytes)
    }

    const deadlineMs = performance.now() + multiplexedAttackMs
    while (await isNodeBusy()) {
      if (this.#canStopEarly(deadlineMs)) break
    }
    this.isOver = true
  }

  close(): void {
    this.isOver = true
    clearInterval(this.#slowReadTimer)
    for (const socket of this.#sockets) socket.destroy()
  }

  /** Clients that read can keep a node busy for minutes, so their attacks do not wait until it is idle. */
  #canStopEarly(deadlineMs: number): boolean {
    const { reads, isHttp2, isWebSocket } = this.#attack
    if (reads === 'nothing') return false
    if (isHttp2 || isWebSocket) return performance.now() >= deadlineMs
    return this.#waitingCount === 0
  }

  /** Resolves when the first response starts or the connection closes. */
  #recordFirstStatus(socket: Socket): Promise<void> {
    return new Promise((resolve) => {
      socket.once('close', resolve).once('data', (bytes: Buffer) => {
        const status = bytes.toString('latin1', 'HTTP/1.1 '.length, 'HTTP/1.1 200'.length)
        this.statuses.add(Number(status))

        if (this.#attack.reads !== 'all') socket.pause()
        resolve()
      })
    })
  }
}

function readPeakMemoryMb({ pid }: ChildProcess): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8')
  const kilobytes = /^VmHWM:\s*(\d+)/m.exec(status)?.[1]
  return Number(kilobytes) / 1024
}

/** Returns the node's next IPC message. Rejects if the node exits first. */
function receive<T>(child: ChildProcess): Promise<T> {
  return new Promise((resolve, reject) => {
    const fail = (code: number | null, signal: string | null): void =>
      reject(new Error(`The node exited (${signal ?? code})`))

    child.once('exit', fail).once('message', (message) => {
      child.off('exit', fail)
      resolve(message as T)
    })
  })
}
