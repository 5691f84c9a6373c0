// Detects running nodes that this node cannot reach over the direct channel, the TCP connections that bypass
// Corosync. Only the nodes' reports tell these apart from nodes that hang.

import type { NodeReport } from '@quorate/client'
import type { ReplicaStatus } from '@quorate/core'
import type { Finding } from '@quorate/core/internal'

/** Number of samples for which a direct connection may be missing. Switching links takes less time. */
const unconnectedSamplesMax = 15

export class DirectChannelMonitor {
  /** Number of consecutive samples without a connection, by node id. */
  #unconnectedSamples = new Map<number, number>()

  sample({ unconnected }: Pick<ReplicaStatus, 'unconnected'>, reports: readonly NodeReport[]): void {
    const previous = this.#unconnectedSamples
    this.#unconnectedSamples = new Map()

    for (const { node, state } of reports) {
      // A hung process or a dead host has no connections either, but that is a different problem.
      if (state === 'silent') continue

      if (unconnected.some(({ nodeid }) => nodeid === node)) {
        this.#unconnectedSamples.set(node, (previous.get(node) ?? 0) + 1)
      }
    }
  }

  get problems(): Finding[] {
    const blocked = [...this.#unconnectedSamples]
      .filter(([, samples]) => samples > unconnectedSamplesMax)
      .map(([node]) => node)
    if (blocked.length === 0) return []

    const message = `The direct channel does not reach node ${blocked.join(' or ')}, so reads and state transfers may be slower`
    const hint =
      'Allow the TCP port of --direct-port (5405 for "quorate serve"; "install" prints that of another service) between the hosts. If a log says that the port is in use, free it and restart that service'
    return [{ code: 'direct-blocked', message, hint }]
  }
}
