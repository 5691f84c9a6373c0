// Validates the requests of etcd's KV service, and converts them to the store's transactions. The checks run
// in the same order as in etcd, so that a request with several mistakes gets the same error from both.

import { RpcError } from '@quorate/server/internal'
import type { RangeQuery, RevisionBounds } from '../machine/reads.ts'
import type { Settings } from '../machine/settings.ts'
import { contains, type Key, type KeyRange } from '../machine/state.ts'
import type { Comparison, Transaction, TransactionStep } from '../machine/transactions.ts'
import { etcdError } from './errors.ts'
import {
  type Bytes,
  type Int64,
  type RangeFields,
  toBigInt,
  toBytes,
  toKey,
  toLeaseId,
  toNumber,
  toRange,
} from './messages.ts'

interface RangeRequest extends RangeFields {
  readonly limit: Int64
  readonly revision: Int64
  readonly sort_order: number
  readonly sort_target: number
  readonly serializable: boolean
  readonly keys_only: boolean
  readonly count_only: boolean
  readonly min_mod_revision: Int64
  readonly max_mod_revision: Int64
  readonly min_create_revision: Int64
  readonly max_create_revision: Int64
}

interface PutRequest {
  readonly key: Bytes
  readonly value: Bytes
  readonly lease: Int64
  readonly prev_kv: boolean
  readonly ignore_value: boolean
  readonly ignore_lease: boolean
}

interface DeleteRequest extends RangeFields {
  readonly prev_kv: boolean
}

interface Compare extends RangeFields {
  readonly result: number
  readonly target: number
  readonly value?: Bytes | null
  readonly version?: Int64 | null
  readonly create_revision?: Int64 | null
  readonly mod_revision?: Int64 | null
  readonly lease?: Int64 | null
}

export interface RequestOp {
  readonly request_range?: RangeRequest | null
  readonly request_put?: PutRequest | null
  readonly request_delete_range?: DeleteRequest | null
  readonly request_txn?: TxnRequest | null
}

export interface TxnRequest {
  readonly compare: readonly Compare[]
  readonly success: readonly RequestOp[]
  readonly failure: readonly RequestOp[]
}

// These arrays are indexed by the values of the corresponding enums in protocol.ts.
const sortOrders = ['none', 'ascending', 'descending'] as const
const sortTargets = ['key', 'version', 'createRevision', 'modRevision', 'value'] as const
const compareResults = ['=', '>', '<', '!='] as const
const compareTargets = ['version', 'createRevision', 'modRevision', 'value', 'lease'] as const

const zero: Int64 = { low: 0, high: 0 }

/** The comparisons and the two branches, each of which may have `operationsMax` entries. */
const listsPerTransaction = 3

/** The search for duplicate keys may take this many steps, times the square of `operationsMax`. */
const duplicateCheckFactor = 16

/** Returns the maximum number of comparisons and operations in a request, including nested transactions. */
export function totalOperationsMax({ operationsMax, keysPerRequestMax }: Settings): number {
  return Math.max(keysPerRequestMax, listsPerTransaction * operationsMax)
}

/** @throws {RpcError} if the request is invalid or exceeds a limit */
export function parseTxnRequest(request: TxnRequest, settings: Settings): Transaction {
  const total = { count: 0, max: totalOperationsMax(settings) }
  const transaction = parseTransaction(request, settings.operationsMax, total)

  if (total.count > 1) {
    const budget = { steps: duplicateCheckFactor * settings.operationsMax ** 2 }
    checkDuplicateKeys(request.success, budget)
    checkDuplicateKeys(request.failure, budget)
  }
  return transaction
}

/**
 * @param listLengthMax limits each list. A nested transaction gets what its parent's longest list leaves over
 * @param total accumulates the comparisons and operations of the whole request
 */
function parseTransaction(
  { compare, success, failure }: TxnRequest,
  listLengthMax: number,
  total: { count: number; readonly max: number },
): Transaction {
  const longestList = Math.max(compare.length, success.length, failure.length)
  total.count += compare.length + success.length + failure.length
  if (longestList > listLengthMax || total.count > total.max) throw etcdError('tooManyOperations')

  const parseStep = ({
    request_txn,
    request_range,
    request_delete_range,
    request_put,
  }: RequestOp): TransactionStep => {
    if (request_txn) {
      return { type: 'transaction', ...parseTransaction(request_txn, listLengthMax - longestList, total) }
    }
    if (request_range) return parseRange(request_range)
    if (request_delete_range) return parseDelete(request_delete_range)
    if (request_put) return parsePut(request_put)

    // This is the error that etcd returns for an empty operation.
    throw etcdError('keyNotFound')
  }

  return {
    comparisons: compare.map(parseComparison),
    success: success.map(parseStep),
    failure: failure.map(parseStep),
  }
}

function checkKeyProvided({ key }: { readonly key: Bytes }): void {
  if (key.length === 0) throw etcdError('emptyKey')
}

