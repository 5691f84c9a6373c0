// A child process that holds `Cmap`s and their trackings (subscriptions to changes), which the test refers to
// by name. It also runs the `ConfigMap` contract tests. The test's side is config-map-client.ts.

import { readdirSync } from 'node:fs'
import {
  Cmap,
  type CmapChanges,
  CmapConnection,
  type CmapKeys,
  type CmapOptions,
  type CmapType,
  CorosyncError,
  type Tracking,
} from '@quorate/cmap-config'
import { collectGarbage } from '../collect-garbage.ts'
import { configMapContract, type OpenedMap } from '../config-map-contract.ts'
import { named, report, serve } from '../remote.ts'
import { hangLimitMs } from '../wait-until.ts'

const maps = new Map<string, Cmap>()
const trackings = new Map<string, Tracking>()

/** The processes that `killAfter` will kill, by tracking name. `reports` counts down to the kill. */
const pendingKills = new Map<string, { readonly pid: number; reports: number }>()

const map = (name: string): Cmap => named(maps, name)

async function reportIteration(name: string, changes: AsyncIterable<CmapChanges>): Promise<void> {
  for await (const changeSet of changes) report({ type: 'changes', tracking: name, ...changeSet })
  report({ type: 'iterated', tracking: name })
}

function reportChanges(tracking: string, changes: CmapChanges): void {
  report({ type: 'changes', tracking, ...changes })

  const kill = pendingKills.get(tracking)
  if (kill === undefined) return

  kill.reports -= 1
  if (kill.reports === 0) process.kill(kill.pid, 'SIGKILL')
}

const operations = {
  async open(name: string, options: Pick<CmapOptions, 'map'> = {}) {
    const cmap = await Cmap.open({
      ...options,
      down: ({ message }) => report({ type: 'down', name, message }),
      up: () => report({ type: 'up', name }),
    })
    maps.set(name, cmap)
  },

  find: (name: string, key: string) => map(name).get(key),
  get: (name: string, key: string, type: CmapType) => map(name).get(key, type),
  entries: (name: string, prefix?: string) => map(name).entries(prefix),
  // biome-ignore lint/suspicious/noExplicitAny: the test also sets values that do not fit the type.
  set: (name: string, key: string, type: CmapType, value: any) => map(name).set(key, type, value),
  delete: (name: string, key: string) => map(name).delete(key),

  /** Starts a tracking, and reports its changes. Returns the entries from before the first change. */
  async track(name: string, tracking: string, keys: CmapKeys) {
    const subscription = await map(name).track(keys, (changes) => reportChanges(tracking, changes))
    trackings.set(tracking, subscription)
    return subscription.entries
  },

  /**
   * Kills a process when the tracking has reported `reports` more times. Further changes may then be in
   * flight.
   */
  killAfter(tracking: string, reports: number, pid: number) {
    pendingKills.set(tracking, { pid, reports })
  },

  /**
   * Tracks each of these keys, and closes the map when the first change is reported. Reports changes under
   * the name of the map.
   */
  async closeAtChange(name: string, keys: readonly string[]) {
    const handler = (changes: CmapChanges): void => {
      reportChanges(name, changes)
      void map(name).close()
    }
    for (const key of keys) await map(name).track({ key }, handler)
  },

  stop: (tracking: string) => named(trackings, tracking).stop(),

  iterate(name: string, tracking: string, keys: CmapKeys) {
    void reportIteration(tracking, map(name).changes(keys))
  },

  /** Starts and stops `times` trackings, one after the other. */
  async trackMany(name: string, times: number) {
    for (let i = 0; i < times; i++) {
      const tracking = await map(name).track({ prefix: 'cycle.' }, () => undefined)
      tracking.stop()
    }
  },

  /** Keeps reading another key until a change of `key` is reported. Returns false on timeout. */
  async readUntilChanged(name: string, key: string) {
    let isReported = false
    const tracking = await map(name).track({ key }, () => {
      isReported = true
    })
    report({ type: 'reading' })

    const deadlineMs = performance.now() + hangLimitMs
    while (!isReported && performance.now() < deadlineMs) await map(name).get('totem.version')

    tracking.stop()
    return isReported
  },

  async iterateMany(name: string, times: number) {
    for (let i = 0; i < times; i++) await map(name).changes({ prefix: 'cycle.' }).return?.()
  },

  async reopen(name: string, times: number) {
    for (let i = 0; i < times; i++) {
      await map(name).close()
      maps.set(name, await Cmap.open())
    }
  },

  close: (name: string) => map(name).close(),

  /** Returns the resources that this process still holds after a garbage collection. */
  held() {
    collectGarbage()
    return { descriptors: readdirSync('/proc/self/fd').length, heapBytes: process.memoryUsage().heapUsed }
  },

  runContract: (index: number) => contract[index]?.run(),
}

/** Opens a `Cmap`, and a separate connection that changes keys. */
async function openContract(): Promise<OpenedMap> {
  const cmap = await Cmap.open()
  const writer = await CmapConnection.open()

  const deleteIfPresent = (key: string): void => {
    try {
      writer.delete(key)
    } catch (error) {
      if (!(error instanceof CorosyncError) || error.code !== 'CS_ERR_NOT_EXIST') throw error
    }
  }

  return {
    map: cmap,
    async put(key, value) {
      if (value === undefined) deleteIfPresent(key)
      else if (typeof value === 'string') writer.set(key, 'string', value)
      else writer.set(key, 'uint32', value)
    },
    async close() {
      await cmap.close()
      for (const { key } of writer.keys('contract.')) deleteIfPresent(key)
      await writer.close()
    },
  }
}

const contract = configMapContract({ open: openContract })

serve(operations)
