// Public exports, for programs that run the store. Its client is in `@quorate/client`.

export { type StoreReplica, store } from './machine/machine.ts'
export type { StoreState } from './machine/state.ts'
export { storeRoutes } from './server/routes.ts'
