// Helpers for recognizing the service's errors, and for reporting failures to the shell.

import { ServiceError } from '@quorate/client'

/** Exit codes for a `CliError`, as documented in `quorate --help`. A `UsageError` always exits with 2. */
export const exitCodes = {
  failure: 1,

  /** The key or job does not exist, or nobody holds the lock. */
  notFound: 3,

  /** A conditional write failed, or the job already exists. */
  conflict: 4,
} as const

/** Returns whether `error` is a `ServiceError` with one of the given codes. */
export function hasErrorCode(error: unknown, ...codes: readonly string[]): error is ServiceError {
  return error instanceof ServiceError && codes.includes(error.code)
}
