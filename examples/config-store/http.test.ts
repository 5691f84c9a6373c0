import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type IncomingMessage, type OutgoingHttpHeaders, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { MemoryNetwork, openReplica } from '@quorate/core'
import { test } from 'uvu'
import { createStoreServer } from './http.ts'
import { machine } from './machine.ts'

interface Call {
  readonly method?: string
  readonly path: string
  readonly headers?: OutgoingHttpHeaders
  readonly body?: Uint8Array
}

/** Returns the status of the response. Unlike `fetch`, this sends the path exactly as it is written. */
async function send(port: number, { body, ...call }: Call): Promise<number | undefined> {
  const sent = request({ host: '127.0.0.1', port, method: 'PUT', agent: false, ...call }).end(body)
  const [response] = (await once(sent, 'response')) as [IncomingMessage]
  response.destroy()
  return response.statusCode
}

const unclearCalls: readonly Call[] = [
  { path: '//prod/db' },
  { path: '/test/../db' },
  { path: '/test\\db' },
  { path: '/%64b' },
  { path: '/db?ifrevision=1' },
  { path: '/db?ifRevision=' },
  { path: '/db?ifRevision=0x0' },
  { path: '/db?ifRevision=0&ifRevision=1' },
  { path: '/db?watch' },
  { path: '/db', headers: { 'if-match': '"1"' } },
  { path: '/db', headers: { 'if-none-match': '*' } },
  { path: '/db', headers: { 'if-unmodified-since': new Date(0).toUTCString() } },
  { path: '/db', headers: { 'content-range': 'bytes 5-9/10' } },
  { path: '/db', body: Uint8Array.of(0xff) },
  { method: 'DELETE', path: '/db?if-revision=1' },
  { method: 'GET', path: '/db?watch=true' },
  { method: 'GET', path: '/db?ifRevision=1' },
]

for (const call of unclearCalls) {
  test(`the request ${JSON.stringify(call)} gets a 400, and changes nothing`, async () => {
    const transport = new MemoryNetwork({ nodes: [1] }).node(1)
    await using store = await openReplica({ machine, group: 'config', transport })
    await using server = createStoreServer(store).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const { port } = server.address() as AddressInfo

    assert.equal(await send(port, call), 400)
    assert.equal(store.state.entries.size, 0)
    assert.equal(await send(port, { path: '/prod/db?ifRevision=0' }), 200)
  })
}

test.run()
