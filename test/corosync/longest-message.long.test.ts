// The transport contract's longest message has 64 MiB, and keeps the daemons busy for too long for
// `npm test`. test/smoke/transport-contract.ts runs the other cases.

import { transportContract } from '@quorate/core/contracts'
import type { CorosyncCluster } from '@quorate/testkit'
import { clusterTest, longTokenMs, sharedCluster } from '../support/cluster-test.ts'
import { corosyncSubject } from '../support/corosync-subject.ts'

const test = clusterTest('transport contract on corosync')

let cluster: CorosyncCluster
const subject = corosyncSubject(() => cluster, { queueBytesMax: 1024 * 1024 })

test.before(async () => {
  cluster = await sharedCluster(longTokenMs)
})

test.after(() => subject.close())

for (const { name, run } of transportContract(subject)) {
  if (name.startsWith('the longest')) test(name, run)
}

test.run()
