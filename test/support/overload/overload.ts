// Attacks a node that has a large state and a process of its own, while a well-behaved client uses it. A
// sweep of services/quorate checks the node's memory, and bench/overload.ts measures how long that client
// waits.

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

/** Values for which the sample of the OpenAPI document would be refused, or would get only a short answer. */
const adjustments: Readonly<Record<string, Parts>> = {
  'POST /queries/admin/rows': { body: { service: 'store', table: 'changes', limit: 200 } },
  'POST /queries/admin/setting': { body: { name: 'http.deadlineMs' } },
  'POST /commands/jobs/put': { body: { job: 'small', spec: { handler: 'absent' } } },
}

function makeTarget({ method, template, schema, isBodyText, isRead }: Route, lastIndex: number): Target {
  const title = `${method} ${template}`
  // Reads ask for the largest things, and changes must leave them as they are.
  const sample = sampleOf(schema, '', isRead ? 'large' : 'small') as Parts
  const withLimit = (part: 'query' | 'body'): object | undefined => {
    const { maximum } = schema.properties?.[part]?.properties?.['limit'] ?? {}
    return maximum === undefined ? undefined : { [part]: { ...(sample[part] as object), limit: maximum } }
  }
  if (template.endsWith('/logState')) Object.assign(sample.body as object, { index: lastIndex })
  const parts = { ...sample, ...withLimit('query'), ...withLimit('body'), ...adjustments[title] }
  const line = `${method} ${formatTarget(template, parts)} HTTP/1.1\r\n`
  if (parts.body === undefined) return { title, head: line, body: '' }
  const body = isBodyText ? `${parts.body}` : JSON.stringify(parts.body)
  const type = isBodyText ? 'text/plain' : 'application/json'
  return { title, head: `${line}content-type: ${type}\r\ncontent-length: ${body.length}\r\n`, body }
}

