// The store as all interfaces of a node use it. It checks the names of keys, decides what needs the log, and
// reads the responses.

import { type Commands, QuorateError } from '@quorate/core'
import { type Identity, RequestError, type ServiceNode } from '@quorate/server'
import type { RouteHost } from '@quorate/server/http'
import { countAttached } from '../machine/changes.ts'
import { findLease, type GrantInput, type LeaseOutcome, listAttached } from '../machine/leases.ts'
import type { store } from '../machine/machine.ts'
import type { Pausable } from '../machine/reads.ts'
import { keyBytesMax } from '../machine/settings.ts'
import {
  isOneKey,
  type Key,
  type KeyRange,
  oneKey,
  reject,
  type StoreState,
  toBounds,
} from '../machine/state.ts'
import {
  countKeptBytes,
  inspect,
  nested,
  readResult,
  type Transaction,
  type TransactionResult,
} from '../machine/transactions.ts'
import { callerOf, KeyScope } from './key-scope.ts'
import { findExpiry } from './pages.ts'
import { Watches } from './watches.ts'

/** A node as the store sees it. */
export type StoreNode = ServiceNode<typeof store>

/** The store on a node, as its hand-written routes see it. */
export type StoreHost = RouteHost<typeof store, KeyValueStore>

/** The call of an operation, or of one of etcd's methods. The server has checked its role. */
export interface StoreCall {
  readonly identity: Identity
  readonly submit: Commands<typeof store>
}

export interface TransactOptions {
  /** True: a transaction without changes reads this node's own state, which may be out of date. */
  readonly stale?: boolean
  /** This node's limit for the result, if it is lower than the setting with this name. */
  readonly responseBytesMax?: number
}

/** A lease as its owner sees it. */
export interface LeaseInfo {
  readonly ttlMs: number
  readonly remainingMs: number
  readonly keys: readonly Key[]
}

/**
 * A command is large if it may change or compare more keys than this, or copy more bytes of stored values.
 */
const fewKeys = 256
const fewBytes = 64 * 1024

/**
 * All methods can throw a `RequestError` (`forbidden`), a `Rejection` with one of the machine's codes, and
 * the errors of `node.submit` and `node.read`.
 */
export class KeyValueStore {
  readonly node: StoreNode
  readonly watches: Watches
  /** Settles when this node's last large command has ended. */
  #large: Promise<unknown> = Promise.resolve()

  constructor(node: StoreNode) {
    this.node = node
    this.watches = new Watches(node)
  }

  /**
   * Runs a transaction. One without puts and deletions in any branch is a read, and does not enter the log.
   */
  async transact(
    call: StoreCall,
    transaction: Transaction,
    { stale = false, responseBytesMax }: TransactOptions = {},
  ): Promise<TransactionResult> {
    const { identity } = call
    const { isChange, isLarge } = check(identity, transaction, this.node)
    const input = { ...transaction, caller: callerOf(identity) }
    const { node } = this
    if (!isChange) {
      const read = (state: StoreState) =>
        this.finish(readResult(state, transaction, inspect(state, input), responseBytesMax))
      return (await node.readMaybeStale(stale, read)) ?? rejectLate(node.state)
    }
    const submitted = this.#submit(isLarge, () => call.submit.transact(input))
    const result = await node.after(submitted, (outcome) =>
      this.finish(readResult(node.state, transaction, outcome, responseBytesMax)),
    )
    return result ?? rejectLate(node.state)
  }

  /** Makes the checks of `transact`, and changes nothing. Returns the current revision. */
  async checkTransaction(identity: Identity, transaction: Transaction): Promise<number> {
    check(identity, transaction, this.node)
    return this.node.read((state) => inspect(state, { ...transaction, caller: callerOf(identity) }).base)
  }

  /** Deletes the first keys of a range, as many as one request may change. A dry run deletes none. */
  async deleteFirst(
    { identity, submit }: StoreCall,
    range: KeyRange,
    isDryRun = false,
  ): Promise<{ deleted: number; remaining: number }> {
    new KeyScope(identity).check(range)
    if (isDryRun) {
      return this.node.read(({ keys }) => ({ deleted: 0, remaining: keys.count(toBounds(range)) }))
    }
    return this.#submit(true, () => submit.deleteFirst({ range, caller: callerOf(identity) }))
  }

