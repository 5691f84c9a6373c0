// Public exports of `@quorate/lease`.

/// <reference lib="esnext.disposable" preserve="true" />

export { type Expiry, type HeldLease, Lease, type LeaseOptions, RenewableLease } from './lease.ts'
