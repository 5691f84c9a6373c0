// Random requests for the differential test, in the JSON form of etcd's gateway.

import type { Random } from '@quorate/testkit/internal/simulation'

// biome-ignore lint/suspicious/noExplicitAny: messages have many shapes.
export type Message = Record<string, any>

const base64 = (text: string): string => Buffer.from(text, 'latin1').toString('base64')

/**
 * etcd's sort is stable only for up to twelve keys. These and the keys of locks and elections are no more.
 */
const keys = ['a', 'a\0', 'a/x', 'a/y', 'b', '\xff', '\xff\xff']

const leases = ['7', '-5', '9223372036854775807']

/** The revisions of the store, as far as its answers have shown them. */
export interface Revisions {
  compacted: number
  present: number
}

/**
 * etcd 3.5.16 crashes if a transaction deletes all keys from one on, and then keeps the value or lease of one
 * of them.
 */
function spareEtcd(transaction: Message): Message {
  const text = JSON.stringify(transaction)
  if (!/"request_delete_range":\{[^}]*"range_end":"AA=="/.test(text)) return transaction
  return JSON.parse(text, (name, value) => (name.startsWith('ignore_') ? false : value))
}

export class Requests {
  readonly #random: Random
  readonly #revisions: Revisions

  constructor(random: Random, revisions: Revisions) {
    this.#random = random
    this.#revisions = revisions
  }

