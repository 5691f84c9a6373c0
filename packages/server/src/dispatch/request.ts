// A call as data: what an adapter hands to the dispatcher, what the checks make of it, and what comes back.

import type { Readable } from 'node:stream'
import type { Codec } from '@quorate/client/internal'
import type { Idempotency } from '@quorate/core'
import type { CountedPeer } from '../overload/call-sizes.ts'
import type { JsonSize } from '../overload/json-values.ts'
import type { QueryCall } from '../service/call.ts'
import type { AnyOperation } from '../service/operation.ts'
import type { Instance } from './services.ts'

/** The client of a call, as its adapter knows it. */
export interface Peer extends CountedPeer, Pick<QueryCall, 'identity' | 'address' | 'credential'> {}

export interface CallRequest {
  readonly peer: Peer
  /** The format of the input and of the result. */
  readonly codec: Codec
  /** The input as parsed JSON. */
  readonly body: unknown
  readonly bodySize: JsonSize
  readonly isStale: boolean
  readonly holdMs: number
  readonly idempotency: Pick<Idempotency, 'key' | 'sequence' | 'notAfterMs'> | undefined
  /** The last position that the client of a watch has received. */
  readonly position: string | undefined
}

/** The JSON of a result, or the events of a watch. */
export type CallResult = string | Buffer | Readable

/** The input of a request. */
export interface Input {
  /**
   * The input that the client meant. Where plain JSON has a string, but the schema wants a Date, this is the
   * Date. The same holds for the other types that JSON lacks.
   */
  readonly given: unknown
  /** The input as its schema has parsed it. */
  readonly parsed: unknown
}

/** A call that has passed all checks. */
export interface CheckedCall<Operation = AnyOperation> {
  readonly instance: Instance
  readonly operation: Operation
  readonly name: string
  readonly request: CallRequest
  readonly input: Input
}
