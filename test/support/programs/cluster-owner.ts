// A test kills this program, and then checks that nothing is left of its cluster. So the cluster runs not
// only daemons, but also the relay for impaired packets, and programs on its nodes. The program prints "up"
// once they have started.

import { CorosyncCluster } from '@quorate/testkit'

const cluster = await CorosyncCluster.start({ nodes: 2 })
await cluster.impair({ delayMs: 1 })
cluster.node(1).spawn('sleep', ['1000'])
// The shell ends at once, and leaves its `sleep` running.
await cluster.node(2).exec('sh', ['-c', 'sleep 1000 >/dev/null 2>&1 &'])
console.log('up')
process.stdin.resume()
