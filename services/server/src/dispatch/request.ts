// The data that describes a call. A protocol adapter hands the dispatcher a `CallRequest`, which becomes a
// `CheckedCall` once it has passed all checks, and finally produces a `CallResult`.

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

  /** True if the client accepts a read of this node's local state, which may be out of date. */
  readonly isStale: boolean

  /** How long the node may delay its response to a long poll; 0 for other calls. */
  readonly holdMs: number

  readonly idempotency: Pick<Idempotency, 'key' | 'sequence' | 'notAfterMs'> | undefined

  /** The last position that the client of a watch has received. */
  readonly position: string | undefined
}

/** The JSON of a result, or the events of a watch. */
export type CallResult = string | Buffer | Readable

export interface Input {
  /**
   * The input before the schema transformed it. Types that JSON lacks are already restored, so a string in
   * plain JSON is a Date here if the schema expects one.
   */
  readonly original: unknown

  /** The output of the operation's schema. */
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
