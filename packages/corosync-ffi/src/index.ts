// Low-level access to Corosync's C libraries, for use by the other Quorate packages. Applications should use
// `@quorate/cpg-transport` and `@quorate/cmap-config` instead.

export { checkObject, checkType, encodeFlags, lookUp, rejectArgument } from './arguments.ts'
export { callHandler, trampoline } from './callbacks.ts'
export { type CorosyncService, corosyncServices, findDaemon, ListenerError } from './daemon.ts'
export { CorosyncError, type CorosyncErrorCode } from './errors.ts'
export {
  checkHandleOptions,
  type DispatchFlag,
  Handle,
  type HandleOptions,
  type OpenedHandle,
} from './handle.ts'
export { createHandle } from './handle-lifetime.ts'
export { addressOf, copyMemory, copyUint32s } from './libc.ts'
export { libcmap, libcpg, libquorum, libvotequorum } from './libraries.ts'
export { type Argument, Library, nativeCallbackCount } from './library.ts'
export { Reconnector } from './reconnector.ts'
export { tryAgain } from './retry.ts'
export { within } from './timeouts.ts'
export { sendUnixDatagram, type UnixPeer, unixListener } from './unix-sockets.ts'
