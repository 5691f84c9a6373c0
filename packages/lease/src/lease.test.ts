import { getEventListeners, once } from 'node:events'
import { test } from 'uvu'
import { equal, is, ok, throws } from 'uvu/assert'
import { Lease, RenewableLease } from './lease.ts'

const reason = (): Error => new Error('lapsed')
const fromNow = (ms: number): number => performance.now() + ms

/** Returns a lease whose time the test sets. Its timer does not fire during the test. */
function manualLease() {
  const time = { leftMs: 600_000 }
  return { time, lease: new Lease({ expiry: { leftMs: () => time.leftMs, graceMs: 1_000, reason } }) }
}

const expiryChecks: Readonly<Record<string, (signal: AbortSignal) => void>> = {
  aborted: (signal) => is(signal.aborted, true),
  reason: (signal) => is(signal.reason?.message, 'lapsed'),
  throwIfAborted: (signal) => throws(() => signal.throwIfAborted(), /lapsed/),
}

for (const [name, assertExpired] of Object.entries(expiryChecks)) {
  test(`\`${name}\` reads the clock, even for a nested lease`, () => {
    for (const derive of [(lease: Lease) => lease, (lease: Lease) => new Lease({ within: [lease] })]) {
      const { time, lease } = manualLease()
      const { signal } = derive(lease)
      let events = 0

      signal.addEventListener('abort', () => events++)
      // The signal fires once only `graceMs`, here 1,000 ms, is left.
      time.leftMs = 1_001
      equal([signal.aborted, signal.reason, signal.throwIfAborted()], [false, undefined, undefined])

      time.leftMs = 1_000
      assertExpired(signal)
      is(events, 1)
    }
  })
}

test('the signal fires automatically when the last renewal runs out', async () => {
  // The signal fires `graceMs` before the expiry: after 20 ms at first, and after 60 ms once the lease is
  // extended.
  const lease = new RenewableLease(fromNow(600_020), { graceMs: 600_000, reason })

  lease.extend(fromNow(600_060))
  const fired = once(lease.signal, 'abort')

  // On a slow host, the lease may have expired already.
  if (!lease.signal.aborted) await fired

  ok(performance.now() >= lease.expiresAtMs - 600_000)
})

test('a late confirmation neither shortens a lease nor revives an expired one', () => {
  const lease = new RenewableLease(fromNow(600_000), { graceMs: 0, reason })

  lease.extend(fromNow(-1))
  is(lease.signal.aborted, false)

  const lapsed = new RenewableLease(fromNow(-1), { graceMs: 0, reason })
  lapsed.extend(fromNow(600_000))
  equal([lapsed.signal.aborted, lapsed.expiresAtNs()], [true, 0n])

  lease.end()
})

test('a nested lease expires with its earliest outer lease, and `end` does not affect the outer leases', () => {
  const early = manualLease()
  const late = manualLease()
  early.time.leftMs = 300_000

  const lease = new Lease({ within: [late.lease, early.lease], stopMsMax: 5_000 })
  const leftMs = (): number => Number(lease.expiresAtNs() - process.hrtime.bigint()) / 1e6
  ok(leftMs() > 5_000 && leftMs() <= 300_000)

  lease.end()
  ok(leftMs() <= 5_000)

  for (const { lease: outer } of [early, late]) {
    equal([outer.signal.aborted, getEventListeners(outer.signal, 'abort')], [false, []])
    outer.end()
  }
})

test('a lease is aborted with its signal, and then removes its listener', () => {
  const stop = new AbortController()
  const lease = new Lease({ signal: stop.signal })

  stop.abort('why')

  equal([lease.signal.reason, getEventListeners(stop.signal, 'abort')], ['why', []])
})

test('a disposed lease never fires its signal', () => {
  const { time, lease } = manualLease()

  lease[Symbol.dispose]()
  time.leftMs = 0
  lease.end()

  is(lease.signal.aborted, false)
})

test.run()
