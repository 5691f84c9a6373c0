// Runs ZooKeeper from Debian's package, with the timing settings of its sample configuration. It syncs its
// log before it responds.

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ClusterNode } from '@quorate/testkit'
import type { ServerSystem } from './servers.ts'

export const clientPort = 2181
const quorumPort = 2888
const electionPort = 3888
const classPath = '/usr/share/java/zookeeper.jar'

export const zookeeper: ServerSystem = {
  name: 'zookeeper',
  packages: ['libzookeeper-java', 'default-jre-headless'],

  prepare({ id }, nodes, folder) {
    const dataDir = join(folder, 'data')
    mkdirSync(dataDir)
    writeFileSync(join(dataDir, 'myid'), String(id))

    const configPath = join(folder, 'zoo.cfg')
    writeFileSync(configPath, formatConfig(nodes, dataDir))

    return ['java', '-cp', classPath, 'org.apache.zookeeper.server.quorum.QuorumPeerMain', configPath]
  },
}

function formatConfig(nodes: readonly ClusterNode[], dataDir: string): string {
  const lines = [
    'tickTime=2000',
    'initLimit=10',
    'syncLimit=5',
    `dataDir=${dataDir}`,
    `clientPort=${clientPort}`,
    'maxClientCnxns=0',
    'admin.enableServer=false',
    ...nodes.map(({ id, address }) => `server.${id}=${address}:${quorumPort}:${electionPort}`),
  ]
  return `${lines.join('\n')}\n`
}
