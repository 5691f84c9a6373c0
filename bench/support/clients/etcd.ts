// The client driver for etcd, built on the etcd3 package.

// The version of cockatiel must be the one that etcd3 uses.
import { noop } from 'cockatiel'
import { Etcd3 } from 'etcd3'
import { clientPort } from '../servers/etcd.ts'
import type { ClientDriver } from './client.ts'

export const etcdDriver: ClientDriver = {
  connect(address) {
    const client = createClient(address)
    return {
      // etcd3 only sends a put once it is awaited, which `async` takes care of.
      put: async (key, value) => client.put(key).value(value),
      get: (key) => client.get(key).string(),
      close: () => client.close(),
    }
  },

  async isLeader(address) {
    const client = createClient(address)
    try {
      const { header, leader } = await client.maintenance.status()
      return header.member_id === leader
    } finally {
      client.close()
    }
  },
}

/** The client knows only one node and never retries, so that the benchmark sees every failure. */
function createClient(address: string): Etcd3 {
  return new Etcd3({
    hosts: `${address}:${clientPort}`,
    faultHandling: { host: () => noop, global: noop },
  })
}
