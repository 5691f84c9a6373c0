// Puts all nodes behind one address, by running a real nginx on the cluster's switch. This load balancer is
// deliberately unhelpful: it has no health checks, never retries a request, and keeps sending traffic to
// nodes that a partition has cut off from the majority.

import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { CorosyncCluster, Journal } from '@quorate/testkit'
import { configureNginx, upgradeDirectives } from '../support/nginx.ts'
import { port } from '../support/service-process.ts'

export interface Balancer {
  /** URL for processes that run on the nodes. */
  readonly url: string

  /** URL for this process, which is outside the cluster's network. */
  readonly socketUrl: string
}

/** Starts a round-robin balancer for WebSockets and HTTP requests. It stops when the cluster does. */
export function startBalancer(cluster: CorosyncCluster, journal: Journal, parentFolder: string): Balancer {
  const folder = join(parentFolder, 'balancer')
  mkdirSync(folder)

  const socketUrl = `unix:${join(folder, 'socket')}`
  const servers = cluster.nodes.map(({ address }) => `server ${address}:${port} max_fails=0;`)
  const args = configureNginx(
    folder,
    `upstream nodes { ${servers.join(' ')} }
     server {
       listen ${port}; listen ${socketUrl};
       location / { proxy_pass http://nodes; proxy_next_upstream off; ${upgradeDirectives} }
     }`,
  )

  const { stderr } = cluster.switch.spawn('nginx', args)
  if (stderr) {
    createInterface({ input: stderr }).on('line', (line) => journal.note(`balancer: ${line}`))
  }

  return { url: `http://${cluster.switch.address}:${port}`, socketUrl }
}
