// Simulates open web pages and clients, which are connected to all nodes. They send real requests, but do not
// parse the answers. Parsing would take processor time from the nodes, which run on the same host.
//
// Arguments: the URLs of the nodes.

import { connect, type Socket } from 'node:net'
import { inParallel } from '../support/callers.ts'
import { expect, HttpClient } from '../support/clients/http.ts'
import { eventually } from '../support/eventually.ts'
import { serveCommands } from '../support/line-program.ts'

const nodes = process.argv.slice(2).map((url) => {
  const { hostname, port } = new URL(url)
  return { host: hostname, port: Number(port), http: new HttpClient(hostname, Number(port)) }
})
type Node = (typeof nodes)[number]
const nodeOf = (place: number): Node => nodes[place % nodes.length] as Node

/** Paths that a page requests for its tab: perhaps a stream, and a list that it reads again after changes. */
interface Tab {
  readonly stream?: string
  readonly list?: string
}

/** The overview needs only the status, which every page requests. */
const overview: Tab = {}
/** Tabs of the first ten pages. Further pages repeat them in the same order. */
const tabs: readonly Tab[] = [
  ...Array<Tab>(7).fill(overview),
  { stream: 'GET /watches/admin/log' },
  { stream: 'POST /watches/store/changes' },
  { stream: 'POST /watches/locks/changes', list: 'POST /queries/locks/list' },
]

/** Minimum time between two list requests of a page, in ms. */
const listMs = 500
/** Interval at which each client renews its session, in ms. Real clients use the same interval by default. */
const renewalMs = 3000
/**
 * Time to live of our sessions. It is long, because nobody renews them while the clients are disconnected.
 */
const ttlMs = 60_000
const openedAtOnce = 16

const sessions: string[] = []
const sockets = new Set<Socket>()
let renewals: NodeJS.Timeout | undefined

/** Opens sessions that hold a lock each. */
async function open(clients: number): Promise<void> {
  let opened = 0
  await inParallel(openedAtOnce, async () => {
    if (opened >= clients) return false
    const place = opened++
    const id = `client-${place}`
    const submit = async (name: string, input: object): Promise<string> =>
      expect(await nodeOf(place).http.ask('POST', `/commands/locks/${name}`, JSON.stringify(input)), 200)
    const { session } = JSON.parse(await submit('openSession', { id, ttlMs })).result as { session: string }
    await submit('acquire', { session, id, wants: [{ mode: 'exclusive', lock: id }] })
    sessions.push(session)
    return true
  })
}

/** Connects to a node. Returns a function that sends a request. */
function openConnection(
  { host, port }: Node,
  heard = (): void => undefined,
): (request: string, input?: object) => void {
  const socket = connect({ host, port, noDelay: true })
  sockets.add(socket)
  socket.on('data', heard)
  socket.on('close', () => {
    if (sockets.has(socket)) throw new Error(`Node ${host} has closed a connection`)
  })
  return (request, input = {}) => {
    const body = request.startsWith('POST') ? JSON.stringify(input) : ''
    const type = body && `content-type: application/json\r\ncontent-length: ${body.length}\r\n`
    socket.write(`${request} HTTP/1.1\r\nhost: ${host}\r\n${type}\r\n${body}`)
  }
}

function openPage(node: Node, { stream, list }: Tab): void {
  openConnection(node)('GET /watches/admin/status')
  if (stream === undefined) return
  const read = list === undefined ? null : openConnection(node)
  let isWaiting = false
  const heard = (): void => {
    if (read === null || isWaiting) return
    isWaiting = true
    setTimeout(() => {
      isWaiting = false
      read(`${list}`)
    }, listMs)
  }
  openConnection(node, heard)(stream)
}

/**
 * Opens the pages, and connects the clients. These renew their sessions and watch for the loss of their
 * locks.
 */
function join(pages: number): void {
  for (let place = 0; place < pages; place++) openPage(nodeOf(place), tabs[place % tabs.length] as Tab)
  const renew = sessions.map((session, place) => {
    openConnection(nodeOf(place))('POST /watches/locks/losses', { session })
    const send = openConnection(nodeOf(place))
    return () => send('POST /commands/locks/keepAlive', { session })
  })
  const beginMs = performance.now()
  let renewed = 0
  renewals = setInterval(() => {
    const due = ((performance.now() - beginMs) / renewalMs) * renew.length
    while (renewed < due) renew[renewed++ % renew.length]?.()
  }, 5)
}

/** @throws {Error} some sessions have ended, so the measured load was too small */
async function leave(): Promise<void> {
  const metrics = expect(await nodeOf(0).http.ask('GET', '/metrics'), 200)
  const count = Number(/^quorate_locks_sessions (\d+)$/m.exec(metrics)?.[1])
  if (count !== sessions.length) throw new Error(`Only ${count} of ${sessions.length} sessions are left`)
  clearInterval(renewals)
  const open = [...sockets]
  sockets.clear()
  for (const socket of open) socket.destroy()
}

for (const { host, http } of nodes) {
  await eventually(
    `${host} to be ready`,
    async () => (await http.ask('GET', '/readyz')).status === 200 || undefined,
  )
}
await serveCommands({ open: (clients = 0) => open(clients), join: (pages = 0) => join(pages), leave })
process.exit()
