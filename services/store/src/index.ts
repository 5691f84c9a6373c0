// Public exports, for programs that run the store. Its client is in `@quorate/client`.

export { type Store, type StoreReplica, store } from './machine.ts'
export { storeRoutes } from './server/routes.ts'
