// Tracks a node's long polls and streams across all protocols. Unlike short calls, which finish soon anyway,
// they need a quota (C6.2) and must be notified when the node loses its majority or shuts down (C1.8).

import type { QuorateError } from '@quorate/core'
import { RequestError } from '../../errors.ts'
import { type HttpLimits, Quota } from '../../overload/limits.ts'

/** A poll waits for at most its `holdMs`. A stream can stay open indefinitely. */
type OpenCallKind = 'poll' | 'stream'

export interface OpenCall {
  readonly kind: OpenCallKind

  /** Called when the node shuts down. */
  end(): void

  /** Called when the node has lost its majority, or has halted. Without it, the call stays open. */
  fail?(error: QuorateError): void
}

const tooManyPolls = (client: string, limit: number): RequestError =>
  new RequestError(
    429,
    'too-many-polls',
    `${limit} requests of '${client}' already wait here. Let fewer wait at the same time, or ask another node`,
  )

const tooManyStreams = (client: string, limit: number): RequestError =>
  new RequestError(
    429,
    'too-many-streams',
    `'${client}' already reads ${limit} streams here. Close one, or ask another node`,
  )

export class OpenCalls {
  readonly #quotas: Readonly<Record<OpenCallKind, Quota>>
  readonly #calls = new Set<OpenCall>()
  #hasEnded = false

  constructor(limits: () => HttpLimits) {
    this.#quotas = {
      poll: new Quota(() => limits().pollsPerClientMax, tooManyPolls),
      stream: new Quota(() => limits().streamsPerClientMax, tooManyStreams),
    }
  }

  /** True once the node has started to shut down. */
  get hasEnded(): boolean {
    return this.#hasEnded
  }

  count(kind: OpenCallKind): number {
    return this.#quotas[kind].used
  }

  /**
   * Registers a call and counts it toward the identity's quota until the returned function is called.
   *
   * @throws {RequestError} `too-many-polls`, `too-many-streams`
   */
  add(identity: string, call: OpenCall): () => void {
    const releaseQuota = this.#quotas[call.kind].take(identity)
    this.#calls.add(call)
    if (this.#hasEnded) call.end()

    return () => {
      this.#calls.delete(call)
      releaseQuota()
    }
  }

  /** Tells all calls that the node has lost its majority, or has halted. */
  fail(error: QuorateError): void {
    for (const call of this.#calls) call.fail?.(error)
  }

  /** Tells all calls that the node is shutting down. Calls that are added later are told immediately. */
  end(): void {
    this.#hasEnded = true
    for (const call of this.#calls) call.end()
  }
}
