import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { encode } from '../../machine/data/encode.ts'
import { systemClock } from '../open/clock.ts'
import { Attempt, type EffectAttempt, type EffectHandler } from './attempt.ts'

function startAttempt(handler: EffectHandler, leaseLeftMs: () => number): Attempt {
  return new Attempt({
    keyPrefix: '',
    effect: {
      key: 'a',
      name: 'run',
      input: encode('a'),
      labels: [],
      sequence: 0,
      attempt: 1,
      waitsUntilMs: null,
      worker: null,
      avoid: [],
      token: 5,
      attemptsIfLost: 0,
      isByUser: false,
      isStopped: false,
      lastError: null,
    },
    rules: {
      timeoutMs: null,
      attempts: 1,
      backoffMs: 1,
      backoffMsMax: 1,
      whenLost: 'fail',
      whenDraining: 'finish',
    },
    handler,
    clock: systemClock,
    leaseLeftMs,
    onSignalIgnored: () => {},
  })
}

test('a handler that resumes after a process pause immediately sees that it was aborted', async () => {
  let leftMs = 3000
  let captured = {} as EffectAttempt

  const attempt = startAttempt(
    async (_, context) => {
      captured = context

      assert.not(context.signal.aborted)
      context.signal.throwIfAborted()
      assert.ok(context.lease.expiresAtNs() > process.hrtime.bigint())

      // Simulate a pause after which only `windDownMs` is left: enough to kill child processes, but not to
      // start new work.
      leftMs = 2000
      assert.ok(context.signal.aborted)
      assert.ok(context.lease.expiresAtNs() > process.hrtime.bigint())

      return 'too late'
    },
    () => leftMs,
  )

  assert.equal(await attempt.outcome, { status: 'lost' })
  assert.throws(() => captured.signal.throwIfAborted(), /The lease has expired/)
  assert.is(captured.lease.expiresAtNs(), 0n)
})

test('a pause of the process while `expiresAtNs` runs does not extend the lease', async () => {
  let checkedAtNs = 0n
  const leaseLeftMs = (): number => {
    checkedAtNs = process.hrtime.bigint()
    return 3000
  }

  // The handler returns whether the lease expires at most 3 s after `leaseLeftMs` was called. That holds only
  // if `expiresAtNs` reads the clock before that call.
  const attempt = startAttempt(
    (_, { lease }) => lease.expiresAtNs() <= checkedAtNs + 3_000_000_000n,
    leaseLeftMs,
  )

  assert.equal(await attempt.outcome, { status: 'done', result: true })
})

test.run()
