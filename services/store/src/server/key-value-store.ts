// A node's front end to the store, shared by our own operations and the etcd API. It checks access to keys,
// decides whether a request has to go through the log, and reads the results of transactions.

import { type Commands, QuorateError } from '@quorate/core'
import { type Identity, RequestError, type ServiceNode } from '@quorate/server'
import type { RouteHost } from '@quorate/server/http'
import { countAttached } from '../machine/changes.ts'
import { findLease, type GrantInput, type LeaseOutcome, listAttached } from '../machine/leases.ts'
import type { store } from '../machine/machine.ts'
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
import { readResult, type TransactionResult } from '../machine/transaction-results.ts'
import {
  countKeptBytes,
  evaluateReadOnly,
  type LeafStep,
  type Transaction,
  walkTransactions,
} from '../machine/transactions.ts'
import { KeyScope, toCaller } from './key-scope.ts'
import { findExpiry } from './pages.ts'
import { Watches } from './watches.ts'

/** A node that runs the store. */
export type StoreNode = ServiceNode<typeof store>

/** The context that the server passes to the store's hand-written routes. */
export type StoreHost = RouteHost<typeof store, KeyValueStore>

/** A call to an operation or an etcd method. The server has already checked the caller's role. */
export interface StoreCall {
  readonly identity: Identity
  readonly submit: Commands<typeof store>
}

export interface TransactOptions {
  /** Lets a read-only transaction use this node's local state, which may be out of date. */
  readonly stale?: boolean

  /** This node's size limit for the result, which applies in addition to the setting of the same name. */
  readonly responseBytesMax?: number
}

/** A lease as its owner sees it. */
export interface LeaseInfo {
  readonly ttlMs: number
  readonly remainingMs: number
  readonly keys: readonly Key[]
}

/**
 * A command is *large* if it may change or compare more keys than this, or copy more bytes of stored values.
 * A node submits only one large command at a time.
 */
const smallCommandLimits = { keys: 256, keptBytes: 64 * 1024 }

/**
 * The methods can throw a `RequestError` (`forbidden`), a `Rejection` with one of the machine's codes, and
 * any error of `node.submit` or `node.read`.
 */
export class KeyValueStore {
  readonly node: StoreNode
  readonly watches: Watches

  /** Resolves when the last queued large command has completed or failed. */
  #lastLargeCommand: Promise<unknown> = Promise.resolve()

  constructor(node: StoreNode) {
    this.node = node
    this.watches = new Watches(node)
  }

  /** Runs a transaction. If no branch has a put or deletion, it is served as a read and bypasses the log. */
  async transact(
    call: StoreCall,
    transaction: Transaction,
    { stale = false, responseBytesMax }: TransactOptions = {},
  ): Promise<TransactionResult> {
    const { node } = this
    const { isWrite, isLarge } = new TransactionChecker(node, call.identity).check(transaction)
    const input = { ...transaction, caller: toCaller(call.identity) }

    let result: TransactionResult | null
    if (isWrite) {
      const submit = () => call.submit.transact(input)
      const submitted = isLarge ? this.#enqueueLarge(submit) : submit()
      result = await node.after(submitted, (outcome) =>
        node.runPausable(readResult(node.state, transaction, outcome, responseBytesMax)),
      )
    } else {
      result = await node.readMaybeStale(stale, (state) => {
        const outcome = evaluateReadOnly(state, input)
        return node.runPausable(readResult(state, transaction, outcome, responseBytesMax))
      })
    }

    if (result === null) throw resultCompactedError(node.state)
    return result
  }

  /** A dry run of `transact`. Returns the current revision. */
  async checkTransaction(identity: Identity, transaction: Transaction): Promise<number> {
    new TransactionChecker(this.node, identity).check(transaction)

    const input = { ...transaction, caller: toCaller(identity) }
    return this.node.read((state) => evaluateReadOnly(state, input).base)
  }

  /** Deletes a range's first keys, up to the number that one request may change. A dry run only counts. */
  async deleteFirst(
    { identity, submit }: StoreCall,
    range: KeyRange,
    { dryRun }: { readonly dryRun?: boolean | undefined } = {},
  ): Promise<{ deleted: number; remaining: number }> {
    new KeyScope(identity).check(range)

    if (dryRun) return this.node.read(({ keys }) => ({ deleted: 0, remaining: keys.count(toBounds(range)) }))
    return this.#enqueueLarge(() => submit.deleteFirst({ range, caller: toCaller(identity) }))
  }

  grant({ identity, submit }: StoreCall, lease: Omit<GrantInput, 'caller'>): Promise<LeaseOutcome> {
    return submit.grant({ ...lease, caller: toCaller(identity) })
  }

