// The calls whose cost is measured. They use only the public API of a build, which may be another commit's.

import { hash } from 'node:crypto'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

/** The entry points that a workload needs, by their package's name. */
interface Packages {
  '@quorate/core': typeof import('@quorate/core')
  '@quorate/client': typeof import('@quorate/client')
  '@quorate/server': typeof import('@quorate/server')
  '@quorate/locks': typeof import('@quorate/locks')
  '@quorate/store': typeof import('@quorate/store')
}

/** Makes one call on behalf of the caller with this index. */
export type Call = (caller: number) => Promise<unknown>

/** Number of calls in flight. */
export const callers = 64

/** 100 characters that do not repeat one byte. */
const value = hash('shake256', 'cost', { outputLength: 50 })

/** Number of keys that the puts overwrite. */
const keys = 20_000

/**
 * The distance between the keys of two puts. This prime visits every key, and lands in another leaf of the
 * table each time. Keys in order would hide the cost of copying leaves.
 */
const keyStride = 7919

/** Each function starts three nodes from the build in `root`. */
export const workloads = {
  /** A client puts 100 bytes into the store. */
  async put(root: string): Promise<Call> {
    const { DevGroup } = await load(root, '@quorate/server')
    const { StoreClient } = await load(root, '@quorate/client')
    const { storeService } = await load(root, '@quorate/store')

    const group = await DevGroup.open(storeService, { log: null })
    const store = new StoreClient({ urls: [group.url(1)] })

    let puts = 0
    return () => store.put(`key/${(puts++ * keyStride) % keys}`, value)
  },

  /** A client acquires a free lock and releases it. */
  async lock(root: string): Promise<Call> {
    const { DevGroup } = await load(root, '@quorate/server')
    const { LockClient } = await load(root, '@quorate/client')
    const { lockService } = await load(root, '@quorate/locks')

    const group = await DevGroup.open(lockService, { log: null })
    const locks = new LockClient({ urls: [group.url(1)] })
    const sessions = await Promise.all(
      Array.from({ length: callers }, () => locks.openSession({ ttlMs: 60_000 })),
    )

    return async (caller) => {
      const lock = await sessions[caller]?.acquire(`lock/${caller}`)
      await lock?.release()
    }
  },

  /** An application submits 100 bytes to its embedded replica. */
  async command(root: string): Promise<Call> {
    const { defineMachine, MemoryNetwork, openReplica } = await load(root, '@quorate/core')
    const machine = defineMachine({
      name: 'cost',
      version: 1,
      initial: () => ({ last: '' }),
      reducers: {
        write(state, text: string) {
          state.last = text
        },
      },
    })

    const voters = [1, 2, 3]
    const network = new MemoryNetwork({ nodes: voters })
    const open = (nodeid: number) =>
      openReplica({ machine, group: 'cost', transport: network.node(nodeid), voters })

    const [replica] = await Promise.all([open(1), open(2), open(3)])
    return () => replica.submit.write(value)
  },
}

export type WorkloadName = keyof typeof workloads

function load<Name extends keyof Packages>(root: string, name: Name): Promise<Packages[Name]> {
  const path = createRequire(join(root, 'package.json')).resolve(name)
  return import(pathToFileURL(path).href)
}
