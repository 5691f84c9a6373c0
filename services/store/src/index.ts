// Public exports, for applications that run the store. Its client is in `@quorate/client`.

export { readEtcdProtocol } from './etcd/protocol.ts'
export { type StoreReplica, store } from './machine/machine.ts'
export { readKey } from './machine/single-keys.ts'
export { encodeKey, keyBytes, type StoreState, unpackValue, withPrefix } from './machine/state.ts'
export { showName, showValue } from './server/encoding.ts'
export { keyContent } from './server/schemas.ts'
export { storeService } from './server/service.ts'
