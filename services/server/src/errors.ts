// The errors that any layer of the server can throw to reject a request.

import { recognizeCopies } from '@quorate/util'

/** Responses with these statuses tell the client when to retry, unless the error brings its own headers. */
const retryableStatuses = [429, 503, 504]
const retryHeaders = { 'retry-after': '1' }

/** Rejects a request with an HTTP status and a machine-readable code. */
export class RequestError extends Error {
  override readonly name = 'RequestError'
  readonly status: number
  readonly code: string
  readonly headers: Readonly<Record<string, string>>

  /** Additional fields for the error object in the response. */
  readonly details: object

  constructor(
    status: number,
    code: string,
    message: string,
    { headers, details = {} }: Partial<Pick<RequestError, 'headers' | 'details'>> = {},
  ) {
    super(message)
    this.status = status
    this.code = code
    this.headers = headers ?? (retryableStatuses.includes(status) ? retryHeaders : {})
    this.details = details
  }
}

recognizeCopies(RequestError, 'RequestError')

/** Reports a bug in a service. Clients see `message`, while `cause` goes to the log. */
export class ServiceBug extends RequestError {
  constructor(status: 500, code: string, message: string, cause: unknown) {
    super(status, code, message)
    this.cause = cause
  }
}
