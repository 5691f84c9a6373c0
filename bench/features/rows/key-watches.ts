// Following the keys of the store.

import { EventEmitter, on } from 'node:events'
import { liveConfig } from '@quorate/cmap-config'
import { z } from 'zod'
import {
  action,
  cell,
  cells,
  type Feature,
  type Fixture,
  httpAndClient,
  type Setting,
  scratchPath,
} from '../feature.ts'
import type { Json } from '../interfaces/api.ts'
import { prefixRange, toPut } from '../interfaces/grpc.ts'
import { readAndClose } from '../interfaces/streams.ts'
import { sampleValue, times } from '../sample-data.ts'
import type { EtcdSite } from '../sites.ts'
import { changingCell, openingCell, type Watched, type Watcher } from '../watch-cells.ts'
import { createKeys, deleteAfterwards, sampleEntries } from './keys.ts'

const changesPath = 'watches/store/changes'

/** Number of followed keys that a change leaves alone, and of changes that a quiet watch has slept through. */
const unrelatedOnUsualSite = { keys: 200, changes: 2_000 }

const countPuts = (changes: Json[]): number => changes.filter(({ type }) => type === 'put').length

const httpWatcher: Watcher = {
  via: 'http',
  covers: [changesPath],
  open: ({ site, prefix }) => site.http.watch(changesPath, { prefix }),
  countItems: countPuts,
}

const clientWatcher: Watcher = {
  via: 'client',
  covers: [changesPath],
  open: ({ site, prefix }) => site.store.watch(prefix),
  countItems: (change) => countPuts([change]),
}

const cliWatcher: Watcher = {
  via: 'cli',
  covers: ['kv watch'],
  open: ({ site, prefix }) => site.cli.watch(['kv', 'watch', '--json', prefix]),
  countItems: (line) => countPuts([JSON.parse(line)]),
}

/** Its only initial item is the response that confirms the watch. */
const grpcWatcher: Watcher<EtcdSite> = {
  via: 'grpc',
  covers: ['Watch/Watch'],
  open: ({ site, prefix }) => site.grpc.watch('Watch/Watch', { create_request: prefixRange(prefix) }),
}

/** Prints one line for each transaction. */
const followWatcher: Watcher = {
  via: 'cli',
  covers: ['kv follow'],
  open: ({ site, prefix }) => site.cli.watch(['kv', 'follow', prefix, '--to', scratchPath({ site, prefix })]),
}

const liveConfigWatcher: Watcher = {
  via: 'client',
  covers: [changesPath],

  async *open({ site, prefix }) {
    await using config = await liveConfig({
      map: site.store,
      prefix,
      schema: z.record(z.string(), z.string()),
    })
    const emitter = new EventEmitter()
    const changes = on(emitter, 'change')
    config.on('change', () => emitter.emit('change'))

    yield config.value
    yield* changes
  },
}

/** Returns keys in one folder, of which a change replaces the first. */
async function createFolder(setting: Setting<EtcdSite>, count: number): Promise<Watched['change']> {
  const { site, prefix } = setting
  await site.grpc.putAll(
    times(count, (index) => ({ key: `${prefix}key${index}`, value: sampleValue(index) })),
  )
  deleteAfterwards(setting)

  return (index) => site.grpc.call('KV/Put', toPut({ key: `${prefix}key0`, value: `change ${index}` }))
}

async function oneKey(setting: Setting<EtcdSite>): Promise<Watched> {
  return { initialItems: 1, change: await createFolder(setting, 1) }
}

async function manyKeys(setting: Setting): Promise<Watched> {
  return { initialItems: setting.work, change: await createFolder(setting, setting.work) }
}

/** A folder whose size counts as unrelated data, for watchers that report it as a whole. */
async function wholeFolder(setting: Setting): Promise<Watched> {
  return {
    initialItems: 1,
    change: await createFolder(setting, setting.site.scale * unrelatedOnUsualSite.keys),
  }
}

/** The changes that a watch has missed since a revision. */
interface Gap {
  readonly prefix: string
  readonly after: number
  readonly changes: number
}

const missedChanges: Fixture<Gap, EtcdSite> = async (setting) => {
  const { site, prefix, work } = setting
  const after = await site.grpc.putAll(sampleEntries(prefix, 1))
  await createKeys(setting, work)
  return () => ({ prefix, after, changes: work })
}

/** One missed change, after many changes of other keys. */
const quietGap: Fixture<Gap, EtcdSite> = async (setting) => {
  const { site } = setting
  const prefix = `${setting.prefix}quiet/`
  const after = await site.grpc.putAll(sampleEntries(prefix, 20))

  for (let version = 0; version < (site.scale * unrelatedOnUsualSite.changes) / 100; version++) {
    await site.grpc.putAll(sampleEntries(`${setting.prefix}busy/`, 100, version))
  }
  await site.grpc.putAll(sampleEntries(prefix, 1, 1))
  deleteAfterwards(setting)
  return () => ({ prefix, after, changes: 1 })
}

function resumingCells(gap: Fixture<Gap, EtcdSite>): Pick<Feature, 'grpc' | 'cells'> {
  return {
    grpc: cell(
      gap,
      action('grpc', 'Watch/Watch', ({ prefix, after, changes }, { grpc }) =>
        grpc.readEvents({ ...prefixRange(prefix), start_revision: after + 1 }, changes),
      ),
    ),
    cells: cells(
      gap,
      httpAndClient(changesPath, ({ prefix, after, changes }, api) =>
        readAndClose(api.watch(changesPath, { prefix, after }), changes, countPuts),
      ),
    ),
  }
}

export const keyWatchFeatures: readonly Feature[] = [
  {
    name: 'keys.watch-open',
    work: 100,
    cells: [clientWatcher, httpWatcher, cliWatcher].map((watcher) => openingCell(manyKeys, watcher)),
  },
  {
    name: 'keys.watch-change',
    work: 10,
    callers: 1,
    grpc: changingCell(oneKey, grpcWatcher),
    cells: [clientWatcher, httpWatcher].map((watcher) => changingCell(oneKey, watcher)),
  },
  { name: 'keys.watch-replay', work: 1_000, callers: 4, ...resumingCells(missedChanges) },
  { name: 'keys.watch-resume', ...resumingCells(quietGap) },
  {
    name: 'keys.follow',
    callers: 1,
    cells: [liveConfigWatcher, followWatcher].map((watcher) => changingCell(wholeFolder, watcher)),
  },
]
