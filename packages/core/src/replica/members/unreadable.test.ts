// Tests a replica's reports about members whose messages it cannot decode (R4.1).

import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import { encodeMessage } from '../../wire/message-bytes.ts'
import type { Message } from '../../wire/messages.ts'
import { asOtherBuild, flipBits, type Translate, translations } from '../../wire/other-build.test-support.ts'
import { samples, sender } from '../../wire/samples.test-support.ts'
import { type Cluster, type CounterReplica, onCluster } from '../cluster.test-support.ts'
import { describeObstacle, describeWarning } from '../reports/describe.ts'
import type { Warning } from '../reports/warnings.ts'

const test = suite('unreadable members')

/** Starts a group with the value 1, and stops it. Returns a function that opens one of its nodes again. */
async function prepareGroup(cluster: Cluster) {
  const disks = new Map(cluster.nodes.map((nodeid) => [nodeid, new MemoryDisk()]))
  const openDisk = (nodeid: number) => (disks.get(nodeid) as MemoryDisk).open()

  const replicas = await cluster.openAll((nodeid) => ({ storage: openDisk(nodeid) }))
  await replicas[0]?.submit.add(1)
  await Promise.all(replicas.map((replica) => replica.barrier()))
  await cluster.close()

  return (nodeid: number, translate?: Translate): Promise<CounterReplica> => {
    const node = cluster.network.node(nodeid)
    const transport = translate === undefined ? node : asOtherBuild(node, translate)
    return cluster.open(nodeid, { storage: openDisk(nodeid), transport })
  }
}

function recordWarnings(replica: CounterReplica): Warning[] {
  const warnings: Warning[] = []
  replica.on('warning', (warning) => warnings.push(warning))
  return warnings
}

/** Opens a healthy group, and joins it with a process on node 3 that sends whatever the test likes. */
async function openWithSender(cluster: Cluster) {
  const replicas = await cluster.openAll()
  const [replica] = replicas as [CounterReplica]
  const [warnings = []] = replicas.map(recordWarnings)
  const channel = await cluster.network.node(3).join('test', () => {})
  await waitUntil(() => replica.status.members.length === 4)

  /** Resolves once the replica has received the messages. */
  async function send(...messages: Uint8Array[]): Promise<void> {
    const { foreign } = replica.status.unreadable
    for (const bytes of [...messages, Uint8Array.of(0)]) assert.ok(channel.send(bytes))
    await waitUntil(() => replica.status.unreadable.foreign > foreign)
  }

  return { replica, warnings, channel, send }
}

const encodeSample = (name: string): Uint8Array => encodeMessage(sender, samples[name] as Message)

for (const cause of ['content', 'kind', 'version'] as const) {
  test(
    `a replica beside a majority of another build names the cause '${cause}', and advises no recovery`,
    onCluster(async (cluster) => {
      const open = await prepareGroup(cluster)
      const replica = await open(1)
      const warnings = recordWarnings(replica)
      let published: unknown
      replica.on('no-quorum', ({ obstacle }) => {
        published = obstacle
      })

      const other = await open(2, translations[cause])
      await open(3, translations[cause])
      assert.is(await other.submit.add(1), 2)
      await waitUntil(() => replica.status.unreadableMembers.length === 2 && replica.status.obstacle !== null)

      const expected = { reason: 'unreadable', nodeids: [2, 3], causes: [cause], absent: [] } as const
      assert.equal(replica.status.obstacle, expected)
      assert.equal(published, expected)
      assert.equal(replica.status.unreadableMembers[0], { ...other.status.self, cause })
      assert.ok(replica.status.unreadable[cause === 'content' ? 'damaged' : cause] > 0)

      assert.is(warnings.length, 2)
      for (const text of [
        describeObstacle(expected),
        ...warnings.map((warning) => describeWarning(warning)),
      ]) {
        assert.match(text, /nodes? [23].* cannot read .* keep all data/)
        assert.not.match(text, /missing|recover\(|move the data/)
      }
    }),
  )
}

test(
  'a voter that is really absent is still named, and the usual obstacle returns when the process leaves',
  onCluster(async (cluster) => {
    const open = await prepareGroup(cluster)
    const replica = await open(1)
    recordWarnings(replica)

    const other = await open(2, translations.content)
    await waitUntil(() => replica.status.obstacle?.reason === 'unreadable')
    assert.equal(replica.status.obstacle, {
      reason: 'unreadable',
      nodeids: [2],
      causes: ['content'],
      absent: [3],
    })

    await other.close()
    await waitUntil(() => replica.status.obstacle?.reason === 'no-quorum')
    assert.equal(replica.status.unreadableMembers, [])
  }),
)

test(
  'a working majority names the member outside it, until that member takes part',
  onCluster(async (cluster) => {
    const open = await prepareGroup(cluster)
    const replica = await open(1)
    const warnings = recordWarnings(replica)
    recordWarnings(await open(2))

    let translate = translations.kind
    const other = await open(3, (bytes) => translate(bytes))
    await waitUntil(() => replica.status.unreadableMembers.length === 1)
    assert.is(await replica.submit.add(1), 2)
    assert.is(replica.status.obstacle, null)
    assert.equal(warnings, [{ notice: 'unreadable', ...other.status.self, cause: 'kind' }])

    translate = (bytes) => bytes
    assert.is(await other.submit.add(1), 3)
    assert.equal(replica.status.unreadableMembers, [])
  }),
)

test(
  'a wrong checksum is damage, and names nobody',
  onCluster(async (cluster) => {
    const { replica, warnings, channel, send } = await openWithSender(cluster)

    await send(flipBits(encodeSample('prepare'), 8, 3), flipBits(encodeSample('prepare'), 30, 1))

    assert.equal(replica.status.unreadable, { foreign: 1, damaged: 2, version: 0, kind: 0 })
    assert.equal([replica.status.unreadableMembers, warnings], [[], []])
    await channel.close()
  }),
)

test(
  'only a readable message of the same kind ends the report, and a process causes one warning',
  onCluster(async (cluster) => {
    const { replica, warnings, channel, send } = await openWithSender(cluster)
    const readable = encodeSample('ack')
    const unreadable = translations.version(readable)

    for (let round = 0; round < 3; round++) {
      await send(unreadable, unreadable, encodeSample('probe'))
      assert.equal(replica.status.unreadableMembers, [{ ...channel.self, cause: 'version' }])

      await send(readable)
      assert.equal(replica.status.unreadableMembers, [])
    }

    assert.is(warnings.length, 1)
    await channel.close()
  }),
)

test.run()
