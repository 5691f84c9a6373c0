// Storage errors. Low-level code throws the internal error classes, which only describe the problem.
// Before such an error leaves the package, one of the functions below wraps it in a `QuorateError` that also
// names the data directory and tells the operator what to do.

import { QuorateError } from '@quorate/core'
import { damageAdvice, otherBuildError } from '@quorate/core/internal/tools'

/** A file is missing, or does not contain what was written to it. */
export class DamageError extends Error {}

/** A part of the data has the right checksum, but a format that this build does not know. */
export class OtherBuildError extends Error {
  /** Names the part, such as "its record". */
  readonly part: string

  constructor(part: string) {
    super(`another build of Quorate wrote it, and this one cannot read ${part}`)
    this.part = part
  }
}

/** The data directory was deleted, moved or replaced while it was open. */
export class DirectoryGoneError extends Error {}

/** A write would exceed `diskBytesMax`. */
export class DiskLimitError extends Error {}

/** Creates the error for a failed write. All later writes fail with the same error. */
export function writeFailedError(path: string, cause: Error): QuorateError {
  const { problem, hint } = diagnose(cause)
  const reassurance = cause instanceof DirectoryGoneError ? '' : 'All confirmed writes are on disk; '

  return new QuorateError(
    'StorageFailed',
    `The storage in ${path} could not write: ${problem}. ${reassurance}${hint}, then open the replica again`,
    { cause },
  )
}

/** Converts any error into the one that `openStorage` or `readStorage` should throw. */
export function openFailedError(path: string, cause: Error): QuorateError {
  if (cause instanceof QuorateError) return cause
  if (cause instanceof DamageError) return damagedStorageError(path, cause)
  if (cause instanceof OtherBuildError) return otherBuildError(`The storage in ${path}`, cause.part)

  const { problem, hint } = diagnose(cause)
  const message = `The storage in ${path} cannot be opened: ${problem}; ${hint}`
  return new QuorateError('StorageFailed', message, { cause })
}

/** Creates the error for a damaged data directory, with instructions for recovering from it. */
export function damagedStorageError(path: string, cause: DamageError): QuorateError {
  return new QuorateError(
    'Malformed',
    `The storage in ${path} is damaged: ${cause.message}. Nothing in it was changed. ` +
      `Look for the cause (the kernel's log, the disk's own tests). ${damageAdvice}. ` +
      'With the policy votequorum, the other voters lack whatever this replica has confirmed alone',
    { cause },
  )
}

/**
 * Creates the error for a directory that `openStorage` cannot use.
 *
 * @param problem continues a sentence that starts with the path, such as "is not a directory"
 */
export function unusableDirectoryError(
  path: string,
  problem: string,
  hint: string,
  cause?: unknown,
): QuorateError {
  const message = `openStorage: ${path} ${problem}. Nothing in it was changed; ${hint}`
  return new QuorateError('BadOption', message, { cause })
}

/** The counterpart of {@link unusableDirectoryError} for `readStorage`. */
export function unreadableDirectoryError(path: string, problem: string, hint: string): QuorateError {
  return new QuorateError('BadOption', `Cannot read the storage: ${path} ${problem}; ${hint}`)
}

interface Diagnosis {
  readonly problem: string
  readonly hint: string
}

const freeSpaceHint =
  'make room on its file system (the log grows by 4 MiB at a time), but delete nothing in the data directory'
const checkDiskHint = "look at the kernel's log and at the disk"

function diagnose(cause: NodeJS.ErrnoException): Diagnosis {
  const { code, message } = cause

  if (cause instanceof DiskLimitError) return { problem: message, hint: 'raise diskBytesMax' }
  if (cause instanceof DirectoryGoneError) {
    const hint =
      'Move the original directory back. If it is gone, give the replica an empty one ' +
      '(only while another voter has its data, and never for several replicas at the same time)'
    return { problem: message, hint }
  }

  switch (code) {
    case 'ENOSPC':
      return { problem: 'its file system is full (ENOSPC)', hint: freeSpaceHint }
    case 'EDQUOT':
      return { problem: 'its quota is used up (EDQUOT)', hint: freeSpaceHint }
    case 'EIO':
      return { problem: 'an input/output error (EIO)', hint: `${checkDiskHint}, and replace what is broken` }
    case 'EROFS':
      return {
        problem: 'its file system is read-only (EROFS), perhaps because of an input/output error',
        hint: `${checkDiskHint}, and mount the file system for writing`,
      }
    default:
      // Drop a final period, because the caller continues the sentence.
      return { problem: message.replace(/\.$/, ''), hint: 'solve this problem' }
  }
}
