// Creates and frees handles. A handle is the 64-bit number by which one of Corosync's client libraries
// identifies a connection to the daemon. Both operations wait for the daemon, so they run on another thread.

import { type CorosyncService, checkPeer, findDaemon } from './daemon.ts'
import { CorosyncError } from './errors.ts'
import { interruptAtExit } from './exit-hooks.ts'
import { libc } from './libc.ts'
import type { Argument, Library, NativeFunction } from './library.ts'
import { tryAgain } from './retry.ts'
import { within } from './timeouts.ts'
import { shutDownSocket, unixPeer } from './unix-sockets.ts'

/** How long to keep retrying while the daemon is starting up and returns CS_ERR_TRY_AGAIN. */
const connectTimeoutMs = 10_000

/** How long freeing a handle may take before we shut down its socket. */
const finalizeTimeoutMs = 1000

/** How long the library may then take to notice the shutdown. */
const shutdownTimeoutMs = 3000

/**
 * The latest connection attempt of each library, which the next attempt waits for. Concurrent attempts could
 * be given the same slot in the library's handle table, after which one of the two handles would always fail
 * with CS_ERR_BAD_HANDLE.
 */
const latestAttempts = new Map<Library, Promise<unknown>>()

/**
 * Connects to the daemon, and returns the new handle.
 *
 * @param name the C function that creates the handle, such as `cpg_model_initialize`
 * @param args the arguments that follow its `handle` parameter
 * @throws {CorosyncError} the function's error, or `CS_ERR_SECURITY` if the daemon runs neither as root nor
 * as our own user
 */
export function createHandle(library: Library, name: string, ...args: Argument[]): Promise<bigint> {
  const connecting = tryAgain(connectTimeoutMs, () => enqueueConnect(library, name, args))
  return interruptAtExit(connecting)
}

function enqueueConnect(library: Library, name: string, args: readonly Argument[]): Promise<bigint> {
  const previousAttempt = latestAttempts.get(library) ?? Promise.resolve()
  const attempt = previousAttempt.then(() => connect(library, name, args))

  latestAttempts.set(library, Promise.allSettled([attempt]))
  return attempt
}

async function connect(library: Library, name: string, args: readonly Argument[]): Promise<bigint> {
  // Bind the function first, so that a missing library is reported in preference to a missing daemon.
  library.native(name)

  // A function's name starts with its service, as in `cpg_model_initialize`.
  const service = name.slice(0, name.indexOf('_')) as CorosyncService
  if (findDaemon(service, name) === null) throw new CorosyncError('CS_ERR_LIBRARY', name)

  const handleOut = new BigUint64Array(1)
  await library.callOnThread(name, handleOut, ...args)
  const handle = handleOut[0] as bigint

  // Check again, because the daemon may have stopped since the probe, leaving its socket to an impostor.
  const fd = readDescriptor(library, service, handle)
  try {
    checkPeer(unixPeer(fd), service, name)
  } catch (error) {
    // We leak the handle on purpose. To free it, the library would follow offsets and paths in memory that
    // the impostor can write to.
    libc.native('close')(fd)
    throw error
  }

  return handle
}

/** Returns the descriptor of a handle's socket, using cpg_fd_get(3) or its equivalent. */
export function readDescriptor(library: Library, prefix: string, handle: bigint): number {
  const fdOut = new Int32Array(1)
  library.call(`${prefix}_fd_get`, handle, fdOut)
  return fdOut[0] as number
}

/**
 * Frees a handle, taking a few seconds at most. The library would wait forever for a hung daemon, so if it
 * takes too long, we interrupt it by shutting down the socket.
 *
 * @param fd the handle's socket
 * @param finalize cpg_finalize(3) or its equivalent
 * @param idle resolves once no other thread is using the handle
 */
export async function freeHandle(
  handle: bigint,
  fd: number,
  finalize: NativeFunction,
  idle: Promise<void>,
): Promise<void> {
  // The status is ignored, because `finalize` frees the handle even if it reports an error.
  const finalizeOnThread = (): Promise<void> =>
    new Promise((resolve) => finalize.async(handle, () => resolve()))
  const freed = interruptAtExit(idle.then(finalizeOnThread))

  await within(finalizeTimeoutMs, freed, async () => {
    shutDownSocket(fd)
    await within(shutdownTimeoutMs, freed, () => undefined)
  })
}
