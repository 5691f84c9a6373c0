// etcd's KV service. `Range`, `Put` and `DeleteRange` are treated as transactions with a single operation, so
// they take the same path through the store as `Txn`. kv-requests.ts parses the requests.

import type { Role } from '@quorate/server'
import type { OperationResult, TransactionResult } from '../machine/transaction-results.ts'
import { parseTxnRequest, type RequestOp, type TxnRequest } from './kv-requests.ts'
import {
  type Etcd,
  type EtcdCall,
  formatKeyValue,
  type Int64,
  type Method,
  type Methods,
  toNumber,
} from './messages.ts'

interface CompactionRequest {
  readonly revision: Int64
}

/** The field of etcd's `ResponseOp` message for each kind of result. */
const responseFields = {
  range: 'response_range',
  put: 'response_put',
  delete: 'response_delete_range',
  transaction: 'response_txn',
}

export const kvMethods = (etcd: Etcd): Methods => ({
  Range: singleOperationMethod(etcd, 'request_range', 'reader'),
  Put: singleOperationMethod(etcd, 'request_put', 'client'),
  DeleteRange: singleOperationMethod(etcd, 'request_delete_range', 'client'),

  Txn: {
    role: 'reader',
    roleOf: (request: TxnRequest) => (isReadOnly(request) ? 'reader' : 'client'),
    respond: (request: TxnRequest, call) =>
      transact(etcd, call, request, (result) => ({
        ...formatBranch(request, result),
        header: etcd.header(result.revision),
      })),
  },

  Compact: {
    role: 'operator',
    audit: parseCompaction,
    // The request's `physical` flag is ignored: we respond right away, and free the memory a second later.
    async respond(request: CompactionRequest, { submit }) {
      const revision = await submit.compact(parseCompaction(request))
      return { header: etcd.header(revision) }
    },
  },
})

function parseCompaction({ revision }: CompactionRequest): { revision: number } {
  return { revision: toNumber(revision) }
}

function singleOperationMethod(etcd: Etcd, field: keyof RequestOp, role: Role): Method {
  return {
    role,
    respond(request: unknown, call) {
      const operation: RequestOp = { [field]: request }
      const txnRequest = { compare: [], success: [operation], failure: [] }

      return transact(etcd, call, txnRequest, ({ results }) => {
        const result = results[0] as OperationResult
        return formatResult(operation, result, etcd.header(result.revision))
      })
    },
  }
}

/**
 * Starts a write immediately. For a read, it returns a function instead, which the server calls again if the
 * client was not yet ready to receive the response.
 */
function transact(
  { store, responseBytesMax }: Etcd,
  call: EtcdCall,
  request: TxnRequest,
  format: (result: TransactionResult) => object,
): Promise<object> | (() => Promise<object>) {
  const transaction = parseTxnRequest(request, store.node.state.settings)
  const stale = isSerializable(request)

  const run = () => store.transact(call, transaction, { stale, responseBytesMax }).then(format)
  return isReadOnly(request) ? run : run()
}

function isReadOnly({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].every(({ request_range, request_txn }) =>
    request_txn ? isReadOnly(request_txn) : Boolean(request_range),
  )
}

/** In etcd's terms, a serializable read may be served from a node's local, possibly stale state. */
function isSerializable({ success, failure }: TxnRequest): boolean {
  const operations = [...success, ...failure]
  return operations.length > 0 && operations.every(({ request_range }) => request_range?.serializable)
}

function formatBranch(request: TxnRequest, { succeeded, results }: TransactionResult): object {
  const operations = succeeded ? request.success : request.failure

  const responses = results.map((result, index) => {
    // Within a transaction, a header contains only the revision, and that of a nested transaction is empty.
    const header = result.type === 'transaction' ? {} : { revision: result.revision }
    return { [responseFields[result.type]]: formatResult(operations[index] as RequestOp, result, header) }
  })
  return { succeeded, responses }
}

function formatResult(operation: RequestOp, result: OperationResult, header: object): object {
  switch (result.type) {
    case 'transaction':
      return { header, ...formatBranch(operation.request_txn as TxnRequest, result) }
    case 'put':
      return { header, prev_kv: result.previous && formatKeyValue(result.previous) }
    case 'delete':
      return {
        header,
        deleted: result.count,
        prev_kvs: result.previous.map((entry) => formatKeyValue(entry)),
      }
    case 'range': {
      const options = { omitValue: operation.request_range?.keys_only }
      const kvs = result.keys.map((entry) => formatKeyValue(entry, options))
      return { header, kvs, more: result.hasMore, count: result.count }
    }
  }
}
