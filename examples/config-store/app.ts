// An ordinary web application with an embedded replica. It has no access control, so it listens only on the
// loopback interface.

import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { type Cmap, type MemoryMap, shareSettings } from '@quorate/cmap-config'
import { openReplica, type ReplicaOptions } from '@quorate/core'
import { createStoreServer } from './http.ts'
import { machine } from './machine.ts'

interface AppOptions extends Pick<ReplicaOptions, 'transport' | 'voters' | 'storage'> {
  /** Corosync's configuration map (CMAP), through which an operator changes the group's settings. */
  readonly map: Cmap | MemoryMap

  readonly port: number
}

/** Starts one node of the store. Dispose of the result to stop it. */
export async function openApp({ map, port, ...replicaOptions }: AppOptions) {
  const replica = await openReplica({ machine, group: 'config-store', ...replicaOptions })

  // Add the listeners before the next `await`, or they could miss the first events.
  const log = (message: string) => console.log(`Node ${replica.status.self.nodeid} ${message}`)
  replica.subscribe(
    ({ settings }) => settings.valueBytesMax,
    (limit) => log(`accepts values of up to ${limit} bytes`),
  )
  replica.on('view', ({ members }) => log(`sees the nodes ${members.map(({ nodeid }) => nodeid).join(', ')}`))
  replica.on('transfer', ({ bytes, donor }) => log(`has fetched ${bytes} bytes of state from node ${donor}`))

  const sharedSettings = await shareSettings(replica, map)
  const server = createStoreServer(replica)
  await once(server.listen(port, '127.0.0.1'), 'listening')
  log(`listens on http://127.0.0.1:${(server.address() as AddressInfo).port}`)

  return {
    replica,
    async [Symbol.asyncDispose]() {
      server.close()
      await sharedSettings.close()
      await replica.close()
      server.closeAllConnections()
    },
  }
}
