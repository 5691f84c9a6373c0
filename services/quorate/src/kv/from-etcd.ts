// `quorate kv import --from-etcd`: copies keys and leases page by page, all from one revision.

import { setTimeout as sleep } from 'node:timers/promises'
import { type ImportedKey, type ImportedLease, ServiceError, type StoreClient } from '@quorate/client'
import type { Io } from '@quorate/server/command-line'
import { CliError, UsageError } from '@quorate/server/command-line'
import { encodeKey, keyBytes, showName, showValue, withPrefix } from '@quorate/store/internal'
import { EtcdClient, type EtcdKey } from './etcd-client.ts'
import type { EtcdOptions } from './etcd-options.ts'
import { part, sendInParts } from './parts.ts'

/** etcd limits only the number of keys in a page. So that number follows the size of the previous page. */
const page = { firstKeys: 32, keysMax: 2_000, length: 4 * 1024 * 1024 }

/** Leases that are read from etcd concurrently. */
const lookupsMax = 100

/** Deleted keys may count against the quota for this long after their compaction. */
const sweepMs = 60_000

const repeatAdvice = 'To repeat it, add --replace'

export interface EtcdImport {
  readonly imported: number
  readonly leases: number
  readonly sourceRevision: number
  readonly revision: number
}

/** @throws {CliError} etcd does not respond, rejects a request, or has changed; or the store has keys already */
export async function importEtcd(store: StoreClient, options: EtcdOptions, io: Io): Promise<EtcdImport> {
  using etcd = new EtcdClient(options, io.signal)
  const source = await Source.open(etcd, options)
  const { revision } = source
  const { leaseOwner } = options
  const compact = (revision: number) => store.import({ revision, leaseOwner, leases: [], keys: [] })
  await checkEmpty(store, options)
  // This shows a missing permission or a wrong owner before any key is deleted.
  await compact(revision)
  const deleted = options.replaces ? await store.deletePrefix(options.prefix || null) : 0
  if (deleted > 0) await compact(revision)
  const sweptMs = performance.now() + (deleted > 0 ? sweepMs : 0)
  const sent = new Set<string>()
  const send = async (keys: readonly ImportedKey[], ids: readonly string[]): Promise<void> => {
    const leases = await source.readLeases(ids.filter((id) => !sent.has(id)))
    await retryWhileFull(sweptMs, () => store.import({ revision, leaseOwner, leases, keys }))
    for (const { id } of leases) sent.add(id)
  }
  const imported = await sendInParts(source.readKeys(), io, {
    contentOf: ({ content }) => content,
    send: (keys) => send(keys, [...new Set(keys.flatMap(({ lease }) => lease ?? []))]),
    advice: repeatAdvice,
  })
  // A session may have a lease and no key. With a prefix, nothing tells whether such a lease belongs to it.
  const keyless = options.prefix === '' ? source.leaseIds.filter((id) => !sent.has(id)) : []
  for (let start = 0; start < keyless.length; start += part.keysMax)
    await send([], keyless.slice(start, start + part.keysMax))
  const sourceRevision = await source.checkUnchanged(imported)
  return { imported, leases: sent.size, sourceRevision, revision: await compact(sourceRevision) }
}

/** Makes those checks of `importEtcd` that change nothing. Returns the number of keys that it would import. */
export async function checkImport(store: StoreClient, options: EtcdOptions, io: Io): Promise<number> {
  using etcd = new EtcdClient(options, io.signal)
  await Source.open(etcd, options)
  await checkEmpty(store, options)
  return Number((await etcd.call('KV/Range', { ...selectKeys(options), count_only: true })).count)
}

async function retryWhileFull(untilMs: number, send: () => Promise<unknown>): Promise<unknown> {
  for (; ; await sleep(200))
    try {
      return await send()
    } catch (error) {
      if (!(error instanceof ServiceError && error.code === 'full') || performance.now() > untilMs)
        throw error
    }
}

/** Otherwise, the keys of an earlier attempt would stay, although etcd has deleted them since. */
async function checkEmpty(store: StoreClient, { prefix, replaces }: EtcdOptions): Promise<void> {
  if (replaces) return
  const { value: first } = await store.list(prefix).next()
  if (first === undefined) return
  const advice = 'Select other keys with --etcd-prefix, or delete those of the store with --replace'
  throw new CliError(1, `The store already has keys, such as '${first.key}'. ${advice}.`)
}

/** For etcd, a zero byte is the first key, and also stands for a range without an end. */
const toBytes = (key: string | undefined): Buffer => keyBytes(key || '\0')

