import { setTimeout as sleep } from 'node:timers/promises'
import { DevGroup } from '@quorate/server'
import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { arrive } from './client.ts'
import { service } from './service.ts'

test('each round releases all parties together, and counts a repeated arrival once', async () => {
  await using group = await DevGroup.open(service, { log: null, limits: { deadlineMs: 60_000 } })
  const { replica } = group.node(1)
  const barrier = () => replica.read(({ barriers }) => barriers.get('start'))
  for (const round of [1, 2]) {
    const released: string[] = []
    const wait = async (party: string, nodeid: number): Promise<void> => {
      const completed = await arrive(group.url(nodeid), { barrier: 'start', party, parties: 3 })
      released.push(`${party} ${completed}`)
    }
    const waits = [wait('ann', 1), wait('bob', 2)]
    while ((await barrier())?.arrived.length !== 2) await sleep(2)

    await replica.submit.arrive({ barrier: 'start', party: 'ann', parties: 3 })
    equal([(await barrier())?.round, (await barrier())?.arrived.length], [round, 2])
    // A whole round at another barrier gives a client that does not wait the time to return.
    await arrive(group.url(1), { barrier: 'other', party: 'dan', parties: 1 })
    equal(released, [])

    await Promise.all([...waits, wait('cyd', 3)])
    equal(released.sort(), [`ann ${round}`, `bob ${round}`, `cyd ${round}`])
  }
})

test.run()
