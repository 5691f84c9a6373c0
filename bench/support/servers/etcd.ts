// Runs etcd 3.5, as installed by scripts/install-peers.sh. It keeps its defaults: a heartbeat every 100 ms,
// an election timeout of 1,000 ms, and one sync per batch of log entries. Peer traffic is encrypted, as it is
// in a cluster created by `quorate cluster init`.

import { join } from 'node:path'
import { peers } from '../../../test/support/peers.ts'
import type { ServerSystem } from './servers.ts'

export const clientPort = 2379
const peerPort = 2380

export const etcd: ServerSystem = {
  name: 'etcd',

  prepare({ id, address }, nodes, folder) {
    const members = nodes.map((node) => `node${node.id}=${peerUrl(node.address)}`)

    return [
      peers.etcd,
      ...['--name', `node${id}`],
      ...['--data-dir', join(folder, 'data')],
      ...['--listen-client-urls', `http://0.0.0.0:${clientPort}`],
      ...['--advertise-client-urls', `http://${address}:${clientPort}`],
      ...['--listen-peer-urls', peerUrl(address)],
      ...['--initial-advertise-peer-urls', peerUrl(address)],
      '--peer-auto-tls',
      ...['--initial-cluster', members.join(',')],
      ...['--logger', 'zap'],
      ...['--log-level', 'warn'],
    ]
  },
}

function peerUrl(address: string): string {
  return `https://${address}:${peerPort}`
}