function parsePut(request: PutRequest): TransactionStep {
  checkKeyProvided(request)
  const lease = toLeaseId(request.lease)
  if (request.ignore_value && request.value.length > 0) throw etcdError('valueProvided')
  if (request.ignore_lease && lease !== null) throw etcdError('leaseProvided')

  return {
    type: 'put',
    key: toKey(request.key),
    value: request.ignore_value ? 'keep' : toBytes(request.value),
    lease: request.ignore_lease ? 'keep' : lease,
    withPrevious: request.prev_kv,
  }
}

function parseDelete(request: DeleteRequest): TransactionStep {
  checkKeyProvided(request)
  return { type: 'delete', range: toRange(request), withPrevious: request.prev_kv }
}

function parseRange(request: RangeRequest): TransactionStep {
  checkKeyProvided(request)
  return {
    type: 'range',
    range: toRange(request),
    revision: positiveOrUndefined(request.revision),
    limit: positiveOrUndefined(request.limit),
    sortBy: sortTargets[request.sort_target],
    isDescending: sortOrders[request.sort_order] === 'descending',
    filter: parseFilter(request),
    only: parseProjection(request),
  }
}

function positiveOrUndefined(field: Int64): number | undefined {
  const value = toNumber(field)
  return value > 0 ? value : undefined
}

function parseFilter(request: RangeRequest): RangeQuery['filter'] {
  const modRevision = parseBounds(request.min_mod_revision, request.max_mod_revision)
  const createRevision = parseBounds(request.min_create_revision, request.max_create_revision)

  if (isUnbounded(modRevision) && isUnbounded(createRevision)) return undefined
  return { modRevision, createRevision }
}

/** A maximum of 0 means that there is none. */
function parseBounds(min: Int64, max: Int64): RevisionBounds {
  return [toNumber(min), toNumber(max) || Number.POSITIVE_INFINITY]
}

const isUnbounded = ([min, max]: RevisionBounds): boolean => min === 0 && max === Number.POSITIVE_INFINITY

function parseProjection({ count_only, keys_only }: RangeRequest): RangeQuery['only'] {
  if (count_only) return 'count'
  return keys_only ? 'keys' : undefined
}

function parseComparison(compare: Compare): Comparison {
  checkKeyProvided(compare)
  const range = toRange(compare)
  const is = compareResults[compare.result]
  const field = compareTargets[compare.target]
  if (is === undefined || field === undefined) {
    throw new RpcError('invalidArgument', 'A comparison has an unknown result or target')
  }

  // A client may have set the operand of a different target. The missing operand then counts as 0 or empty.
  switch (field) {
    case 'version':
      return { range, is, field, than: toNumber(compare.version ?? zero) }
    case 'createRevision':
      return { range, is, field, than: toNumber(compare.create_revision ?? zero) }
    case 'modRevision':
      return { range, is, field, than: toNumber(compare.mod_revision ?? zero) }
    case 'value':
      return { range, is, field, than: toBytes(compare.value ?? []) }
    case 'lease':
      return { range, is, field, than: toBigInt(compare.lease ?? zero) }
  }
}

interface Writes {
  readonly puts: Set<Key>
  readonly deletions: KeyRange[]
}

/**
 * Rejects a branch that may put a key twice, or both put and delete it, and returns everything it may write.
 *
 * etcd's check overlooks two cases, and so does ours, because clients may depend on that: a deletion without
 * an upper bound, and a deletion in a later nested transaction than the put.
 *
 * @param budget limits the work, which grows with the number of puts times the number of deletions. Only
 * nested transactions can exhaust it
 * @throws {RpcError} `duplicateKey`, `tooManyOperations`
 */
function checkDuplicateKeys(branch: readonly RequestOp[], budget: { steps: number }): Writes {
  const puts = new Set<Key>()
  const deletions = branch
    .flatMap(({ request_delete_range: deletion }) => (deletion ? [toRange(deletion)] : []))
    .filter(({ below }) => below !== undefined)

  const checkAndAddPut = (key: Key): void => {
    budget.steps -= 1 + deletions.length
    if (budget.steps < 0) throw etcdError('tooManyOperations')

    if (puts.has(key) || deletions.some((range) => contains(range, key))) throw etcdError('duplicateKey')
    puts.add(key)
  }

  for (const { request_txn: nested } of branch) {
    if (!nested) continue
    const success = checkDuplicateKeys(nested.success, budget)
    const failure = checkDuplicateKeys(nested.failure, budget)

    // Only one of the two branches will run, so both may put the same key.
    for (const key of new Set([...success.puts, ...failure.puts])) checkAndAddPut(key)
    deletions.push(...success.deletions, ...failure.deletions)
  }

  for (const { request_put: put } of branch) {
    if (put) checkAndAddPut(toKey(put.key))
  }
  return { puts, deletions }
}
