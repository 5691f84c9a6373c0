// The errors of etcd. Its clients recognize them by their messages and codes, so these are literal.

import { QuorateError, Rejection } from '@quorate/core'
import { RequestError } from '@quorate/server'
import { RpcError, type RpcMetadata } from '@quorate/server/internal'
import type { RejectionCode } from '../machine/state.ts'
import type { StoreNode } from '../server/key-value-store.ts'

const errors = {
  emptyKey: ['invalidArgument', 'key is not provided'],
  keyNotFound: ['invalidArgument', 'key not found'],
  valueProvided: ['invalidArgument', 'value is provided'],
  leaseProvided: ['invalidArgument', 'lease is provided'],
  tooManyOperations: ['invalidArgument', 'too many operations in txn request'],
  duplicateKey: ['invalidArgument', 'duplicate key given in txn request'],
  requestTooLarge: ['invalidArgument', 'request is too large'],
  compacted: ['outOfRange', 'mvcc: required revision has been compacted'],
  futureRevision: ['outOfRange', 'mvcc: required revision is a future revision'],
  noSpace: ['resourceExhausted', 'mvcc: database space exceeded'],
  tooManyRequests: ['resourceExhausted', 'too many requests'],
  leaseNotFound: ['notFound', 'requested lease not found'],
  leaseExists: ['failedPrecondition', 'lease already exists'],
  ttlTooLarge: ['outOfRange', 'too large lease TTL'],
  noUser: ['invalidArgument', 'user name is empty'],
  authenticationFailed: ['invalidArgument', 'authentication failed, invalid user ID or password'],
  invalidToken: ['unauthenticated', 'invalid auth token'],
  permissionDenied: ['permissionDenied', 'permission denied'],
  noLeader: ['unavailable', 'no leader'],
  stopped: ['unavailable', 'server stopped'],
  timedOut: ['unavailable', 'request timed out'],
} as const

export const etcdError = (name: keyof typeof errors): RpcError =>
  new RpcError(errors[name][0], `etcdserver: ${errors[name][1]}`)

const rejections: { readonly [Code in RejectionCode | 'memory-full']?: keyof typeof errors } = {
  compacted: 'compacted',
  'future-revision': 'futureRevision',
  'not-found': 'keyNotFound',
  'lease-not-found': 'leaseNotFound',
  'lease-exists': 'leaseExists',
  full: 'noSpace',
  'memory-full': 'noSpace',
}

/** Returns `null` for a bug. Rejections that etcd does not have keep our own messages. */
export function explain(error: unknown, metadata: RpcMetadata): RpcError | null {
  if (error instanceof RpcError) return error
  if (error instanceof Rejection) {
    const name = rejections[error.code as RejectionCode]
    return name === undefined ? new RpcError('invalidArgument', error.message) : etcdError(name)
  }
  if (error instanceof RequestError) return explainRejection(error, metadata)
  if (!(error instanceof QuorateError) || error.code === 'CommandFailed' || error.code === 'BadOption') {
    return null
  }
  if (error.code === 'Overloaded') return etcdError('tooManyRequests')
  if (error.code === 'Unserializable') return new RpcError('invalidArgument', error.message)
  if (error.code === 'NoQuorum' && error.outcome !== 'unknown') return withoutMajority(metadata)
  return etcdError(error.code === 'Closed' || error.code === 'Stopped' ? 'stopped' : 'timedOut')
}

function explainRejection({ status, code, message }: RequestError, metadata: RpcMetadata): RpcError {
  const hasToken = (metadata['token'] ?? metadata['authorization']) !== undefined
  if (status === 401) return etcdError(hasToken ? 'invalidToken' : 'noUser')
  if (code === 'forbidden') return etcdError('permissionDenied')
  if (status === 403) return new RpcError('permissionDenied', message)
  if (status === 429) return etcdError('tooManyRequests')
  if (status === 503) return withoutMajority(metadata)
  return new RpcError(status < 500 ? 'invalidArgument' : 'unavailable', message)
}

/**
 * After `no leader`, etcd's client gives up its watches. After a timeout, it resumes them at another node.
 */
const withoutMajority = (metadata: RpcMetadata): RpcError =>
  etcdError(requiresLeader(metadata) ? 'noLeader' : 'timedOut')

const requiresLeader = (metadata: RpcMetadata): boolean =>
  (metadata['hasleader'] ?? metadata['grpc-metadata-hasleader']) === 'true'

/**
 * Rejects a new call that requires a leader, if this node knows that it has no majority. During a round that
 * may still succeed, the call waits like any other.
 *
 * @throws {RpcError} `noLeader`
 */
export function checkLeader(node: StoreNode, metadata: RpcMetadata): void {
  if (!requiresLeader(metadata) || node.hasMajority) return
  const { primary, obstacle, members } = node.replica.status
  const isInRound = !primary && obstacle === null && members.length > 0
  if (!isInRound) throw etcdError('noLeader')
}
