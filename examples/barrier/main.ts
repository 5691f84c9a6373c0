// Three workers of different speeds wait for each other after each step. Each uses its own node.
// node --import tsx --conditions=@quorate/source examples/barrier/main.ts

import { setTimeout as sleep } from 'node:timers/promises'
import { DevGroup } from '@quorate/server'
import { arrive } from './client.ts'
import { service } from './service.ts'

await using group = await DevGroup.open(service, { log: null })

async function work(party: string, nodeid: number): Promise<void> {
  for (const step of ['build', 'deploy']) {
    await sleep(300 * nodeid)
    console.log(`${party} has finished '${step}', and waits`)
    const round = await arrive(group.url(nodeid), { barrier: 'release', party, parties: 3 })
    console.log(`${party} continues after round ${round}`)
  }
}

await Promise.all([work('ann', 1), work('bob', 2), work('cyd', 3)])