/** The keys with the prefix, as etcd had them at the start. */
class Source {
  readonly revision: number
  /** All leases of the etcd. */
  readonly leaseIds: readonly string[]
  readonly #etcd: EtcdClient
  readonly #options: EtcdOptions

  private constructor(etcd: EtcdClient, options: EtcdOptions, revision: number, leaseIds: readonly string[]) {
    this.#etcd = etcd
    this.#options = options
    this.revision = revision
    this.leaseIds = leaseIds
  }

  static async open(etcd: EtcdClient, options: EtcdOptions): Promise<Source> {
    const { header, count } = await etcd.call('KV/Range', { ...selectKeys(options), count_only: true })
    // In both cases, `--replace` would only erase the store. Unlike ours, etcd's members have peer URLs.
    if (!(await etcd.call('Cluster/MemberList', {})).members.some(({ peerURLs }) => peerURLs))
      throw new CliError(1, `${options.url} is a node of Quorate. Give the address of etcd itself.`)
    if (count === undefined)
      throw new CliError(1, `etcd at ${options.url} has no keys to import. Check the URL and --etcd-prefix.`)
    const { leases = [] } = await etcd.call('Lease/LeaseLeases', {})
    if (leases.length > 0 && options.leaseOwner === undefined)
      throw new UsageError('etcd has leases. Use --lease-owner to name the identity that will renew them.')
    return new Source(
      etcd,
      options,
      Number(header.revision),
      leases.map(({ ID }) => ID),
    )
  }

  async *readKeys(): AsyncGenerator<ImportedKey> {
    let [request, limit] = [{ ...selectKeys(this.#options), revision: this.revision }, page.firstKeys]
    for (let hasMore = true; hasMore; ) {
      const { kvs = [], more = false } = await this.#etcd.call('KV/Range', { ...request, limit })
      yield* kvs.map(toImported)
      const length = kvs.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 1)
      limit = Math.min(2 * limit, page.keysMax, Math.ceil((limit * page.length) / length))
      request = { ...request, key: Buffer.concat([kvs.at(-1)?.key ?? request.key, Buffer.of(0)]) }
      hasMore = more
    }
  }

  /** A lease that has ended gets one second. If it had keys, they are gone, and `checkUnchanged` fails. */
  async readLeases(ids: readonly string[]): Promise<ImportedLease[]> {
    const read = async (id: string): Promise<ImportedLease> => {
      const { grantedTTL = 1 } = await this.#etcd.call('Lease/LeaseTimeToLive', { ID: id })
      return { id, ttlMs: 1_000 * Number(grantedTTL) }
    }
    const leases: ImportedLease[] = []
    for (let start = 0; start < ids.length; start += lookupsMax)
      leases.push(...(await Promise.all(ids.slice(start, start + lookupsMax).map(read))))
    return leases
  }

  /**
   * Returns etcd's current revision. Keys outside of the prefix may have raised it.
   *
   * @param count number of keys at the start
   * @throws {CliError} a key was put or deleted since the start
   */
  async checkUnchanged(count: number): Promise<number> {
    const selected = selectKeys(this.#options)
    const now = await this.#etcd.call('KV/Range', { ...selected, count_only: true })
    const revision = Number(now.header.revision)
    if (revision === this.revision) return revision
    // This filter makes etcd read all values, so it is used only if necessary.
    const newer = { ...selected, revision, min_mod_revision: this.revision + 1, keys_only: true, limit: 1 }
    const { kvs: [changed] = [] } = await this.#etcd.call('KV/Range', newer)
    if (changed === undefined && Number(now.count ?? 0) === count) return revision
    const what = changed === undefined ? 'A key was deleted, or has expired,' : `'${changed.key}' was put`
    throw new CliError(
      1,
      `${what} in etcd during the import, so the store's copy is out of date. Block etcd's clients. ${repeatAdvice}.`,
    )
  }
}

function selectKeys({ prefix }: EtcdOptions): { key: Buffer; range_end: Buffer } {
  const { from, below } = withPrefix(encodeKey(prefix))
  return { key: toBytes(from), range_end: toBytes(below) }
}

const toImported = ({ key, value = Buffer.alloc(0), lease, ...numbers }: EtcdKey): ImportedKey => ({
  content: { ...showName(encodeKey(key)), ...showValue(value) },
  createRevision: Number(numbers.create_revision),
  modRevision: Number(numbers.mod_revision),
  version: Number(numbers.version),
  lease,
})
