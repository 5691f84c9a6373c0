// If a process hangs (SIGSTOP), the memory of its node's daemon grows. Nothing becomes slower, so nobody
// would notice. A replica on the same node warns about the process, even if it belongs to another group.

import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { CorosyncCluster } from '@quorate/testkit'
import type { ReplicaProcess } from '@quorate/testkit/internal/nemesis'
import { equal, is, ok } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { type CpgProgram, eventsOf, joinGroup, startCpg } from '../support/programs/cpg-client.ts'
import { startReplica } from '../support/replicas.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'

const test = clusterTest('a slow consumer')

const group = 'consumers'

/** Long enough for a replica to check for slow consumers several times. */
const quietMs = 6000

/**
 * Maximum number of messages to send before the warning. The first ones cause no warning, because they fit
 * into the buffer between the daemon and the process.
 */
const fillMax = 20_000

let cluster: CorosyncCluster
let replica: ReplicaProcess
let consumer: CpgProgram
let sender: CpgProgram

const warnings = () => replica.reports.filter(({ event }) => event === 'warning')
const listSlowConsumers = async (): Promise<readonly number[] | undefined> =>
  (await replica.request('status', null))?.slowConsumers

/** Sends messages to the consumer's group until the replica warns. */
async function sendUntilWarned(): Promise<void> {
  for (let sent = 0; warnings().length === 0 && sent < fillMax; sent += 500) {
    await sender.call('flood', group, 500, 1000)
    await sleep(500)
  }

  await waitUntil(() => warnings().length > 0)
  is(warnings().length, 1)
}

/** Pauses the consumer during `work`, and resumes it even if `work` fails. */
async function whilePaused(work: () => Promise<void>): Promise<void> {
  consumer.child.kill('SIGSTOP')
  try {
    await work()
  } finally {
    consumer.child.kill('SIGCONT')
  }
}

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 2, tokenMs: longTokenMs })
  replica = startReplica(cluster, 1, { voters: [1] })
  consumer = await startCpg(cluster.node(1))
  sender = await startCpg(cluster.node(2))

  await joinGroup(consumer, group)
  await joinGroup(sender, group)
  await replica.waitForStatus('primary', ({ primary }) => primary)
})

test('a process that reads its messages is never reported, under any load', async () => {
  const endMs = performance.now() + quietMs

  for (let sent = 500; performance.now() < endMs; sent += 500) {
    await sender.call('flood', group, 500, 1000)
    // Wait for the process, which could fall behind on a busy host.
    await consumer.waitFor('all messages', () => eventsOf(consumer, 'deliver', group).length >= sent)
  }

  equal(warnings(), [])
  equal(await listSlowConsumers(), [])
})

test('a process that hangs is reported with its pid and the size of its queue, and the replica continues', async () => {
  await whilePaused(async () => {
    await sendUntilWarned()

    const { notice, pid, name, queued, text } = JSON.parse(warnings()[0]?.text ?? '')
    const processName = readFileSync(`/proc/${consumer.pid}/comm`, 'utf8').trim()
    equal([notice, pid, name], ['slow-consumer', consumer.pid, processName])
    ok(queued > 1000, `queued: ${queued}`)
    ok(text.startsWith(`Process ${consumer.pid} (${name}) on this node has ${queued} unread messages`), text)
    equal(await listSlowConsumers(), [consumer.pid])
    is((await replica.perform({ type: 'write', key: 'a/x', id: 1 }, hangLimitMs)).became, 'ok')
  })
})

test('a resumed process is no longer reported once it has read its messages', async () => {
  await replica.waitForStatus('without slow consumers', ({ slowConsumers }) => slowConsumers.length === 0)
  is(warnings().length, 1)
})

test('if the daemon hangs during a check for slow consumers, the replica still responds and can exit', async () => {
  const { daemon } = cluster.node(1)
  await daemon.kill('SIGSTOP')

  try {
    await sleep(quietMs)
    const response = await Promise.race([
      replica.request('status', null),
      sleep(hangLimitMs, 'none', { ref: false }),
    ])

    is.not(response, 'none', 'the replica hangs')

    await replica.request('close', null)
    await waitUntil(() => !replica.alive, 'the process does not end')
  } finally {
    await daemon.kill('SIGCONT')
  }
})

test('the replica printed no errors', () => {
  is(replica.stderr, '')
})

test.after(() => cluster?.close())

test.run()
