// Tests the autopilot with in-process nodes, each of which has its own map.

import { setTimeout as sleep } from 'node:timers/promises'
import { MemoryDisk, MemoryNetwork } from '@quorate/core'
import { createNodeMaps, reloadMap } from '@quorate/test-support/node-maps'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { counter } from '../../counter.test-support.ts'
import { type OpenNode, openNode } from '../../node/node.ts'
import { defineService } from '../../service/define-service.ts'
import { listRemoved } from './removed.ts'
import { changeVoters } from './voters.ts'

type Node = OpenNode<typeof counter>

class Group {
  readonly network = new MemoryNetwork({ nodes: [1, 2, 3, 4] })
  readonly #settings: object
  readonly #lists = new Map<number, readonly number[]>()
  readonly #nodes = new Map<number, Node>()
  readonly #mapOf = createNodeMaps()

  private constructor(settings: object) {
    this.#settings = settings
  }

  static async open(nodeids: readonly number[], settings: object = {}): Promise<Group> {
    const group = new Group(settings)
    await group.list(nodeids, nodeids)
    await Promise.all(nodeids.map((nodeid) => group.start(nodeid)))
    await group.node(1).replica.ready()
    return group
  }

  node(nodeid: number): Node {
    return this.#nodes.get(nodeid) as Node
  }

  /** Sets the node list on the given hosts. */
  async list(hosts: readonly number[], listed: readonly number[]): Promise<void> {
    const nodelist = { node: listed.map((nodeid) => ({ nodeid, name: `host${nodeid}` })) }
    const quorate = { voters: this.#settings, http: { deadlineMs: 60_000 } }
    for (const host of hosts) {
      this.#lists.set(host, listed)
      await reloadMap(this.#mapOf(host), { nodelist, quorate })
    }
  }

  async start(nodeid: number, { hasDisk = true } = {}): Promise<void> {
    const map = this.#mapOf(nodeid)
    const transport = {
      ...this.network.node(nodeid),
      configuredNodes: async () => this.#lists.get(nodeid) ?? [],
    }
    const storage = hasDisk ? new MemoryDisk().open() : undefined
    const options = { group: 'group', prefix: 'quorate.', transport, storage, map, log: null }
    this.#nodes.set(nodeid, await openNode(defineService({ machine: counter }), options))
  }

  async stop(nodeid: number): Promise<void> {
    await this.node(nodeid).close()
    this.#nodes.delete(nodeid)
  }

  get voters(): string {
    const { nodeids, next } = this.node(1).replica.status.voters
    return next === undefined ? `${nodeids}` : 'changing'
  }

  async untilVoters(voters: string): Promise<void> {
    await waitUntil(() => this.voters === voters)
  }

  /** Checks that the voters do not change, although `standby` is up to date for three autopilot rounds. */
  async assertStay(voters: string, standby: number): Promise<void> {
    await waitUntil(() => this.node(1).replica.status.upToDate.includes(standby))
    await sleep(3_500)
    is(this.voters, voters)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#nodes.values()].map((node) => node.close()))
  }
}

test('a newly listed node appears in the status, and gets a vote once all running voters list it', async () => {
  await using group = await Group.open([1, 2, 3])

  await group.list([1, 2, 4], [1, 2, 3, 4])
  const { service } = group.node(1)
  await waitUntil(() => service.status.nodes.length === 4)
  const { name, role, state } = service.status.nodes[3] ?? {}
  equal([name, role, state], ['host4', 'standby', 'silent'])

  await group.start(4)
  await group.assertStay('1,2,3', 4)
  await waitUntil(() => service.status.standing.code === 'node-lists')
  match(service.status.standing.message, /node 1 lists 1, 2, 3, 4, and node 3 lists 1, 2, 3\./)

  await group.list([3], [1, 2, 3, 4])
  await group.untilVoters('1,2,3,4')
})

test('a standby without a disk gets no vote', async () => {
  await using group = await Group.open([1])

  await group.list([1, 2], [1, 2])
  await group.start(2, { hasDisk: false })

  await group.assertStay('1', 2)
})

test('a node that was removed by command stays a standby, until it is added or its id is used again', async () => {
  await using group = await Group.open([1, 2, 3])

  await changeVoters(group.node(2).service, { remove: [2, 3] })
  await group.assertStay('1', 3)

  await changeVoters(group.node(1).service, { add: [2] })
  equal(listRemoved(group.node(1).replica), [3])

  await group.stop(3)
  await group.list([1, 2], [1, 2])
  await waitUntil(() => listRemoved(group.node(1).replica).length === 0)

  await group.list([1, 2, 3], [1, 2, 3])
  await group.start(3)
  await group.untilVoters('1,2,3')
})

test("a node's drain is cleared once it has stopped and left the node list", async () => {
  await using group = await Group.open([1, 2, 3])
  const { replica } = group.node(1)

  for (const nodeid of [2, 3]) await replica.admin.drain({ nodeid, wait: false })
  await group.stop(3)
  await group.list([1, 2], [1, 2])
  await waitUntil(() => replica.status.drains.length === 1)

  is(replica.status.drains[0]?.nodeid, 2)
})

test('a standby replaces a long-absent voter, which later rejoins as a standby', async () => {
  await using group = await Group.open([1, 2, 3, 4], { max: 3, replaceAfterMs: 2_000 })

  is(group.voters, '1,2,3')

  const stoppedMs = performance.now()
  await group.stop(2)
  await group.untilVoters('1,3,4')
  is(performance.now() - stoppedMs > 2_000, true)

  await group.start(2)
  await group.assertStay('1,3,4', 2)
})

test('both kinds of changes can be turned off', async () => {
  await using group = await Group.open([1, 2, 3], { followNodeList: false, replaceAfterMs: 0 })

  await group.list([1, 2, 4], [1, 2, 4])
  await group.stop(3)
  await group.start(4)

  await group.assertStay('1,2,3', 4)
})

test.run()
