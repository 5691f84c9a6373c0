// The checks before a recovery, and the behaviour of a node that a recovery has replaced.
// test/program/safeguards.slow.test.ts covers the probes of other hosts.

import { join } from 'node:path'
import type { NodeReport, RecoveryPlan } from '@quorate/client'
import { Nodes, resultOf } from '@quorate/client/base'
import { errorOf } from '@quorate/client/internal'
import { MemoryDisk, recover } from '@quorate/core'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match, not, ok, throws } from 'uvu/assert'
import { openOperatorSocket } from '../../adapters/http/operator-socket.ts'
import { openCounters } from '../../counter.test-support.ts'
import { checkRecovery } from './recovery-check.ts'

const folder = temporaryFolder('recovery-check')

/** Three nodes, whose disks the test can recover or replace while a node is down. */
async function open() {
  const disks = new Map([1, 2, 3].map((nodeid) => [nodeid, new MemoryDisk()]))
  const openDisk = (nodeid: number) => (disks.get(nodeid) as MemoryDisk).open()
  const group = await openCounters({
    limits: { deadlineMs: 200 },
    optionsOf: (nodeid) => ({ storage: openDisk(nodeid) }),
  })
  const statusOf = (nodeid: number) => group.node(nodeid).replica.status

  async function ask(nodeid: number, path: string, body: object = {}) {
    const socketPath = join(folder, `${nodeid}`)
    await using _socket = await openOperatorSocket(group.node(nodeid).app, socketPath)

    const client = new Nodes([`unix:${socketPath}`], {})
    const response = await client.current.attempt({ method: 'POST', path, body, responseTimeoutMs: 60_000 })
    client.close()

    ok('status' in response)
    return response
  }

  return {
    group,
    statusOf,
    ask,

    /** Returns the plan, or the error as `CODE: MESSAGE`. */
    async check(nodeid: number, input: object = {}): Promise<RecoveryPlan | string> {
      const response = await ask(nodeid, '/queries/admin/checkRecovery', input)
      if (response.status === 200) return resultOf<{ result: RecoveryPlan }>(response).result

      const { code, message } = errorOf(response)
      return `${code}: ${message}`
    },

    /** Waits until all running nodes know why they are blocked, and have told each other. */
    async untilBlocked(): Promise<void> {
      const isKnownAsBlocked = (nodeid: number): boolean =>
        group.nodes.every(({ service }) =>
          service.status.nodes.some(({ node, state }) => node === nodeid && state === 'no-quorum'),
        )

      await waitUntil(() =>
        group.nodes.every(
          ({ replica: { status } }) => status.obstacle && isKnownAsBlocked(status.self.nodeid),
        ),
      )
    },

    async empty(nodeid: number): Promise<void> {
      await group.crash(nodeid)
      disks.set(nodeid, new MemoryDisk())
    },

    async recover(nodeid: number): Promise<void> {
      await group.crash(nodeid)
      await recover(openDisk(nodeid))
      await group.restart(nodeid)
    },

    [Symbol.asyncDispose]: () => group.close(),
  }
}

test('a recovery is rejected on every node of a healthy group, and beside a healthy majority', async () => {
  await using nodes = await open()

  for (const nodeid of [1, 2, 3]) match(`${await nodes.check(nodeid)}`, /^rejected: .*The group works/)
  match(`${await nodes.check(1, { voters: [1] })}`, /^bad-request: --voters is only for/)

  nodes.group.network.partition([[1], [2, 3]])
  await waitUntil(() => nodes.statusOf(1).obstacle !== null)
  await nodes.group.node(2).replica.barrier()
  match(`${await nodes.check(1)}`, /^(majority-elsewhere|node-unverified)/)
})

test('a recovery is rejected while Corosync is down, because the node knows nothing about the others', async () => {
  await using nodes = await open()

  nodes.group.network.crashNode(1)
  await waitUntil(() => nodes.statusOf(1).members.length === 0)

  match(`${await nodes.check(1)}`, /^rejected: .*Corosync is down/)
})

test('the last node may recover, and learns which nodes could not be asked', async () => {
  await using nodes = await open()
  await nodes.group.node(1).replica.submit.add(1)

  await Promise.all([2, 3].map((nodeid) => nodes.group.crash(nodeid)))
  await nodes.untilBlocked()
  const plan = (await nodes.check(1)) as RecoveryPlan

  equal([plan.index, plan.running], [nodes.statusOf(1).stored?.last, []])
  match(plan.warnings.join(), /node 2 could not be asked.*node 3 could not be asked/)
})

