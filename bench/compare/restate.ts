// Runs Restate, as installed by scripts/install-peers.sh. Each node has a server with all roles, and a
// separate process for the handlers in restate-handlers.mjs.

import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { ClusterNode } from '@quorate/testkit'
import { runTool } from '../support/compile.ts'
import { type CommandLine, LineProgram, normalPriority } from '../support/line-program.ts'
import type { ServerSystem } from '../support/servers/servers.ts'
import { startGoClient } from './go-client.ts'
import type { Run } from './run.ts'

const installDir = '/opt/quorate-peers/restate'
const serverBinary = `${installDir}/node_modules/@restatedev/restate-server-linux-${process.arch}/bin/restate-server`
const handlersPath = fileURLToPath(new URL('restate-handlers.mjs', import.meta.url))
const ingressPort = 8080
const peerPort = 5122

/** Returns a message that explains how to install Restate, or `null` if it is already installed. */
export function missingRestate(): string | null {
  if (existsSync(serverBinary)) return null
  return 'skipped, because it is not installed (run scripts/install-peers.sh as root)'
}

/** Returns the installed version, or the reason why Restate was skipped. */
export function restateVersion(): string {
  const skipReason = missingRestate()
  if (skipReason !== null) return skipReason

  const nameAndVersion = runTool(serverBinary, '--version')
  return String(nameAndVersion?.split(' ')[1])
}

export function restateSystem(run: Run): ServerSystem {
  return {
    name: 'restate',
    packages: [],

    prepare(node, nodes, folder) {
      const configPath = join(folder, 'restate.toml')
      writeFileSync(configPath, formatConfig(node, nodes, folder))
      return [serverBinary, '--no-logo', '--config-file', configPath]
    },

    async connect(cluster) {
      for (const node of cluster.servers) {
        const commandLine: CommandLine = [...run.shipped.runtime, handlersPath, installDir, `${node.id}`]
        await LineProgram.start(node, commandLine, normalPriority)
      }

      return startGoClient(run, 'restate', { cluster, token: undefined }, ingressPort)
    },
  }
}

function formatConfig({ id, address }: ClusterNode, nodes: readonly ClusterNode[], folder: string): string {
  const settings = {
    'node-name': `node${id}`,
    'base-dir': folder,
    'listen-mode': 'tcp',
    'bind-ip': '0.0.0.0',
    'advertised-host': address,
    'auto-provision': id === 1,
    'metadata-client.addresses': nodes.map((node) => `http://${node.address}:${peerPort}`),

    // Two of the three nodes sync each record before it is committed.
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

  return Object.entries(settings)
    .map(([key, value]) => `${key} = ${JSON.stringify(value)}\n`)
    .join('')
}
