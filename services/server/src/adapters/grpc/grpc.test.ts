// Only a service that speaks gRPC accepts HTTP/2. The etcd API tests in services/store cover the calls.

import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { connect as connectHttp2 } from 'node:http2'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect as connectTls } from 'node:tls'
import { defineMachine, MemoryNetwork } from '@quorate/core'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { openNode } from '../../node/node.ts'
import { defineService } from '../../service/define-service.ts'
import { certifyNode, createCa } from '../tls/certificates.ts'
import { Tls } from '../tls/files.ts'
import { RpcError } from './calls.ts'

const machine = defineMachine({ name: 'empty', version: 1, initial: () => ({}), reducers: {} })

/** Returns whether the node starts an HTTP/2 session on this connection. */
async function startsSession(socket: Socket): Promise<boolean> {
  const session = connectHttp2('http://localhost', { createConnection: () => socket }).on('error', () => {})
  const hasStarted = await new Promise<boolean>((resolve) =>
    session.once('remoteSettings', () => resolve(true)).once('close', () => resolve(false)),
  )
  socket.destroy()
  return hasStarted
}

/** Returns whether the TLS handshake succeeds for a client that offers only HTTP/2. */
async function negotiatesHttp2(port: number, ca: string): Promise<boolean> {
  const socket = connectTls({ port, host: '127.0.0.1', ca, ALPNProtocols: ['h2'] })
  const hasAgreed = await once(socket, 'secureConnect').then(
    () => socket.alpnProtocol === 'h2',
    () => false,
  )
  socket.destroy()
  return hasAgreed
}

test('a node accepts HTTP/2 only if its service speaks gRPC: over TLS, plain TCP and the operator socket', async () => {
  const ca = await createCa()
  const pair = await certifyNode(ca, 1, ['127.0.0.1'])
  const folder = mkdtempSync(join(tmpdir(), 'quorate-grpc-'))
  const cert = join(folder, 'cert.pem')
  const key = join(folder, 'key.pem')
  const path = join(folder, 'socket')
  writeFileSync(cert, pair.cert)
  writeFileSync(key, pair.key)

  try {
    for (const speaksGrpc of [true, false]) {
      const service = defineService({
        machine,
        routes(_, { node, rpc }) {
          const find = (): never => {
            throw new RpcError('unimplemented', 'This service has no methods')
          }
          if (speaksGrpc) rpc.served = { node, find, requestBytesMax: () => 0, explain: () => null }
        },
      })

      const transport = new MemoryNetwork({ nodes: [1] }).node(1)
      const tls = new Tls({ cert, key })
      const node = await openNode(service, { group: 'empty', transport, voters: [1], tls, log: null })

      try {
        const port = Number(new URL(await node.listen(0, '127.0.0.1')).port)
        await node.listenForOperator(path)

        const accepted = {
          tls: await negotiatesHttp2(port, ca.cert),
          plain: await startsSession(connect(port, '127.0.0.1')),
          operator: await startsSession(connect(path)),
        }

        equal(accepted, { tls: speaksGrpc, plain: speaksGrpc, operator: speaksGrpc })
      } finally {
        await node.close()
      }
    }
  } finally {
    rmSync(folder, { recursive: true })
  }
})

test.run()
