// `@quorate/store/internal` is meant only for our own packages. Its exports may change in any release.

export { readEtcdProtocol } from './etcd/protocol.ts'
export type { StoreReplica } from './machine/machine.ts'
export { readKey } from './machine/single-keys.ts'
export { encodeKey, keyBytes, unpackValue, withPrefix } from './machine/state.ts'
export { showName, showValue } from './server/encoding.ts'
export { keyContent } from './server/schemas.ts'
