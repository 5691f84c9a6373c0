// The methods of etcd's interfaces as targets of the overload test, through gRPC and through the gateway.

import { readEtcdProtocol } from '@quorate/store/internal'
import protobuf, { type Type } from 'protobufjs'
import { findPath } from '../etcd/interfaces.ts'

export interface EtcdTarget {
  /** Such as `KV/Put`. */
  readonly title: string
  readonly grpcPath: string
  readonly gatewayPath: string
  /** The request as the gateway takes it. */
  readonly json: object
  readonly bytes: Uint8Array
  readonly takesStream: boolean
}

const base64 = (text: string): string => Buffer.from(text, 'latin1').toString('base64')

const range = (prefix: string) => ({ key: base64(prefix), range_end: base64(`${prefix}\xff`) })

/** The lease 1 holds this lock and leads this election, so the lease 2 waits. */
const contest = { name: base64('contest'), lease: 2 }

/** Requests that are costly, and leave the state as it is. All other methods get an empty request. */
const samples: Readonly<Record<string, object>> = {
  'KV/Range': { ...range('large'), limit: 100 },
  'KV/Put': { key: base64('small'), lease: 3 },
  'KV/DeleteRange': range('nothing'),
  'KV/Txn': {
    success: [{ request_delete_range: { key: base64('nothing') } }, { request_range: range('many/') }],
  },
  'Watch/Watch': { create_request: { ...range('large'), start_revision: 1 } },
  'Lease/LeaseGrant': { ID: 1, TTL: 60 },
  'Lease/LeaseKeepAlive': { ID: 1 },
  'Lease/LeaseTimeToLive': { ID: 1, keys: true },
  'Lock/Lock': contest,
  'Election/Campaign': contest,
  'Election/Leader': contest,
  'Election/Observe': contest,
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

/** gRPC's health check is nested deeper, and has no path in the gateway. It costs less than `MemberList`. */
const methods = new Map(
  (readEtcdProtocol().nestedArray as protobuf.Namespace[])
    .flatMap(({ nestedArray }) => nestedArray)
    .filter((each) => each instanceof protobuf.Service)
    .flatMap((service) => service.methodsArray.map((method) => [`${service.name}/${method.name}`, method])),
)

/** @param title such as `KV/Put` */
export function makeTarget(title: string, json: object): EtcdTarget {
  const { name, parent, resolvedRequestType, requestStream } = methods.get(title) as protobuf.Method
  const [service, type] = [parent as protobuf.Service, resolvedRequestType as Type]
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
