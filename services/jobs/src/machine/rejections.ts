// Reasons why the machine rejects a command.

import { Rejection } from '@quorate/core'

export const rejections = [
  /** There is no such job or run. */
  'not-found',
  /**
   * The job does not have the expected revision, or exists already. `revision` is the job's revision, or
   * `null` if there is no such job.
   */
  'revision-mismatch',
  /** The definition of the job, or another input, is not valid. */
  'invalid',
  /** A limit is reached. */
  'full',
  /** The job cannot be started by hand now. */
  'not-startable',
  /** The job's `after` would lead back to the job itself. */
  'cycle',
] as const

export type RejectionCode = (typeof rejections)[number]

/** Like `throw ctx.rejection(…)`, for the many checks that have no context. */
export function reject(code: RejectionCode, message: string, data?: unknown): never {
  throw new Rejection(code, message, data)
}
