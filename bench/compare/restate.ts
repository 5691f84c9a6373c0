// Restate, as scripts/install-peers.sh installs it. Each node runs all roles, and has a process with the
// handlers.

import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { run as output } from '../support/compile.ts'
import { LineProgram } from '../support/line-program.ts'
import type { ServerSystem } from '../support/servers/servers.ts'
import { startGoClient } from './go-client.ts'
import type { Run } from './run.ts'

const home = '/opt/quorate-peers/restate'
const server = `${home}/node_modules/@restatedev/restate-server-linux-${process.arch}/bin/restate-server`
const ingressPort = 8080
const peerPort = 5122

/** Returns what to do if Restate is not installed, and otherwise `null`. */
export const missingRestate = (): string | null =>
  existsSync(server) ? null : 'skipped, because it is not installed (run scripts/install-peers.sh as root)'

export const restateVersion = (): string =>
  missingRestate() ?? `${output(server, '--version')?.split(' ')[1]}`

export const restate = (run: Run): ServerSystem => ({
  name: 'restate',
  packages: [],
  prepare({ id, address }, nodes, folder) {
    const file = join(folder, 'restate.toml')
    const settings = {
      'node-name': `node${id}`,
      'base-dir': folder,
      'listen-mode': 'tcp',
      'bind-ip': '0.0.0.0',
      'advertised-host': address,
      'auto-provision': id === 1,
      'metadata-client.addresses': nodes.map((node) => `http://${node.address}:${peerPort}`),
      // Two of the three nodes sync each record before it counts.
      'default-replication': 2,
      'disable-telemetry': true,
      // The remaining settings save CPU time. The default of 24 partitions is meant for more cores.
      'default-num-partitions': 1,
      'default-journal-retention': '0s',
      'disable-prometheus': true,
      'log-filter': 'warn',
      'gossip-tick-interval': '1s',
      'networking.disable-compression': true,
      'rocksdb-perf-level': 'disable',
      'worker.storage.rocksdb-disable-statistics': true,
      'log-server.rocksdb-disable-statistics': true,
      'log-server.rocksdb-disable-wal-compression': true,
    }
    writeFileSync(
      file,
      Object.entries(settings)
        .map(([key, value]) => `${key} = ${JSON.stringify(value)}\n`)
        .join(''),
    )
    return [server, '--no-logo', '--config-file', file]
  },
  async connect(cluster) {
    const handlers = fileURLToPath(new URL('restate-handlers.mjs', import.meta.url))
    for (const node of cluster.servers) {
      await new LineProgram(node, [...run.shipped.node, handlers, home, `${node.id}`], []).respond()
    }
    return startGoClient(run, 'restate', { cluster, token: undefined }, ingressPort)
  },
})
