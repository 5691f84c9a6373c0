// Validates the options that say how a service's rejections appear over HTTP.

import { inspect } from 'node:util'
import { isUnavailable } from '@quorate/client/internal'
import { rejectDefinition } from './shorthand.ts'

/** The options `statuses` and `retryAfterMs` of a service, for any machine. */
export interface RejectionOptions {
  readonly statuses?: Readonly<Record<string, number | undefined>> | undefined
  readonly retryAfterMs?: Readonly<Record<string, ((data: never) => number) | undefined>> | undefined
}

/** @throws {TypeError} if a client would not recognize a rejection, or a function would never be called */
export function checkRejectionOptions({ statuses = {}, retryAfterMs = {} }: RejectionOptions): void {
  for (const [code, status] of Object.entries(statuses)) {
    if (status !== undefined) checkStatus(`statuses.${code}`, status)
  }

  for (const [code, computeWait] of Object.entries(retryAfterMs)) {
    if (typeof computeWait !== 'function') {
      rejectDefinition(`retryAfterMs.${code} must be a function of the data (got ${inspect(computeWait)})`)
    }
    if (statuses[code] !== 429) rejectDefinition(`retryAfterMs.${code} needs the status 429 in statuses`)
  }
}

function checkStatus(path: string, status: number): void {
  if (!Number.isInteger(status) || status < 400 || status > 599) {
    rejectDefinition(`${path} must be an HTTP status from 400 to 599 (got ${inspect(status)})`)
  }

  if (isUnavailable(status)) {
    rejectDefinition(
      `${path} cannot be ${status}, because clients and proxies take 502 to 504 for a failed node, and try the ` +
        'other nodes. To make the caller come back later, use 429',
    )
  }
}
