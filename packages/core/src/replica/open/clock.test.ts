// The system clock, and how the loop reads it.

import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { ReplicatedState } from '../../machine/state/replicated-state.ts'
import type { Incarnation, StoreId } from '../../model/identity.ts'
import { defaultReplicaLimits, defaultReplicaTimeouts } from '../../model/limits-and-timeouts.ts'
import type { Clock } from '../../ports/clock.ts'
import { counter } from '../cluster.test-support.ts'
import { Loop, type LoopEngineOptions } from '../loop/loop.ts'
import { systemClock } from './clock.ts'

const test = suite('clock')

const measureDelay = (delayMs: number): Promise<number> => {
  const startMs = systemClock.monotonicMs()
  return new Promise((resolve) =>
    systemClock.setTimer(delayMs, () => resolve(systemClock.monotonicMs() - startMs)),
  )
}

test('a timer never fires early', async () => {
  const delays = Array.from({ length: 200 }, (_, i) => i / 7)

  const elapsedMs = await Promise.all(delays.map(measureDelay))

  for (const [index, delayMs] of delays.entries()) assert.ok((elapsedMs[index] as number) >= delayMs)
})

test('a cancelled timer does not fire', async () => {
  let fired = false
  const cancel = systemClock.setTimer(1, () => {
    fired = true
  })

  cancel()
  await measureDelay(10)
  cancel()

  assert.not(fired)
})

test('a delay can exceed the maximum that setTimeout supports', async () => {
  let fired = false
  const cancel = systemClock.setTimer(2 ** 31 + 5, () => {
    fired = true
  })

  await measureDelay(10)

  assert.not(fired)

  cancel()
})

/** A clock whose monotonic time and wall time are set by the test. */
class ManualClock implements Clock {
  nowMs = 0
  offsetMs = 5000
  timers: { readonly dueMs: number; readonly fire: () => void }[] = []

  monotonicMs(): number {
    return this.nowMs
  }

  wallMs(): number {
    return this.offsetMs + this.nowMs
  }

  setTimer(delayMs: number, fire: () => void): () => void {
    const timer = { dueMs: this.nowMs + delayMs, fire }
    this.timers.push(timer)
    return () => {
      this.timers = this.timers.filter((other) => other !== timer)
    }
  }

  pass(ms: number): void {
    this.nowMs += ms
    const due = this.timers.filter(({ dueMs }) => dueMs <= this.nowMs)
    this.timers = this.timers.filter((timer) => !due.includes(timer))
    for (const { fire } of due) fire()
  }
}

/** Creates the event loop of a replica that is the only member of its group. */
function createLoop(clock: Clock): Loop {
  const versions = { lowest: 1, highest: 1 }
  const options: LoopEngineOptions = {
    self: { nodeid: 1, pid: 1, incarnation: 1 as Incarnation },
    mayVote: true,
    voters: { nodeids: [1], policy: 'majority' },
    storeId: 1 as StoreId,
    protocolVersions: versions,
    machineVersions: { ...versions, names: [[]] },
    guard: false,
    timeouts: defaultReplicaTimeouts,
    limits: defaultReplicaLimits,
    messageBytesMax: Number.POSITIVE_INFINITY,
  }

  const ports = { clock, storage: null, send: () => true, wake: () => {} }

  return new Loop(() => new ReplicatedState(counter), options, ports, {
    numbered() {},
    outcomes() {},
    expired() {},
    readable() {},
    replayed() {},
    emitted() {},
    machineFailed() {},
    busy() {},
    applied() {},
    notice() {},
    stopped() {},
  })
}

test('the loop reads the wall clock every second, even if nothing else happens', () => {
  const clock = new ManualClock()
  const loop = createLoop(clock)

  loop.start({ nodeid: 1, pid: 1 })
  assert.is(loop.engine.state.clocks.wallOffsetMs, 5000)

  for (const offsetMs of [9000, 3000]) {
    clock.offsetMs = offsetMs
    clock.pass(1000)
    assert.is(loop.engine.state.clocks.wallOffsetMs, offsetMs)
  }

  loop.stop()
  assert.is(clock.timers.length, 0)
})

test.run()
