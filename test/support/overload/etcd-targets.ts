// The etcd requests with which the overload test attacks a node, both through gRPC and through the HTTP
// gateway. They refer to the keys and leases that large-node.ts creates.

import { readEtcdProtocol } from '@quorate/store/internal'
import protobuf, { type Type } from 'protobufjs'
import { findPath } from '../etcd/interfaces.ts'

export interface EtcdTarget {
  /** Name to show in reports, such as `KV/Put`. */
  readonly title: string

  readonly grpcPath: string
  readonly gatewayPath: string

  /** The request in the gateway's JSON form. */
  readonly json: object

  /** The request encoded as protobuf. */
  readonly bytes: Uint8Array

  /** True if the method accepts a stream of requests. */
  readonly takesStream: boolean
}

const base64 = (text: string): string => Buffer.from(text, 'latin1').toString('base64')

const prefixRange = (prefix: string) => ({ key: base64(prefix), range_end: base64(`${prefix}\xff`) })

/** Lease 1 holds this lock and leads this election, so lease 2 has to wait. */
const contendedRequest = { name: base64('contest'), lease: 2 }

/** Requests that are expensive but leave the state unchanged. All other methods get an empty request. */
const samples: Readonly<Record<string, object>> = {
  'KV/Range': { ...prefixRange('large'), limit: 100 },
  'KV/Put': { key: base64('small'), lease: 3 },
  'KV/DeleteRange': prefixRange('nothing'),
  'KV/Txn': {
    success: [{ request_delete_range: { key: base64('nothing') } }, { request_range: prefixRange('many/') }],
  },
  'Watch/Watch': { create_request: { ...prefixRange('large'), start_revision: 1 } },
  'Lease/LeaseGrant': { ID: 1, TTL: 60 },
  'Lease/LeaseKeepAlive': { ID: 1 },
  'Lease/LeaseTimeToLive': { ID: 1, keys: true },
  'Lock/Lock': contendedRequest,
  'Election/Campaign': contendedRequest,
  'Election/Leader': contendedRequest,
  'Election/Observe': contendedRequest,
}

const padding = 'x'.repeat(1_400_000)

/** Requests that are nearly as large as the node allows, and as costly as their size permits. */
const largeSamples: readonly (readonly [method: string, remark: string, request: object])[] = [
  ['KV/DeleteRange', 'a long key', { key: base64(`nothing${padding}`), range_end: base64('nothing\xff') }],
  ['KV/Txn', 'empty comparisons', { compare: Array(700_000).fill({}) }],
  ['Watch/Watch', 'a long key', { create_request: { key: base64(padding) } }],
  ['Auth/Authenticate', 'a long password', { password: padding }],
  ['Election/Leader', 'a long name', { name: base64('\xff'.repeat(padding.length)) }],
]

/**
 * All methods, by names such as `KV/Put`. This omits gRPC's health check, which is nested deeper, has no
 * gateway path, and costs less than `MemberList`.
 */
const methods = new Map(
  (readEtcdProtocol().nestedArray as protobuf.Namespace[])
    .flatMap(({ nestedArray }) => nestedArray)
    .filter((definition) => definition instanceof protobuf.Service)
    .flatMap((service) => service.methodsArray.map((method) => [`${service.name}/${method.name}`, method])),
)

/** Creates a target for the method that `title` names, such as `KV/Put`. */
export function makeTarget(title: string, json: object): EtcdTarget {
  const { name, parent, resolvedRequestType, requestStream } = methods.get(title) as protobuf.Method
  const service = parent as protobuf.Service
  const type = resolvedRequestType as Type

  return {
    title,
    grpcPath: `/${service.fullName.slice(1)}/${name}`,
    gatewayPath: findPath(title),
    json,
    bytes: type.encode(type.fromObject(json)).finish(),
    takesStream: requestStream === true,
  }
}

/** Returns a short request for each method of the protocol. */
export const listEtcdTargets = (): EtcdTarget[] =>
  [...methods.keys()].map((title) => makeTarget(title, samples[title] ?? {}))

export const listLargeEtcdTargets = (): EtcdTarget[] =>
  largeSamples.map(([title, remark, json]) => ({
    ...makeTarget(title, json),
    title: `${title} with ${remark}`,
  }))