  grant({ identity, submit }: StoreCall, lease: Omit<GrantInput, 'caller'>): Promise<LeaseOutcome> {
    return submit.grant({ ...lease, caller: callerOf(identity) })
  }

  /** Like the renewal of a session, this does not wait behind the commands of clients. */
  async keepAlive(identity: Identity, id: bigint): Promise<LeaseOutcome> {
    return this.node.submit.keepAlive({ id, caller: callerOf(identity) })
  }

  /** Ends a lease, and deletes its keys. Returns the revision after that. */
  revoke({ identity, submit }: StoreCall, id: bigint): Promise<number> {
    const isLarge = countAttached(this.node.state, id) > fewKeys
    return this.#submit(isLarge, () => submit.revoke({ id, caller: callerOf(identity) }))
  }

  /** Returns `null` if the lease does not exist in this state, or belongs to another identity. */
  describeLease(state: StoreState, identity: Identity, id: bigint, withKeys: boolean): LeaseInfo | null {
    const lease = findLease(state, id, callerOf(identity))
    if (lease === undefined) return null
    const scope = new KeyScope(identity)
    return {
      ttlMs: lease.ttlMs,
      remainingMs: Math.max(0, (findExpiry(this.node.replica, id) ?? 0) - this.node.replica.status.nowMs),
      keys: withKeys ? [...listAttached(state, id)].filter((key) => scope.has(key)) : [],
    }
  }

  /** Does work to its end, and lets the node serve others at its pauses. */
  finish<Result>(work: Pausable<Result>): Result | Promise<Result> {
    const first = work.next()
    return first.done ? first.value : this.#finishInTurns(work)
  }

  async #finishInTurns<Result>(work: Pausable<Result>): Promise<Result> {
    let result!: Result
    function* pauses(): Iterable<undefined> {
      result = yield* work
    }
    for await (const _ of this.node.yielding(pauses()));
    return result
  }

  /**
   * A node submits its large commands one after the other. They are short, so thousands would fit into one
   * log entry, and every replica would stall for all of them.
   */
  #submit<Result>(isLarge: boolean, submit: () => Promise<Result>): Promise<Result> {
    if (!isLarge) return submit()
    const endMs = performance.now() + this.node.deadlineMs
    const result = this.#large.then(() => {
      if (performance.now() < endMs) return submit()
      throw new QuorateError('Overloaded', 'Too many large commands wait at this node. Try again later', {
        outcome: 'unapplied',
      })
    })
    // The caller receives the error.
    this.#large = result.catch(() => undefined)
    return result
  }
}

/** Checks the value of a single key. @throws {RequestError} `body-too-large` */
export function checkValue({ state }: StoreNode, value: Uint8Array): void {
  const { requestBytesMax } = state.settings
  if (value.length > requestBytesMax) {
    throw new RequestError(413, 'body-too-large', `The body must have at most ${requestBytesMax} bytes`)
  }
}

/** Checks the names in all branches, so that a rejection tells nothing about the keys. */
function check(
  identity: Identity,
  transaction: Transaction,
  node: StoreNode,
): { isChange: boolean; isLarge: boolean } {
  const scope = identity.prefixes === null ? null : new KeyScope(identity)
  let isChange = false
  let isLarge = false
  let keys = 0
  let keptBytes = 0
  for (const { comparisons, success, failure } of nested(transaction)) {
    for (const each of [...comparisons, ...success, ...failure]) {
      const type = 'type' in each ? each.type : 'comparison'
      if ('success' in each) continue
      if ('key' in each && each.key.length > keyBytesMax) {
        reject('bad-request', `A key may have at most ${keyBytesMax} bytes (got ${each.key.length})`)
      }
      if ('key' in each && each.value === 'keep') keptBytes += countKeptBytes(node.state, each)
      const range = 'key' in each ? oneKey(each.key) : each.range
      scope?.check(range)
      isChange ||= type === 'put' || type === 'delete'
      isLarge ||= type !== 'range' && (!isOneKey(range) || ++keys > fewKeys)
    }
  }
  return { isChange, isLarge: isLarge || keptBytes > fewBytes }
}

function rejectLate(state: StoreState): never {
  throw new RequestError(
    504,
    'result-compacted',
    `The request was applied, but a compaction up to revision ${state.compacted} has dropped what its response needs. Read the keys again`,
  )
}
