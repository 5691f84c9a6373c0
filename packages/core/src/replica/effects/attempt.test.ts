import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { encode } from '../../machine/data/encode.ts'
import { systemClock } from '../open/clock.ts'
import { Attempt, type EffectAttempt, type EffectHandler } from './attempt.ts'

function begin(handler: EffectHandler, leaseLeftMs: () => number): Attempt {
  return new Attempt({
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

test('a handler that continues after a pause of the process sees at once that it must end', async () => {
  let leftMs = 3000
  let seen = {} as EffectAttempt

  const attempt = begin(
    async (_, given) => {
      seen = given

      assert.not(given.signal.aborted)

      given.signal.throwIfAborted()
      assert.ok(given.lease.expiresAtNs() > process.hrtime.bigint())

      // There is still time to end child processes, but not to begin anything.
      leftMs = 2000
      assert.ok(given.signal.aborted)
      assert.ok(given.lease.expiresAtNs() > process.hrtime.bigint())

      return 'too late'
    },
    () => leftMs,
  )

  assert.equal(await attempt.outcome, { status: 'lost' })
  assert.throws(() => seen.signal.throwIfAborted(), /The lease has expired/)
  assert.is(seen.lease.expiresAtNs(), 0n)
})

test('a pause of the process while `expiresAtNs` runs does not extend the lease', async () => {
  let lookedAtNs = 0n
  const leaseLeftMs = (): number => {
    lookedAtNs = process.hrtime.bigint()
    return 3000
  }

  const attempt = begin((_, { lease }) => lease.expiresAtNs() <= lookedAtNs + 3_000_000_000n, leaseLeftMs)

  assert.equal(await attempt.outcome, { status: 'done', result: true })
})

test.run()
