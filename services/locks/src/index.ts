// Public exports, for applications that run the service. Its client is in `@quorate/client`.

export { locks } from './machine/machine.ts'
export { type HeldLock, type HoldLock, lockHolder } from './server/hold-lock.ts'
export { type LockService, lockService, lockServiceV1 } from './server/service.ts'