  /** Renews a lease. As for sessions, it uses `node.submit` to avoid waiting behind client commands. */
  async keepAlive(identity: Identity, id: bigint): Promise<LeaseOutcome> {
    return this.node.submit.keepAlive({ id, caller: toCaller(identity) })
  }

  /** Deletes a lease and its keys, and returns the resulting revision. */
  revoke({ identity, submit }: StoreCall, id: bigint): Promise<number> {
    const isLarge = countAttached(this.node.state, id) > smallCommandLimits.keys
    const submitRevoke = () => submit.revoke({ id, caller: toCaller(identity) })
    return isLarge ? this.#enqueueLarge(submitRevoke) : submitRevoke()
  }

  /** Returns `null` if the lease does not exist in this state, or the identity may not use it. */
  describeLease(
    state: StoreState,
    identity: Identity,
    id: bigint,
    { withKeys }: { readonly withKeys: boolean },
  ): LeaseInfo | null {
    const lease = findLease(state, id, toCaller(identity))
    if (lease === undefined) return null

    const { replica } = this.node
    const expiresAtMs = findExpiry(replica, id) ?? 0
    const remainingMs = Math.max(0, expiresAtMs - replica.status.nowMs)

    const scope = new KeyScope(identity)
    const keys = withKeys ? [...listAttached(state, id)].filter((key) => scope.has(key)) : []
    return { ttlMs: lease.ttlMs, remainingMs, keys }
  }

  /**
   * Submits a large command once the previous one has completed. Such commands take few bytes, so thousands
   * of them could otherwise end up in one log entry and stall every replica.
   */
  #enqueueLarge<Result>(submit: () => Promise<Result>): Promise<Result> {
    const deadlineAtMs = performance.now() + this.node.deadlineMs
    const result = this.#lastLargeCommand.then(() => {
      if (performance.now() < deadlineAtMs) return submit()
      throw new QuorateError('Overloaded', 'Too many large commands wait at this node. Try again later', {
        outcome: 'unapplied',
      })
    })

    // A failure is reported to the caller, and must not affect the next command in the queue.
    this.#lastLargeCommand = result.catch(() => undefined)
    return result
  }
}

/**
 * Checks and classifies one transaction before it runs. It covers all branches, whether they will run or not,
 * so that a rejection reveals nothing about the stored keys.
 */
class TransactionChecker {
  readonly #node: StoreNode

  /** `null` if the identity may use all keys. */
  readonly #scope: KeyScope | null

  #isWrite = false

  /** Upper bound for the number of keys that the transaction compares or changes. */
  #touchedKeys = 0

  #keptBytes = 0

  constructor(node: StoreNode, identity: Identity) {
    this.#node = node
    this.#scope = identity.prefixes === null ? null : new KeyScope(identity)
  }

  check(transaction: Transaction): { isWrite: boolean; isLarge: boolean } {
    for (const { comparisons, success, failure } of walkTransactions(transaction)) {
      for (const { range } of comparisons) this.#checkAndCount(range)
      for (const step of [...success, ...failure]) {
        if (step.type !== 'transaction') this.#checkStep(step)
      }
    }

    const isLarge =
      this.#touchedKeys > smallCommandLimits.keys || this.#keptBytes > smallCommandLimits.keptBytes
    return { isWrite: this.#isWrite, isLarge }
  }

  #checkStep(step: LeafStep): void {
    // Ranges are read by this node alone, so they do not make a command large.
    if (step.type === 'range') {
      this.#scope?.check(step.range)
      return
    }

    this.#isWrite = true
    if (step.type === 'delete') {
      this.#checkAndCount(step.range)
      return
    }

    if (step.key.length > keyBytesMax) {
      reject('bad-request', `A key may have at most ${keyBytesMax} bytes (got ${step.key.length})`)
    }
    if (step.value === 'keep') this.#keptBytes += countKeptBytes(this.#node.state, step)
    this.#checkAndCount(oneKey(step.key))
  }

  #checkAndCount(range: KeyRange): void {
    this.#scope?.check(range)
    this.#touchedKeys += isOneKey(range) ? 1 : Number.POSITIVE_INFINITY
  }
}

/** @throws {RequestError} `body-too-large` if the value of a single put exceeds `requestBytesMax` */
export function checkValueSize({ state }: StoreNode, value: Uint8Array): void {
  if (value.length > state.settings.requestBytesMax) {
    throw new RequestError(413, 'body-too-large', describeValueLimit(state))
  }
}

export function describeValueLimit({ settings }: Pick<StoreState, 'settings'>): string {
  return `A value must have at most ${settings.requestBytesMax} bytes (store.requestBytesMax)`
}

function resultCompactedError(state: StoreState): RequestError {
  return new RequestError(
    504,
    'result-compacted',
    `The request was applied, but a compaction up to revision ${state.compacted} has dropped what its response needs. Read the keys again`,
  )
}
