// Tests a group whose clocks were wrong when it started, and are later corrected.

import { defineMachine, MemoryNetwork, openReplica, type Replica } from '@quorate/core'
import { suite } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { VirtualClock } from './clock.ts'

const test = suite('time of day')

const leases = defineMachine({
  name: 'leases',
  version: 1,
  initial: () => ({ isHeld: false }),
  timers: {
    end(state) {
      state.isHeld = false
    },
  },
  reducers: {
    take(state, forMs: number, { schedule }) {
      state.isHeld = true
      schedule('lease', { afterMs: forMs }, 'end')
    },
    times: (_state, _input: null, { now, timeOfDay }) => ({ now, timeOfDay }),
  },
})

const correctMs = Date.UTC(2026, 6)

for (const skewMs of [-90_000, 90_000]) {
  test(`when a clock skew of ${skewMs} ms is corrected, the time of day follows, and leases keep their length`, async () => {
    const clocks = [1, 2, 3].map(() => new VirtualClock(correctMs + skewMs))
    const advance = async (ms: number): Promise<void> => {
      for (let passed = 0; passed < ms; passed += 100) for (const clock of clocks) await clock.advance(100)
    }

    const network = new MemoryNetwork({ nodes: [1, 2, 3] })
    const opening = clocks.map((clock, index) => {
      const transport = network.node(index + 1)
      return openReplica({ machine: leases, group: 'leases', transport, voters: [1, 2, 3], clock })
    })
    await advance(1000)
    const replicas = await Promise.all(opening)
    const [replica] = replicas as [Replica<typeof leases>]

    const before = await replica.submit.times(null)

    /** Returns how far a time of day is off. `passedMs` excludes the 1,000 ms in which the group started. */
    const errorMs = (timeOfDay: number, passedMs: number) => timeOfDay - correctMs - 1000 - passedMs
    ok(Math.abs(errorMs(before.timeOfDay, 0) - skewMs) < 250)

    await replica.submit.take(10_000)
    await advance(3000)
    for (const clock of clocks) clock.setWall(correctMs + clock.monotonicMs())
    await advance(2000)
    const after = await replica.submit.times(null)
    ok(Math.abs(errorMs(after.timeOfDay, 5000)) < 250, `wrong by ${errorMs(after.timeOfDay, 5000)} ms`)
    ok(Math.abs(after.now - before.now - 5000) < 250, `now has jumped by ${after.now - before.now - 5000} ms`)

    // The lease of 10 s is still held after 9.7 s, and has expired after 10.3 s.
    await advance(4700)
    equal(
      replicas.map(({ state }) => state.isHeld),
      [true, true, true],
    )

    await advance(600)
    equal(
      replicas.map(({ state }) => state.isHeld),
      [false, false, false],
    )

    await Promise.all(replicas.map((member) => member.close()))
  })
}

test.run()