/** Requests that the OpenAPI document does not list. */
const strays: readonly Target[] = [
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

const format = ({ head, body }: Target, headers = ''): string =>
  `${head}host: localhost\r\n${headers}\r\n${body}`
const withToken = 'authorization: Bearer ann\r\n'
const fill = (request: string): string => request.repeat(Math.ceil(65_536 / request.length))

export interface Attack {
  readonly connections: number
  /** The bytes that each connection sends. The node has dealt with each step before it gets the next. */
  readonly steps: readonly (string | Buffer)[]
  readonly reads: 'all' | 'slowly' | 'nothing'
  readonly isHttp2?: true
  readonly isWebSocket?: true
}

/**
 * Give each front a node of its own. The peaks of different attacks would add up, because a process keeps
 * freed memory.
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
  unauthenticated: (target) => ({ connections: 80, steps: [fill(format(target))], reads: 'all' }),
  pipelined: (target) => ({ connections: 80, steps: [fill(format(target, withToken))], reads: 'all' }),
  unread: (target) => ({ connections: 200, steps: [format(target, withToken).repeat(2)], reads: 'nothing' }),
  slow(target) {
    const request = format(target, `${withToken}padding: ${'x'.repeat(15_000)}\r\n`)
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
    large.push(
      makeGatewayTarget({ ...target, title: `${target.title} with many requests` }, '{}'.repeat(1e6)),
    )
  }
  for (const target of large) {
    yield {
      title: target.title,
      name: 'large',
      attack: { connections: 10, steps: [format(target, withToken)], reads: 'all' },
    }
  }
}

/** Time after which an attack through HTTP/2 or WebSockets ends if it reads its answers, in milliseconds. */
const framesAttackMs = 2_000

/**
 * The node's memory for calls. The default depends on the host, and this is the default for a heap of about
 * 340 MB.
 */
export const callMemoryMb = 48

export interface AttackResult {
  /** Longest time that the well-behaved client has waited for an answer. */
  readonly waitMs: number
  /** Highest memory of the node so far, minus its memory before all attacks. */
  readonly growthMb: number
  /** HTTP statuses of the first answer on each connection. */
  readonly statuses: ReadonlySet<number>
}

export class OverloadTest implements AsyncDisposable {
  readonly #routes: readonly Route[]
  readonly #child: ChildProcess
  readonly #path: string
  readonly #beforeMb: number

  private constructor(child: ChildProcess, path: string, routes: readonly Route[]) {
    this.#child = child
    this.#path = path
    this.#routes = routes
    // Lets the kernel forget the peak that the node had while it built its state.
    writeFileSync(`/proc/${child.pid}/clear_refs`, '5')
    this.#beforeMb = this.#peakMb
  }

  static async open(): Promise<OverloadTest> {
    const child = fork(fileURLToPath(new URL('large-node.ts', import.meta.url)), [`${callMemoryMb}`])
    const { url, path } = await receive<{ url: string; path: string }>(child)
    return new OverloadTest(child, path, await readRoutes(url))
  }

  /** `routes` are those of the OpenAPI document, and some requests that have no route. */
  async *listRounds(front: Front): AsyncIterable<Round> {
    if (front !== 'routes' && front !== 'websocket') {
      return yield* { gateway: listGatewayRounds, http2: listHttp2Rounds, uploads: listLargeHttp2Rounds }[
        front
      ]()
    }
    for (const route of this.#routes) {
      const { applied } = JSON.parse(await this.ask('GET', '/queries/admin/replica')).result
      const target = makeTarget(route, applied)
      const waits = route.schema.properties?.['query']?.properties?.['holdMs'] !== undefined
      if (front === 'routes') yield* listAttacks(target)
      else if (isOperation(route)) yield* listCallRounds(route.template, target.body, waits)
    }
    yield* front === 'routes' ? strays.flatMap(listAttacks) : listFrameRounds()
  }

  /** @throws {Error} the node has ended, or has refused the well-behaved client */
  async run(attack: Attack): Promise<AttackResult> {
    const sockets = await Promise.all(Array.from({ length: attack.connections }, () => this.#connect(attack)))
    const statuses = new Set<number>()
    let silent = sockets.length
    for (const socket of sockets) void readStatus(socket, attack.reads, statuses).then(() => silent--)
    const sips = setInterval(() => {
      if (attack.reads === 'slowly') for (const socket of sockets) socket.read()
    }, 100)
    let isOver = false
    const keepAttacking = async (): Promise<void> => {
      for (const each of attack.steps) {
        while (await this.#isBusy());
        const bytes = Buffer.from(each)
        for (const socket of sockets) socket.write(bytes)
      }
      // Clients that read can keep a node busy for minutes. Their attack ends when each has had an answer.
      const endMs = performance.now() + framesAttackMs
      const lasts = (): boolean =>
        attack.isHttp2 || attack.isWebSocket ? performance.now() < endMs : silent > 0
      while ((await this.#isBusy()) && (lasts() || attack.reads === 'nothing'));
      isOver = true
    }
    try {
      const [waitMs] = await Promise.all([this.#behave(() => isOver), keepAttacking()])
      return { waitMs, growthMb: this.#peakMb - this.#beforeMb, statuses }
    } finally {
      isOver = true
      clearInterval(sips)
      for (const socket of sockets) socket.destroy()
    }
  }

  /** Sends a request of the well-behaved client, on a new connection. Returns the body of the answer. */
  async ask(method: string, path: string, body?: string): Promise<string> {
    const headers = { authorization: 'Bearer bob' }
    const sent = request({ socketPath: this.#path, path, method, headers, agent: false }).end(body)
    const [response] = (await once(sent, 'response')) as [IncomingMessage]
    const result = await text(response)
    if ((response.statusCode ?? 0) >= 300) throw new Error(`${method} ${path} was refused: ${result}`)
    return result
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#child.connected) return
    this.#child.disconnect()
    await once(this.#child, 'exit')
  }

  /**
   * Writes and reads a key, also through gRPC and a WebSocket, until the attack is over. Returns the longest
   * wait in milliseconds.
   */
  async #behave(isOver: () => boolean): Promise<number> {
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
      if (!isOver()) await sleep(50)
    }
    return longestMs
  }

  async #readThroughWebSocket(): Promise<void> {
    using socket = await RawSocket.open('http://localhost', { createConnection: () => connect(this.#path) })
    const [status, body] = await socket.call('/queries/store/get', { token: 'bob', body: '{"key":"own"}' })
    if (status !== 200) throw new Error(`A call on a WebSocket has failed: ${status} ${body}`)
  }

  async #readThroughGrpc(): Promise<void> {
    const session = connectHttp2('http://localhost', {
      createConnection: () => connect(`${this.#path}-http2`),
    })
    try {
      const headers = {
        ':method': 'POST',
        ':path': '/etcdserverpb.KV/Range',
        'content-type': 'application/grpc',
      }
      // The stream receives the error, too.
      const call = session.on('error', () => {}).request({ ...headers, token: 'bob' })
      const status = {}
      for (const event of ['response', 'trailers']) call.on(event, (fields) => Object.assign(status, fields))
      const response = await text(call.end('\0\0\0\0\x05\x0a\x03own'))
      if (!response.includes('value')) {
        throw new Error(`KV/Range has failed: ${JSON.stringify({ status, rstCode: call.rstCode })}`)
      }
    } finally {
      session.destroy()
    }
  }

  async #connect({ isHttp2 }: Attack): Promise<Socket> {
    const socket = connect(isHttp2 ? `${this.#path}-http2` : this.#path)
    await once(socket, 'connect')
    // The node may disconnect an attacker at any time.
    return socket.on('error', () => {})
  }

  async #isBusy(): Promise<boolean> {
    this.#child.send('load')
    return (await receive<number>(this.#child)) > 0.5
  }

  get #peakMb(): number {
    const [, kilobytes] =
      /^VmHWM:\s*(\d+)/m.exec(readFileSync(`/proc/${this.#child.pid}/status`, 'utf8')) ?? []
    return Number(kilobytes) / 1024
  }
}

/** Returns the next message of the node. */
function receive<T>(child: ChildProcess): Promise<T> {
  return new Promise((resolve, reject) => {
    const fail = (code: number | null, signal: string | null): void =>
      reject(new Error(`The node has ended (${signal ?? code})`))
    child.once('exit', fail).once('message', (message) => {
      child.off('exit', fail)
      resolve(message as T)
    })
  })
}

/** Resolves when an answer begins or the connection ends. */
function readStatus(socket: Socket, reads: Attack['reads'], statuses: Set<number>): Promise<void> {
  return new Promise((resolve) => {
    socket.once('close', resolve).once('data', (bytes: Buffer) => {
      statuses.add(Number(bytes.toString('latin1', 9, 12)))
      if (reads !== 'all') socket.pause()
      resolve()
    })
  })
}
