// Follows the availability and the problems of real replicas on virtual time.

import { setImmediate as turn } from 'node:timers/promises'
import { test } from 'uvu'
import { equal, is, match, not, ok } from 'uvu/assert'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import type { Storage } from '../../ports/storage.ts'
import { IdleClock } from '../open/clock.test-support.ts'
import { openReplica } from '../open/open-replica.ts'
import type { Replica } from '../replica.ts'
import { describeObstacle } from '../reports/describe.ts'

const defineShop = (nodeid: number) =>
  defineMachine({
    name: 'shop',
    version: 1,
    initial: () => ({ origin: 0 }),
    effects: {
      ship: {
        labels: (key: string) => (key === 'abroad' ? ['air'] : []),
        done: (_state, _key: string) => {},
      },
    },
    reducers: {
      differ(state) {
        state.origin = nodeid
      },
      order: (_state, key: string, ctx) => void ctx.start(key, 'ship', key),
    },
  })

type Shop = Replica<ReturnType<typeof defineShop>>

const voters = [1, 2, 3]

class Group {
  readonly network = new MemoryNetwork({ nodes: voters })
  readonly writeMs = new Map<number, number>()
  readonly clock = new IdleClock()
  readonly #disks = new Map(voters.map((nodeid) => [nodeid, new MemoryDisk()]))
  readonly #replicas = new Map<number, Shop>()

  static async open(): Promise<Group> {
    const group = new Group()
    for (const nodeid of voters) await group.start(nodeid)
    await group.pass(3000)
    return group
  }

  node(nodeid: number): Shop {
    return this.#replicas.get(nodeid) as Shop
  }

  codes(nodeid: number): string[] {
    return this.node(nodeid).status.problems.map(({ code }) => code)
  }

  async start(nodeid: number): Promise<void> {
    const storage: Storage = await (this.#disks.get(nodeid) as MemoryDisk).open()
    const write = storage.write.bind(storage)
    storage.write = (batch, done) =>
      write(batch, (error) => this.clock.setTimer(this.writeMs.get(nodeid) ?? 0, () => done(error)))

    const options = {
      group: 'shop',
      transport: this.network.node(nodeid),
      voters,
      storage,
      clock: this.clock,
    }
    const replica = await openReplica({ machine: defineShop(nodeid), ...options })
    for (const event of ['warning', 'no-quorum'] as const) replica.on(event, () => {})
    this.#replicas.set(nodeid, replica)
  }

  /** @param observe called before each step of the clock */
  async pass(durationMs: number, observe = () => {}): Promise<void> {
    let isOver = false
    this.clock.setTimer(durationMs, () => {
      isOver = true
    })

    for (;;) {
      for (let turns = 0; turns < 20; turns++) await turn()
      observe()
      if (isOver) return
      this.clock.advance()
    }
  }

  async stop(...nodeids: number[]): Promise<void> {
    const closing = Promise.all(nodeids.map((nodeid) => this.node(nodeid).close()))
    await this.pass(3000)
    await closing
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.writeMs.clear()
    await this.stop(...voters)
  }
}

test('a replica goes from serving to blocked and back, and its events follow its problems', async () => {
  await using group = await Group.open()
  const first = group.node(1)
  const events: string[] = []
  first.on('problem', ({ problem, isResolved }) =>
    events.push(`${isResolved ? '-' : '+'}${problem.code} ${problem.node}`),
  )
  equal([first.availability, group.codes(1)], ['serving', []])

  await group.stop(3)
  equal([first.availability, group.codes(1), group.node(3).availability], ['serving', ['silent'], 'stopped'])

  await group.stop(2)
  equal([first.status.availability, group.codes(1)], ['blocked', ['no-quorum']])
  match(first.status.problems[0]?.hint ?? '', 'recover(storage)')

  await group.start(2)
  await group.start(3)
  await group.pass(3000)
  equal([first.availability, group.codes(1)], ['serving', []])
  equal(events, ['+silent 3', '-silent 3', '+no-quorum 1', '-no-quorum 1'])
})

test('a halted replica has a quorum and is ready, but does not count as serving', async () => {
  await using group = await Group.open()
  const first = group.node(1)

  const differing = first.submit.differ()
  await group.pass(6000)
  await differing

  equal([first.availability, first.hasQuorum, group.codes(1)], ['halted', true, ['states-differ']])
  await first.ready()
})

test('voters that are only slow to respond are not called missing, and cause no problem', async () => {
  await using group = await Group.open()
  const first = group.node(1)
  await group.stop(3)
  const descriptions: string[] = []
  first.on('no-quorum', ({ obstacle }) => descriptions.push(obstacle ? describeObstacle(obstacle) : ''))
  group.writeMs.set(2, 120).set(3, 120)
  const seen = new Set<string>()

  await group.start(3)
  await group.pass(3000, () => seen.add([first.availability, ...group.codes(1)].join()))

  ok(descriptions.length > 0, 'the event keeps its timing')
  for (const description of descriptions) {
    match(description, 'nodes 2, 3 have not responded yet')
    not.match(description, /missing|recover/)
  }
  equal([...seen].sort(), ['agreeing', 'serving'])
})

test('voters that do not respond in time block the replica, still without the advice to recover', async () => {
  await using group = await Group.open()
  group.writeMs.set(2, 4000).set(3, 4000)

  group.network.reform(voters)
  await group.pass(2000)

  const { availability, problems } = group.node(1).status
  equal(
    [availability, problems.map(({ code, isCritical }) => [code, isCritical])],
    ['blocked', [['no-quorum', true]]],
  )
  match(problems[0]?.message ?? '', 'nodes 2, 3 have not responded yet')
  not.match(problems[0]?.hint ?? '', 'recover')
  await group.pass(10_000)
})

test("a learner on a dead voter's node does not make that voter look slow", async () => {
  await using group = await Group.open()
  const transport = group.network.node(2)
  const options = { group: 'shop', transport, voters, role: 'learner', clock: group.clock } as const
  await using learner = await openReplica({ machine: defineShop(2), ...options })
  learner.on('no-quorum', () => {})
  await group.pass(1000)

  await group.stop(2, 3)

  equal(group.node(1).status.obstacle, { reason: 'no-quorum', missing: [2, 3] })
})

test('a slow voter does not hide the warning about a disk that was rolled back', () => {
  const obstacle = {
    reason: 'no-quorum',
    missing: [3],
    withoutData: [2],
    rolledBack: [2],
    unresponsive: [3],
  } as const

  match(
    describeObstacle(obstacle),
    /node 3 has not responded yet.*Do not restart the other running nodes.*mount/,
  )
})

test('a replica that has just been opened does not blame Corosync', async () => {
  await using group = await Group.open()
  await group.stop(3)

  await group.start(3)

  equal([group.node(3).availability, group.codes(3)], ['blocked', ['no-quorum']])
})

test('effects are a problem only if no member offers their name', async () => {
  await using group = await Group.open()
  const first = group.node(1)
  first.on('problem', () => {})

  const ordering = first.submit.order('abroad')
  await group.pass(125_000)
  await ordering
  equal(group.codes(1), ['effects-unhandled'])

  // The effect now waits for a label, and then also for the end of a drain.
  group.node(3).perform({ ship() {} })
  await group.pass(1000)
  equal(group.codes(1), [])

  const draining = group.node(3).admin.drain()
  await group.pass(125_000)
  await draining
  is(first.admin.countEffects()[0]?.open, 1)
  equal(group.codes(1), [])
})

test.run()
