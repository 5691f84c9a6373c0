// Replicas halt while they know that their states differ, and no majority tells which is right (R13.9).

import { setImmediate as turn } from 'node:timers/promises'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import { failureOf } from '../cluster.test-support.ts'
import { IdleClock } from '../open/clock.test-support.ts'
import { openReplica } from '../open/open-replica.ts'
import type { Replica } from '../replica.ts'

/** The command `differ` stores the node's id, and so gives each replica another state. */
const defineShop = (nodeid: number) =>
  defineMachine({
    name: 'shop',
    version: 1,
    initial: () => ({ origin: 0, sold: 0, rings: 0 }),
    timers: {
      ring(state) {
        state.rings += 1
      },
    },
    effects: { ship: { done: (_state, _key: string) => {} } },
    reducers: {
      differ(state) {
        state.origin = nodeid
      },
      sell: (state) => ++state.sold,
      locate: () => nodeid,
      ringAfter: (_state, afterMs: number, ctx) => void ctx.schedule('bell', { afterMs }, 'ring'),
      order: (_state, key: string, ctx) => void ctx.start(key, 'ship', key),
    },
  })

type Shop = Replica<ReturnType<typeof defineShop>>

class Group {
  readonly replicas: Shop[] = []
  readonly #clock = new IdleClock()
  readonly #voters: number[]
  readonly #network: MemoryNetwork

  constructor(voters: number[]) {
    this.#voters = voters
    this.#network = new MemoryNetwork({ nodes: voters })
  }

  static async open(voters = [1, 2, 3]): Promise<Group> {
    const group = new Group(voters)
    for (const nodeid of voters) await group.#start(nodeid)
    await group.pass(3000)
    return group
  }

  get first(): Shop {
    return this.replicas[0] as Shop
  }

  /** Starts another epoch, at whose first entry the replicas compare their states. */
  startEpoch(): void {
    this.#network.reform(this.#voters)
  }

  async halt(): Promise<void> {
    await this.first.submit.differ()
    this.startEpoch()
    await this.pass(1000)
    assert.ok(this.replicas.every(({ status }) => status.statesDiffer))
  }

  /** Ends the halt of two voters. Node 2 leaves first, so that it does not discard its state meanwhile. */
  async removeSecond(): Promise<void> {
    const change = this.first.admin.changeVoters({ remove: [2] })
    await this.pass(1000)
    await change
    await this.replicas[1]?.close()
    await this.pass(3000)
  }

  async pass(durationMs: number): Promise<void> {
    const endMs = this.#clock.monotonicMs() + durationMs
    for (;;) {
      for (let turns = 0; turns < 40; turns++) await turn()
      if (this.#clock.monotonicMs() >= endMs) return
      this.#clock.advance()
    }
  }

  async #start(nodeid: number): Promise<void> {
    const replica = await openReplica({
      machine: defineShop(nodeid),
      group: 'shop',
      transport: this.#network.node(nodeid),
      voters: this.#voters,
      clock: this.#clock,
      limits: { openCommandsMax: 8, batchCommandsMax: 1, proposalsInFlightMax: 1 },
    })

    for (const event of ['warning', 'stopped', 'no-quorum'] as const) replica.on(event, () => {})
    this.replicas.push(replica)
  }

