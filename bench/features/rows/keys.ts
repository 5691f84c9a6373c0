// Reading and writing the keys of the store.

import { writeFileSync } from 'node:fs'
import { decodeValue, type KeyValue } from '@quorate/client'
import { sampleBytes, sampleText } from '../../support/sample-text.ts'
import {
  action,
  cell,
  cells,
  checkCount,
  cli,
  type Feature,
  type Fixture,
  http,
  httpAndClient,
  operation,
  rpc,
  type Setting,
  scratchPath,
} from '../feature.ts'
import { countPages } from '../interfaces/api.ts'
import { type KeyAndValue, prefixRange, toPut, toTransaction } from '../interfaces/grpc.ts'
import { countAll } from '../interfaces/streams.ts'
import { sampleName, sampleValue, times } from '../sample-data.ts'
import type { EtcdSite, Site } from '../sites.ts'

/** Number of keys among which the calls for a single key rotate. */
const poolSize = 200

export interface Range {
  readonly prefix: string
  readonly entries: readonly KeyAndValue[]
}

export function sampleEntries(prefix: string, count: number, version = 0): KeyAndValue[] {
  return times(count, (index) => ({ key: prefix + sampleName(index), value: sampleValue(version + index) }))
}

export function deleteAfterwards({ site, prefix, defer }: Setting<EtcdSite>): void {
  defer(() => site.grpc.call('KV/DeleteRange', prefixRange(prefix)))
}

export async function createKeys(setting: Setting<EtcdSite>, count: number): Promise<Range> {
  const entries = sampleEntries(setting.prefix, count)
  await setting.site.grpc.putAll(entries)
  deleteAfterwards(setting)

  return { prefix: setting.prefix, entries }
}

/** An existing key, with a new value for it. */
export const existingKey: Fixture<KeyAndValue, EtcdSite> = async (setting) => {
  await createKeys(setting, poolSize)
  return (index) => ({ key: setting.prefix + sampleName(index % poolSize), value: sampleValue(index) })
}

/** The same `work` keys for every call. */
export const existingRange: Fixture<Range, EtcdSite> = async (setting) => {
  const range = await createKeys(setting, setting.work)
  return () => range
}

/** New values for the same `work` keys. */
const newValues: Fixture<Range, EtcdSite> = async (setting) => {
  deleteAfterwards(setting)
  return (index) => ({ prefix: setting.prefix, entries: sampleEntries(setting.prefix, setting.work, index) })
}

/** `work` keys that exist for one call only. */
const disposableRange: Fixture<Range, EtcdSite> = async (setting) => async (index) => {
  const prefix = `${setting.prefix}${index}/`
  const entries = sampleEntries(prefix, setting.work)
  await setting.site.grpc.putAll(entries)
  return { prefix, entries }
}

const disposableKey: Fixture<string, EtcdSite> = async (setting) => async (index) => {
  const key = setting.prefix + sampleName(index)
  await setting.site.grpc.call('KV/Put', toPut({ key, value: sampleValue(index) }))
  return key
}

/** A value of `work` bytes, which is the same for all calls. */
function largeValue<Value>(
  create: (length: number) => Value,
): Fixture<{ key: string; value: Value }, EtcdSite> {
  return async (setting) => {
    const item = { key: `${setting.prefix}large`, value: create(setting.work) }
    deleteAfterwards(setting)
    return () => item
  }
}

const largeText = largeValue(sampleText)
const largeBytes = largeValue(sampleBytes)

const storedBytes: Fixture<string, EtcdSite> = async (setting) => {
  const key = `${setting.prefix}large`
  await setting.site.grpc.call('KV/Put', { key: Buffer.from(key), value: sampleBytes(setting.work) })
  deleteAfterwards(setting)
  return () => key
}

const expiringKey: Fixture<string> = async (setting) => {
  const keys = sampleEntries(setting.prefix, poolSize).map(({ key }) => key)
  await Promise.all(keys.map((key) => setting.site.store.put(key, '', { ttlMs: 600_000 })))
  deleteAfterwards(setting)
  return (index) => keys[index % poolSize] as string
}

/** A key with `work` changes, and the revision of the first. */
const changedKey: Fixture<{ key: string; revision: number; changes: number }> = async (setting) => {
  const { site, prefix, work } = setting
  const key = `${prefix}changed`
  const revisions = await Promise.all(times(work, (index) => site.store.put(key, sampleValue(index))))
  deleteAfterwards(setting)
  return () => ({ key, revision: Math.min(...revisions), changes: work })
}

