// The part of `quorate serve` that `quorate cluster` relies on.

import type { ServicePart } from '@quorate/server/internal'
import { defineStatelessService } from '@quorate/server/internal'
import { readIfExists } from '@quorate/server/internal/commands'
import { findClusterId, hostPaths } from './conf.ts'
import { type FollowerOptions, followRoster } from './follower.ts'
import type { ManagedHost } from './operations.ts'
import { commands, queries } from './operations.ts'

/** Rejects all calls unless `quorate cluster` manages this host's corosync.conf. */
export const clusterService = (options: Omit<FollowerOptions, 'paths' | 'log'>): ServicePart =>
  defineStatelessService({
    commands,
    queries,
    setup(node): ManagedHost | null {
      const clusterId = node.nodeList.length === 0 ? null : readClusterId(hostPaths.conf)
      if (clusterId === null) return null
      const stop = new AbortController()
      node.defer(() => stop.abort())
      void followRoster(node, { ...options, paths: hostPaths, log: node.log }, stop.signal)
      return { clusterId, paths: hostPaths }
    },
  })

function readClusterId(path: string): string | null {
  try {
    return findClusterId(`${readIfExists(path)}`)
  } catch (error) {
    // Everybody may read the file that `quorate cluster` writes. Others, such as that of Proxmox, are
    // private.
    if ((error as NodeJS.ErrnoException).code === 'EACCES') return null
    throw error
  }
}
