// The machine's rejection codes. Their doc comments are published in the error reference.

import { Rejection } from '@quorate/core'

export const rejections = [
  /** There is no such job or run. */
  'not-found',
  /**
   * The job does not have the expected revision, or already exists. `revision` is the job's revision, or
   * `null` if there is no such job.
   */
  'revision-mismatch',
  /** The job's definition, or some other input, is invalid. */
  'invalid',
  /** A limit has been reached. */
  'full',
  /** The job cannot be started manually at the moment. */
  'not-startable',
  /** The job's `after` would lead back to the job itself. */
  'cycle',
] as const

export type RejectionCode = (typeof rejections)[number]

/** Rejects the current command. Same as `throw ctx.rejection(…)`, for code that has no `ctx` at hand. */
export function reject(code: RejectionCode, message: string, data?: unknown): never {
  throw new Rejection(code, message, data)
}
