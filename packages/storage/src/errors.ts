// Storage errors. Each message names the path, what was found, and what to do.

import { QuorateError } from '@quorate/core'

/**
 * A file does not contain what was written. {@link damaged} turns this into an error that names the storage.
 */
export class Damage extends Error {}

/** Returns the error for a failed write. All later writes fail with the same error. */
export function writeFailed(path: string, cause: Error): QuorateError {
  const [problem, hint] = explain(cause)
  const kept = cause instanceof DirectoryGone ? '' : 'All confirmed writes are on disk; '
  return new QuorateError(
    'StorageFailed',
    `The storage in ${path} could not write: ${problem}. ${kept}${hint}, then open the replica again`,
    { cause },
  )
}

/** Returns the error that `openStorage` or `readStorage` throws because of `cause`. */
export function openFailed(path: string, cause: Error): QuorateError {
  if (cause instanceof QuorateError) return cause
  if (cause instanceof Damage) return damaged(path, cause)
  const [problem, hint] = explain(cause)
  const message = `The storage in ${path} cannot be opened: ${problem}; ${hint}`
  return new QuorateError('StorageFailed', message, { cause })
}

export function damaged(path: string, cause: Damage): QuorateError {
  return new QuorateError(
    'Malformed',
    `The storage in ${path} is damaged: ${cause.message}. Nothing in it was changed. Look for the cause (the kernel's ` +
      "log, the disk's own tests). Then move the directory away, and keep it. If this is the only voter, restore a " +
      'backup, because an empty directory would start an empty group. Otherwise, open the replica with an empty directory. ' +
      'The replica fetches its state from the others, as long as a majority of the voters still has it. With the ' +
      'policy votequorum, the others lack whatever this replica has confirmed alone',
    { cause },
  )
}

/** Returns the error for a directory that a replica cannot use. */
export function unusable(path: string, found: string, hint: string, cause?: unknown): QuorateError {
  const message = `openStorage: ${path} ${found}. Nothing in it was changed; ${hint}`
  return new QuorateError('BadOption', message, { cause })
}

/** Returns the error for a directory from which nothing can be read. */
export function unreadable(path: string, found: string, hint: string): QuorateError {
  return new QuorateError('BadOption', `Cannot read the storage: ${path} ${found}; ${hint}`)
}

export class DirectoryGone extends Error {}

export class TooLarge extends Error {}

const makeRoom = 'make room on its file system (the log grows by 4 MiB at a time)'
const lookAtDisk = "look at the kernel's log and at the disk"

function explain(cause: Error & { readonly code?: unknown }): readonly [problem: string, hint: string] {
  const { code, message } = cause
  if (code === 'ENOSPC') return ['its file system is full (ENOSPC)', makeRoom]
  if (code === 'EDQUOT') return ['its quota is used up (EDQUOT)', makeRoom]
  if (code === 'EIO') return ['an input/output error (EIO)', `${lookAtDisk}, and replace what is broken`]
  if (code === 'EROFS') {
    return [
      'its file system is read-only (EROFS), perhaps since an input/output error',
      `${lookAtDisk}, and mount the file system for writing`,
    ]
  }
  if (cause instanceof TooLarge) return [message, 'raise diskBytesMax']
  if (cause instanceof DirectoryGone) {
    return [
      message,
      'Move the original directory back. If it is gone, give the replica an empty one (never do this for several ' +
        'replicas at the same time)',
    ]
  }
  return [message.replace(/\.$/, ''), 'solve this problem']
}
