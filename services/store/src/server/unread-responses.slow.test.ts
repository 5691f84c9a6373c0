// Clients that do not read their responses must not affect other clients.

import { once } from 'node:events'
import type { Server, ServerResponse } from 'node:http'
import { connect, type Socket } from 'node:net'
import { MemoryNetwork } from '@quorate/core'
import { type OpenNode, openNode } from '@quorate/server'
import { collectGarbage } from '@quorate/test-support/collect-garbage'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { is } from 'uvu/assert'
import type { StoreReplica, store } from '../machine/machine.ts'
import { storeService } from './service.ts'
import { patient } from './three-nodes.test-support.ts'

interface Context {
  node: OpenNode<typeof store>
  requests: Requests
}

const test = suite<Context>('unread responses')

const put = ({ submit }: StoreReplica, key: string, value: string): Promise<unknown> =>
  submit.put({
    key,
    value: Buffer.from(value),
    condition: 'any',
    ttlMs: null,
    caller: { name: 'ann', hasShare: false },
  })

/** Opens a node that holds more data than fits in a connection's buffers. */
async function open(): Promise<Context> {
  const transport = new MemoryNetwork({ nodes: [1] }).node(1)
  const history = { entriesMax: 1 }
  const node = await openNode(storeService, {
    ...patient,
    group: 'g',
    transport,
    voters: [1],
    history,
    insecure: true,
  })

  const keys = Array.from({ length: 300 }, (_, index) => `key/${index}`)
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

/** Sends requests to a node. The node runs in this process, so `watch` can return its `ServerResponse`. */
class Requests {
  readonly #server: Server
  readonly #port: number

  constructor(server: Server, port: number) {
    this.#server = server
    this.#port = port
  }

  /** Starts a watch, and does not read its stream. */
  async watch(prefix: string): Promise<{ readonly client: Socket; readonly response: ServerResponse }> {
    const client = connect(this.#port, '127.0.0.1').on('error', () => {})
    const received = once(this.#server, 'request')

    const body = JSON.stringify({ prefix })
    const headers = `host: localhost\r\ncontent-type: application/json\r\ncontent-length: ${body.length}`
    client.write(`POST /watches/store/changes HTTP/1.1\r\n${headers}\r\n\r\n${body}`)

    const [, response] = await received
    return { client, response }
  }
}

async function untilStuck({ response }: { readonly response: ServerResponse }): Promise<void> {
  await waitUntil(() => response.writableNeedDrain)
}

test('a client that does not read its response is disconnected, but an idle watcher is not', async ({
  requests,
}) => {
  // With a short `unreadMs` from the start, a slow host would close a connection before reading the request.
  const watch = async (prefix: string): Promise<Socket> => {
    const socket = (await requests.watch(prefix)).response.socket as Socket
    is(socket.timeout, patient.unreadMs)
    return socket.setTimeout(100)
  }

  const idle = await watch('none')
  await once(idle, 'timeout')
  await once(await watch(''), 'close')

  is(idle.destroyed, false)

  idle.destroy()
})

test('a stream that is not read keeps no old state in memory', async ({ node: { replica }, requests }) => {
  await untilStuck(await requests.watch(''))
  await untilOldStateCollected(replica)
})

/** Changes the state, and waits until the old one is no longer in memory. */
async function untilOldStateCollected(replica: StoreReplica): Promise<void> {
  const old = new WeakRef(replica.state.changes)
  await put(replica, 'another', 'x')
  await waitUntil(() => {
    collectGarbage()
    return old.deref() === undefined
  })
}

test.run()
