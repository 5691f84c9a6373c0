// etcd through the npm package etcd3. Each client knows one node and does not retry, so that benches see
// every failure.

import { noop } from 'cockatiel'
import { Etcd3 } from 'etcd3'
import { clientPort } from '../servers/etcd.ts'
import type { StoreClient, System } from './client.ts'

const connect = (address: string): Etcd3 =>
  new Etcd3({ hosts: `${address}:${clientPort}`, faultHandling: { host: () => noop, global: noop } })

function store(address: string): StoreClient {
  const client = connect(address)
  return {
    put: async (key, value) => client.put(key).value(value),
    get: (key) => client.get(key).string(),
    close: () => client.close(),
  }
}

export const etcdClients: System = {
  store,
  async leads(address) {
    const client = connect(address)
    try {
      const { header, leader } = await client.maintenance.status()
      return header.member_id === leader
    } finally {
      client.close()
    }
  },
}
