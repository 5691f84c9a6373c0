// Follows the hints that nodes give when two histories of a group meet, or a disk has gone back in time. Each
// test takes its commands and node ids from the status, and then looks for every confirmed write.

import { cpSync, renameSync, rmSync } from 'node:fs'
import { StoreClient } from '@quorate/client'
import { waitForValue } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, match, not, ok } from 'uvu/assert'
import { timeouts } from '../../services/quorate/src/program.test-support.ts'
// biome-ignore lint/style/noRestrictedImports: without systemd, the CLI cannot ask a running node before a reset
import { explainUnconfirmedReset } from '../../services/server/src/cli/commands/recovery/reset.ts'
import { quorate } from './hosts.test-support.ts'
import { Services } from './services.test-support.ts'

const keepOld = /run "quorate recover --unchecked --yes" on the host of node (\d)/
const keepRecovered = /To keep the recovered group, run "quorate reset --yes" on the host of node (\d)/

async function readNodeid(services: Services, nodeid: number, hint: RegExp): Promise<number> {
  const [, named] = await services.expectStanding(nodeid, hint)
  return Number(named)
}

const statusOf = (services: Services, nodeid: number) => services.node(nodeid).service.status

/** Node 1 is recovered and dies, and nodes 2 and 3 continue the old group until it returns. */
async function openTwoSides(): Promise<Services> {
  const services = await Services.open([1, 2, 3])
  await services.switchOff([2, 3])
  await services.recover(1)

  // Not `append`, because the old group cannot know this revision, and its own stay lower.
  await quorate('kv', 'put', 'words', 'first recovered', '--url', services.url(1))
  await services.switchOff([1])

  await services.start([2, 3])
  await using store = new StoreClient({ urls: [services.url(2)], ...timeouts })
  for (let count = 0; count < 128; count++) await store.put('count', `${count}`)
  await services.append(2, 'old')
  await services.node(3).replica.barrier()

  await services.start([1])
  for (const nodeid of [2, 3]) await services.expectStanding(nodeid, keepRecovered)
  return services
}

test('every status and the refusal of a reset compare both sides, and the old side can be kept', async () => {
  await using services = await openTwoSides()

  const sizes = /The old group has (\d+) entries on node [23], and the recovered group has (\d+) on node 1/
  for (const nodeid of [1, 2, 3]) {
    const [, oldCount, recoveredCount] = await services.expectStanding(nodeid, sizes)
    ok(Number(oldCount) > 128 && Number(oldCount) > Number(recoveredCount), `${oldCount}, ${recoveredCount}`)
  }

  const refusal = explainUnconfirmedReset(statusOf(services, 2))
  for (const expected of [/^Nothing was reset/, sizes, keepOld, keepRecovered]) match(refusal, expected)

  const kept = await readNodeid(services, 3, keepOld)
  await services.recoverUnchecked(kept)
  for (const nodeid of [1, 2, 3].filter((other) => other !== kept)) {
    await services.reset(await readNodeid(services, nodeid, keepRecovered))
  }

  await services.waitUntilHealthy()
  await services.assertWorks('first old')
})

test('the recovered side can be kept', async () => {
  await using services = await openTwoSides()

  for (const nodeid of [2, 3]) await services.reset(await readNodeid(services, nodeid, keepRecovered))

  await services.waitUntilHealthy()
  await services.assertWorks('first recovered')
})

test('a replaced node does not compare the indexes of two histories', async () => {
  await using services = await openTwoSides()

  // A node looks for a lag once it has six samples of its own index, one for each second.
  const sinceMs = statusOf(services, 2).timeMs
  await waitForValue(
    () => statusOf(services, 2).timeMs,
    (timeMs) => timeMs > sinceMs + 7000,
  )

  const critical = statusOf(services, 2).problems.filter(({ isCritical }) => isCritical)
  equal([...new Set(critical.map(({ code }) => code))], ['replaced'])
})

/** Node 2 has a write that node 3 lacks. It retires when node 1 is recovered, which then dies. */
async function openRetiredNode(): Promise<Services> {
  const services = await Services.open([1, 2, 3])
  await services.switchOff([3])
  await services.append(2, 'second')
  await services.switchOff([2])
  await services.recover(1)
  await services.start([2])
  await services.waitForObstacle(2, 'replaced')
  await services.switchOff([1])
  return services
}

for (const kind of ['an old', 'an empty']) {
  test(`${kind} node beside a retired one points to its data, and nobody advises a reset`, async () => {
    await using services = await openRetiredNode()
    if (kind === 'an empty') rmSync(services.directory(3), { recursive: true })
    await services.start([3])

    await services.expectStanding(3, /node 2 is running, but out of service/)
    await services.expectCheck(3, /^rejected: .*"quorate recover --unchecked --yes" on the host of node 2/)
    for (const nodeid of [2, 3]) {
      equal(await readNodeid(services, nodeid, keepOld), 2)
      not.match(JSON.stringify(statusOf(services, nodeid).problems), /quorate reset|missing/)
    }

    await services.recoverUnchecked(2)
    if (kind === 'an old') await services.reset(await readNodeid(services, 3, keepRecovered))
    await services.assertWorks('first second')
  })
}

test('a node on an older copy of its disk is named, and starting the missing node keeps all writes', async () => {
  await using services = await Services.open([1, 2, 3])
  const copy = `${services.directory(2)}.copy`
  await services.stop([2])
  cpSync(services.directory(2), copy, { recursive: true })
  await services.start([2])
  await services.waitUntilHealthy()
  await services.append(2, 'seen')

  services.network.partition([[1, 2], [3]])
  await services.append(2, 'unseen')
  await services.switchOff([1, 2])
  rmSync(services.directory(2), { recursive: true })
  renameSync(copy, services.directory(2))
  services.network.heal()
  await services.start([2])

  const hint =
    /node (\d) is missing.* node 2 has forgotten writes .* start it .* Never recover the group on node 2/
  for (const nodeid of [2, 3]) await services.expectStanding(nodeid, hint)
  await services.expectCheck(2, /^rejected: .*Node 3 has more data/)

  await services.start([await readNodeid(services, 3, hint)])
  await services.waitUntilHealthy()
  await services.assertWorks('first seen unseen')
})

test('after a restore on every host, the status names the restore, and all hosts but one are reset', async () => {
  await using services = await Services.open([1, 2, 3])
  await services.stop()
  const file = `${services.directory(1)}.backup`
  await quorate('backup', file, '--storage', services.directory(1))
  for (const nodeid of [1, 2, 3]) {
    rmSync(services.directory(nodeid), { recursive: true })
    await quorate('restore', file, services.directory(nodeid), '--node', `${nodeid}`, '--voters', '1,2,3')
  }
  await services.start([1, 2, 3])

  const hint = /restored a backup on several hosts.* run `quorate reset --yes` on all of them but one/
  for (const nodeid of [1, 2, 3]) await services.expectStanding(nodeid, hint)
  match(explainUnconfirmedReset(statusOf(services, 2)), hint)
  for (const nodeid of [2, 3]) await services.reset(nodeid)

  await services.waitUntilHealthy()
  await quorate('cluster', 'resume', '--url', services.url(1))
  await services.assertWorks('first')
})

test.run()
