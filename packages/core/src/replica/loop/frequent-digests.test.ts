// A busy group compares its states at the first entry of each second, as far as that is cheap (R13.1).

import { mock } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertNoticed } from '../../../seeded-faults/assert-noticed.ts'
import { importFaulty } from '../../../seeded-faults/faulty-copy.ts'
import { MemoryNetwork } from '../../in-process/memory-network.ts'
import { MemoryDisk } from '../../in-process/memory-storage.ts'
import { defineMachine } from '../../machine/define/define-machine.ts'
import { ReplicatedState } from '../../machine/state/replicated-state.ts'
import type { Transport } from '../../ports/transport.ts'
import { decodeMessage } from '../../wire/message-bytes.ts'
import { IdleClock } from '../open/clock.test-support.ts'
import { openReplica } from '../open/open-replica.ts'

const voters = [1, 2, 3]
const writeIntervalMs = 250

/** A clock on which work takes time if the test says so. */
class WorkClock extends IdleClock {
  spend(durationMs: number): void {
    this.nowMs += durationMs
  }
}

const defineAccount = (sign: number) =>
  defineMachine({
    name: 'account',
    version: 1,
    initial: () => ({ balance: 100 }),
    reducers: { book: (state, amount: number) => (state.balance += sign * amount) },
  })

function createGroup(open = openReplica) {
  const network = new MemoryNetwork({ nodes: voters })
  const clock = new WorkClock()

  /** The node that sent each DIGEST. */
  const digestSenders: number[] = []

  const observe = (nodeid: number): Transport => {
    const transport = network.node(nodeid)
    const join = transport.join.bind(transport)

    transport.join = async (...args) => {
      const channel = await join(...args)
      const send = channel.send.bind(channel)
      channel.send = (bytes) => {
        const decoded = decodeMessage(bytes)
        if (decoded.ok && decoded.message.type === 'digest') digestSenders.push(nodeid)
        return send(bytes)
      }
      return channel
    }
    return transport
  }

  async function start(nodeid: number, { sign = 1, disk = new MemoryDisk() } = {}) {
    const machine = defineAccount(sign)
    const transport = observe(nodeid)
    const replica = await open({ machine, group: 'account', transport, voters, clock, storage: disk.open() })

    for (const event of ['warning', 'stopped', 'no-quorum'] as const) replica.on(event, () => {})
    return replica
  }

  async function pass(durationMs: number): Promise<void> {
    let isOver = false
    clock.setTimer(durationMs, () => {
      isOver = true
    })

    while (!isOver) {
      clock.advance()
      for (let turns = 0; turns < 30; turns++) await turn()
    }
  }

  /** Writes so often that the group is never idle. */
  async function keepBusy(replica: Awaited<ReturnType<typeof start>>, durationMs: number): Promise<void> {
    for (let elapsedMs = 0; elapsedMs < durationMs; elapsedMs += writeIntervalMs) {
      await Promise.all([replica.submit.book(1), pass(writeIntervalMs)])
    }
  }

  const countDigests = (nodeid: number): number => digestSenders.filter((sender) => sender === nodeid).length
  return { clock, start, pass, keepBusy, countDigests }
}

async function assertNoticedInASecond(open = openReplica): Promise<void> {
  const { start, pass, keepBusy } = createGroup(open)
  await using first = await start(1)
  await using _second = await start(2)
  await using wrong = await start(3, { sign: -1 })
  await pass(3000)

  // The first write of a second would be compared immediately.
  await first.submit.book(0)
  await keepBusy(first, 1000 + writeIntervalMs)

  assert.ok(wrong.status.divergences > 0)
  assert.is(first.status.divergences, 0)
}

test('a busy group notices a wrong replica within a second', () => assertNoticedInASecond())

test("… which fails with the seeded fault 'digests-once-a-minute'", async () => {
  const faulty = await importFaulty('digests-once-a-minute', 'replica/open/open-replica.ts')
  await assertNoticed('digests-once-a-minute', () => assertNoticedInASecond(faulty.openReplica))
})

test('a replica sends one digest a second while the group is busy, and none once it is idle', async () => {
  const { start, pass, keepBusy, countDigests } = createGroup()
  await using first = await start(1)
  await using _second = await start(2)
  await using _third = await start(3)
  await pass(3000)

  const countBefore = countDigests(1)
  await keepBusy(first, 10_000)
  const countWhileBusy = countDigests(1) - countBefore
  assert.ok(countWhileBusy >= 10 && countWhileBusy <= 11, `${countWhileBusy} digests`)

  await pass(3000)
  const countWhenIdle = countDigests(1)
  await pass(120_000)
  assert.is(countDigests(1), countWhenIdle)
})

test('slow digests take no more than their share of the time, and are still compared', async () => {
  const costMs = 100
  const busyMs = 40_000
  const { clock, start, pass, keepBusy, countDigests } = createGroup()
  await using first = await start(1)
  await using _second = await start(2)
  await using _third = await start(3)

  const { digest } = ReplicatedState.prototype
  const spy = mock.method(ReplicatedState.prototype, 'digest', function (this: ReplicatedState) {
    clock.spend(costMs)
    return digest.call(this)
  })

  try {
    await pass(3000)
    await keepBusy(first, 4000)

    const startMs = clock.monotonicMs()
    const [takenBefore, sentBefore] = [spy.mock.callCount(), countDigests(1)]
    await keepBusy(first, busyMs)

    const spentPerReplicaMs = ((spy.mock.callCount() - takenBefore) * costMs) / voters.length
    const share = spentPerReplicaMs / (clock.monotonicMs() - startMs)
    assert.ok(share <= 0.055, `digests took ${share} of the time`)
    assert.ok(countDigests(1) - sentBefore >= busyMs / 4000)
  } finally {
    mock.reset()
  }
})

test('a replica takes no frequent digests while it replays its log or catches up', async () => {
  const { start, pass, keepBusy, countDigests } = createGroup()
  const disk = new MemoryDisk()
  await using first = await start(1)
  await using _second = await start(2)
  const third = await start(3, { disk })
  await pass(3000)
  await keepBusy(first, 20_000)
  await third.close()
  await keepBusy(first, 25_000)

  const countBefore = countDigests(3)
  await using restarted = await start(3, { disk })
  await pass(3000)

  // The VIEW entries and the last few seconds account for these.
  assert.is(restarted.state.balance, first.state.balance)
  assert.ok(countDigests(3) - countBefore < 15, `${countDigests(3) - countBefore} digests`)
})

test.run()
