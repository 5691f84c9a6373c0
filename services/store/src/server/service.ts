// The configuration store: its machine, and what clients may do with it.

import { defineService, handleRejections, type Routes } from '@quorate/server'
import { serveEtcd } from '../etcd/service.ts'
import { config } from '../machine/config.ts'
import { store } from '../machine/machine.ts'
import type { RejectionCode } from '../machine/state.ts'
import { KeyValueStore } from './key-value-store.ts'
import { operations } from './operations.ts'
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

/** Runs the store with `serve`, or within a combined machine with `storeService.routes`. */
export const storeService = defineService({
  machine: store,
  namespace: 'store',
  prefixKinds: ['keys'],
  operations,
  statuses,
  async setup(app, node) {
    const keyValueStore = new KeyValueStore(node)
    app.addHook('onClose', async () => keyValueStore.watches.close())
    await app.register(async (plain: Routes) => {
      handleRejections(plain, statuses)
      addKeyRoutes(plain, node)
    })
    await serveEtcd(app, keyValueStore)
    monitorStore(node)
    node.shareConfig({
      schema: config,
      select: (state) => state.config,
      submit: (changes) => node.submit.configure(changes),
    })
    return keyValueStore
  },
})
