// Translates our errors into etcd's. Its clients recognize an error by its gRPC code and its exact message,
// so the messages below must not be reworded.

import { QuorateError, Rejection } from '@quorate/core'
import { RequestError } from '@quorate/server'
import { RpcError, type RpcMetadata } from '@quorate/server/internal'
import type { RejectionCode } from '../machine/state.ts'
import type { StoreNode } from '../server/key-value-store.ts'

const etcdErrors = {
  emptyKey: { code: 'invalidArgument', message: 'key is not provided' },
  keyNotFound: { code: 'invalidArgument', message: 'key not found' },
  valueProvided: { code: 'invalidArgument', message: 'value is provided' },
  leaseProvided: { code: 'invalidArgument', message: 'lease is provided' },
  tooManyOperations: { code: 'invalidArgument', message: 'too many operations in txn request' },
  duplicateKey: { code: 'invalidArgument', message: 'duplicate key given in txn request' },
  requestTooLarge: { code: 'invalidArgument', message: 'request is too large' },
  compacted: { code: 'outOfRange', message: 'mvcc: required revision has been compacted' },
  futureRevision: { code: 'outOfRange', message: 'mvcc: required revision is a future revision' },
  noSpace: { code: 'resourceExhausted', message: 'mvcc: database space exceeded' },
  tooManyRequests: { code: 'resourceExhausted', message: 'too many requests' },
  leaseNotFound: { code: 'notFound', message: 'requested lease not found' },
  leaseExists: { code: 'failedPrecondition', message: 'lease already exists' },
  ttlTooLarge: { code: 'outOfRange', message: 'too large lease TTL' },
  noUser: { code: 'invalidArgument', message: 'user name is empty' },
  authenticationFailed: {
    code: 'invalidArgument',
    message: 'authentication failed, invalid user ID or password',
  },
  invalidToken: { code: 'unauthenticated', message: 'invalid auth token' },
  permissionDenied: { code: 'permissionDenied', message: 'permission denied' },
  noLeader: { code: 'unavailable', message: 'no leader' },
  // etcd's code is `dataLoss`, after which its client abandons its watches. Our halt can end, so they resume.
  corrupt: { code: 'unavailable', message: 'corrupt cluster' },
  stopped: { code: 'unavailable', message: 'server stopped' },
  timedOut: { code: 'unavailable', message: 'request timed out' },
} as const

type EtcdErrorName = keyof typeof etcdErrors

/** The machine's rejections that have an equivalent in etcd. The others keep our own messages. */
const errorsByRejection: { readonly [Code in RejectionCode | 'memory-full']?: EtcdErrorName } = {
  compacted: 'compacted',
  'future-revision': 'futureRevision',
  'not-found': 'keyNotFound',
  'lease-not-found': 'leaseNotFound',
  'lease-exists': 'leaseExists',
  full: 'noSpace',
  'memory-full': 'noSpace',
}

export function etcdError(name: EtcdErrorName): RpcError {
  const { code, message } = etcdErrors[name]
  return new RpcError(code, `etcdserver: ${message}`)
}

/** Returns the error to send to an etcd client, or `null` if `error` is unexpected and indicates a bug. */
export function toRpcError(error: unknown, metadata: RpcMetadata): RpcError | null {
  if (error instanceof RpcError) return error
  if (error instanceof Rejection) return fromRejection(error)
  if (error instanceof RequestError) return fromRequestError(error, metadata)
  if (error instanceof QuorateError) return fromQuorateError(error, metadata)
  return null
}

function fromRejection({ code, message }: Rejection): RpcError {
  const name = errorsByRejection[code as RejectionCode]
  return name === undefined ? new RpcError('invalidArgument', message) : etcdError(name)
}

function fromRequestError({ status, code, message }: RequestError, metadata: RpcMetadata): RpcError {
  if (status === 401) {
    const token = metadata['token'] ?? metadata['authorization']
    return etcdError(token === undefined ? 'noUser' : 'invalidToken')
  }

  if (code === 'forbidden') return etcdError('permissionDenied')
  if (status === 403) return new RpcError('permissionDenied', message)
  if (status === 429) return etcdError('tooManyRequests')
  if (status === 503) return noMajorityError(metadata)
  return new RpcError(status < 500 ? 'invalidArgument' : 'unavailable', message)
}

function fromQuorateError(error: QuorateError, metadata: RpcMetadata): RpcError | null {
  switch (error.code) {
    case 'CommandFailed':
    case 'BadOption':
      return null
    case 'Overloaded':
      return etcdError('tooManyRequests')
    case 'Unserializable':
      return new RpcError('invalidArgument', error.message)
    case 'NoQuorum':
      // A command that may have been applied is always reported as a timeout.
      return error.outcome === 'unknown' ? etcdError('timedOut') : noMajorityError(metadata)
    case 'StatesDiffer':
      return etcdError(error.outcome === 'unknown' ? 'timedOut' : 'corrupt')
    case 'Closed':
    case 'Stopped':
      return etcdError('stopped')
    default:
      return etcdError('timedOut')
  }
}

/**
 * Reports "no leader" only to clients that ask for it. That error makes etcd's client abandon its watches,
 * whereas after a timeout it resumes them on another node.
 */
function noMajorityError(metadata: RpcMetadata): RpcError {
  return etcdError(requiresLeader(metadata) ? 'noLeader' : 'timedOut')
}

/** Returns whether the client set etcd's "require leader" option, over gRPC or through the gateway. */
function requiresLeader(metadata: RpcMetadata): boolean {
  const option = metadata['hasleader'] ?? metadata['grpc-metadata-hasleader']
  return option === 'true'
}

/**
 * Fails fast if a new call requires a leader, and this node knows that it has no majority. While the nodes
 * are still in a round that may establish a majority, the call waits like any other.
 *
 * @throws {RpcError} `noLeader`
 */
export function checkLeader(node: StoreNode, metadata: RpcMetadata): void {
  if (!requiresLeader(metadata)) return

  switch (node.availability) {
    case 'serving':
    case 'halted':
    case 'agreeing':
    case 'catching-up':
      return
    case 'blocked':
    case 'down':
    case 'stopped':
      throw etcdError('noLeader')
    default:
      node.availability satisfies never
  }
}
