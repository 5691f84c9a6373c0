// Public exports of `@quorate/lease`.

/// <reference lib="esnext.disposable" preserve="true" />

export {
  type Expiry,
  type HeldLease,
  Lease,
  type LeaseOptions,
  RenewableLease,
  type RenewableLeaseOptions,
} from './lease.ts'
export { SuspendMeter } from './suspend-meter.ts'
