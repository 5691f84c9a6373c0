// ZooKeeper from Debian's package, with the timing of its sample configuration. It syncs its log before each
// answer.

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { ServerSystem } from './servers.ts'

export const clientPort = 2181
const library = '/usr/share/java/zookeeper.jar'

export const zookeeper: ServerSystem = {
  name: 'zookeeper',
  packages: ['libzookeeper-java', 'default-jre-headless'],
  prepare({ id }, nodes, folder) {
    const data = join(folder, 'data')
    mkdirSync(data)
    writeFileSync(join(data, 'myid'), String(id))
    const file = join(folder, 'zoo.cfg')
    const settings = {
      tickTime: 2000,
      initLimit: 10,
      syncLimit: 5,
      dataDir: data,
      clientPort,
      maxClientCnxns: 0,
      'admin.enableServer': false,
      ...Object.fromEntries(nodes.map((node) => [`server.${node.id}`, `${node.address}:2888:3888`])),
    }
    writeFileSync(
      file,
      Object.entries(settings)
        .map((pair) => `${pair.join('=')}\n`)
        .join(''),
    )
    return ['java', '-cp', library, 'org.apache.zookeeper.server.quorum.QuorumPeerMain', file]
  },
}
