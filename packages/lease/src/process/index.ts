export { type Lease, type LeasedOptions, LeasedProcessError, spawnLeased } from './spawn-leased.ts'
