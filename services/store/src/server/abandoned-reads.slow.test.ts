// On every interface, a node stops a long read when the client disconnects or its token is revoked.

import { EventEmitter, once } from 'node:events'
import { request } from 'node:http'
import { mock } from 'node:test'
import { DevGroup, ServiceNode } from '@quorate/server'
import { RawSocket } from '@quorate/test-support/raw-socket'
import { suite } from 'uvu'
import { GrpcClient } from '../etcd/client.test-support.ts'
import { storeService } from './service.ts'
import { patient } from './three-nodes.test-support.ts'

const test = suite('abandoned reads')
const group = await DevGroup.open(storeService, { ...patient, insecure: false })
const work = new EventEmitter()

function* endless(): Generator<undefined> {
  try {
    for (work.emit('started'); ;) yield
  } finally {
    work.emit('stopped')
  }
}

test.before(() => {
  const { runPausable } = ServiceNode.prototype
  mock.method(ServiceNode.prototype, 'runPausable', function (this: ServiceNode) {
    return runPausable.call(this, endless())
  })
})

test.after(() => mock.restoreAll())
test.after(() => group.close())

/** Starts a read, and returns the function that disconnects. */
type Start = (token: string) => () => void

const post =
  (path: string, body: object): Start =>
  (token) => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
    const sent = request(group.url(1) + path, { method: 'POST', headers, agent: false })

    // Errors are expected, because every request is cut off.
    sent.on('error', () => {}).end(JSON.stringify(body))
    return () => sent.destroy()
  }

const grpc =
  (transaction: object): Start =>
  (token) => {
    const client = new GrpcClient(group.url(1), { token })
    client.open('KV/Txn').send(transaction)
    return () => client.session.destroy()
  }

const range = { request_range: { key: 'YQ==' } }
const read = { success: [{ request_txn: { success: [range, range] } }] }
const write = { success: [{ request_put: { key: 'YQ==' } }, range] }

const readers: Readonly<Record<string, Start>> = {
  'a query': post('/queries/store/list', {}),
  'a query on a WebSocket'(token) {
    const opened = RawSocket.open(group.url(1))
    void opened.then((socket) => socket.begin('/queries/store/list', { token, body: '{}' }))
    return () => void opened.then(({ webSocket }) => webSocket.send('["cancel",1]'))
  },
  'a read through the gateway': post('/v3/kv/txn', read),
  "a write transaction's read through the gateway": post('/v3/kv/txn', write),
  'a read through gRPC': grpc(read),
  "a write transaction's read through gRPC": grpc(write),
}

for (const [title, start] of Object.entries(readers)) {
  for (const cause of ['disconnect', 'revocation']) {
    test(`${title} stops after a ${cause}`, async () => {
      const disconnect = start(await group.createToken('ann', { role: 'client' }))
      await once(work, 'started')

      const stopped = once(work, 'stopped')
      if (cause === 'disconnect') disconnect()
      else await group.node(2).service.identities.revoke('ann')
      await stopped

      disconnect()
    })
  }
}

test.run()
