// An ordinary web application with a replica inside. It has no access control, so it listens only on 127.0.0.1.

import { once } from 'node:events'
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { type Cmap, type MemoryMap, shareSettings } from '@quorate/cmap-config'
import { defineMachine, openReplica, QuorateError, type ReplicaOptions, Table } from '@quorate/core'
import { z } from 'zod'

const machine = defineMachine({
  name: 'config-store',
  version: 1,
  settings: z.object({ valueBytesMax: z.int().min(1).max(65_536).default(1024) }),
  initial: () => ({ values: new Table<string>() }),
  reducers: {
    put: ({ values }, { key, value }: { key: string; value: string }) => void values.set(key, value),
    remove: ({ values }, key: string) => values.delete(key),
  },
})

type Host = Pick<ReplicaOptions, 'transport' | 'voters' | 'storage'> & { map: Cmap | MemoryMap; port: number }

export async function openApp({ map, port, ...host }: Host) {
  const replica = await openReplica({ machine, group: 'config-store', ...host })
  const shared = await shareSettings(replica, map)
  const log = (message: string) => console.log(`Node ${replica.status.self.nodeid} ${message}`)
  replica.subscribe(
    ({ settings }) => settings.valueBytesMax,
    (most) => log(`now accepts values of up to ${most} bytes`),
  )
  replica.on('view', ({ members }) => log(`sees the nodes ${members.map(({ nodeid }) => nodeid).join(', ')}`))
  replica.on('transfer', ({ bytes, donor }) => log(`has fetched ${bytes} bytes of state from node ${donor}`))
  const group = replica.with({ deadlineMs: 30_000 })

  async function handle(request: IncomingMessage): Promise<[status: number, body?: string]> {
    const { method, url: key = '/', headers } = request
    if (method === 'GET') {
      const value = await group.read(({ values }) => values.get(key))
      return value === undefined ? [404] : [200, value]
    }
    if (method === 'DELETE') return [(await group.submit.remove(key)) ? 204 : 404]
    if (method !== 'PUT') return [405]
    if (headers['content-length'] === undefined) return [411]
    const { valueBytesMax } = replica.state.settings
    if (Number(headers['content-length']) > valueBytesMax) return [413, `The limit is ${valueBytesMax} bytes`]
    await group.submit.put({ key, value: await text(request) })
    return [204]
  }

  const server = createServer((request, response) => {
    response.setHeader('content-type', 'text/plain; charset=utf-8')
    handle(request).then(
      ([status, body]) => response.writeHead(status).end(body),
      (error) => response.writeHead(error instanceof QuorateError ? 503 : 500).end(error.message),
    )
  })
  await once(server.listen(port, '127.0.0.1'), 'listening')
  log(`listens on http://127.0.0.1:${(server.address() as AddressInfo).port}`)
  return {
    replica,
    async [Symbol.asyncDispose]() {
      server.close()
      await shared.close()
      await replica.close()
      server.closeAllConnections()
    },
  }
}
