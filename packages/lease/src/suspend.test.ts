import { once } from 'node:events'
import { ShiftedClocks } from '@quorate/test-support/shifted-clocks'
import { test } from 'uvu'
import { is, ok } from 'uvu/assert'
import { Lease, RenewableLease } from './lease.ts'
import { SuspendMeter } from './suspend-meter.ts'

const hourMs = 3_600_000
const options = { graceMs: 0, reason: () => new Error('lapsed') }
const fromNow = (ms: number): number => performance.now() + ms
const hoursLeft = (lease: Lease): number =>
  Math.round(Number(lease.expiresAtNs() - process.hrtime.bigint()) / 1e6 / hourMs)

test('a lease that ran out during a suspend is lost, and so are the leases within it', () => {
  using clocks = new ShiftedClocks()
  using lease = new RenewableLease(fromNow(hourMs), options)
  using inner = new Lease({ within: [lease] })

  clocks.suspend(2 * hourMs)
  is(inner.expiresAtNs(), 0n)
  is(inner.signal.aborted, true)

  lease.extend(fromNow(10 * hourMs))
  is(lease.expiresAtNs(), 0n)
})

test('the signal fires soon after the host wakes, even if nobody reads it', async () => {
  using clocks = new ShiftedClocks()
  using lease = new RenewableLease(fromNow(hourMs), options)
  const aborted = once(lease.signal, 'abort')

  clocks.suspend(2 * hourMs)

  await aborted
  is(lease.signal.reason.message, 'lapsed')
})

test('a shorter suspend counts against the term and the renewal that may be in flight, but no later one', () => {
  using clocks = new ShiftedClocks()
  using lease = new RenewableLease(fromNow(10 * hourMs), options)

  clocks.suspend(3 * hourMs)
  is(hoursLeft(lease), 7)

  lease.extend(fromNow(11 * hourMs))
  is(hoursLeft(lease), 8)

  lease.extend(fromNow(11 * hourMs))
  is(hoursLeft(lease), 11)
})

test('a suspend before the lease counts only from when its first term was requested', () => {
  using clocks = new ShiftedClocks()
  clocks.suspend(5 * hourMs)

  const suspends = new SuspendMeter()
  clocks.suspend(3 * hourMs)
  using lease = new RenewableLease(fromNow(10 * hourMs), { ...options, suspends })

  is(hoursLeft(lease), 7)
})

test('setting the wall clock neither shortens nor extends a lease, nor hides a later suspend', () => {
  using clocks = new ShiftedClocks()
  using lease = new RenewableLease(fromNow(10 * hourMs), options)

  for (const byMs of [24 * hourMs, -48 * hourMs]) {
    clocks.setWallClock(byMs)
    is(hoursLeft(lease), 10)
  }

  clocks.suspend(11 * hourMs)
  ok(lease.signal.aborted)
})

test.run()
