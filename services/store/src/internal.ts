// Exports of `@quorate/store/internal`: what only our own packages need. Any release may change them.

export { readEtcdProtocol } from './etcd/protocol.ts'
export type { StoreReplica } from './machine/machine.ts'
export { readKey } from './machine/single-keys.ts'
export { encodeKey, keyBytes, unpackValue, withPrefix } from './machine/state.ts'
export { showName, showValue } from './server/encoding.ts'
export { keyContent } from './server/schemas.ts'
