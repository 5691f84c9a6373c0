// An ordinary web application with a replica inside. It has no access control, so it listens only on
// 127.0.0.1.

import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { type Cmap, type MemoryMap, shareSettings } from '@quorate/cmap-config'
import { openReplica, type ReplicaOptions } from '@quorate/core'
import { createStoreServer } from './http.ts'
import { machine } from './machine.ts'

type Host = Pick<ReplicaOptions, 'transport' | 'voters' | 'storage'> & { map: Cmap | MemoryMap; port: number }

export async function openApp({ map, port, ...host }: Host) {
  const replica = await openReplica({ machine, group: 'config-store', ...host })
  const shared = await shareSettings(replica, map)

  const log = (message: string) => console.log(`Node ${replica.status.self.nodeid} ${message}`)
  replica.subscribe(
    ({ settings }) => settings.valueBytesMax,
    (limit) => log(`now accepts values of up to ${limit} bytes`),
  )
  replica.on('view', ({ members }) => log(`sees the nodes ${members.map(({ nodeid }) => nodeid).join(', ')}`))
  replica.on('transfer', ({ bytes, donor }) => log(`has fetched ${bytes} bytes of state from node ${donor}`))

  const server = createStoreServer(replica)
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
