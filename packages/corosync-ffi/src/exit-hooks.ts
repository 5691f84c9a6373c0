// Cleans up the connections to Corosync that are still in use when the process or a worker thread exits.

import { readdirSync } from 'node:fs'
import { isMainThread } from 'node:worker_threads'
import { corosyncServices } from './daemon.ts'
import { Library, loadKoffi } from './library.ts'
import { readPeerName, shutDownSocket } from './unix-sockets.ts'

/** Corosync's sockets are in the abstract namespace, where names start with a NUL. */
const corosyncSocketNames = corosyncServices.map((service) => `\0${service}`)

/** See https://nodejs.org/api/n-api.html#napi_add_env_cleanup_hook. */
const nodeApi = new Library({
  soname: null,
  debianPackage: 'nodejs',
  prototypes: [
    'int napi_add_env_cleanup_hook (void *env, void (*fun)(void *arg), void *arg)',
    'int napi_remove_env_cleanup_hook (void *env, void (*fun)(void *arg), void *arg)',
  ],
})

let callsInFlight = 0

/**
 * Awaits a native call that runs on another thread, and interrupts it if the process exits in the meantime.
 *
 * Node.js waits for its threads at exit, so a call to a hung daemon would keep the process alive. To prevent
 * this, the main thread shuts down all connections to Corosync if it exits with a call in flight.
 */
export async function interruptAtExit<T>(call: Promise<T>): Promise<T> {
  callsInFlight += 1
  if (callsInFlight === 1) process.on('exit', shutDownCorosyncSockets)

  try {
    return await call
  } finally {
    callsInFlight -= 1
    if (callsInFlight === 0) process.off('exit', shutDownCorosyncSockets)
  }
}

function shutDownCorosyncSockets(): void {
  // Workers emit `exit` too, but must leave the descriptors alone because all threads share them.
  if (!isMainThread) return

  // We search by peer name, because the descriptor of a connection that is still being opened is unknown.
  const openDescriptors = readdirSync('/proc/self/fd').map(Number)
  for (const fd of openDescriptors) {
    if (corosyncSocketNames.includes(readPeerName(fd))) shutDownSocket(fd)
  }
}

/**
 * Arranges for `handle` to be freed when this worker thread exits, and does nothing on the main thread.
 *
 * Without this, the process would remain in the handle's group and leave the group's messages unread. No
 * JavaScript runs after `worker.terminate()`, so we have Node.js call the C function directly.
 *
 * @param finalizeName the C function that frees the handle, such as `cpg_finalize`
 * @returns a function that removes the hook, which you must call before freeing the handle yourself
 */
export function freeAtWorkerExit(library: Library, finalizeName: string, handle: bigint): () => void {
  if (isMainThread) return () => {}

  const env = loadKoffi().node.env as unknown as bigint
  const finalize = library.address(finalizeName)

  // Node.js passes the handle on as a pointer, which works because all 64-bit platforms pass pointers and
  // 64-bit integers in the same way.
  nodeApi.native('napi_add_env_cleanup_hook')(env, finalize, handle)

  return () => {
    nodeApi.native('napi_remove_env_cleanup_hook')(env, finalize, handle)
  }
}
