// Starts a cluster with encryption, and prints the host name of a node. Or prints why it cannot.

import { CorosyncCluster, clusterUnavailable } from '@quorate/testkit'

const reason = clusterUnavailable()
if (reason === null) {
  await using cluster = await CorosyncCluster.start({ nodes: 2, crypto: true })
  console.log((await cluster.node(2).exec('hostname')).stdout)
} else console.log(reason)