/** The revision after `work` more changes. */
const laterRevision: Fixture<number, EtcdSite> = async (setting) => {
  deleteAfterwards(setting)
  return (index) => setting.site.grpc.putAll(sampleEntries(setting.prefix, setting.work, index))
}

/** `work` keys that do not exist yet, as the input of an import. */
const importPart: Fixture<{ prefix: string; part: Parameters<Site['store']['import']>[0] }> = async (
  setting,
) => {
  const metadata = { createRevision: 2, modRevision: 2, version: 1 }
  const prefixes: string[] = []
  setting.defer(() => Promise.all(prefixes.map((prefix) => setting.site.store.deletePrefix(prefix))))

  return (index) => {
    const prefix = `${setting.prefix}${index}/`
    prefixes.push(prefix)
    const keys = sampleEntries(prefix, setting.work).map((content) => ({ content, ...metadata }))
    return { prefix, part: { revision: 2, leases: [], keys } }
  }
}

/** A file in the format of `kv export`. */
const exportedFile: Fixture<string> = async (setting) => {
  const { site, prefix, work } = setting
  await createKeys(setting, work)

  const path = scratchPath({ site, prefix })
  writeFileSync(path, await site.cli.run(['kv', 'export', prefix]))
  return () => path
}

export const keyFeatures: readonly Feature[] = [
  {
    name: 'keys.get',
    grpc: cell(
      existingKey,
      rpc('KV/Range', ({ key }) => ({ key: Buffer.from(key) })),
    ),
    cells: cells(
      existingKey,
      action('client', 'queries/store/get', ({ key }, { store }) => store.get(key)),
      http('queries/store/get', ({ key }) => ({ key })),
      action('rest', 'GET /keys', ({ key }, site) => site.http.send('GET', `keys/${key}`)),
      cli('kv get', ({ key }) => [key]),
    ),
  },
  {
    name: 'keys.get-bytes',
    work: 100_000,
    grpc: cell(
      storedBytes,
      rpc('KV/Range', (key) => ({ key: Buffer.from(key) })),
    ),
    cells: cells(
      storedBytes,
      action('client', 'queries/store/get', async (key, { store }) =>
        decodeValue((await store.get(key)) as KeyValue),
      ),
      http('queries/store/get', (key) => ({ key })),
    ),
  },
  {
    name: 'keys.put',
    grpc: cell(existingKey, rpc('KV/Put', toPut)),
    cells: cells(
      existingKey,
      action('client', 'commands/store/put', ({ key, value }, { store }) => store.put(key, value)),
      http('commands/store/put', (entry) => entry),
      action('rest', 'PUT /keys', ({ key, value }, site) => site.http.send('PUT', `keys/${key}`, value)),
      cli('kv put', ({ key, value }) => [key, value]),
    ),
  },
  {
    name: 'keys.put-alone',
    callers: 1,
    grpc: cell(existingKey, rpc('KV/Put', toPut)),
    cells: cells(
      existingKey,
      action('client', 'commands/store/put', ({ key, value }, { store }) => store.put(key, value)),
    ),
  },
  {
    name: 'keys.put-text',
    work: 100_000,
    callers: 2,
    callsMax: 16,
    grpc: cell(largeText, rpc('KV/Put', toPut)),
    cells: cells(
      largeText,
      action('client', 'commands/store/put', ({ key, value }, { store }) => store.put(key, value)),
      http('commands/store/put', (entry) => entry),
    ),
  },
  {
    name: 'keys.put-bytes',
    work: 100_000,
    callers: 2,
    callsMax: 16,
    grpc: cell(
      largeBytes,
      rpc('KV/Put', ({ key, value }) => ({ key: Buffer.from(key), value })),
    ),
    cells: cells(
      largeBytes,
      action('client', 'commands/store/put', ({ key, value }, { store }) => store.put(key, value)),
      action('rest', 'PUT /keys', ({ key, value }, site) => site.http.send('PUT', `keys/${key}`, value)),
    ),
  },
  {
    name: 'keys.put-all',
    work: 12,
    grpc: cell(
      newValues,
      rpc('KV/Txn', ({ entries }) => toTransaction(entries)),
    ),
    cells: cells(
      newValues,
      action('client', 'commands/store/putAll', ({ entries }, { store }) => store.putAll(entries)),
      http('commands/store/putAll', ({ entries }) => ({ keys: entries })),
    ),
  },
  {
    name: 'keys.renew',
    cells: cells(
      expiringKey,
      operation('commands/store/renew', (key) => ({ key, ttlMs: 600_000 })),
      action('rest', 'PATCH /keys', (key, site) => site.http.send('PATCH', `keys/${key}?ttlMs=600000`)),
    ),
  },
  {
    name: 'keys.delete',
    grpc: cell(
      disposableKey,
      rpc('KV/DeleteRange', (key) => ({ key: Buffer.from(key) })),
    ),
    cells: cells(
      disposableKey,
      action('client', 'commands/store/delete', (key, { store }) => store.delete(key)),
      http('commands/store/delete', (key) => ({ key })),
      action('rest', 'DELETE /keys', (key, site) => site.http.send('DELETE', `keys/${key}`)),
      cli('kv delete', (key) => [key]),
    ),
  },
  {
    name: 'keys.delete-range',
    work: 100,
    callers: 2,
    grpc: cell(
      disposableRange,
      rpc('KV/DeleteRange', ({ prefix }) => prefixRange(prefix)),
    ),
    cells: cells(
      disposableRange,
      action('client', 'commands/store/deletePrefix', ({ prefix }, { store }) => store.deletePrefix(prefix)),
      http('commands/store/deletePrefix', ({ prefix }) => ({ prefix })),
      cli('kv delete', ({ prefix }) => ['--prefix', prefix]),
    ),
  },
  ...[10, 1_000].map(
    (work): Feature => ({
      name: `keys.range-${work}`,
      work,
      callers: 2,
      grpc: cell(
        existingRange,
        action('grpc', 'KV/Range', async ({ prefix, entries }, { grpc }) => {
          const { kvs } = await grpc.call('KV/Range', prefixRange(prefix))
          checkCount(kvs.length, entries.length)
        }),
      ),
      cells: cells(
        existingRange,
        action('client', 'queries/store/list', async ({ prefix, entries }, { store }) =>
          checkCount(await countAll(store.list(prefix)), entries.length),
        ),
        action('http', 'queries/store/list', async ({ prefix, entries }, site) =>
          checkCount(await countPages(site.http, 'queries/store/list', { prefix }), entries.length),
        ),
        cli('kv ls', ({ prefix }) => [prefix]),
      ),
    }),
  ),
  {
    name: 'keys.folder',
    cells: cells(
      async ({ prefix }) =>
        () =>
          `${prefix.split('/')[0]}/`,
      operation('queries/store/folder', (prefix) => ({ prefix })),
    ),
  },
  {
    name: 'keys.history',
    work: 20,
    cells: cells(
      changedKey,
      httpAndClient('queries/store/history', async ({ key, changes }, api) =>
        checkCount(await countPages(api, 'queries/store/history', { key }), changes),
      ),
      cli('kv history', ({ key, changes }) => [key, '--limit', `${changes}`]),
    ),
  },
  {
    name: 'keys.rollback',
    work: 20,
    cells: cells(
      changedKey,
      cli('kv rollback', ({ key, revision }) => [key, '--to', `${revision}`]),
    ),
  },
  {
    name: 'keys.compact',
    work: 1_000,
    callers: 1,
    callsMax: 4,
    aftermathMs: 1_500,
    grpc: cell(
      laterRevision,
      rpc('KV/Compact', (revision) => ({ revision })),
    ),
    cells: cells(
      laterRevision,
      operation('commands/store/compact', (revision) => ({ revision })),
      cli('kv compact', (revision) => ['--revision', `${revision}`]),
    ),
  },
  {
    name: 'keys.export',
    work: 1_000,
    cells: cells(
      existingRange,
      cli('kv export', ({ prefix }) => [prefix]),
    ),
  },
  {
    name: 'keys.import-file',
    work: 1_000,
    cells: cells(
      exportedFile,
      cli('kv import', (path) => [path]),
    ),
  },
  {
    name: 'keys.import',
    work: 100,
    callers: 1,
    callsMax: 8,
    cells: cells(
      importPart,
      operation('commands/store/import', ({ part }) => part),
    ),
  },
  {
    name: 'keys.check-import',
    work: 100,
    callsMax: 64,
    cells: cells(
      importPart,
      operation('commands/store/checkImport', ({ prefix, part }) => ({ ...part, prefix })),
    ),
  },
  {
    name: 'keys.check-room',
    cells: cells(
      existingKey,
      operation('queries/store/checkRoom', ({ value }) => ({ keys: 100, bytes: 100 * value.length })),
    ),
  },
]
