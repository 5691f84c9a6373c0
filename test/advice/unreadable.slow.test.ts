// Follows the advice for nodes whose builds cannot read each other's rounds, with the whole service.

import { waitForValue, waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match, not } from 'uvu/assert'
// biome-ignore lint/style/noRestrictedImports: the package does not export its wire format
import { asOtherBuild, translations } from '../../packages/core/src/wire/other-build.test-support.ts'
import { Services } from './services.test-support.ts'

const harmfulAdvice = /quorate recover|quorate reset|is missing|are missing/

function startOldBuild(services: Services, nodeids: readonly number[]): Promise<void> {
  return services.start(nodeids, (transport) => asOtherBuild(transport, translations.content))
}

/** Waits until a node's status names the unreadable nodes, and checks that it gives no other advice. */
async function expectAdvice(services: Services, nodeid: number, nodes: string): Promise<void> {
  const { service } = services.node(nodeid)
  await waitForValue(
    () => service.status.standing.message,
    new RegExp(`${nodes} running, but .* cannot read`),
  )

  const { status } = service
  is(status.standing.code, 'unreadable')
  match(status.standing.message, 'stop all nodes, upgrade all')
  not.match(JSON.stringify(status), harmfulAdvice)
}

async function upgradeAll(services: Services): Promise<void> {
  await services.stop()
  await services.start([1, 2, 3])
  await services.waitUntilHealthy()

  for (const nodeid of [1, 2, 3]) equal(services.status(nodeid).unreadableMembers, [])
}

test('a node beside a majority of another build is not recovered, and an upgrade keeps all writes', async () => {
  await using services = await Services.open([1, 2, 3])
  await services.stop()
  await startOldBuild(services, [2, 3])
  await services.start([1])
  await services.append(2, 'second')

  await expectAdvice(services, 1, 'nodes 2, 3 are')
  await services.expectCheck(1, /^rejected: .*nodes 2, 3 are running, but .* cannot read/)

  await upgradeAll(services)
  await services.assertWorks('first second')
})

test('a working majority does not repeat the advice of a node that takes it for missing', async () => {
  await using services = await Services.open([1, 2, 3])
  await services.stop([3])
  await startOldBuild(services, [3])
  await services.append(1, 'second')

  // Node 3 has just misjudged the situation, and node 1 has received the report that says so.
  await services.waitForObstacle(3, 'no-quorum')
  const misjudgedMs = performance.now()
  await waitUntil(() => {
    const heardMs = services.node(1).service.status.nodes[2]?.heardMs ?? Number.POSITIVE_INFINITY
    return performance.now() - heardMs > misjudgedMs + 10
  })
  await expectAdvice(services, 1, 'node 3 is')

  await upgradeAll(services)
  await services.assertWorks('first second')
})

test('a recovery is rejected while a voter runs, but is not heard in the round', async () => {
  await using services = await Services.open([1, 2, 3])
  await services.stop()
  await services.start([1])
  await startOldBuild(services, [2])

  // Node 2 drops the rounds of node 1, which therefore looks like another build that has sent nothing yet.
  await services.expectCheck(2, /^rejected: .*runs on node 1, but has not responded/)
  await services.expectCheck(1, /^rejected: .*node 2 is running, but .* cannot read/)
})

test.run()
