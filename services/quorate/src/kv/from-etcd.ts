// Reads the keys of an etcd, page by page.

import type { KeyContent } from '@quorate/client'
import { encodeKey, keyBytes, showName, showValue, withPrefix } from '@quorate/store'
import { EtcdClient, type RangeResponse } from './etcd-client.ts'
import type { EtcdOptions } from './etcd-options.ts'

/** etcd limits only the number of keys in a page. So that number follows the size of the previous page. */
const page = { firstKeys: 32, keysMax: 2_000, length: 4 * 1024 * 1024 }

/**
 * Yields the keys without a lease.
 *
 * @param leftOut called at the end, with the number of keys that have a lease
 * @throws {ProgramError} etcd does not answer, or refuses
 */
export async function* readEtcd(
  options: EtcdOptions,
  signal: AbortSignal,
  leftOut: (count: number) => void,
): AsyncGenerator<KeyContent> {
  using etcd = new EtcdClient(options, signal)
  const range = withPrefix(encodeKey(options.prefix))
  // For etcd, a zero byte is the first key, and also stands for a range without an end.
  const toBytes = (key: string | undefined): Buffer => keyBytes(key || '\0')
  let [from, limit, leased] = [range.from, page.firstKeys, 0]
  let revision: string | undefined
  for (let hasMore = true; hasMore; ) {
    const request = { key: toBytes(from), range_end: toBytes(range.below), limit, revision }
    const { header, kvs = [], more = false }: RangeResponse = await etcd.range(request)
    revision ??= header.revision
    let length = 1
    for (const { key, value = Buffer.alloc(0), lease = '0' } of kvs) {
      const name = encodeKey(key)
      from = `${name}\0`
      length += key.length + value.length
      if (lease === '0') yield { ...showName(name), ...showValue(value) }
      else leased += 1
    }
    limit = Math.min(2 * limit, page.keysMax, Math.ceil((limit * page.length) / length))
    hasMore = more
  }
  leftOut(leased)
}