test('with two empty disks, only the node with data may recover, and no node needs a reset', async () => {
  await using nodes = await open()

  await Promise.all([2, 3].map(nodes.empty))
  await Promise.all([2, 3].map((nodeid) => nodes.group.restart(nodeid)))
  await nodes.untilBlocked()

  match(`${await nodes.check(2)}`, /^rejected: .*does not have the group's data/)
  equal(await nodes.check(1), { index: nodes.statusOf(1).stored?.last, running: [], warnings: [] })
})

test('of two survivors, only the one that has applied more may recover', async () => {
  await using nodes = await open()
  const { group } = nodes

  // Node 1 loses its vote, so that it makes no majority with node 2, and then misses a write.
  await group.node(1).replica.admin.changeVoters({ remove: [1] })
  await group.crash(1)
  await group.node(2).replica.submit.add(1)
  await group.crash(3)
  await group.restart(1)
  await nodes.untilBlocked()

  match(`${await nodes.check(1)}`, /^rejected: .*Node 2 has more data/)
  equal(((await nodes.check(2)) as RecoveryPlan).running, [1])
})

/** Returns a check on node 1, which is blocked beside node 2. The caller can forge node 2's report. */
async function blockBesideNode2(nodes: Awaited<ReturnType<typeof open>>) {
  await Promise.all([2, 3].map(nodes.empty))
  await Promise.all([2, 3].map((nodeid) => nodes.group.restart(nodeid)))
  await nodes.untilBlocked()

  const status = nodes.statusOf(1)
  const reports = nodes.group.node(1).service.status.nodes
  const checkWith = (changes: Partial<NodeReport>): RecoveryPlan => {
    const forged = reports.map((report) => (report.node === 2 ? { ...report, ...changes } : report))
    return checkRecovery(status, forged, undefined)
  }

  return { applied: status.applied, last: status.stored?.last as number, checkWith }
}

test('the plan names a present node that has stored more, although it has not applied more', async () => {
  await using nodes = await open()
  const { applied, last, checkWith } = await blockBesideNode2(nodes)

  equal(checkWith({ applied, stored: last }).warnings, [])
  match(checkWith({ applied, stored: last + 1 }).warnings.join(), `node 2 has entries up to ${last + 1}`)
})

test('a node without a data directory is named, but not proposed for the recovery', async () => {
  await using nodes = await open()
  const { last, checkWith } = await blockBesideNode2(nodes)

  const { warnings } = checkWith({ applied: last + 1, stored: null })
  match(warnings.join(), `node 2 has entries up to ${last + 1}`)

  const status = { ...nodes.statusOf(1), stored: null }
  throws(() => checkRecovery(status, [], undefined), /Recover a node that has one/)
})

test('a recovery is rejected while a present node catches up, because a round has succeeded', async () => {
  await using nodes = await open()
  const { checkWith } = await blockBesideNode2(nodes)

  throws(() => checkWith({ state: 'catching-up' }), /Node 2 is catching up/)
})

test('a node that has missed a recovery is warned by a replaced node', async () => {
  await using nodes = await open()
  const { group } = nodes

  await group.crash(3)
  await nodes.recover(1)
  await waitUntil(() => nodes.statusOf(2).obstacle?.reason === 'replaced')
  await group.crash(1)
  await group.restart(3)
  await nodes.untilBlocked()

  const { warnings } = (await nodes.check(3)) as RecoveryPlan
  match(warnings.join(), 'node 2 knows of an earlier recovery')
})

test('a replaced node advises a reset only beside the recovered group, and shows its data to no client', async () => {
  await using nodes = await open()
  const { group } = nodes
  await group.node(2).replica.submit.add(1)

  await nodes.recover(1)
  const { app, service } = group.node(2)

  const advisesReset = (): boolean =>
    service.status.standing.message.includes('run "quorate reset --yes" on the host of node 2')
  await waitUntil(advisesReset, 'node 2 sees the recovered node')

  is(service.status.standing.code, 'replaced')
  match(`${await nodes.check(2)}`, /^rejected: .*quorate reset/)
  match((await app.inject('/metrics')).body, /^quorate_replaced 1$/m)

  is((await app.inject('/value?stale=true')).statusCode, 503)
  for (const url of ['/queries/admin/settings?stale=true', '/queries/admin/log']) {
    is((await app.inject({ method: 'POST', url, body: {} })).statusCode, 503, url)
  }
  is((await nodes.ask(2, '/queries/admin/log')).status, 200)

  // The recovered node is healthy, and has counted its warning.
  const recovered = group.node(1)
  not.ok(recovered.service.status.problems.some(({ node, isCritical }) => node === 1 && isCritical))
  match((await recovered.app.inject('/metrics')).body, 'quorate_warnings_total{notice="recovered"} 1')

  // Without the recovered group, this node may have the only data.
  await group.crash(1)
  await waitUntil(() => !advisesReset(), 'node 2 sees no ready node')
  match(`${await nodes.check(2)}`, /^rejected: .*start the recovered node.*--unchecked/)
})

test.run()
