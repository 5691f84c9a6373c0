// The configuration store: its machine, and what clients may do with it.

import { defineService } from '@quorate/server'
import type { Routes } from '@quorate/server/http'
import { serveEtcd } from '../etcd/service.ts'
import { store } from '../machine/machine.ts'
import type { RejectionCode } from '../machine/state.ts'
import { KeyValueStore } from './key-value-store.ts'
import { commands, queries, watches } from './operations.ts'
import { monitorStore } from './problems.ts'
import { addKeyRoutes } from './routes.ts'

const statuses: Readonly<Record<RejectionCode, number>> = {
  'bad-request': 400,
  'revision-mismatch': 412,
  'not-found': 404,
  'no-lease': 409,
  'lease-exists': 409,
  'lease-not-found': 404,
  'future-revision': 400,
  compacted: 410,
  'too-large': 413,
  full: 507,
}

const service = defineService({
  machine: store,
  namespace: 'store',
  prefixKinds: ['keys'],
  commands,
  queries,
  watches,
  statuses,
  setup(node) {
    const keyValueStore = new KeyValueStore(node)
    node.defer(() => keyValueStore.watches.close())
    monitorStore(node)
    return keyValueStore
  },
  async routes(app, host) {
    await app.register(async (plain: Routes) => addKeyRoutes(plain, host))
    await serveEtcd(app, host)
  },
})

/** Names the type, so that the compiler can write the declaration of a combination with this part. */
export interface StoreService extends Readonly<typeof service> {}

/** Runs the store with `serve`, or as the part `store` of `combineServices`. */
export const storeService: StoreService = service
