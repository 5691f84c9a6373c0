// etcd 3.5 from scripts/install-peers.sh, with its defaults: heartbeats every 100 ms, elections after 1,000
// ms, and a sync for each batch of its log. Its peers encrypt their traffic, as the nodes of
// `quorate cluster init` do.

import { join } from 'node:path'
import { peers } from '../../../test/support/peers.ts'
import type { ServerSystem } from './servers.ts'

export const clientPort = 2379
const peerPort = 2380

export const etcd: ServerSystem = {
  name: 'etcd',
  packages: [],
  prepare: ({ id, address }, nodes, folder) => [
    peers.etcd,
    ...['--name', `node${id}`, '--data-dir', join(folder, 'data')],
    ...['--listen-client-urls', `http://0.0.0.0:${clientPort}`],
    ...['--advertise-client-urls', `http://${address}:${clientPort}`],
    ...['--listen-peer-urls', `https://${address}:${peerPort}`],
    ...['--initial-advertise-peer-urls', `https://${address}:${peerPort}`],
    '--peer-auto-tls',
    '--initial-cluster',
    nodes.map((node) => `node${node.id}=https://${node.address}:${peerPort}`).join(),
    ...['--logger', 'zap', '--log-level', 'warn'],
  ],
}
