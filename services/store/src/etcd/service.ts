// etcd's interfaces on a node: the table of its methods, for gRPC and for the JSON gateway.

import { cliName } from '@quorate/server/conventions'
import type { Routes } from '@quorate/server/http'
import { RpcError, type RpcMethod } from '@quorate/server/internal'
import protobuf, { type Type } from 'protobufjs'
import type { KeyValueStore, StoreHost } from '../server/key-value-store.ts'
import { electionMethods, lockMethods } from './concurrency.ts'
import { checkLeader, etcdError, explain } from './errors.ts'
import { gatewayRoutes } from './gateway.ts'
import { healthMethods, healthRoutes } from './health.ts'
import { countOperationsMax, kvMethods } from './kv.ts'
import { leaseMethods } from './leases.ts'
import { authMethods, clusterMethods, maintenanceMethods } from './maintenance.ts'
import { type Etcd, type Methods, omitDefaults } from './messages.ts'
import { readEtcdProtocol } from './protocol.ts'
import { watchMethods } from './watch.ts'

const services: Readonly<Record<string, (etcd: Etcd) => Methods>> = {
  'etcdserverpb.KV': kvMethods,
  'etcdserverpb.Watch': watchMethods,
  'etcdserverpb.Lease': leaseMethods,
  'etcdserverpb.Cluster': clusterMethods,
  'etcdserverpb.Maintenance': maintenanceMethods,
  'etcdserverpb.Auth': authMethods,
  'v3lockpb.Lock': lockMethods,
  'v3electionpb.Election': electionMethods,
  'grpc.health.v1.Health': () => healthMethods,
}

export type EtcdMethod = RpcMethod & {
  /** Such as `KV`. */
  readonly service: string
  readonly name: string
  readonly input: Type
  readonly output: Type
}

/** Up to this many bytes beyond its limit, a request gets etcd's own error, and not that of gRPC. */
const overheadBytes = 512 * 1024

/**
 * Limit for the requests of public methods, and of those that wait. A client can make the node keep a
 * thousand.
 */
const shortRequestBytesMax = 16 * 1024

export async function serveEtcd(app: Routes, host: StoreHost): Promise<void> {
  const { node, context: store, rpc } = host
  const requestBytesMax = (): number => node.state.settings.requestBytesMax
  const etcd = { store, responseBytesMax: rpc.responseBytesMax, header: makeHeaders(store) }
  const methods = new Map<string, EtcdMethod>()
  for (const [fullName, define] of Object.entries(services)) {
    const { name: service, methodsArray } = readEtcdProtocol().lookupService(fullName)
    const defined = define(etcd)
    for (const { name, resolvedRequestType, resolvedResponseType } of methodsArray) {
      const input = resolvedRequestType as Type
      const output = resolvedResponseType as Type
      const method = defined[name] as Methods[string]
      const isShort = 'stream' in method || method.role === null || method.waits
      methods.set(`/${fullName}/${name}`, {
        ...method,
        ...(isShort && { requestBytesMax: shortRequestBytesMax }),
        ...{ service, name, input, output },
        decode(bytes) {
          if (bytes.length > requestBytesMax()) throw etcdError('requestTooLarge')
          if (bytes.length <= shortRequestBytesMax) return input.decode(bytes) as never
          return input.decode(
            readAtMost(bytes, stepsPerOperation * countOperationsMax(node.state.settings)),
          ) as never
        },
        encode: (response) => output.encode(omitDefaults(output, response)).finish(),
      })
    }
  }
  rpc.served = {
    node,
    find(path, metadata) {
      checkLeader(node, metadata)
      return methods.get(path) ?? rejectUnknown(path)
    },
    requestBytesMax: () => requestBytesMax() + overheadBytes,
    explain,
  }
  healthRoutes(app, node)
  await app.register(async (gateway: Routes) => gatewayRoutes(gateway, host, methods.values(), rejectUnknown))
}

/** Tags and lengths of one operation in a transaction, with room to spare. */
const stepsPerOperation = 16

/**
 * Returns a reader that fails after so many tags and lengths. A megabyte of empty messages would stall the
 * node.
 */
function readAtMost(bytes: Uint8Array, steps: number): protobuf.Reader {
  const reader = protobuf.Reader.create(bytes)
  const read = reader.uint32.bind(reader)
  let left = steps
  reader.uint32 = () => {
    if (left-- === 0) throw etcdError('tooManyOperations')
    return read()
  }
  return reader
}

/**
 * The id of the cluster changes when the group is forced or restored. There are no terms, so each has the
 * same.
 */
function makeHeaders({ node: { replica, nodeid } }: KeyValueStore): Etcd['header'] {
  const readId = (): number => Number.parseInt(replica.history.id || '1', 36)
  let id = readId()
  replica.on('quorum', () => {
    id = readId()
  })
  return (revision) => ({ cluster_id: id, member_id: nodeid, revision, raft_term: 1 })
}

const listAlternatives = (): readonly (readonly [RegExp, string])[] => [
  [/auth/i, `Manage identities with "${cliName()} token" and "${cliName()} tls client"`],
  [
    /member/i,
    `The members are the nodes of corosync.conf. See "${cliName()} members" and "${cliName()} force"`,
  ],
  [/leader/i, `Every node accepts writes. To take work off a node, use "${cliName()} node drain"`],
  [/downgrade/i, `Install the older package instead, and check "${cliName()} members"`],
]

function rejectUnknown(path: string): never {
  const [, advice = `See "${cliName()} --help"`] =
    listAlternatives().find(([pattern]) => pattern.test(path)) ?? []
  throw new RpcError(
    'unimplemented',
    `This is Quorate, which does not implement ${path.slice(0, 200)}. ${advice}`,
  )
}
