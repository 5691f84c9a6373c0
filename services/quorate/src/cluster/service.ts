// The part of `quorate serve` that `quorate cluster` relies on.

import type { Routes, ServiceNode } from '@quorate/server'
import { findClusterId, hostPaths, readIfExists } from './conf.ts'
import { type FollowerOptions, followRoster } from './follower.ts'
import { clusterRoutes } from './routes.ts'

/** Does nothing unless `quorate cluster` manages this host's corosync.conf. */
export function serveCluster(
  app: Routes,
  node: ServiceNode,
  options: Omit<FollowerOptions, 'paths' | 'log'>,
): void {
  const clusterId = node.nodeList.length === 0 ? null : readClusterId(hostPaths.conf)
  if (clusterId === null) return
  clusterRoutes(app, node, clusterId, hostPaths)
  const stop = new AbortController()
  app.addHook('preClose', async () => stop.abort())
  void followRoster(node, { ...options, paths: hostPaths, log: app.log }, stop.signal)
}

function readClusterId(path: string): string | null {
  try {
    return findClusterId(`${readIfExists(path)}`)
  } catch (error) {
    // Everybody may read the file that `quorate cluster` writes. Others, such as that of Proxmox, are private.
    if ((error as NodeJS.ErrnoException).code === 'EACCES') return null
    throw error
  }
}
