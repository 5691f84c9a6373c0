// Our configuration store over HTTP, and our lock service through its client library.

import { LockClient as Client } from '@quorate/client'
import type { LockClient, StoreClient, System } from './client.ts'
import { expect, HttpClient } from './http.ts'

export const storePort = 8080
export const locksPort = 8090
const sessionMs = 60_000

function store(address: string): StoreClient {
  const http = new HttpClient(address, storePort)
  return {
    put: async (key, value) => expect(await http.ask('PUT', `/keys/${key}`, value, 'text/plain'), 200, 201),
    async get(key) {
      const answer = await http.ask('GET', `/keys/${key}`)
      return answer.status === 404 ? null : (JSON.parse(expect(answer, 200)) as { value: string }).value
    },
    close: () => http.close(),
  }
}

async function locks(address: string): Promise<LockClient> {
  const client = new Client({ urls: [`http://${address}:${locksPort}`] })
  const session = await client.openSession({ ttlMs: sessionMs })
  return {
    async acquire(lock) {
      const held = await session.acquire(lock)
      return () => held.release()
    },
    close: () => client.close(),
  }
}

export const quorateClients: System = { store, locks, leads: async () => true }
