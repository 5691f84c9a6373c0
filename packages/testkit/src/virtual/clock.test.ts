import { defineMachine, MemoryNetwork, openReplica, type Replica } from '@quorate/core'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { VirtualClock } from './clock.ts'

const test = suite('virtual clock')

const alarm = defineMachine({
  name: 'alarm',
  version: 1,
  initial: () => ({ rungAt: [] as number[] }),
  timers: {
    ring(state, _, { now }) {
      state.rungAt.push(now)
    },
    startCron: (_, cron: string, { schedule }) => schedule('cron', { cron }, 'ring'),
  },
  reducers: {
    set: (_, afterMs: number, { schedule }) => schedule(`${afterMs}`, { afterMs }, 'ring'),
    every: (_, cron: string, { schedule }) => schedule('cron', { cron }, 'ring'),
    everyByTimer: (_, cron: string, { schedule }) => schedule('start', { afterMs: 0 }, 'startCron', cron),
  },
})

type Alarm = Replica<typeof alarm>
const hourMs = 3_600_000

async function openAll(clock: VirtualClock): Promise<Alarm[]> {
  const network = new MemoryNetwork({ nodes: [1, 2, 3] })
  const opening = [1, 2, 3].map((nodeid) =>
    openReplica({
      machine: alarm,
      group: 'alarm',
      transport: network.node(nodeid),
      voters: [1, 2, 3],
      clock,
    }),
  )

  // A group starts after a timeout, which expires only if the clock is moved.
  await clock.advance(1000)
  return Promise.all(opening)
}

test('replicas run through a virtual day in an instant, and each timer fires on time', async () => {
  const clock = new VirtualClock()
  const replicas = await openAll(clock)
  const [first] = replicas as [Alarm]
  const startMs = clock.wallMs()

  for (const hours of [20, 1]) await first.submit.set(hours * hourMs)
  await clock.advance(hourMs - 1000)
  equal(first.state.rungAt, [])

  await clock.advance(24 * hourMs)
  is(clock.wallMs() - startMs, 25 * hourMs - 1000)

  for (const { state } of replicas) {
    const hours = state.rungAt.map((atMs) => Math.round((atMs - startMs) / hourMs))
    equal(hours, [1, 20])
  }

  await Promise.all(replicas.map((replica) => replica.close()))
})

test('a cron expression fires on all replicas, even after the member that computed its times has left', async () => {
  const clock = new VirtualClock()
  const [first, second, third] = (await openAll(clock)) as [Alarm, Alarm, Alarm]

  await second.submit.every('0 * * * *')
  await clock.advance(3 * hourMs)
  equal(second.state.rungAt.length, 3)

  await first.close()
  await clock.advance(10 * hourMs)
  equal(second.state.rungAt.length, 13)
  equal(third.state.rungAt, second.state.rungAt)

  await Promise.all([second.close(), third.close()])
})

test('an invalid cron expression from a timer is reported, and its timer is cancelled', async () => {
  const clock = new VirtualClock()
  const replicas = await openAll(clock)
  const messages: string[] = []

  for (const replica of replicas) {
    replica.on('warning', (warning) => {
      if ('text' in warning) messages.push(warning.text)
    })
  }

  await replicas[0]?.submit.everyByTimer('99 * * * *')
  await clock.advance(hourMs)

  is(messages.length, 1)
  match(messages[0] as string, /The cron expression '99 \* \* \* \*' is not valid/)

  await Promise.all(replicas.map((replica) => replica.close()))
})

/** Passed as `keepsAlive` to `setTimer`, this creates a background timer. */
const inBackground = false

test('if a background timer cancels the next timer, the one after it does not fire early', async () => {
  const clock = new VirtualClock()
  const firedAt: number[] = []
  const fire = () => firedAt.push(clock.monotonicMs())
  const cancel = clock.setTimer(100, fire)

  clock.setTimer(5000, fire)
  clock.setTimer(50, cancel, inBackground)
  await clock.advance(200)
  equal(firedAt, [])

  await clock.advance(4800)
  equal(firedAt, [5000])
})

test('if a background timer sets a timer without a delay, the new timer fires before the clock moves on', async () => {
  const clock = new VirtualClock()
  let hasFired = false
  const fire = () => {
    hasFired = true
  }

  clock.setTimer(100, () => clock.setTimer(0, fire), inBackground)
  await clock.advance(100)

  ok(hasFired)
})

test('the time of day can be set', () => {
  const clock = new VirtualClock(5000)

  is(clock.wallMs(), 5000)

  clock.setWall(1000)
  is(clock.wallMs(), 1000)
  ok(clock.monotonicMs() === 0)
})

test.run()
