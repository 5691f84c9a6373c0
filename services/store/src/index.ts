// Public exports, for applications that run the store. Its client is in `@quorate/client`.

export { store } from './machine/machine.ts'
export type { StoreState } from './machine/state.ts'
export { type StoreService, storeService } from './server/service.ts'
