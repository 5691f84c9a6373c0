// Worker threads that exit while they are connected to a daemon.

import type { CorosyncCluster } from '@quorate/testkit'
import { equal } from 'uvu/assert'
import { clusterTest, longTokenMs, sharedCluster } from '../support/cluster-test.ts'
import { type CpgProgram, startCpg } from '../support/programs/cpg-client.ts'
import { Remote } from '../support/remote.ts'
import { unlessSample } from '../support/sample.ts'
import { waitUntil } from '../support/wait-until.ts'

const test = clusterTest('a worker thread that ends')

let cluster: CorosyncCluster
let owner: Remote<never>
let witness: CpgProgram

const cases = [
  { way: 'throw', ended: [1, 'thrown by the worker'] },
  { way: 'exit', ended: [7] },
  { way: 'terminate', ended: [1] },
]

for (const { way, ended } of cases) {
  unlessSample(test)(
    `a worker stopped by ${way} leaves its groups, and its process keeps running`,
    async () => {
      cluster ??= await sharedCluster(longTokenMs)
      owner ??= await Remote.start(cluster.node(1), 'worker-owner')

      equal(await owner.call('end', way), ended)

      witness ??= await startCpg(cluster.node(2))
      await witness.call('open', way)

      for (const group of ['left open', 'left open, too']) {
        const members = (): Promise<unknown[]> => witness.call('members', way, group)
        await waitUntil(
          async () => (await members()).length === 0,
          async () => JSON.stringify(await members()),
        )
      }
    },
  )
}

test.after(async () => {
  await Promise.all([owner?.kill(), witness?.kill()])
})

test.run()
