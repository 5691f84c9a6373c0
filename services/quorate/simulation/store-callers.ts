// `StoreClient`: the outcomes of puts, and a watch.

import { strict as assert } from 'node:assert'
import { StoreClient } from '@quorate/client'
import { Claims } from './claims.ts'
import type { Workload } from './service.ts'

export function createStoreWorkload(): Workload {
  const claims = new Claims()
  /** The revision of each key, as the watch has reported it. */
  const copy = new Map<string, number>()
  let store: StoreClient | undefined
  return {
    callers: {
      writer: {
        burst: 20,
        act({ options }) {
          store ??= new StoreClient(options)
          return claims.send((id) => (store as StoreClient).put(`k/${id}`, id))
        },
      },
      'key-watcher': {
        async act({ options, signal }) {
          await using client = new StoreClient(options)
          for await (const change of client.watch('k/', { signal })) {
            assert.notEqual(change.type, 'delete')
            if (change.type !== 'put') continue
            assert.equal(
              copy.get(change.key) ?? change.revision,
              change.revision,
              `${change.key} was put twice`,
            )
            copy.set(change.key, change.revision)
          }
        },
      },
    },
    async check({ cluster }, operator) {
      await using client = new StoreClient(operator)
      const stored = new Map<string, number>()
      for await (const { key, revision } of client.list('k/')) stored.set(key, revision)
      claims.check(
        'The put',
        [...stored.keys()].map((key) => key.slice(2)),
      )
      const isEqual = (): boolean => [...stored].every(([key, revision]) => copy.get(key) === revision)
      await cluster.until('the watch of the store equals the store', isEqual, 30_000)
    },
  }
}
