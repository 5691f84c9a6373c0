// `quorate kv import --from-etcd`: copies keys and leases page by page, all from one revision.

import { setTimeout as sleep } from 'node:timers/promises'
import { type ImportedKey, type ImportedLease, ServiceError, type StoreClient } from '@quorate/client'
import type { Io } from '@quorate/server/internal/command-line'
import { CliError, UsageError } from '@quorate/server/internal/command-line'
import { encodeKey, keyBytes, showName, showValue, withPrefix } from '@quorate/store/internal'
import { EtcdClient, type EtcdKey } from './etcd-client.ts'
import type { EtcdOptions } from './etcd-options.ts'
import { sendAll, sendInParts } from './parts.ts'

/** etcd limits only the number of keys in a page. So that number follows the size of the previous page. */
const page = { firstKeys: 32, keysMax: 2_000, length: 4 * 1024 * 1024 }

/** Leases that are read from etcd concurrently. */
const lookupsMax = 100

/** Deleted keys and old values may count against the quota for this long after their compaction. */
const sweepMs = 60_000

const repeatAdvice = 'To repeat it, add --replace'

export interface EtcdImport {
  readonly imported: number
  readonly leases: number
  readonly sourceRevision: number
  readonly revision: number
}

/**
 * Makes the checks of `checkImport`, and only then changes the store.
 *
 * @throws {CliError} as `checkImport`
 */
export async function importEtcd(store: StoreClient, options: EtcdOptions, io: Io): Promise<EtcdImport> {
  using etcd = new EtcdClient(options, io.signal)
  const source = await Source.open(etcd, options)
  const { leases } = await checkSource(store, source, options, io)
  const { revision } = source
  const { leaseOwner } = options
  const compact = (revision: number) => store.import({ revision, leaseOwner, leases: [], keys: [] })
  if (options.replaces) await store.deletePrefix(options.prefix || null)
  await compact(revision)
  const sweptMs = performance.now() + sweepMs
  const unsent = new Map(leases.map(({ id, ttlMs }) => [id, { id, ttlMs }]))
  const send = async (keys: readonly ImportedKey[], leases: readonly ImportedLease[]): Promise<void> => {
    await retryWhileFull(sweptMs, () => store.import({ revision, leaseOwner, leases, keys }))
    for (const { id } of leases) unsent.delete(id)
  }
  const { keys: imported } = await sendInParts(source.readKeys(), io, {
    contentOf: ({ content }) => content,
    send: (keys) => send(keys, [...new Set(keys.flatMap(({ lease = '' }) => unsent.get(lease) ?? []))]),
    advice: repeatAdvice,
  })
  await sendAll([...unsent.values()], (keyless) => send([], keyless), describeLease)
  const sourceRevision = await source.checkUnchanged(
    imported,
    `so the store's copy is out of date. Block etcd's clients. ${repeatAdvice}`,
  )
  return { imported, leases: leases.length, sourceRevision, revision: await compact(sourceRevision) }
}

/**
 * Has the store check all keys and leases, and changes nothing. Returns the number of keys.
 *
 * @throws {CliError} etcd does not respond, rejects a request, or has changed; the store has keys already, or
 *   would reject a key or a lease
 * @throws {ServiceError} the store lacks room, or denies the import
 */
export async function checkImport(store: StoreClient, options: EtcdOptions, io: Io): Promise<number> {
  using etcd = new EtcdClient(options, io.signal)
  return (await checkSource(store, await Source.open(etcd, options), options, io)).keys
}

/** Returns the number of keys, and the leases to import. */
async function checkSource(store: StoreClient, source: Source, options: EtcdOptions, io: Io) {
  const { prefix, leaseOwner } = options
  const empty = { revision: source.revision, prefix, leaseOwner, keys: [], leases: [] }
  // Otherwise, a wrong owner would look like a fault of the first key.
  await store.checkImport(empty)
  await checkEmpty(store, options)
  // A session may have a lease and no key. With a prefix, nothing tells whether such a lease belongs to it.
  const keysByLease = new Map(prefix === '' ? source.leaseIds.map((id) => [id, 0]) : [])
  const size = await sendInParts(source.readKeys(), io, {
    contentOf: ({ content }) => content,
    async send(keys) {
      await store.checkImport({ ...empty, keys })
      for (const { lease } of keys) {
        if (lease !== undefined) keysByLease.set(lease, (keysByLease.get(lease) ?? 0) + 1)
      }
    },
    advice: null,
  })
  const leases = (await source.readLeases([...keysByLease.keys()])).map((lease) => ({
    ...lease,
    keys: keysByLease.get(lease.id) as number,
  }))
  await sendAll(leases, (leases) => store.checkImport({ ...empty, leases }), describeLease)
  await store.checkRoom({ ...size, leases: leases.length, replaces: prefix })
  await source.checkUnchanged(
    size.keys,
    "but all other checks have passed. The store is unchanged. Block etcd's clients, and repeat it",
  )
  return { keys: size.keys, leases }
}

/** etcdctl shows the ids of leases in hex. */
const describeLease = ({ id }: ImportedLease): string =>
  `The lease ${BigInt.asUintN(64, BigInt(id)).toString(16).padStart(16, '0')}`

async function retryWhileFull(untilMs: number, send: () => Promise<unknown>): Promise<unknown> {
  for (; ; await sleep(200)) {
    try {
      return await send()
    } catch (error) {
      const isFull = error instanceof ServiceError && ['full', 'memory-full'].includes(error.code)
      if (!isFull || performance.now() > untilMs) throw error
    }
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
    if (!(await etcd.call('Cluster/MemberList', {})).members.some(({ peerURLs }) => peerURLs)) {
      throw new CliError(1, `${options.url} is a node of Quorate. Give the address of etcd itself.`)
    }
    if (count === undefined) {
      throw new CliError(1, `etcd at ${options.url} has no keys to import. Check the URL and --etcd-prefix.`)
    }
    const { leases = [] } = await etcd.call('Lease/LeaseLeases', {})
    if (leases.length > 0 && options.leaseOwner === undefined) {
      throw new UsageError('etcd has leases. Use --lease-owner to name the identity that will renew them.')
    }
    return new Source(
      etcd,
      options,
      Number(header.revision),
      leases.map(({ ID }) => ID),
    )
  }

  async *readKeys(): AsyncGenerator<ImportedKey> {
    let request = { ...selectKeys(this.#options), revision: this.revision }
    let limit = page.firstKeys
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
    for (let start = 0; start < ids.length; start += lookupsMax) {
      leases.push(...(await Promise.all(ids.slice(start, start + lookupsMax).map(read))))
    }
    return leases
  }

  /**
   * Returns etcd's current revision. Keys outside of the prefix may have raised it.
   *
   * @param count number of keys at the start
   * @param consequence end of the error's message
   * @throws {CliError} a key was put or deleted since the start
   */
  async checkUnchanged(count: number, consequence: string): Promise<number> {
    const selected = selectKeys(this.#options)
    const now = await this.#etcd.call('KV/Range', { ...selected, count_only: true })
    const revision = Number(now.header.revision)
    if (revision === this.revision) return revision
    // This filter makes etcd read all values, so it is used only if necessary.
    const newer = { ...selected, revision, min_mod_revision: this.revision + 1, keys_only: true, limit: 1 }
    const { kvs: [changed] = [] } = await this.#etcd.call('KV/Range', newer)
    if (changed === undefined && Number(now.count ?? 0) === count) return revision
    const what = changed === undefined ? 'A key was deleted, or has expired,' : `'${changed.key}' was put`
    throw new CliError(1, `${what} in etcd during the import, ${consequence}.`)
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
