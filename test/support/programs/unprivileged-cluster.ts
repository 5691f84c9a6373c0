// Starts an encrypted cluster, and prints one node's host name and where its temporary files go. If no cluster
// can be started, it prints the reason.

import { existsSync, rmSync } from 'node:fs'
import { CorosyncCluster, clusterUnavailable } from '@quorate/testkit'

const reason = clusterUnavailable()
if (reason === null) {
  await using cluster = await CorosyncCluster.start({ nodes: 2, crypto: true })
  const { stdout } = await cluster.node(2).exec('hostname')
  console.log(stdout)

  const { code, stdout: path, stderr } = await cluster.node(2).exec('mktemp')
  if (code !== 0) throw new Error(stderr)

  console.log(`Temporary files are on the ${existsSync(path.trim()) ? 'host' : 'node'}`)
  rmSync(cluster.node(2).path(path.trim()))
} else {
  console.log(reason)
}
