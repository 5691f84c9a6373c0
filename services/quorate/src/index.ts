// The package's public API: the Corosync settings that `quorate cluster` uses, and `service`, with which an
// application's tests can start the same services as `quorate serve`.

export { pingIntervalMs, sandboxCommand, totemSettings } from './cluster/conf.ts'
export { type Services, service } from './serve.ts'
