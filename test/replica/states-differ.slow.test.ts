// On real daemons, replicas whose states differ halt until a majority agrees again (R13.9).

import { join } from 'node:path'
import { CorosyncCluster } from '@quorate/testkit'
import { equal } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { Remote } from '../support/remote.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { waitUntil } from '../support/wait-until.ts'

const test = clusterTest('states that differ')

async function sellSeats(replicas: readonly Remote<never>[]): Promise<void> {
  const first = replicas[0] as Remote<never>

  // Each node gives Ann another seat, so each would sell the other nodes' seats a second time.
  await first.call('sellAny', 'ann')
  for (const replica of replicas) await waitUntil(() => replica.call<boolean>('statesDiffer'), 'a halt')

  for (const [position, replica] of replicas.entries()) {
    const otherSeat = (position + 1) % replicas.length
    equal(await replica.call('sell', otherSeat, 'bob'), ['StatesDiffer', 'unapplied'])
    equal(await replica.call('read'), ['StatesDiffer', undefined])
    equal(await replica.call('readStale'), [[position, 'ann']])
  }

  await first.call('removeVoters', [2, 3])
  await waitUntil(async () => !(await first.call('statesDiffer')), 'the end of the halt')
  await first.call('sell', 1, 'bob')
  equal(await first.call('read'), [
    [0, 'ann'],
    [1, 'bob'],
  ])
}

test('no seat is sold twice, and sales continue once only one state has a vote', async () => {
  delete process.env['NODE_ENV']
  await using cluster = await CorosyncCluster.start({ nodes: 3, tokenMs: longTokenMs })
  const folder = temporaryFolder('states-differ')
  const replicas = await Promise.all(cluster.nodes.map((node) => Remote.start<never>(node, 'box-office')))

  try {
    await Promise.all(replicas.map((replica, seat) => replica.call('open', join(folder, `${seat}`), seat)))
    await sellSeats(replicas)
    await Promise.all(replicas.map((replica) => replica.call('close')))
  } finally {
    await Promise.all(replicas.map((replica) => replica.kill()))
  }
})

test.run()