  /**
   * Returns a method and its request. The request never waits, and its answer does not depend on the time.
   */
  next(): [method: string, request: Message] {
    const kinds: [weight: number, make: () => [string, Message]][] = [
      [24, () => ['KV/Put', this.put()]],
      [24, () => ['KV/Range', this.#range()]],
      [1, () => ['KV/Txn', { success: [{ request_range: { key: this.#key(), revision: '-1' } }] }]],
      [6, () => ['KV/DeleteRange', this.#delete()]],
      [30, () => ['KV/Txn', spareEtcd(this.#transaction(0))]],
      [1, () => ['KV/Compact', { revision: `${this.#revision()}`, physical: true }]],
      [4, () => ['Lease/LeaseGrant', { ID: this.#lease(), TTL: this.#pick('3600', '86400', '9000000001') }]],
      [1, () => ['Lease/LeaseRevoke', { ID: this.#lease() }]],
      [2, () => ['Lease/LeaseKeepAlive', { ID: this.#lease() }]],
      [2, () => ['Lease/LeaseTimeToLive', { ID: this.#lease(), keys: this.#chance(0.7) }]],
      [1, () => ['Lease/LeaseLeases', {}]],
      [2, () => this.#lockOrElection()],
    ]
    let left = this.#random.below(kinds.reduce((sum, [weight]) => sum + weight, 0))
    for (const [weight, make] of kinds) {
      left -= weight
      if (left < 0) return make()
    }
    throw new RangeError('The weights are wrong')
  }

  put(): Message {
    const [keepsValue, keepsLease] = [this.#chance(0.05), this.#chance(0.05)]
    return {
      key: this.#key(),
      ...(this.#chance(keepsValue ? 0.1 : 0.9) && { value: this.#value() }),
      ...(this.#chance(keepsLease ? 0.1 : 0.2) && { lease: this.#lease() }),
      prev_kv: this.#chance(0.5),
      ignore_value: keepsValue,
      ignore_lease: keepsLease,
    }
  }

  /** A put that always changes a key. */
  plainPut(): Message {
    return { key: base64(this.#pick(...keys)), value: this.#value() }
  }

  /** The fields of a watch, without its revision. */
  watch(): Message {
    return {
      ...this.#keyRange(),
      prev_kv: this.#chance(0.5),
      filters: this.#pick([], [], [], ['NOPUT'], ['NODELETE']),
    }
  }

  #range(): Message {
    const bound = (name: string): Message => (this.#chance(0.08) ? { [name]: `${this.#revision()}` } : {})
    return {
      ...this.#keyRange(),
      ...(this.#chance(0.4) && { limit: `${this.#pick(-1, 1, 1, 2, 3, 5)}` }),
      ...(this.#chance(0.35) && { revision: `${this.#revision()}` }),
      ...(this.#chance(0.3) && { sort_order: this.#pick('ASCEND', 'DESCEND') }),
      ...(this.#chance(0.3) && { sort_target: this.#pick('VERSION', 'CREATE', 'MOD', 'VALUE') }),
      ...{ serializable: this.#chance(0.1), keys_only: this.#chance(0.1), count_only: this.#chance(0.1) },
      ...{ ...bound('min_mod_revision'), ...bound('max_mod_revision') },
      ...{ ...bound('min_create_revision'), ...bound('max_create_revision') },
    }
  }

  /** Avoids two known differences, which would hide others in the same transaction. */
  #innerRange(): Message {
    const { revision = '0', ...range } = this.#range()
    const order = range['sort_target'] && range['limit'] ? { sort_order: 'ASCEND' } : {}
    return { ...order, ...range, revision: `${Math.max(0, revision)}` }
  }

  #delete(): Message {
    return { ...(this.#chance(0.6) ? { key: this.#key() } : this.#keyRange()), prev_kv: this.#chance(0.5) }
  }

  #transaction(depth: number): Message {
    const operation = (): Message => {
      const kind = this.#random.below(depth < 2 ? 10 : 8)
      if (kind < 3) return { request_put: this.put() }
      if (kind < 7) return { request_range: this.#innerRange() }
      return kind < 8
        ? { request_delete_range: this.#delete() }
        : { request_txn: this.#transaction(depth + 1) }
    }
    const some = (make: () => Message, most: number): Message[] =>
      Array.from({ length: this.#chance(0.002) ? 129 : this.#random.below(most + 1) }, make)
    return {
      compare: some(() => this.#comparison(), 2),
      success: some(operation, 3),
      failure: some(operation, 2),
    }
  }

  #comparison(): Message {
    const revision = `${this.#pick(0, this.#revision())}`
    const targets = {
      VERSION: { version: `${this.#random.below(4)}` },
      CREATE: { create_revision: revision },
      MOD: { mod_revision: revision },
      VALUE: { value: this.#value() },
      LEASE: { lease: this.#pick('0', this.#lease()) },
    }
    const names = Object.keys(targets) as (keyof typeof targets)[]
    const target = this.#pick(...names)
    return {
      ...(this.#chance(0.8) ? { key: this.#key() } : this.#keyRange()),
      result: this.#pick('EQUAL', 'GREATER', 'LESS', 'NOT_EQUAL'),
      target,
      // Sometimes, the operand belongs to another target.
      ...targets[this.#chance(0.03) ? this.#pick(...names) : target],
    }
  }

  /** Only one lease asks for each name, so nobody waits. */
  #lockOrElection(): [string, Message] {
    const lease = this.#pick('7', '9223372036854775807')
    const [lock, election] = [`lock${lease}`, `vote${lease}`]
    const keyBelow = (name: string): string => base64(`${name}/${BigInt(lease).toString(16)}`)
    const leader = { name: base64(election), key: keyBelow(election), lease, rev: `${this.#revision()}` }
    return this.#pick<[string, Message]>(
      ['Lock/Lock', { name: base64(lock), lease }],
      ['Lock/Unlock', { key: keyBelow(lock) }],
      ['Election/Campaign', { name: base64(election), lease, value: this.#value() }],
      ['Election/Leader', { name: base64(election) }],
      ['Election/Proclaim', { leader, value: this.#value() }],
      ['Election/Resign', { leader }],
    )
  }

  #keyRange(): Message {
    const kind = this.#random.below(6)
    if (kind < 2) return { key: this.#key() }
    if (kind < 3) return { key: base64('a/'), range_end: base64('a0') }
    if (kind < 4) return { key: base64('\0'), range_end: base64('\0') }
    // If an empty end is sent, etcd takes it for no end at all. Our store takes it for a missing field, as
    // proto3 says.
    return { key: this.#key(), range_end: (kind < 5 ? '' : this.#key()) || base64('\0') }
  }

  #key(): string {
    return this.#chance(0.005) ? '' : base64(this.#pick(...keys))
  }

  #value(): string {
    return base64(this.#pick('', '1', '2', '10', '\0\xfe'))
  }

  #lease(): string {
    return this.#pick(...leases)
  }

  /** Mostly a revision that exists, and often one at an edge. */
  #revision(): number {
    const { compacted, present } = this.#revisions
    const recent = Math.max(compacted, present - this.#random.below(8))
    const any = compacted + this.#random.below(present - compacted + 1)
    return this.#pick(
      recent,
      recent,
      recent,
      any,
      any,
      present,
      compacted,
      this.#pick(-1, compacted - 1, present + 1),
    )
  }

  #pick<T>(...items: T[]): T {
    return items[this.#random.below(items.length)] as T
  }

  #chance(probability: number): boolean {
    return this.#random.below(1_000) < probability * 1_000
  }
}
