// The service KV. Each request becomes a transaction of the store.

import type { Role } from '@quorate/server'
import { RpcError } from '@quorate/server/internal'
import type { RangeQuery } from '../machine/reads.ts'
import type { Settings } from '../machine/settings.ts'
import { contains, type Key, type KeyRange } from '../machine/state.ts'
import type {
  Comparison,
  OperationResult,
  Transaction,
  TransactionResult,
  TransactionStep,
} from '../machine/transactions.ts'
import { etcdError } from './errors.ts'
import {
  type Bytes,
  type Etcd,
  type EtcdCall,
  type Int64,
  type Methods,
  type RangeFields,
  showKeyValue,
  toBigInt,
  toBytes,
  toKey,
  toLease,
  toNumber,
  toRange,
} from './messages.ts'

type Bound = `${'min' | 'max'}_${'mod' | 'create'}_revision`

type RangeRequest = RangeFields &
  Readonly<Record<'limit' | 'revision' | Bound, Int64>> &
  Readonly<Record<'sort_order' | 'sort_target', number>> &
  Readonly<Record<'serializable' | 'keys_only' | 'count_only', boolean>>

interface PutRequest extends Readonly<Record<'prev_kv' | 'ignore_value' | 'ignore_lease', boolean>> {
  readonly key: Bytes
  readonly value: Bytes
  readonly lease: Int64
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

interface RequestOp {
  readonly request_range?: RangeRequest | null
  readonly request_put?: PutRequest | null
  readonly request_delete_range?: DeleteRequest | null
  readonly request_txn?: TxnRequest | null
}

interface TxnRequest {
  readonly compare: readonly Compare[]
  readonly success: readonly RequestOp[]
  readonly failure: readonly RequestOp[]
}

interface CompactionRequest {
  readonly revision: Int64
}

const readCompaction = ({ revision }: CompactionRequest) => ({ revision: toNumber(revision) })

export function kvMethods(etcd: Etcd): Methods {
  const { store, responseBytesMax } = etcd
  const transact = (request: TxnRequest, call: EtcdCall, show: (result: TransactionResult) => object) => {
    const transaction = readRequest(request, store.node.state.settings)
    const operations = [...request.success, ...request.failure]
    const stale =
      operations.length > 0 && operations.every(({ request_range }) => request_range?.serializable)
    const run = (): Promise<object> =>
      store.transact(call, transaction, { stale, responseBytesMax }).then(show)
    // The node may repeat a read, if its client cannot take the response yet.
    return isReadOnly(request) ? run : run()
  }
  const single = (field: keyof RequestOp, role: Role) => ({
    role,
    respond(request: unknown, call: EtcdCall) {
      const operation: RequestOp = { [field]: request }
      return transact({ compare: [], success: [operation], failure: [] }, call, ({ results }) =>
        showResult(etcd, operation, results[0] as OperationResult, false),
      )
    },
  })
  return {
    Range: single('request_range', 'reader'),
    Put: single('request_put', 'client'),
    DeleteRange: single('request_delete_range', 'client'),
    Txn: {
      role: 'reader',
      roleOf: (request: TxnRequest) => (isReadOnly(request) ? 'reader' : 'client'),
      respond: (request: TxnRequest, call) =>
        transact(request, call, (result) => ({
          ...showBranch(etcd, request, result),
          header: etcd.header(result.revision),
        })),
    },
    Compact: {
      role: 'operator',
      audit: readCompaction,
      // The store frees the memory a second later, even if the request asks to wait for that.
      respond: async (request: CompactionRequest, { submit }) => ({
        header: etcd.header(await submit.compact(readCompaction(request))),
      }),
    },
  }
}

const isReadOnly = ({ success, failure }: TxnRequest): boolean =>
  [...success, ...failure].every(({ request_range, request_txn }) =>
    request_txn ? isReadOnly(request_txn) : request_range,
  )

/** Returns how many comparisons and operations a transaction may have, with those of its nested ones. */
export const countOperationsMax = ({ operationsMax, keysPerRequestMax }: Settings): number =>
  Math.max(keysPerRequestMax, 3 * operationsMax)

/** @throws {RpcError} the request is not valid, in the order in which etcd checks it */
function readRequest(request: TxnRequest, settings: Settings): Transaction {
  let total = 0
  const readTransaction = ({ compare, success, failure }: TxnRequest, most: number): Transaction => {
    const count = Math.max(compare.length, success.length, failure.length)
    total += compare.length + success.length + failure.length
    if (count > most || total > countOperationsMax(settings)) throw etcdError('tooManyOperations')
    const readOperation = (each: RequestOp): TransactionStep =>
      each.request_txn
        ? { type: 'transaction', ...readTransaction(each.request_txn, most - count) }
        : readStep(each)
    return {
      comparisons: compare.map(readComparison),
      success: success.map(readOperation),
      failure: failure.map(readOperation),
    }
  }
  const transaction = readTransaction(request, settings.operationsMax)
  const budget = { steps: 16 * settings.operationsMax ** 2 }
  for (const branch of [request.success, request.failure]) if (total > 1) listWrites(branch, budget)
  return transaction
}

function checkKey<Fields extends { readonly key: Bytes }>(fields: Fields): Fields {
  if (fields.key.length === 0) throw etcdError('emptyKey')
  return fields
}

function readStep({
  request_range: range,
  request_put: put,
  request_delete_range: removal,
}: RequestOp): TransactionStep {
  if (range) return { type: 'range', ...readQuery(checkKey(range)) }
  if (removal) return { type: 'delete', range: toRange(checkKey(removal)), withPrevious: removal.prev_kv }
  if (!put) throw etcdError('keyNotFound')
  const key = toKey(checkKey(put).key)
  const lease = toLease(put.lease)
  if (put.ignore_value && put.value.length > 0) throw etcdError('valueProvided')
  if (put.ignore_lease && lease !== null) throw etcdError('leaseProvided')
  return {
    type: 'put',
    key,
    value: put.ignore_value ? 'keep' : toBytes(put.value),
    lease: put.ignore_lease ? 'keep' : lease,
    withPrevious: put.prev_kv,
  }
}

const sortTargets = ['key', 'version', 'createRevision', 'modRevision', 'value'] as const
const descending = 2

function readQuery(request: RangeRequest): RangeQuery {
  const positive = (value: Int64): number | undefined => (toNumber(value) > 0 ? toNumber(value) : undefined)
  const bounds = (name: 'mod' | 'create'): [number, number] => [
    toNumber(request[`min_${name}_revision`]),
    toNumber(request[`max_${name}_revision`]) || Number.POSITIVE_INFINITY,
  ]
  const filter = { modRevision: bounds('mod'), createRevision: bounds('create') }
  const hasFilter = Object.values(filter).some(([min, max]) => min !== 0 || max !== Number.POSITIVE_INFINITY)
  return {
    range: toRange(request),
    revision: positive(request.revision),
    limit: positive(request.limit),
    sortBy: sortTargets[request.sort_target],
    isDescending: request.sort_order === descending,
    filter: hasFilter ? filter : undefined,
    only: request.count_only ? 'count' : request.keys_only ? 'keys' : undefined,
  }
}

const zero: Int64 = { low: 0, high: 0 }

/** An operand that belongs to another target counts as 0, or as empty. */
function readComparison(compare: Compare): Comparison {
  const range = toRange(checkKey(compare))
  const is = (['=', '>', '<', '!='] as const)[compare.result]
  const number = (field: 'version' | 'createRevision' | 'modRevision', operand: Int64 | null | undefined) =>
    ({ field, than: toNumber(operand ?? zero) }) as const
  const target = [
    number('version', compare.version),
    number('createRevision', compare.create_revision),
    number('modRevision', compare.mod_revision),
    { field: 'value', than: toBytes(compare.value ?? []) } as const,
    { field: 'lease', than: toBigInt(compare.lease ?? zero) } as const,
  ][compare.target]
  if (is === undefined || target === undefined) {
    throw new RpcError('invalidArgument', 'A comparison has an unknown result or target')
  }
  return { range, is, ...target }
}

interface Writes {
  readonly puts: Set<Key>
  readonly deletes: KeyRange[]
}

/**
 * Returns what a branch may write. etcd rejects a branch that may put a key twice, or put and delete it. It
 * overlooks two cases, and clients may depend on that: a deletion without an end, and one in a later nested
 * transaction than the put.
 *
 * @param budget limits the work, which grows with the puts times the deletions. Only nested transactions can
 * use it up
 * @throws {RpcError} `duplicateKey`, `tooManyOperations`
 */
function listWrites(branch: readonly RequestOp[], budget: { steps: number }): Writes {
  const puts = new Set<Key>()
  const deletes = branch
    .flatMap(({ request_delete_range: removal }) => (removal ? [toRange(removal)] : []))
    .filter(({ below }) => below !== undefined)
  const add = (key: Key): void => {
    budget.steps -= 1 + deletes.length
    if (budget.steps < 0) throw etcdError('tooManyOperations')
    if (puts.has(key) || deletes.some((range) => contains(range, key))) throw etcdError('duplicateKey')
    puts.add(key)
  }
  for (const { request_txn: inner } of branch) {
    if (!inner) continue
    const success = listWrites(inner.success, budget)
    const failure = listWrites(inner.failure, budget)
    for (const key of new Set([...success.puts, ...failure.puts])) add(key)
    deletes.push(...success.deletes, ...failure.deletes)
  }
  for (const { request_put: put } of branch) if (put) add(toKey(put.key))
  return { puts, deletes }
}

const responseFields = {
  range: 'response_range',
  put: 'response_put',
  delete: 'response_delete_range',
  transaction: 'response_txn',
}

function showBranch(etcd: Etcd, request: TxnRequest, { succeeded, results }: TransactionResult): object {
  const branch = succeeded ? request.success : request.failure
  const responses = results.map((result, place) => ({
    [responseFields[result.type]]: showResult(etcd, branch[place] as RequestOp, result, true),
  }))
  return { succeeded, responses }
}

/**
 * @param isInner whether the result is part of a transaction's response. Its header then has only the
 * revision
 */
function showResult(etcd: Etcd, request: RequestOp, result: OperationResult, isInner: boolean): object {
  if (result.type === 'transaction') {
    return { header: {}, ...showBranch(etcd, request.request_txn as TxnRequest, result) }
  }
  const header = isInner ? { revision: result.revision } : etcd.header(result.revision)
  if (result.type === 'put') return { header, prev_kv: result.previous && showKeyValue(result.previous) }
  if (result.type === 'delete') {
    return { header, deleted: result.count, prev_kvs: result.previous.map((each) => showKeyValue(each)) }
  }
  const kvs = result.keys.map((each) => showKeyValue(each, !request.request_range?.keys_only))
  return { header, kvs, more: result.hasMore, count: result.count }
}
