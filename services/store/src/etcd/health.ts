// What etcd serves for probes and load balancers: https://etcd.io/docs/v3.5/op-guide/monitoring/#health-check
// `/readyz` and `/metrics` are the node's own routes.

import { QuorateError } from '@quorate/core'
import { allow, type Routes } from '@quorate/server/http'
import { RpcError } from '@quorate/server/internal'
import type { StoreNode } from '../server/key-value-store.ts'
import { hasNoSpace } from '../server/problems.ts'
import { etcdError } from './errors.ts'
import { etcdVersion } from './maintenance.ts'
import type { Methods } from './messages.ts'

const serving = 1

/** As in etcd, this only shows that the process responds. */
export const healthMethods: Methods = {
  Check: {
    role: null,
    respond({ service }: { readonly service: string }) {
      if (service !== '') throw new RpcError('notFound', 'unknown service')
      return { status: serving }
    },
  },
}

interface Query {
  readonly exclude?: string | string[]
  readonly serializable?: string
  readonly verbose?: string
}

const isExcluded = ({ exclude }: Query, name: string): boolean => [exclude].flat().includes(name)

export function healthRoutes(app: Routes, node: StoreNode): void {
  // etcd's documentation describes these routes, so the OpenAPI document leaves them out.
  const options = () => ({ schema: { hide: true }, ...allow(null) })
  const [major, minor] = etcdVersion.split('.')
  app.get('/version', options(), () => ({ etcdserver: etcdVersion, etcdcluster: `${major}.${minor}.0` }))

  app.get('/health', options(), async (request, reply) => {
    const reason = await findProblem(node, request.query as Query)
    return reply.code(reason === '' ? 200 : 503).send({ health: `${reason === ''}`, reason })
  })

  // A node that responds can read its own state, and it replaces a state that differs from the others'.
  const checks = {
    '/livez': 'serializable_read',
    '/livez/serializable_read': 'serializable_read',
    '/readyz/serializable_read': 'serializable_read',
    '/readyz/data_corruption': 'data_corruption',
    '/readyz/linearizable_read': 'linearizable_read',
  }
  for (const [path, check] of Object.entries(checks)) {
    app.get(path, options(), async (request, reply) => {
      const query = request.query as Query
      if (check === 'linearizable_read' && !(await canRead(node))) {
        return reply.code(503).send(`[-]${check} failed: ${etcdError('noLeader').message}\n`)
      }
      const isListed = query.verbose !== undefined && !(path === '/livez' && isExcluded(query, check))
      return `${isListed ? `[+]${check} ok\n` : ''}ok\n`
    })
  }
}

/** Returns etcd's reason why a node is not healthy; an empty string if it is. */
async function findProblem(node: StoreNode, query: Query): Promise<string> {
  if (!node.isReadable) return 'RAFT NO LEADER'
  if (hasNoSpace(node) && !isExcluded(query, 'NOSPACE')) return 'ALARM NOSPACE'
  return query.serializable === 'true' || (await canRead(node)) ? '' : 'RAFT NO LEADER'
}

async function canRead(node: StoreNode): Promise<boolean> {
  if (!node.replica.status.primary) return false
  try {
    await node.probe()
    return true
  } catch (error) {
    if (error instanceof QuorateError) return false
    throw error
  }
}