  /** The clock stands still, so this hangs if closing waits for something that a halt prevents. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.replicas.map((replica) => replica.close()))
  }
}

test('every replica rejects commands and linearizable reads, and applies nothing', async () => {
  await using group = await Group.open()
  await group.halt()

  for (const replica of group.replicas) {
    assert.is(await failureOf(replica.submit.sell()), 'StatesDiffer unapplied')
    assert.is(await failureOf(replica.read((state) => state.sold)), 'StatesDiffer')
  }

  await group.pass(1000)
  for (const { state, status } of group.replicas) {
    assert.is(state.sold, 0)
    assert.equal(status.pending, { commands: 0, waiting: 0, bytes: 0, reads: 0 })
  }
})

test('calls that are open when the halt starts fail, and only a sent command can still be applied', async () => {
  await using group = await Group.open()
  const { first } = group

  // The first write of a second would be compared immediately.
  await first.submit.ringAfter(60_000)
  await first.submit.differ()

  group.startEpoch()
  const confirmedInHalt: unknown[] = []
  const recordIfHalted = (result: unknown) => first.status.statesDiffer && confirmedInHalt.push(result)
  const sales = Array.from({ length: 100 }, () => failureOf(first.submit.sell()))
  const readUntilHalt = async (): Promise<never> => {
    for (;;) await first.read(recordIfHalted)
  }
  const readFailure = failureOf(readUntilHalt())
  await group.pass(1000)

  const outcomes = await Promise.all(sales)
  const count = (wanted: string) => outcomes.filter((outcome) => outcome === wanted).length
  const confirmed = count('fulfilled')
  const inDoubt = count('StatesDiffer unknown')
  assert.ok(inDoubt > 0)
  assert.ok(confirmed < 10)
  assert.is(count('StatesDiffer unapplied'), 100 - confirmed - inDoubt)
  assert.is(first.state.sold, confirmed + inDoubt)

  assert.is(await readFailure, 'StatesDiffer')
  assert.equal(confirmedInHalt, [])
})

test('stale reads, barriers, backups, metadata and drains keep working', async () => {
  await using group = await Group.open()
  const { first } = group
  await group.halt()

  await first.barrier()
  await first.admin.probe()
  await first.metadata.update('token', () => 'secret')
  await first.admin.drain()
  const backup = await first.admin.capture()

  assert.is(first.state.origin, 1)
  assert.is(first.metadata.records.get('token'), 'secret')
  assert.is(backup.snapshot?.index, first.status.applied)
  assert.ok(first.status.statesDiffer)
})

test('timers wait for the end of the halt, which comes when one of two voters is removed', async () => {
  await using group = await Group.open([1, 2])
  const { first } = group
  const halts: boolean[] = []
  first.on('halt', ({ isHalted }) => halts.push(isHalted))

  await first.submit.ringAfter(8000)
  await group.halt()
  const { applied } = first.status
  await group.pass(20_000)
  assert.equal([first.state.rings, first.status.applied], [0, applied])

  await group.removeSecond()
  assert.equal(halts, [true, false])
  assert.is(await first.submit.sell(), 1)

  await first.submit.ringAfter(1000)
  await group.pass(3000)
  assert.equal(await first.read(({ origin, rings }) => [origin, rings]), [1, 2])
})

test('a write of metadata fires the timers that are due, even during the halt', async () => {
  await using group = await Group.open()
  const { first } = group
  await first.submit.ringAfter(8000)
  await group.halt()
  await group.pass(20_000)

  await first.metadata.update('token', () => 'secret')

  assert.equal([first.state.rings, first.status.statesDiffer], [1, true])
})

test('different results halt the replicas, although their data is equal', async () => {
  await using group = await Group.open()

  await group.first.submit.locate()
  await group.pass(3000)

  for (const { state, status } of group.replicas) {
    assert.equal([state, status.statesDiffer], [group.first.state, true])
  }
})

test('a leadership is not renewed during the halt, and a new one starts afterwards', async () => {
  await using group = await Group.open([1, 2])
  const signals: AbortSignal[] = []
  group.first.whileLeading(({ signal }) => signals.push(signal))
  await group.pass(1000)

  await group.halt()
  await group.pass(60_000)
  assert.equal(
    signals.map(({ aborted }) => aborted),
    [true],
  )

  await group.removeSecond()
  await group.pass(10_000)
  assert.equal(
    signals.map(({ aborted }) => aborted),
    [true, false],
  )
})

test('an effect that is assigned during the halt starts only afterwards', async () => {
  await using group = await Group.open([1, 2])
  const { first } = group
  const starts: boolean[] = []
  first.perform({ ship: () => void starts.push(first.status.statesDiffer) })
  await group.pass(1000)

  // A drained replica gets no effects, and resuming it is one of the few things that a halt allows.
  await first.admin.drain()
  await first.submit.order('book')
  await group.halt()
  await first.admin.resume()
  await group.pass(2000)
  assert.equal(starts, [])

  await group.removeSecond()
  assert.equal(starts, [false])
})

test('a leader closes during the halt without waiting for the group', async () => {
  await using group = await Group.open()
  group.first.whileLeading(() => {})
  await group.pass(1000)
  await group.halt()

  await group.first.close()

  assert.is(group.first.status.ended?.code, 'Closed')
})

test.run()
