// Starts a cluster and prints "up". A test then kills this process and checks that nothing is left behind. To
// cover every kind of process, the cluster runs the relay for impaired packets and commands on its nodes, in
// addition to the daemons.

import { CorosyncCluster } from '@quorate/testkit'

const cluster = await CorosyncCluster.start({ nodes: 2 })
await cluster.impair({ delayMs: 1 })

cluster.node(1).spawn('sleep', ['1000'])
// The shell exits immediately and leaves its `sleep` running.
await cluster.node(2).exec('sh', ['-c', 'sleep 1000 >/dev/null 2>&1 &'])

console.log('up')
process.stdin.resume()
