// Reads the keys and leases that `quorate kv import --from-etcd` copies. All keys come from a single etcd
// revision, so they are consistent with each other, and can be read more than once.

import type { ImportedKey, ImportedLease } from '@quorate/client'
import { CliError, UsageError } from '@quorate/server/internal/command-line'
import { encodeKey, keyBytes, showName, showValue, withPrefix } from '@quorate/store/internal'
import { exitCodes } from '../errors.ts'
import type { EtcdClient, EtcdKey } from './etcd-client.ts'
import type { EtcdOptions } from './etcd-options.ts'

// etcd can limit a page only by its number of keys, so we adapt that to the previous page's size in bytes.
const firstPageKeys = 32
const pageKeysMax = 2_000
const targetPageBytes = 4 * 1024 * 1024

const concurrentLookupsMax = 100

/** The TTL for a lease that no longer exists. Its keys are gone too, and `checkUnchanged` will fail. */
const vanishedLeaseTtlSeconds = 1

interface KeyRange {
  readonly key: Buffer
  readonly range_end: Buffer
}

export class EtcdSnapshot {
  readonly revision: number

  /** All of etcd's leases, regardless of the prefix. */
  readonly leaseIds: readonly string[]

  readonly #etcd: EtcdClient
  readonly #range: KeyRange

  private constructor(etcd: EtcdClient, range: KeyRange, revision: number, leaseIds: readonly string[]) {
    this.#etcd = etcd
    this.#range = range
    this.revision = revision
    this.leaseIds = leaseIds
  }

  /**
   * Opens a snapshot at etcd's current revision.
   *
   * @throws {CliError} if the URL belongs to a Quorate node, or etcd has no matching keys. In both cases,
   * `--replace` would do nothing but erase the store
   * @throws {UsageError} if etcd has leases, but `--lease-owner` is missing
   */
  static async open(etcd: EtcdClient, { url, prefix, leaseOwner }: EtcdOptions): Promise<EtcdSnapshot> {
    const range = toKeyRange(prefix)
    const { header, count } = await etcd.call('KV/Range', { ...range, count_only: true })

    // Quorate also speaks etcd's protocol, but its members have no peer URLs.
    const { members } = await etcd.call('Cluster/MemberList', {})
    if (!members.some(({ peerURLs }) => peerURLs)) {
      throw new CliError(exitCodes.failure, `${url} is a node of Quorate. Give the address of etcd itself.`)
    }

    // Protobuf omits a count of zero.
    if (count === undefined) {
      throw new CliError(
        exitCodes.failure,
        `etcd at ${url} has no keys to import. Check the URL and --etcd-prefix.`,
      )
    }

    const { leases = [] } = await etcd.call('Lease/LeaseLeases', {})
    if (leases.length > 0 && leaseOwner === undefined) {
      throw new UsageError('etcd has leases. Use --lease-owner to name the identity that will renew them.')
    }

    const leaseIds = leases.map(({ ID }) => ID)
    return new EtcdSnapshot(etcd, range, Number(header.revision), leaseIds)
  }

  async *readKeys(): AsyncGenerator<ImportedKey> {
    let fromKey = this.#range.key
    let limit = firstPageKeys

    for (;;) {
      const request = { ...this.#range, key: fromKey, revision: this.revision, limit }
      const { kvs: page = [], more } = await this.#etcd.call('KV/Range', request)
      yield* page.map(toImportedKey)
      if (!more) return

      fromKey = keyAfter(page.at(-1)?.key ?? fromKey)
      limit = adaptPageLimit(limit, page)
    }
  }

  async readLeases(ids: readonly string[]): Promise<ImportedLease[]> {
    const leases: ImportedLease[] = []

    for (let start = 0; start < ids.length; start += concurrentLookupsMax) {
      const lookups = ids.slice(start, start + concurrentLookupsMax).map((id) => this.#readLease(id))
      leases.push(...(await Promise.all(lookups)))
    }
    return leases
  }

  async #readLease(id: string): Promise<ImportedLease> {
    const { grantedTTL } = await this.#etcd.call('Lease/LeaseTimeToLive', { ID: id })
    return { id, ttlMs: 1_000 * Number(grantedTTL ?? vanishedLeaseTtlSeconds) }
  }

  /**
   * Checks that the snapshot is still up to date. Returns etcd's current revision, which writes outside the
   * prefix may have advanced.
   *
   * @param keyCount the number of keys in the snapshot
   * @param consequence the clause that completes the error message
   * @throws {CliError} if a key with the prefix was put or deleted after the snapshot
   */
  async checkUnchanged(keyCount: number, consequence: string): Promise<number> {
    const current = await this.#etcd.call('KV/Range', { ...this.#range, count_only: true })
    const currentRevision = Number(current.header.revision)
    if (currentRevision === this.revision) return currentRevision

    // Filtering by `min_mod_revision` makes etcd read all values, which is why the cheap check comes first.
    const { kvs } = await this.#etcd.call('KV/Range', {
      ...this.#range,
      revision: currentRevision,
      min_mod_revision: this.revision + 1,
      keys_only: true,
      limit: 1,
    })
    const modified = kvs?.[0]
    if (modified !== undefined) {
      throw new CliError(
        exitCodes.failure,
        `'${modified.key}' was put in etcd during the import, ${consequence}.`,
      )
    }

    if (Number(current.count ?? 0) !== keyCount) {
      throw new CliError(
        exitCodes.failure,
        `A key was deleted, or has expired, in etcd during the import, ${consequence}.`,
      )
    }
    return currentRevision
  }
}

function toKeyRange(prefix: string): KeyRange {
  const { from, below } = withPrefix(encodeKey(prefix))

  // For etcd, a zero byte is both the smallest key and the marker of a range without an upper bound.
  return { key: keyBytes(from || '\0'), range_end: keyBytes(below || '\0') }
}

/** Returns the smallest key that sorts after `key`. */
function keyAfter(key: Buffer): Buffer {
  return Buffer.concat([key, Buffer.of(0)])
}

/** Scales the number of keys per page toward `targetPageBytes`, but at most doubles it. */
function adaptPageLimit(limit: number, page: readonly EtcdKey[]): number {
  // Starting at 1 avoids a division by zero.
  let pageBytes = 1
  for (const { key, value } of page) pageBytes += key.length + (value?.length ?? 0)

  const fittingKeys = Math.ceil((limit * targetPageBytes) / pageBytes)
  return Math.min(2 * limit, pageKeysMax, fittingKeys)
}

function toImportedKey(entry: EtcdKey): ImportedKey {
  const { key, value = Buffer.alloc(0) } = entry

  return {
    content: { ...showName(encodeKey(key)), ...showValue(value) },
    createRevision: Number(entry.create_revision),
    modRevision: Number(entry.mod_revision),
    version: Number(entry.version),
    lease: entry.lease,
  }
}
