// Public exports. If your application uses the services of `quorate serve`, its tests can start them with
// `service`.

export { pingIntervalMs, sandboxCommand, totemSettings } from './cluster/conf.ts'
export { type Services, service } from './serve.ts'
