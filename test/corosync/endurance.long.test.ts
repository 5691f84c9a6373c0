// A process must not leak memory, descriptors or files when it joins 500 times, or when its daemon restarts
// 30 times.

import { readdirSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import type { TransportEvent } from '@quorate/core/ports'
import { CorosyncCluster } from '@quorate/testkit'
import * as assert from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { Remote } from '../support/remote.ts'
import { waitUntil } from '../support/wait-until.ts'

interface ResourceUse {
  readonly rssMb: number
  readonly heapMb: number
  readonly descriptors: number
  readonly maps: number
  readonly callbacks: number
  readonly resources: readonly string[]
}

const test = clusterTest('endurance')

/**
 * Resident memory can grow by this much without a leak, because the allocator uses an area for each thread. A
 * leak would add more: a process opens at least 30 connections, each with about 3 MiB of shared memory.
 */
const rssNoiseMb = 48
const heapNoiseMb = 2

function assertNoGrowth(before: ResourceUse, after: ResourceUse): void {
  assert.ok(after.rssMb < before.rssMb + rssNoiseMb, `resident ${before.rssMb} MiB, then ${after.rssMb} MiB`)
  assert.ok(after.heapMb < before.heapMb + heapNoiseMb, `heap ${before.heapMb} MiB, then ${after.heapMb} MiB`)
  assert.equal(countable(after), countable(before))
}

const countable = ({ descriptors, maps, callbacks, resources }: ResourceUse) => ({
  descriptors,
  maps,
  callbacks,
  resources,
})

interface Fixture {
  readonly cluster: CorosyncCluster
  readonly remote: Remote<TransportEvent>
}

/**
 * Starts a process in a dedicated cluster, and checks that it holds the same resources before and after
 * `work`. The process first joins 100 times, to allocate everything that is needed only once.
 */
async function assertNoLeaks(work: (fixture: Fixture) => Promise<void>): Promise<void> {
  await using cluster = await CorosyncCluster.start({ nodes: 1, tokenMs: longTokenMs })
  const remote = await Remote.start<TransportEvent>(cluster.node(1), 'endurance', ['--expose-gc'])

  await remote.call('cycles', 100)
  const before = await remote.call<ResourceUse>('resourceUse')

  await work({ cluster, remote })
  let after = before

  // The last handles that were closed may take a moment to disappear.
  await waitUntil(async () => {
    after = await remote.call<ResourceUse>('resourceUse')
    return isDeepStrictEqual(countable(after), countable(before))
  })

  assertNoGrowth(before, after)
  assert.is(remote.stderr, '')
}

async function joinAndClose({ cluster, remote }: Fixture): Promise<void> {
  const countSharedFiles = (): number => readdirSync(cluster.node(1).path('/dev/shm')).length
  const before = countSharedFiles()

  await remote.call('cycles', 500)
  await waitUntil(() => countSharedFiles() === before, 'files in /dev/shm')
}

async function restartDaemon({ cluster, remote }: Fixture): Promise<void> {
  const { daemon } = cluster.node(1)
  await remote.call('join')

  for (let restarts = 1; restarts <= 30; restarts++) {
    await daemon.kill('SIGKILL')
    await daemon.start()

    const hasRejoined = (events: readonly TransportEvent[]): boolean =>
      events.filter((event) => event.type === 'up').length === restarts && events.at(-1)?.type !== 'up'
    await remote.waitFor(`rejoining after restart ${restarts}`, hasRejoined)
  }

  await remote.call('close')
}

test('500 joins and 30 restarts of the daemon leave nothing behind', async () => {
  await Promise.all([assertNoLeaks(joinAndClose), assertNoLeaks(restartDaemon)])
})

test.run()
