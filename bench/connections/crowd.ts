// Simulates a crowd of open web pages and lock clients, spread across all nodes. The crowd sends real
// requests but does not parse the responses, which would take CPU time from the nodes on the same host.
//
// The command `open` creates the clients' sessions once. After that, `join` and `leave` connect and
// disconnect the whole crowd.
//
// Usage: crowd.ts NODE_URL...

import { connect, type Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { repeatConcurrently } from '../support/callers.ts'
import { assertOk, HttpClient } from '../support/clients/http.ts'
import { eventuallyTrue } from '../support/eventually.ts'
import { serveCommands } from '../support/line-program.ts'

/** The routes that a page requests for its visible tab, in addition to the status that every page watches. */
interface Tab {
  readonly stream?: string

  /** A list that the page reloads when the stream reports a change. */
  readonly list?: string
}

/** A connection on which requests are sent without waiting for their responses. */
interface Connection {
  /** @param route a method and a path, such as `GET /metrics` */
  send(route: string, input?: object): void
}

const overviewTab: Tab = {}

/** The mix of tabs among every ten pages. */
const tabs: readonly Tab[] = [
  ...Array<Tab>(7).fill(overviewTab),
  { stream: 'GET /watches/admin/log' },
  { stream: 'POST /watches/store/changes' },
  { stream: 'POST /watches/locks/changes', list: 'POST /queries/locks/list' },
]

/** Minimum time between two reloads of a page's list. */
const reloadDelayMs = 500

/** The default interval at which a real client renews its session. */
const renewalIntervalMs = 3000

/** The TTL is long because nobody renews the sessions while the crowd is disconnected. */
const sessionTtlMs = 60_000

const renewalTickMs = 5
const setupCallers = 16

const nodes = process.argv.slice(2).map((url) => new HttpClient(url))
const sessions: string[] = []

/** The sockets that are expected to stay open. */
const activeSockets = new Set<Socket>()

let renewalTimer: NodeJS.Timeout | undefined

function pickNode(index: number): HttpClient {
  return nodes[index % nodes.length] as HttpClient
}

/** Opens a session for each client, and acquires one lock in it. */
async function openSessions(clients = 0): Promise<void> {
  await repeatConcurrently(clients, setupCallers, async (index) => {
    const node = pickNode(index)
    const id = `client-${index}`

    const body = await submitLockCommand(node, 'openSession', { id, ttlMs: sessionTtlMs })
    const { session } = JSON.parse(body).result as { session: string }

    await submitLockCommand(node, 'acquire', { session, id, wants: [{ mode: 'exclusive', lock: id }] })
    sessions.push(session)
  })
}

async function submitLockCommand(node: HttpClient, name: string, input: object): Promise<string> {
  const response = await node.send('POST', `/commands/locks/${name}`, JSON.stringify(input))
  assertOk(response)
  return response.body
}

function openConnection({ host, port }: HttpClient, onData = (): void => {}): Connection {
  const socket = connect({ host, port, noDelay: true })
  activeSockets.add(socket)

  socket.on('data', onData)
  socket.on('close', () => {
    if (activeSockets.has(socket)) throw new Error(`Node ${host} has closed a connection`)
  })

  return { send: (route, input = {}) => socket.write(formatRequest(host, route, input)) }
}

function formatRequest(host: string, route: string, input: object): string {
  const head = `${route} HTTP/1.1\r\nhost: ${host}\r\n`
  if (!route.startsWith('POST')) return `${head}\r\n`

  const body = JSON.stringify(input)
  return `${head}content-type: application/json\r\ncontent-length: ${body.length}\r\n\r\n${body}`
}

function openPage(node: HttpClient, { stream, list }: Tab): void {
  openConnection(node).send('GET /watches/admin/status')
  if (stream === undefined) return

  const onChange = list === undefined ? undefined : createReloader(openConnection(node), list)
  openConnection(node, onChange).send(stream)
}

/** Returns a function that schedules a request for `route`, unless one is already scheduled. */
function createReloader(connection: Connection, route: string): () => void {
  let isScheduled = false

  return () => {
    if (isScheduled) return

    isScheduled = true
    setTimeout(() => {
      isScheduled = false
      connection.send(route)
    }, reloadDelayMs)
  }
}

/** Connects a client, which watches for the loss of its lock. Returns a function that renews its session. */
function connectClient(node: HttpClient, session: string): () => void {
  openConnection(node).send('POST /watches/locks/losses', { session })

  const connection = openConnection(node)
  return () => connection.send('POST /commands/locks/keepAlive', { session })
}

/** Renews the sessions in rotation, spread evenly over the renewal interval. */
function startRenewals(renewers: readonly (() => void)[]): NodeJS.Timeout {
  const startMs = performance.now()
  let sentCount = 0

  return setInterval(() => {
    const dueCount = ((performance.now() - startMs) / renewalIntervalMs) * renewers.length
    while (sentCount < dueCount) {
      const renew = renewers[sentCount % renewers.length]
      sentCount += 1
      renew?.()
    }
  }, renewalTickMs)
}

async function join(pages = 0): Promise<void> {
  for (let index = 0; index < pages; index++) {
    openPage(pickNode(index), tabs[index % tabs.length] as Tab)
  }

  // A new socket sends its request only once our event loop turns. If all clients connected within one turn,
  // each node would see more than 1,024 silent connections, and close some of them (docs/reference/limits.md).
  const renewers: (() => void)[] = []
  for (const [index, session] of sessions.entries()) {
    renewers.push(connectClient(pickNode(index), session))
    await nextTurn()
  }

  renewalTimer = startRenewals(renewers)
}

async function leave(): Promise<void> {
  await checkSessionsAlive()
  clearInterval(renewalTimer)

  const sockets = [...activeSockets]
  activeSockets.clear()
  for (const socket of sockets) socket.destroy()
}

/** @throws {Error} if any session has expired, which means that the measured load was too light */
async function checkSessionsAlive(): Promise<void> {
  const metrics = await pickNode(0).send('GET', '/metrics')
  assertOk(metrics)

  const count = Number(/^quorate_locks_sessions (\d+)$/m.exec(metrics.body)?.[1])
  if (count !== sessions.length) throw new Error(`Only ${count} of ${sessions.length} sessions are left`)
}

for (const node of nodes) {
  await eventuallyTrue(`${node.host} to be ready`, () => node.isReady())
}

await serveCommands({ open: openSessions, join, leave })
process.exit()
