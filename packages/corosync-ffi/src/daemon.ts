// Authenticates the daemon. Corosync's sockets are abstract, so any local user can bind their names while
// they are free. Corosync checks its clients, but its libraries trust every process that listens.

import { existsSync } from 'node:fs'
import { CorosyncError } from './errors.ts'
import { type UnixPeer, unixListener } from './unix-sockets.ts'

/** Corosync's services. Each has a socket with its name. */
export const corosyncServices = ['cfg', 'cmap', 'cpg', 'quorum', 'votequorum'] as const

/** Name of a service, which is also the name of its socket. */
export type CorosyncService = (typeof corosyncServices)[number]

/** Returns the socket that libqb, Corosync's IPC library, connects to. It pads abstract names with NULs. */
const locateSocket = (service: CorosyncService): string =>
  existsSync('/etc/libqb/force-filesystem-sockets') ? `/var/run/${service}` : `@${service.padEnd(107, '\0')}`

/**
 * Returns the daemon that listens on a service's socket, or `null` if no process does. Sends nothing, and
 * never blocks.
 *
 * Call it immediately before you run one of Corosync's tools, and do not run the tool after `null`. An
 * impostor can take a free name at any moment, and libqb's handshake alone lets it truncate the client's
 * files.
 *
 * @param call what the caller is about to run, for the error message
 * @throws {CorosyncError} `CS_ERR_SECURITY`: the listener is neither root nor this process's user;
 * `CS_ERR_TRY_AGAIN`: it accepts no connections
 */
export function findDaemon(service: CorosyncService, call: string): UnixPeer | null {
  let listener: UnixPeer | null
  try {
    listener = unixListener(locateSocket(service))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error
    const hint = `The process that listens on Corosync's socket @${service} accepts no connections. Find it with "ss -xlp".`
    throw new CorosyncError('CS_ERR_TRY_AGAIN', call, hint)
  }
  if (listener !== null) checkPeer(listener, service, call)
  return listener
}

/** @throws {CorosyncError} `CS_ERR_SECURITY`: the peer is neither root nor this process's user */
export function checkPeer({ pid, uid }: UnixPeer, service: CorosyncService, call: string): void {
  if (uid === 0 || uid === process.geteuid?.()) return
  const problem = `Rejected the process on Corosync's socket @${service} (uid ${uid}, pid ${pid}), because it does not run as root`
  throw new CorosyncError('CS_ERR_SECURITY', call, `${problem}. Kill it, and restart Corosync.`)
}
