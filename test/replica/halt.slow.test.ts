// On real daemons, neither a frozen voter (R13.10) nor a restart (R13.11) keeps a halt from protecting the data.

import { CorosyncCluster } from '@quorate/testkit'
import { equal, is } from 'uvu/assert'
import { BoxOffices } from '../support/box-offices.ts'
import { clusterTest } from '../support/cluster-test.ts'
import { waitUntil } from '../support/wait-until.ts'

const test = clusterTest('the halt')

const all = [1, 2, 3]

let cluster: CorosyncCluster

test.before(async () => {
  delete process.env['NODE_ENV']
  cluster = await CorosyncCluster.start({ nodes: 3 })
})

test.after(() => cluster?.[Symbol.asyncDispose]())

for (const load of ['idle', 'busy']) {
  test(`${load} voters halt while the third is frozen, and its return ends the halt`, async () => {
    await using offices = new BoxOffices(cluster, [1, 2, 1])
    await offices.start(all)
    await offices.waitUntilReady(all)
    await offices.on(3).kill('SIGSTOP')

    await offices.on(1).call('sellAny', 'ann')
    await waitUntil(async () => {
      if (load === 'busy') await offices.on(1).call('sellAny', 'ann')
      return offices.isHalted(1)
    }, 'a halt')
    await offices.waitForHalt([2])
    await offices.assertRejecting([1, 2])
    equal(offices.on(1).events, [[[1], [2]]])

    await offices.on(3).kill('SIGCONT')
    await offices.waitForEndOfHalt(1)
    await waitUntil(() => offices.on(2).call<number>('divergences'), 'node 2 to discard its state')
    await offices.stop([2])
    await offices.assertSelling(1)
  })
}

test('a halt survives the restart of all nodes, and still ends once only one state has a vote', async () => {
  await using offices = new BoxOffices(cluster, [1, 2, 3])
  await offices.start(all)
  await offices.waitUntilReady(all)
  await offices.on(1).call('sellAny', 'ann')
  await offices.waitForHalt(all)
  const warnings = offices.on(1).events
  await offices.stop(all)

  // A node that is alone has nobody to compare its state with.
  await offices.start([1])
  is(await offices.isHalted(1), true)
  await offices.on(1).waitFor('the warning', (events) => events.length > 0)
  equal(offices.on(1).events, warnings)

  await offices.start([2, 3])
  await offices.waitUntilReady(all)
  await offices.assertRejecting(all)

  await offices.on(1).call('removeVoters', [2, 3])
  await offices.waitForEndOfHalt(1)
  await offices.stop([2, 3])
  await offices.assertSelling(1)
})

test.run()
