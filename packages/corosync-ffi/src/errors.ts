// Corosync's C functions report failure through a numeric status. This file turns such a status into a
// `CorosyncError` with a readable code and, for the common failures, a hint for the operator.

import { recognizeCopies } from '@quorate/util'

/** `cs_error_t` in corosync/corotypes.h. */
export const statuses = {
  CS_OK: 1,
  CS_ERR_LIBRARY: 2,
  CS_ERR_VERSION: 3,
  CS_ERR_INIT: 4,
  CS_ERR_TIMEOUT: 5,
  CS_ERR_TRY_AGAIN: 6,
  CS_ERR_INVALID_PARAM: 7,
  CS_ERR_NO_MEMORY: 8,
  CS_ERR_BAD_HANDLE: 9,
  CS_ERR_BUSY: 10,
  CS_ERR_ACCESS: 11,
  CS_ERR_NOT_EXIST: 12,
  CS_ERR_NAME_TOO_LONG: 13,
  CS_ERR_EXIST: 14,
  CS_ERR_NO_SPACE: 15,
  CS_ERR_INTERRUPT: 16,
  CS_ERR_NAME_NOT_FOUND: 17,
  CS_ERR_NO_RESOURCES: 18,
  CS_ERR_NOT_SUPPORTED: 19,
  CS_ERR_BAD_OPERATION: 20,
  CS_ERR_FAILED_OPERATION: 21,
  CS_ERR_MESSAGE_ERROR: 22,
  CS_ERR_QUEUE_FULL: 23,
  CS_ERR_QUEUE_NOT_AVAILABLE: 24,
  CS_ERR_BAD_FLAGS: 25,
  CS_ERR_TOO_BIG: 26,
  CS_ERR_NO_SECTIONS: 27,
  CS_ERR_CONTEXT_NOT_FOUND: 28,
  CS_ERR_TOO_MANY_GROUPS: 30,
  CS_ERR_SECURITY: 100,
} as const

export type StatusCode = Exclude<keyof typeof statuses, 'CS_OK'>

/**
 * The name of a `cs_error_t` in corosync/corotypes.h, or one of Quorate's own codes:
 *
 * - `LIBRARY_MISSING`: the shared library is not installed, or lacks the function.
 * - `CLOSED`: the handle was closed.
 */
export type CorosyncErrorCode = StatusCode | 'LIBRARY_MISSING' | 'CLOSED'

/** A failed call to Corosync. */
export class CorosyncError extends Error {
  override readonly name = 'CorosyncError'
  readonly code: CorosyncErrorCode

  /** Name of the C function that failed, such as `cpg_join`. */
  readonly call: string

  /** Advice on how to fix the problem, which is also part of the message. */
  readonly hint: string | undefined

  constructor(
    code: CorosyncErrorCode,
    call: string,
    hint: string | undefined = findHint(code, call),
    cause?: unknown,
  ) {
    const summary = `${call}: ${code}`
    const message = hint === undefined ? summary : `${summary}. ${hint}`
    super(message, cause === undefined ? {} : { cause })

    this.code = code
    this.call = call
    this.hint = hint
  }
}

// Keeps `instanceof` working if an application loads more than one copy of this package.
recognizeCopies(CorosyncError, 'CorosyncError')

/** Throws a `CorosyncError` unless the C function `call` returned `CS_OK`. */
export function checkStatus(status: number, call: string): void {
  if (status !== statuses.CS_OK) throw new CorosyncError(statusCode(status), call)
}

const codesByStatus = new Map<number, string>(
  Object.entries(statuses).map(([code, status]) => [status, code]),
)

/** Returns the name of a status. An unknown status, perhaps from a newer library, is `CS_ERR_LIBRARY`. */
export function statusCode(status: number): StatusCode {
  return (codesByStatus.get(status) ?? 'CS_ERR_LIBRARY') as StatusCode
}

const defaultHints: Partial<Record<CorosyncErrorCode, string>> = {
  CS_ERR_LIBRARY: 'Is corosync running on this node? (systemctl status corosync; corosync-cfgtool -s)',

  // Keep the line breaks in this command. Corosync neither reloads nor starts if `uidgid` is on one line.
  CS_ERR_ACCESS:
    'Only root and admitted users may use Corosync. Unless it runs in a sandbox, an admitted user can become ' +
    'root, so first see "On an existing cluster" in docs/operate/deploy.md. To admit the user of the ' +
    'Debian package, run "quorate cluster attach". To admit another user NAME, run as root: ' +
    "printf 'uidgid {\\n  uid: NAME\\n}\\n' > /etc/corosync/uidgid.d/NAME && corosync-cfgtool -R",

  CS_ERR_TRY_AGAIN: 'Flow control or a membership change is in progress. Try again in a few milliseconds.',
  CS_ERR_EXIST:
    'This process is already in the group. A process can join a group only once, ' +
    'and two containers of one host need different process ids (--pid=host).',
  CS_ERR_NO_RESOURCES: 'Are file descriptors or space in /dev/shm exhausted? (ulimit -n; df /dev/shm)',
  CS_ERR_NO_SPACE: 'Is /dev/shm full? (df /dev/shm)',
}

/** Matches the functions that connect to the daemon, which involves opening its files in /dev/shm. */
const connectCallPattern = /^[a-z]+(_model)?_initialize/

function findHint(code: CorosyncErrorCode, call: string): string | undefined {
  if (code === 'CS_ERR_NOT_EXIST' && connectCallPattern.test(call)) {
    return "Does this process see Corosync's /dev/shm? A container must share it with the host (--ipc=host)."
  }

  return defaultHints[code]
}
