// One address for all nodes: a real nginx at the cluster's switch. It is as unhelpful as a balancer may be.
// It has no health checks and repeats nothing, and it still reaches the nodes that a partition has cut off.

import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { CorosyncCluster, Journal } from '@quorate/testkit'
import { configureNginx, upgradeDirectives } from '../support/nginx.ts'
import { port } from '../support/service-process.ts'

export interface Balancer {
  /** URL for the processes on the nodes. */
  readonly url: string
  /** URL for this process, which is outside of the cluster's network. */
  readonly socketUrl: string
}

/** Each WebSocket and each HTTP request goes to the next node. The balancer stops with the cluster. */
export function startBalancer(cluster: CorosyncCluster, journal: Journal, parent: string): Balancer {
  const folder = join(parent, 'balancer')
  const socketUrl = `unix:${join(folder, 'socket')}`
  const servers = cluster.nodes.map(({ address }) => `server ${address}:${port} max_fails=0;`)
  mkdirSync(folder)
  const args = configureNginx(
    folder,
    `upstream nodes { ${servers.join(' ')} }
     server {
       listen ${port}; listen ${socketUrl};
       location / { proxy_pass http://nodes; proxy_next_upstream off; ${upgradeDirectives} }
     }`,
  )
  const { stderr } = cluster.switch.spawn('nginx', args)
  if (stderr) createInterface({ input: stderr }).on('line', (line) => journal.note(`balancer: ${line}`))
  return { url: `http://${cluster.switch.address}:${port}`, socketUrl }
}
