// The server side of `quorate cluster`, which runs as a part of `quorate serve`.

import { defineStatelessService, type ServicePart } from '@quorate/server/internal'
import { readTextOrEmpty } from '../text.ts'
import { findClusterId, hostPaths } from './conf.ts'
import { type FollowerOptions, followRoster } from './follower.ts'
import { commands, type ManagedHost, queries } from './operations.ts'

/**
 * Creates the part that serves the cluster operations and keeps this host's node list up to date. If
 * `quorate cluster` does not manage this host's corosync.conf, the context is `null`, and the operations that
 * need it are rejected.
 */
export function clusterService(options: Omit<FollowerOptions, 'paths' | 'log'>): ServicePart {
  return defineStatelessService({
    commands,
    queries,
    setup(node): ManagedHost | null {
      if (node.nodeList.length === 0) return null

      const clusterId = readClusterId()
      if (clusterId === null) return null

      const shutdown = new AbortController()
      node.defer(() => shutdown.abort())
      void followRoster(node, { ...options, paths: hostPaths, log: node.log }, shutdown.signal)

      return { clusterId, paths: hostPaths }
    },
  })
}

function readClusterId(): string | null {
  try {
    return findClusterId(readTextOrEmpty(hostPaths.conf))
  } catch (error) {
    // Our corosync.conf is world-readable, so a private one must belong to another tool, such as Proxmox.
    if ((error as NodeJS.ErrnoException).code === 'EACCES') return null
    throw error
  }
}
