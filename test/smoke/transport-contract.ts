// Runs the test suite for transports (docs/internals/corosync.md) on real Corosync. The in-memory network
// passes the same tests.

import { transportContract } from '@quorate/core/contracts'
import type { CorosyncCluster } from '@quorate/testkit'
import { clusterTest, longTokenMs, sharedCluster, shortTokenMs } from '../support/cluster-test.ts'
import { corosyncSubject } from '../support/corosync-subject.ts'

type Subject = ReturnType<typeof corosyncSubject>
type Cases = ReturnType<typeof transportContract>

function runSuite(title: string, tokenMs: number, selectCases: (subject: Subject) => Cases): void {
  const test = clusterTest(`transport contract on corosync, ${title}`)
  let cluster: CorosyncCluster

  // One test fills the queue. With a small queue, that takes fewer messages and less time.
  const subject = corosyncSubject(() => cluster, { queueBytesMax: 1024 * 1024 })

  test.before(async () => {
    cluster = await sharedCluster(tokenMs)
  })
  test.after(() => subject.close())

  for (const { name, run } of selectCases(subject)) test(name, run)
  test.run()
}

function listCasesInOneRing(subject: Subject): Cases {
  return transportContract({ ...subject, abilities: ['kill'] })
}

// test/corosync/longest-message.long.test.ts runs the case that is left out here.
runSuite('in one ring', longTokenMs, (subject) =>
  listCasesInOneRing(subject).filter(({ name }) => !name.startsWith('the longest')),
)

runSuite('while the ring breaks', shortTokenMs, (subject) => {
  const inOneRing = new Set(listCasesInOneRing(subject).map(({ name }) => name))
  return transportContract(subject).filter(({ name }) => !inOneRing.has(name))
})
