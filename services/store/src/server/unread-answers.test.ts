// Clients that do not read their answers must not affect others.

import { once } from 'node:events'
import type { Server, ServerResponse } from 'node:http'
import { connect, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { MemoryNetwork } from '@quorate/core'
import { type OpenNode, openNode } from '@quorate/server'
import { suite } from 'uvu'
import { equal, is } from 'uvu/assert'
import type { StoreReplica, store } from '../machine/machine.ts'
import { openNodes, patient, service } from './three-nodes.test-support.ts'

interface Context {
  node: OpenNode<typeof store>
  requests: Requests
}

const test = suite<Context>('unread answers')

const put = ({ submit }: StoreReplica, key: string, value: string): Promise<unknown> =>
  submit.put({
    key,
    value: Buffer.from(value),
    condition: 'any',
    ttlMs: null,
    caller: { name: 'ann', hasShare: false },
  })

/** Opens a node that holds more data than the buffers of a connection can take. */
async function open(): Promise<Context> {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const history = { entriesMax: 1 }
  const node = await openNode(service, {
    ...patient,
    group: 'g',
    transport,
    voters: [1],
    history,
    insecure: true,
  })
  const keys = Array.from({ length: 300 }, (_, place) => `key/${place}`)
  for (const key of keys) await put(node.replica, key, key.padEnd(60_000, '.'))
  const { port } = new URL(await node.listen(0))
  return { node, requests: new Requests(node.app.server, Number(port)) }
}

async function close({ node }: Context): Promise<void> {
  node.app.server.closeAllConnections()
  await node.close()
}

test.before(async (context) => {
  Object.assign(context, await open())
})
test.after(close)

/** Sends requests to a node. The node runs in this process, so `ask` can return its `ServerResponse`. */
class Requests {
  readonly #server: Server
  readonly #port: number

  constructor(server: Server, port: number) {
    this.#server = server
    this.#port = port
  }

  /** Sends a request and does not read the answer. */
  async ask(
    path: string,
    headers = '',
  ): Promise<{ readonly client: Socket; readonly response: ServerResponse }> {
    const client = connect(this.#port, '127.0.0.1').on('error', () => {})
    const asked = once(this.#server, 'request')
    client.write(`GET ${path} HTTP/1.1\r\nhost: localhost\r\n${headers}\r\n`)
    const [, response] = await asked
    return { client, response }
  }

  async status(path: string): Promise<number> {
    const { status, body } = await fetch(`http://127.0.0.1:${this.#port}${path}`)
    await body?.cancel()
    return status
  }
}

async function untilStuck({ response }: { readonly response: ServerResponse }): Promise<void> {
  while (!response.writableNeedDrain) await sleep(5)
}

test('a client that does not read its answer is disconnected, but a client that waits for events is not', async ({
  requests,
}) => {
  // With a short `unreadMs` from the start, a slow host would close a connection before it has read the request.
  const ask = async (path: string): Promise<Socket> => {
    const socket = (await requests.ask(path)).response.socket as Socket
    is(socket.timeout, patient.unreadMs)
    return socket.setTimeout(100)
  }
  const waits = await ask('/watch?prefix=none')
  await once(waits, 'timeout')
  for (const path of ['/watch', '/keys']) await once(await ask(path), 'close')
  is(waits.destroyed, false)
  waits.destroy()
})

test('a long list is sent in short parts', async ({ requests }) => {
  const list = await requests.ask('/keys')
  await untilStuck(list)
  is(list.response.writableLength < 500_000, true)
  list.client.destroy()
})

for (const [what, ask] of [
  ['a stream that is not read', async (requests: Requests) => untilStuck(await requests.ask('/watch'))],
  ['a list whose client has disconnected', (requests: Requests) => requests.status('/keys')],
] as const)
  test(`${what} keeps no old state in memory`, async ({ node: { replica }, requests }) => {
    await ask(requests)
    await untilForgotten(replica)
  })

/** Changes the state, and waits until the old one is no longer in memory. */
async function untilForgotten(replica: StoreReplica): Promise<void> {
  setFlagsFromString('--expose-gc')
  const collectGarbage = runInNewContext('gc') as () => void
  const old = new WeakRef(replica.state.changes)
  await put(replica, 'another', 'x')
  while (old.deref() !== undefined) {
    await sleep(5)
    collectGarbage()
  }
}

test('clients that disconnect before their answer begins do not count towards the limit of long lists', async () => {
  const { group } = await openNodes()
  const { replica, app } = group.node(1)
  for (let key = 0; key < 20; key++) await put(replica, `${key}`, '.'.repeat(60_000))
  const requests = new Requests(app.server, Number(new URL(group.url(1)).port))
  // Reads on this node wait until it receives messages again.
  group.network.withhold(1)
  for (let place = 0; place < 10; place++) {
    const { client, response } = await requests.ask('/keys')
    client.destroy()
    await once(response, 'close')
  }
  group.network.release(1)
  is(await requests.status('/keys'), 200)
  await group.close()
})

test('the number of long lists is limited', async () => {
  const context = await open()
  const { requests } = context
  const clients: Socket[] = []
  for (let place = 0; place < 8; place++) clients.push((await requests.ask('/keys')).client)
  while ((await requests.status('/keys?prefix=key/1')) !== 429) await sleep(5)
  // Short answers do not count.
  equal([await requests.status('/keys?prefix=key/11'), await requests.status('/healthz')], [200, 200])
  for (const client of clients) client.destroy()
  while ((await requests.status('/keys?prefix=key/1')) !== 200) await sleep(5)
  await close(context)
})

test('a client that has all long lists loses its oldest to another client, until both have half', async () => {
  const context = await open()
  const { node, requests } = context
  const ask = async (name: string): Promise<ServerResponse> => {
    const { response } = await requests.ask('/keys', `authorization: Bearer ${name}\r\n`)
    while (!response.headersSent) await sleep(5)
    return response
  }
  const lists: ServerResponse[] = []
  for (const [name, count] of Object.entries({ ann: 8, bob: 4 })) {
    await node.service.identities.addToken(name, name, { role: 'reader' })
    for (let place = 0; place < count; place++) lists.push(await ask(name))
  }
  equal([(await ask('ann')).statusCode, (await ask('bob')).statusCode], [429, 429])
  equal(
    lists.map(({ destroyed, statusCode }) => (destroyed ? 'ended' : statusCode)),
    [...Array(4).fill('ended'), ...Array(8).fill(200)],
  )
  await close(context)
})

test.run()
