// Authenticates the Corosync daemon. Its sockets live in Linux's abstract namespace, where any local user can
// bind a name that is free. The daemon checks who its clients are, but its client libraries trust whichever
// process is listening, so we have to check for an impostor ourselves.

import { existsSync } from 'node:fs'
import { type Explanation, formatExplanation } from '@quorate/util'
import { CorosyncError, type CorosyncErrorCode } from './errors.ts'
import { socketNameBytesMax, type UnixPeer, unixListener } from './unix-sockets.ts'

/** Corosync's services, each of which listens on a socket of the same name. */
export const corosyncServices = ['cfg', 'cmap', 'cpg', 'quorum', 'votequorum'] as const

export type CorosyncService = (typeof corosyncServices)[number]

const rootUid = 0

/** The process that listens on one of Corosync's sockets is an impostor, or accepts no connections. */
export class ListenerError extends CorosyncError {
  readonly explanation: Explanation

  constructor(code: CorosyncErrorCode, call: string, explanation: Explanation) {
    super(code, call, `${formatExplanation(explanation)}.`)
    this.explanation = explanation
  }
}

/**
 * Returns the daemon that listens on a service's socket, or `null` if nothing is listening. The probe sends
 * no data and never blocks.
 *
 * Call this immediately before running one of Corosync's tools, and do not run the tool if the result is
 * `null`. An impostor can claim a free name at any moment, and the handshake of libqb (Corosync's IPC
 * library) is all it needs to truncate the client's files.
 *
 * @param call what the caller is about to run, for the error message
 * @throws {ListenerError} `CS_ERR_SECURITY` if the listener runs neither as root nor as our own user;
 * `CS_ERR_TRY_AGAIN` if it is not accepting connections
 */
export function findDaemon(service: CorosyncService, call: string): UnixPeer | null {
  const listener = findListener(service, call)
  if (listener !== null) checkPeer(listener, service, call)
  return listener
}

/** @throws {ListenerError} `CS_ERR_SECURITY` if the peer runs neither as root nor as our own user */
export function checkPeer({ pid, uid }: UnixPeer, service: CorosyncService, call: string): void {
  const isTrusted = uid === rootUid || uid === process.geteuid?.()
  if (isTrusted) return

  throw new ListenerError('CS_ERR_SECURITY', call, {
    message:
      `Rejected the process on Corosync's socket @${service} (uid ${uid}, pid ${pid}), ` +
      'because it does not run as root',
    hint: 'Kill it, and restart Corosync',
  })
}

function findListener(service: CorosyncService, call: string): UnixPeer | null {
  try {
    return unixListener(locateSocket(service))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error

    throw new ListenerError('CS_ERR_TRY_AGAIN', call, {
      message: `The process that listens on Corosync's socket @${service} accepts no connections`,
      hint: 'Find it with "ss -xlp"',
    })
  }
}

/** Returns the name of the socket that libqb would connect to. */
function locateSocket(service: CorosyncService): string {
  if (existsSync('/etc/libqb/force-filesystem-sockets')) return `/var/run/${service}`

  // libqb pads abstract names to their maximum length.
  return `@${service.padEnd(socketNameBytesMax, '\0')}`
}
