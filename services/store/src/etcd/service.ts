// Serves the etcd v3 API on a node. It pairs each method in protocol.ts with its implementation, and offers
// the resulting table both over gRPC and through the JSON gateway.

import { cliName } from '@quorate/server/conventions'
import type { Routes } from '@quorate/server/http'
import { RpcError, type RpcMethod } from '@quorate/server/internal'
import protobuf, { type Type } from 'protobufjs'
import type { StoreHost, StoreNode } from '../server/key-value-store.ts'
import { electionMethods, lockMethods } from './concurrency.ts'
import { checkLeader, etcdError, toRpcError } from './errors.ts'
import { addGatewayRoutes } from './gateway.ts'
import { addHealthRoutes, healthMethods } from './health.ts'
import { kvMethods } from './kv.ts'
import { totalOperationsMax } from './kv-requests.ts'
import { leaseMethods } from './leases.ts'
import { authMethods, clusterMethods, maintenanceMethods } from './maintenance.ts'
import { type Etcd, encodeMessage, type Method, type Methods, raftTerm } from './messages.ts'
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
  /** Name of the service without its package, such as `KV`. */
  readonly service: string

  readonly name: string
  readonly input: Type
  readonly output: Type
}

/** A request that exceeds the limit by at most this much gets etcd's own error, not gRPC's generic one. */
const grpcOverheadBytes = 512 * 1024

/**
 * Size limit for requests to methods that need no credentials or that stay open, because one client can make
 * the node hold a thousand such requests.
 */
const shortRequestBytesMax = 16 * 1024

/** A generous estimate of the protobuf tags and lengths in one operation of a transaction. */
const varintsPerOperation = 16

const quotedPathLengthMax = 200

export async function serveEtcd(app: Routes, host: StoreHost): Promise<void> {
  const { node, context: store, rpc } = host
  const etcd = { store, responseBytesMax: rpc.responseBytesMax, header: createHeaderBuilder(store.node) }
  const methods = buildMethodTable(etcd, node)

  rpc.served = {
    node,
    find(path, metadata) {
      checkLeader(node, metadata)
      return methods.get(path) ?? rejectUnknown(path)
    },
    requestBytesMax: () => node.state.settings.requestBytesMax + grpcOverheadBytes,
    explain: toRpcError,
  }

  addHealthRoutes(app, node)
  await app.register(async (gateway: Routes) =>
    addGatewayRoutes(gateway, host, methods.values(), rejectUnknown),
  )
}

/** Returns all methods by their gRPC path, such as `/etcdserverpb.KV/Put`. */
function buildMethodTable(etcd: Etcd, node: StoreNode): Map<string, EtcdMethod> {
  const table = new Map<string, EtcdMethod>()

  for (const [fullName, createMethods] of Object.entries(services)) {
    const service = readEtcdProtocol().lookupService(fullName)
    const methods = createMethods(etcd)

    for (const definition of service.methodsArray) {
      const method = methods[definition.name] as Method
      table.set(`/${fullName}/${definition.name}`, bindMethod(node, service.name, definition, method))
    }
  }
  return table
}

/** Adds the message types, the codecs and the size limit to a method's implementation. */
function bindMethod(
  node: StoreNode,
  service: string,
  definition: protobuf.Method,
  method: Method,
): EtcdMethod {
  const input = definition.resolvedRequestType as Type
  const output = definition.resolvedResponseType as Type
  const bound: EtcdMethod = {
    ...method,
    service,
    name: definition.name,
    input,
    output,
    decode: (bytes) => decodeRequest(node, input, bytes) as never,
    encode: (response) => encodeMessage(output, response),
  }

  const staysOpen = 'stream' in method || method.waits
  const isPublic = method.role === null
  return staysOpen || isPublic ? { ...bound, requestBytesMax: shortRequestBytesMax } : bound
}

function decodeRequest(node: StoreNode, type: Type, bytes: Uint8Array): unknown {
  const { settings } = node.state
  if (bytes.length > settings.requestBytesMax) throw etcdError('requestTooLarge')
  if (bytes.length <= shortRequestBytesMax) return type.decode(bytes)

  // A size limit is not enough, because decoding a megabyte of empty messages would stall the node.
  const varintsMax = varintsPerOperation * totalOperationsMax(settings)
  return type.decode(createLimitedReader(bytes, varintsMax))
}

/** Returns a reader that throws after `varintsMax` tags and lengths. */
function createLimitedReader(bytes: Uint8Array, varintsMax: number): protobuf.Reader {
  const reader = protobuf.Reader.create(bytes)
  let varintsLeft = varintsMax

  for (const method of ['tag', 'size'] as const) {
    const read = reader[method].bind(reader)
    reader[method] = () => {
      if (varintsLeft === 0) throw etcdError('tooManyOperations')
      varintsLeft -= 1
      return read()
    }
  }
  return reader
}

function createHeaderBuilder({ replica, nodeid }: StoreNode): Etcd['header'] {
  // The cluster id comes from the base-36 id of the group's history, which changes on recovery or restore.
  const readClusterId = (): number => Number.parseInt(replica.history.id || '1', 36)

  let clusterId = readClusterId()
  replica.on('quorum', () => {
    clusterId = readClusterId()
  })

  return (revision) => ({ cluster_id: clusterId, member_id: nodeid, revision, raft_term: raftTerm })
}

function rejectUnknown(path: string): never {
  const problem = `This is Quorate, which does not implement ${path.slice(0, quotedPathLengthMax)}`
  throw new RpcError('unimplemented', `${problem}. ${suggestAlternative(path)}`)
}

function suggestAlternative(path: string): string {
  if (/auth/i.test(path)) return `Manage identities with "${cliName()} token" and "${cliName()} tls client"`
  if (/member/i.test(path)) {
    return `The members are the nodes of corosync.conf. See "${cliName()} members" and "${cliName()} recover"`
  }
  if (/leader/i.test(path)) {
    return `Every node accepts writes. To take work off a node, use "${cliName()} node drain"`
  }
  if (/downgrade/i.test(path)) return `Install the older package instead, and check "${cliName()} members"`
  return `See "${cliName()} --help"`
}
