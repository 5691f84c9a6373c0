// Assembles the configuration store from its replicated machine and the three APIs that clients can use: the
// JSON operations, the REST routes under `/keys`, and the etcd API.

import { defineService } from '@quorate/server'
import type { Routes } from '@quorate/server/http'
import { serveEtcd } from '../etcd/service.ts'
import { store } from '../machine/machine.ts'
import type { RejectionCode } from '../machine/state.ts'
import { KeyValueStore } from './key-value-store.ts'
import { commands, queries, watches } from './operations.ts'
import { monitorStore } from './problems.ts'
import { addKeyRoutes } from './routes.ts'

/** The HTTP status for each of the machine's rejections. */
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
    // The key routes replace the body parsers, so they need their own Fastify scope.
    await app.register(async (scope: Routes) => addKeyRoutes(scope, host))
    await serveEtcd(app, host)
  },
})

/** A named type, which lets the compiler emit declarations for combined services that include the store. */
export interface StoreService extends Readonly<typeof service> {}

/** The store as a service. Pass it to `serve`, or to `combineServices` under the name `store`. */
export const storeService: StoreService = service
