// Public exports, for applications that run the service. Its client is in `@quorate/client`.

export { type Config, defaultConfig } from './machine/config.ts'
export { type LockReplica, locks } from './machine/machine.ts'
export { lockName } from './machine/names.ts'
export { type HeldLock, type HoldLock, lockHolder } from './server/hold-lock.ts'
export { lockService } from './server/service.ts'
