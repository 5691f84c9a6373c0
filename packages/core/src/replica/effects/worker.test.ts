import { test } from 'uvu'
import { is, ok } from 'uvu/assert'
import { encode } from '../../machine/data/encode.ts'
import { Effects } from '../../machine/effects/effects.ts'
import type { Incarnation } from '../../model/identity.ts'
import { systemClock } from '../open/clock.ts'
import type { EffectAttempt } from './attempt.ts'
import { EffectWorker } from './worker.ts'

const rules = {
  timeoutMs: null,
  attempts: 1,
  backoffMs: 1,
  backoffMsMax: 1,
  whenLost: 'retry',
  whenDraining: 'finish',
} as const
const self = { nodeid: 1, incarnation: 7 as Incarnation }

/** Returns a worker that is cut off from its group. */
const createWorker = (effects: Effects, options: object = {}): EffectWorker =>
  new EffectWorker({
    onFailure: () => {},
    warn: () => {},
    clock: systemClock,
    isDraining: () => false,
    effects: () => effects,
    self: () => self.incarnation,
    isPrimary: () => false,
    isHalted: () => false,
    clusterTimeMs: () => 0,
    submit: () => new Promise(() => {}),
    ...options,
  })

test('withdrawing an offer twice does not withdraw a later offer', async () => {
  const worker = createWorker(new Effects())
  const work = new Map([['run', { handler: () => {}, rules, concurrency: 1 }]])
  const withdraw = worker.add(work)

  await withdraw()
  worker.add(work)
  await withdraw()

  ok(worker.isActive)
})

test('a new lease of a process does not extend an attempt that was lost with the old lease', async () => {
  const leaseMs = 15_000
  const effects = new Effects()
  const worker = createWorker(effects)
  let captured = {} as EffectAttempt
  const handler = (_: unknown, attempt: EffectAttempt): Promise<never> => {
    captured = attempt
    return new Promise(() => {})
  }

  worker.add(new Map([['run', { handler, rules, concurrency: 1 }]]))
  const offer = {
    leaseMs,
    effects: { run: { concurrency: 1, attemptsIfLost: 2 } },
    labels: new Set<string>(),
  }

  let token = 0
  const assign = (nowMs: number): void => {
    effects.offer(self as never, offer, nowMs)
    effects.assign(nowMs, () => ++token)
  }

  effects.start({ key: 'a', name: 'run', input: encode('a'), isByUser: false, labels: [], avoid: [] }, 0)
  assign(0)
  worker.update()
  await Promise.resolve()
  ok(captured.lease.expiresAtNs() > 0n)

  // The lease expires and the effect is reassigned with a second token, but the worker is not notified yet.
  effects.endLeases(leaseMs)
  assign(leaseMs)
  is(token, 2)
  is(captured.lease.expiresAtNs(), 0n)
  ok(captured.signal.aborted)

  worker.close(captured.signal.reason)
})

test('a lease is renewed even if the renewal becomes due during a check', () => {
  const effects = new Effects()

  // Safety margins use up most of this lease. Less than 200 ms are left for work.
  const offer = { leaseMs: 8_000, effects: { run: { concurrency: 1, attemptsIfLost: 1 } } }
  effects.offer(self as never, { ...offer, labels: new Set<string>() }, 0)
  effects.start({ key: 'a', name: 'run', input: encode('a'), isByUser: false, labels: [], avoid: [] }, 0)
  effects.assign(0, () => 1)
  const work = new Map([['run', { handler: () => new Promise(() => {}), rules, concurrency: 1 }]])

  for (let startMs = 0; startMs < 200; startMs++) {
    let nowMs = startMs
    let timers = 0
    let offers = 0

    // The lease of the attempt has its own timer, which is set before the worker decides about a renewal.
    const setTimer = () => {
      timers++
      return () => timers--
    }
    const worker = createWorker(effects, {
      // Each reading of the clock takes 1 ms.
      clusterTimeMs: () => nowMs++,
      clock: { ...systemClock, setTimer },
      submit: () => new Promise(() => offers++),
    })

    worker.add(work)

    // The worker must either renew the lease now, with an offer, or set a second timer to do so later.
    ok(offers > 0 || timers > 1, `nothing follows a check at ${startMs} ms`)
  }
})

test('the handler of an effect that is already stopped is not called', async () => {
  const effects = new Effects()
  const worker = createWorker(effects)
  let calls = 0
  const handler = (): void => void calls++

  worker.add(new Map([['run', { handler, rules, concurrency: 1 }]]))
  const labels = new Set<string>()
  effects.offer(
    self as never,
    { leaseMs: 15_000, effects: { run: { concurrency: 1, attemptsIfLost: 1 } }, labels },
    0,
  )

  effects.start({ key: 'a', name: 'run', input: encode('a'), isByUser: false, labels: [], avoid: [] }, 0)
  effects.assign(0, () => 1)
  effects.stop('a')

  // The worker sees all changes from a batch of entries in a single update.
  worker.update()
  await new Promise(setImmediate)

  is(calls, 0)

  worker.close(new Error() as never)
})

test.run()
