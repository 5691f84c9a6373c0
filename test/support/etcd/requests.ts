// Generates random requests, in the JSON form of etcd's gateway, for the test that compares our store with
// etcd. Keys, values and leases come from small pools, so that requests often affect each other.

import type { Random } from '@quorate/testkit/internal/simulation'

// biome-ignore lint/suspicious/noExplicitAny: messages have many shapes.
export type Message = Record<string, any>

const base64 = (text: string): string => Buffer.from(text, 'latin1').toString('base64')

/**
 * etcd's sort is stable only for up to twelve keys. Together with the lock and election keys, these stay
 * within that limit.
 */
const keys = ['a', 'a\0', 'a/x', 'a/y', 'b', '\xff', '\xff\xff']

const int64Max = '9223372036854775807'
const leases = ['7', '-5', int64Max]

const transactionDepthMax = 2

/** One more than etcd allows in each list of a transaction. */
const tooManyOperations = 129

type MethodCall = [method: string, request: Message]

/** The store's compacted and current revisions, as last seen in its responses. */
export interface Revisions {
  compacted: number
  present: number
}

/**
 * etcd 3.5.16 crashes if a transaction deletes an open-ended range and then puts one of the deleted keys with
 * `ignore_value` or `ignore_lease`. This clears both flags in any transaction with such a delete.
 */
function avoidEtcdCrash(transaction: Message): Message {
  const json = JSON.stringify(transaction)
  const deletesOpenRange = /"request_delete_range":\{[^}]*"range_end":"AA=="/.test(json)
  if (!deletesOpenRange) return transaction

  return JSON.parse(json, (name, value) => (name.startsWith('ignore_') ? false : value))
}

export class Requests {
  readonly #random: Random
  readonly #revisions: Revisions

  constructor(random: Random, revisions: Revisions) {
    this.#random = random
    this.#revisions = revisions
  }

