// etcd's health checks for probes and load balancers. `/readyz` itself and `/metrics` are not defined here,
// because the node has its own routes at those paths.
//
// https://etcd.io/docs/v3.5/op-guide/monitoring/#health-check

import { QuorateError } from '@quorate/core'
import { allow, type Routes } from '@quorate/server/http'
import { RpcError } from '@quorate/server/internal'
import type { StoreNode } from '../server/key-value-store.ts'
import { hasNoSpace } from '../server/problems.ts'
import { etcdError } from './errors.ts'
import { etcdVersion } from './maintenance.ts'
import type { Methods } from './messages.ts'

/** `SERVING` in gRPC's health checking protocol. */
const servingStatus = 1

/** As in etcd, the gRPC health check only proves that the process is responsive. */
export const healthMethods: Methods = {
  Check: {
    role: null,
    respond({ service }: { readonly service: string }) {
      if (service !== '') throw new RpcError('notFound', 'unknown service')
      return { status: servingStatus }
    },
  },
}

interface HealthQuery {
  readonly exclude?: string | string[]
  readonly serializable?: string
  readonly verbose?: string
}

/** `serializable_read` cannot fail here, because a node that responds at all can read its local state. */
const checksByPath = {
  '/livez': 'serializable_read',
  '/livez/serializable_read': 'serializable_read',
  '/readyz/serializable_read': 'serializable_read',
  '/readyz/data_corruption': 'data_corruption',
  '/readyz/linearizable_read': 'linearizable_read',
}

/** The routes need no credentials. They are hidden from our OpenAPI document, because etcd documents them. */
const routeOptions = () => ({ schema: { hide: true }, ...allow(null) })

export function addHealthRoutes(app: Routes, node: StoreNode): void {
  const [major, minor] = etcdVersion.split('.')
  app.get('/version', routeOptions(), () => ({ etcdserver: etcdVersion, etcdcluster: `${major}.${minor}.0` }))

  app.get('/health', routeOptions(), async (request, reply) => {
    const reason = await findProblem(node, request.query as HealthQuery)
    if (reason !== null) return reply.code(503).send({ health: 'false', reason })
    return reply.code(200).send({ health: 'true', reason: '' })
  })

  for (const [path, check] of Object.entries(checksByPath)) {
    app.get(path, routeOptions(), async (request, reply) => {
      const failure = await runCheck(node, check)
      if (failure !== null) return reply.code(503).send(`[-]${check} failed: ${failure.message}\n`)

      // `exclude` has no effect on the path of an individual check.
      const query = request.query as HealthQuery
      const isOmitted = path === '/livez' && isExcluded(query, check)
      if (query.verbose === undefined || isOmitted) return 'ok\n'
      return `[+]${check} ok\nok\n`
    })
  }
}

/** Returns why a check fails, or `null` if it passes. */
async function runCheck(node: StoreNode, check: string): Promise<RpcError | null> {
  if (check === 'serializable_read') return null
  if (node.replica.internals.isHalted) return etcdError('corrupt')
  if (check === 'data_corruption') return null

  const hasMajority = await probeMajority(node)
  return hasMajority ? null : etcdError('noLeader')
}

function isExcluded({ exclude }: HealthQuery, name: string): boolean {
  return Array.isArray(exclude) ? exclude.includes(name) : exclude === name
}

/** Returns why the node is unhealthy, in etcd's words, or `null` if it is healthy. */
async function findProblem(node: StoreNode, query: HealthQuery): Promise<string | null> {
  if (!node.isReadable) return 'RAFT NO LEADER'
  if (hasNoSpace(node) && !isExcluded(query, 'NOSPACE')) return 'ALARM NOSPACE'
  if (node.replica.internals.isHalted && !isExcluded(query, 'CORRUPT')) return 'ALARM CORRUPT'
  if (query.serializable === 'true') return null

  const hasMajority = await probeMajority(node)
  return hasMajority ? null : 'RAFT NO LEADER'
}

/** Returns whether this node belongs to a majority that responds. */
async function probeMajority(node: StoreNode): Promise<boolean> {
  if (!node.hasMajority) return false

  try {
    await node.probe()
    return true
  } catch (error) {
    if (error instanceof QuorateError) return false
    throw error
  }
}
