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
const workerOf = (effects: Effects, options: object = {}): EffectWorker =>
  new EffectWorker({
    onFailure: () => {},
    warn: () => {},
    clock: systemClock,
    isDraining: () => false,
    effects: () => effects,
    self: () => self.incarnation,
    isPrimary: () => false,
    clusterTimeMs: () => 0,
    submit: () => new Promise(() => {}),
    ...options,
  })

test('ending an offer a second time does not end a later offer', async () => {
  const worker = workerOf(new Effects())
  const work = new Map([['run', { handler: () => {}, rules, concurrency: 1 }]])
  const end = worker.add(work)

  await end()
  worker.add(work)
  await end()

  ok(worker.isActive)
})

test('a new lease of a process does not extend an attempt that was lost with the old lease', async () => {
  const leaseMs = 15_000
  const effects = new Effects()
  const worker = workerOf(effects)
  let seen = {} as EffectAttempt
  const handler = (_: unknown, attempt: EffectAttempt): Promise<never> => {
    seen = attempt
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
  ok(seen.lease.expiresAtNs() > 0n)

  // The state changes, but the worker is not notified yet.
  effects.endLeases(leaseMs)
  assign(leaseMs)
  is(token, 2)
  is(seen.lease.expiresAtNs(), 0n)
  ok(seen.signal.aborted)

  worker.close(seen.signal.reason)
})

test('a lease is renewed even if the renewal becomes due during a check', () => {
  const effects = new Effects()

  // Safety margins use up most of this lease. Less than 200 ms are left for work.
  const offer = { leaseMs: 8_000, effects: { run: { concurrency: 1, attemptsIfLost: 1 } } }
  effects.offer(self as never, { ...offer, labels: new Set<string>() }, 0)
  effects.start({ key: 'a', name: 'run', input: encode('a'), isByUser: false, labels: [], avoid: [] }, 0)
  effects.assign(0, () => 1)
  const work = new Map([['run', { handler: () => new Promise(() => {}), rules, concurrency: 1 }]])
  for (let beginMs = 0; beginMs < 200; beginMs++) {
    let nowMs = beginMs
    let timers = 0
    let offers = 0

    // The lease of the attempt has a timer of its own, which is set before the worker decides about a
    // renewal.
    const setTimer = () => {
      timers++
      return () => timers--
    }
    const worker = workerOf(effects, {
      // Each reading of the clock takes 1 ms.
      clusterTimeMs: () => nowMs++,
      clock: { ...systemClock, setTimer },
      submit: () => new Promise(() => offers++),
    })

    worker.add(work)

    ok(offers > 0 || timers > 1, `nothing follows a check at ${beginMs} ms`)
  }
})

test('the handler of an effect that is already stopped is not called', async () => {
  const effects = new Effects()
  const worker = workerOf(effects)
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

  // The worker sees the changes of a batch of entries at once.
  worker.update()
  await new Promise(setImmediate)

  is(calls, 0)

  worker.close(new Error() as never)
})

test.run()