  /** Returns a method and request. The request never blocks, and its response does not depend on timing. */
  next(): MethodCall {
    return this.#pickWeighted<MethodCall>([
      [24, () => ['KV/Put', this.put()]],
      [24, () => ['KV/Range', this.#range()]],
      [1, () => ['KV/Txn', { success: [{ request_range: { key: this.#key(), revision: '-1' } }] }]],
      [6, () => ['KV/DeleteRange', this.#delete()]],
      [30, () => ['KV/Txn', avoidEtcdCrash(this.#transaction(0))]],
      [1, () => ['KV/Compact', { revision: `${this.#revision()}`, physical: true }]],
      [4, () => ['Lease/LeaseGrant', { ID: this.#lease(), TTL: this.#pick('3600', '86400', '9000000001') }]],
      [1, () => ['Lease/LeaseRevoke', { ID: this.#lease() }]],
      [2, () => ['Lease/LeaseKeepAlive', { ID: this.#lease() }]],
      [2, () => ['Lease/LeaseTimeToLive', { ID: this.#lease(), keys: this.#chance(0.7) }]],
      [1, () => ['Lease/LeaseLeases', {}]],
      [2, () => this.#lockOrElection()],
    ])
  }

  put(): Message {
    const keepsValue = this.#chance(0.05)
    const keepsLease = this.#chance(0.05)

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
    const range = this.#keyRange()

    if (this.#chance(0.4)) range['limit'] = `${this.#pick(-1, 1, 1, 2, 3, 5)}`
    if (this.#chance(0.35)) range['revision'] = `${this.#revision()}`
    if (this.#chance(0.3)) range['sort_order'] = this.#pick('ASCEND', 'DESCEND')
    if (this.#chance(0.3)) range['sort_target'] = this.#pick('VERSION', 'CREATE', 'MOD', 'VALUE')

    for (const flag of ['serializable', 'keys_only', 'count_only']) {
      range[flag] = this.#chance(0.1)
    }
    for (const bound of ['min_mod', 'max_mod', 'min_create', 'max_create']) {
      if (this.#chance(0.08)) range[`${bound}_revision`] = `${this.#revision()}`
    }
    return range
  }

  /**
   * Avoids two known differences from etcd, which would hide others in the same transaction: a negative
   * revision, and a limit with a sort target but no sort order.
   */
  #rangeInTransaction(): Message {
    const { revision = '0', ...range } = this.#range()
    const defaults = range['sort_target'] && range['limit'] ? { sort_order: 'ASCEND' } : {}
    return { ...defaults, ...range, revision: `${Math.max(0, revision)}` }
  }

  #delete(): Message {
    const range = this.#chance(0.6) ? { key: this.#key() } : this.#keyRange()
    return { ...range, prev_kv: this.#chance(0.5) }
  }

  #transaction(depth: number): Message {
    return {
      compare: this.#list(2, () => this.#comparison()),
      success: this.#list(3, () => this.#operation(depth)),
      failure: this.#list(2, () => this.#operation(depth)),
    }
  }

  /** Returns up to `lengthMax` items or, on rare occasions, more than a transaction may have. */
  #list(lengthMax: number, generate: () => Message): Message[] {
    const length = this.#chance(0.002) ? tooManyOperations : this.#random.below(lengthMax + 1)
    return Array.from({ length }, generate)
  }

  #operation(depth: number): Message {
    const nestingWeight = depth < transactionDepthMax ? 2 : 0
    return this.#pickWeighted<Message>([
      [3, () => ({ request_put: this.put() })],
      [4, () => ({ request_range: this.#rangeInTransaction() })],
      [1, () => ({ request_delete_range: this.#delete() })],
      [nestingWeight, () => ({ request_txn: this.#transaction(depth + 1) })],
    ])
  }

  #comparison(): Message {
    const revision = `${this.#pick(0, this.#revision())}`
    const operands = {
      VERSION: { version: `${this.#random.below(4)}` },
      CREATE: { create_revision: revision },
      MOD: { mod_revision: revision },
      VALUE: { value: this.#value() },
      LEASE: { lease: this.#pick('0', this.#lease()) },
    }

    const targets = Object.keys(operands) as (keyof typeof operands)[]
    const target = this.#pick(...targets)
    const range = this.#chance(0.8) ? { key: this.#key() } : this.#keyRange()
    const result = this.#pick('EQUAL', 'GREATER', 'LESS', 'NOT_EQUAL')

    // Occasionally send an operand that belongs to another target.
    const operandTarget = this.#chance(0.03) ? this.#pick(...targets) : target
    return { ...range, result, target, ...operands[operandTarget] }
  }

  /** Each lease has its own lock and election, so that no request blocks. */
  #lockOrElection(): MethodCall {
    const lease = this.#pick('7', int64Max)
    const lock = `lock${lease}`
    const election = `vote${lease}`
    const keyBelow = (name: string): string => base64(`${name}/${BigInt(lease).toString(16)}`)
    const leader = { name: base64(election), key: keyBelow(election), lease, rev: `${this.#revision()}` }

    return this.#pick<MethodCall>(
      ['Lock/Lock', { name: base64(lock), lease }],
      ['Lock/Unlock', { key: keyBelow(lock) }],
      ['Election/Campaign', { name: base64(election), lease, value: this.#value() }],
      ['Election/Leader', { name: base64(election) }],
      ['Election/Proclaim', { leader, value: this.#value() }],
      ['Election/Resign', { leader }],
    )
  }

  #keyRange(): Message {
    const openEnd = base64('\0')
    return this.#pickWeighted<Message>([
      [2, () => ({ key: this.#key() })],
      [1, () => ({ key: base64('a/'), range_end: base64('a0') })],
      [1, () => ({ key: base64('\0'), range_end: openEnd })],
      [1, () => ({ key: this.#key(), range_end: openEnd })],
      // Never send an empty end. etcd reads it as open, but our store follows proto3 and treats it as absent.
      [1, () => ({ key: this.#key(), range_end: this.#key() || openEnd })],
    ])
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

  /** Usually returns a revision that exists, with a bias toward both ends of the history. */
  #revision(): number {
    const { compacted, present } = this.#revisions
    const recent = Math.max(compacted, present - this.#random.below(8))
    const uniform = compacted + this.#random.below(present - compacted + 1)
    const outOfRange = this.#pick(-1, compacted - 1, present + 1)

    return this.#pick(recent, recent, recent, uniform, uniform, present, compacted, outOfRange)
  }

  /** Calls one of the generators, chosen with a probability proportional to its weight. */
  #pickWeighted<T>(choices: readonly [weight: number, generate: () => T][]): T {
    const totalWeight = choices.reduce((sum, [weight]) => sum + weight, 0)

    let remaining = this.#random.below(totalWeight)
    for (const [weight, generate] of choices) {
      remaining -= weight
      if (remaining < 0) return generate()
    }
    throw new RangeError('The weights are wrong')
  }

  #pick<T>(...items: T[]): T {
    return items[this.#random.below(items.length)] as T
  }

  #chance(probability: number): boolean {
    return this.#random.below(1_000) < probability * 1_000
  }
}
