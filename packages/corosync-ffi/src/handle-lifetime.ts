import { readdirSync } from 'node:fs'
import { isMainThread } from 'node:worker_threads'
import { type CorosyncService, checkPeer, corosyncServices, findDaemon } from './daemon.ts'
import { CorosyncError } from './errors.ts'
import { libc } from './libc.ts'
import { type Argument, Library, loadKoffi, type NativeFunction } from './library.ts'
import { tryAgain } from './retry.ts'
import { within } from './timeouts.ts'
import { unixPeer } from './unix-sockets.ts'

/** How long to retry connecting while the daemon starts and returns CS_ERR_TRY_AGAIN. */
const connectTimeoutMs = 10_000

/**
 * For each library, a promise that settles when it creates no handle. Concurrent calls could put two handles
 * into one slot of the library's table, and one of them would always cause CS_ERR_BAD_HANDLE.
 */
const creations = new Map<Library, Promise<unknown>>()

/**
 * Creates a handle on another thread, with the library's function `name`. `args` follow the handle in the
 * call.
 *
 * @throws {CorosyncError} the function's error; `CS_ERR_SECURITY`: the daemon is neither root nor this
 * process's user
 */
export function createHandle(library: Library, name: string, ...args: Argument[]): Promise<bigint> {
  const attempt = (): Promise<bigint> => {
    const creation = Promise.resolve(creations.get(library)).then(() => connect(library, name, args))
    creations.set(library, Promise.allSettled([creation]))
    return creation
  }
  return cutOffAtExit(tryAgain(connectTimeoutMs, attempt))
}

async function connect(library: Library, name: string, args: readonly Argument[]): Promise<bigint> {
  // A missing library is reported before a missing daemon.
  library.native(name)
  const service = name.slice(0, name.indexOf('_')) as CorosyncService
  if (findDaemon(service, name) === null) throw new CorosyncError('CS_ERR_LIBRARY', name)
  const handle = new BigUint64Array(1)
  await library.callOnThread(name, handle, ...args)
  // The daemon may have stopped after the probe, and an impostor may have taken its socket.
  const fd = readDescriptor(library, service, handle[0] as bigint)
  try {
    checkPeer(unixPeer(fd), service, name)
  } catch (error) {
    // The handle leaks on purpose. Freeing it would follow offsets and paths in memory that the impostor can
    // write.
    libc.native('close')(fd)
    throw error
  }
  return handle[0] as bigint
}

/** Returns the socket of a handle: cpg_fd_get(3) and similar functions. */
export function readDescriptor(library: Library, prefix: string, handle: bigint): number {
  const fd = new Int32Array(1)
  library.call(`${prefix}_fd_get`, handle, fd)
  return fd[0] as number
}

/** How long the daemon may take to respond before its socket is shut down. */
const responseTimeoutMs = 1000
/** Time for the library to notice that its socket was shut down. */
const cutOffTimeoutMs = 3000

/**
 * Frees a handle with the library's function `finalize`, on another thread, after `idle` has settled. If this
 * takes longer than a second, shuts down `fd`, the socket to the daemon, because the library would wait for a
 * hung daemon for ever.
 */
export async function finalizeWithin(
  handle: bigint,
  fd: number,
  finalize: NativeFunction,
  idle: Promise<void>,
): Promise<void> {
  // `finalize` frees the handle even if it returns an error.
  const free = (): Promise<void> => new Promise((resolve) => finalize.async(handle, () => resolve()))
  const freed = cutOffAtExit(idle.then(free))
  await within(responseTimeoutMs, freed, async () => {
    shutdown(fd)
    await within(cutOffTimeoutMs, freed, () => undefined)
  })
}

/** Calls shutdown(2) with SHUT_RDWR, so that threads no longer wait for the socket. */
function shutdown(fd: number): void {
  libc.native('shutdown')(fd, 2)
}

/** struct sockaddr_un: sa_family_t sun_family, char sun_path[108]. */
const familyBytes = 2
const addressBytes = familyBytes + 108

/** Returns the name of a Unix socket's other end: getpeername(2). */
function peerName(fd: number): string {
  const address = Buffer.alloc(addressBytes)
  libc.native('getpeername')(fd, address, Uint32Array.of(addressBytes))
  return address.toString('latin1', familyBytes).replace(/\0+$/, '')
}

/** Names of Corosync's sockets in the abstract namespace. */
const services = corosyncServices.map((service) => `\0${service}`)

let callsInFlight = 0

/**
 * Waits for `call`, which runs on another thread. If the process exits while the main thread waits for such a
 * call, shuts down all connections to Corosync. Node waits for its threads at exit, so a hung daemon would
 * otherwise keep the process alive.
 */
export async function cutOffAtExit<T>(call: Promise<T>): Promise<T> {
  if (callsInFlight++ === 0) process.on('exit', cutOff)
  try {
    return await call
  } finally {
    if (--callsInFlight === 0) process.off('exit', cutOff)
  }
}

/**
 * Shuts down the sockets to Corosync. Finds them by name, as the descriptor of a new connection is not known
 * yet.
 */
function cutOff(): void {
  // A worker also emits `exit`, but the descriptors belong to all threads of the process.
  if (!isMainThread) return
  const fds = readdirSync('/proc/self/fd').map(Number)
  for (const fd of fds) if (services.includes(peerName(fd))) shutdown(fd)
}

/** Functions of Node: https://nodejs.org/api/n-api.html#napi_add_env_cleanup_hook */
const node = new Library({
  soname: null,
  debianPackage: 'nodejs',
  prototypes: [
    'int napi_add_env_cleanup_hook (void *env, void (*fun)(void *arg), void *arg)',
    'int napi_remove_env_cleanup_hook (void *env, void (*fun)(void *arg), void *arg)',
  ],
})

/**
 * Makes Node free `handle` with the library's function `finalize` when this worker thread exits. Otherwise,
 * the process would remain in the handle's group, and leave the group's messages unread. Node must free the
 * handle, as no JavaScript runs after `worker.terminate()`.
 *
 * Returns a function that cancels this. Call it before you free the handle yourself.
 */
export function freeAtWorkerEnd(library: Library, finalize: string, handle: bigint): () => void {
  if (isMainThread) return () => {}
  // `finalize` gets the handle as a pointer. All 64-bit platforms pass pointers and 64-bit numbers in the
  // same way.
  const hook = [loadKoffi().node.env as unknown as bigint, library.address(finalize), handle] as const
  node.native('napi_add_env_cleanup_hook')(...hook)
  return () => void node.native('napi_remove_env_cleanup_hook')(...hook)
}
