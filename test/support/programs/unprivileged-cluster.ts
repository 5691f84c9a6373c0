// Starts an encrypted cluster and prints one node's host name, or prints why no cluster can be started.

import { CorosyncCluster, clusterUnavailable } from '@quorate/testkit'

const reason = clusterUnavailable()
if (reason === null) {
  await using cluster = await CorosyncCluster.start({ nodes: 2, crypto: true })
  const { stdout } = await cluster.node(2).exec('hostname')
  console.log(stdout)
} else {
  console.log(reason)
}
