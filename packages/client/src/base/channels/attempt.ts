// One attempt to get a response from a node. A call may be slow, but its node must not be silent: while the
// response takes long, the attempt checks that the node still responds to probes (C2.1 of
// docs/internals/calls.md).

import { allowManyListeners, type TransientMap } from '@quorate/util'
import type { CurrentCredentials } from '../credentials.ts'
import type { NodeResponse, Request } from '../request.ts'
import { NoResponse } from './transport.ts'

/** A way to one node: its WebSocket, or HTTP. */
export interface Channel {
  /** Time at which the node last sent anything, from `performance.now()`. */
  readonly heardAtMs: number
  /**
   * True if the requests of this channel reach different nodes. A probe then says nothing about any of them.
   */
  readonly isBalanced: boolean
  /** Asks the node for a sign of life. */
  probe(): void
  /**
   * Lets later requests use another connection. Only this one may be broken, or a balancer may choose another
   * node.
   */
  retire(): void
}

/** A request in a channel. */
export interface Flight {
  readonly channel: Channel
  /** True if the node may have received the request. */
  readonly isSent: boolean
  /** Cancels the request. The channel then ends the attempt with `NoResponse`, or ends its stream. */
  abort(reason: string): void
}

/** Says when an attempt gives its node up (section 2 of docs/internals/calls.md). */
export type AttemptKind =
  /** It stays while the node responds to probes. */
  | 'call'
  /** It also ends when the client switches to another URL, because its news would arrive there. */
  | 'wait'
  /** Only its own response counts as a sign of life. */
  | 'renewal'

/** All durations are in milliseconds. */
export interface Timeouts {
  /** Default: `call`. */
  readonly kind?: AttemptKind
  /** How long the node may be silent. */
  readonly responseTimeoutMs: number
  /**
   * How long the response of a living node may take, and then each further part. The request's `holdMs` is
   * added.
   */
  readonly limitMs: number
  /** How long a stream may be silent. */
  readonly silenceMs: number
}

/** The outcome of an attempt whose node has fallen silent. The attempt continues until it is aborted. */
export class Silence extends NoResponse {}

/**
 * The outcome of an attempt that a healthy node has cancelled, because it must check the credential again.
 */
export class Interruption extends NoResponse {}

/**
 * A call with `holdMs` waits up to this much longer between two probes. Thousands of clients may be waiting.
 */
const holdProbeMs = 5_000

/** The attempts at a node that have not ended. */
export type Attempts = TransientMap<Attempt, true>

export class Attempt {
  readonly request: Request
  readonly timeouts: Timeouts
  /** When the attempt started, on the clock of `performance.now()`. */
  readonly sentAtMs: number = performance.now()
  /** After `Silence`, this is replaced by the late outcome. It rejects if the request is not valid. */
  outcome: Promise<NodeResponse | NoResponse>
  /** `null` while the attempt waits for a token. */
  flight: Flight | null = null
  /** The credentials with which the request was sent. */
  credentials: CurrentCredentials | null = null
  readonly #signal: AbortSignal | undefined
  readonly #all: Attempts
  #resolve!: (outcome: NodeResponse | NoResponse | Promise<never>) => void
  #timer: ReturnType<typeof setTimeout> | undefined
  #progressAtMs = this.sentAtMs

  /** @param all contains this attempt until it has ended */
  constructor(request: Request, timeouts: Timeouts, signal: AbortSignal | undefined, all: Attempts) {
    this.request = request
    this.outcome = this.#expectOutcome()
    this.timeouts = timeouts
    this.#signal = signal
    this.#all = all
    all.set(this, true)
    if (signal !== undefined) allowManyListeners(signal)
    signal?.addEventListener('abort', this)
    this.#watch()
  }

  /** Listens to the signal. */
  handleEvent(): void {
    this.abort('the request was aborted')
  }

  /** Called whenever a part of a long response has arrived. */
  noteProgress(): void {
    this.#progressAtMs = performance.now()
  }

  settle(outcome: NodeResponse | NoResponse | Promise<never>): void {
    this.#forget()
    this.#resolve(outcome)
  }

  /** Resolves the outcome. The attempt lasts until the stream ends. */
  startStream(url: string, parts: AsyncIterable<Uint8Array | string>): void {
    this.#abortAfter(this.timeouts.silenceMs)
    this.#resolve({ url, status: 200, body: null, isOwn: true, stream: this.#read(parts) })
  }

  abort(reason: string): void {
    if (!this.#forget()) return
    if (this.flight === null) this.#resolve(new NoResponse(`${reason}, while waiting for the token`, false))
    else this.flight.abort(reason)
  }

  /** Returns false if the attempt had already ended. */
  #forget(): boolean {
    clearTimeout(this.#timer)
    this.#signal?.removeEventListener('abort', this)
    return this.#all.delete(this)
  }

  #expectOutcome(): Promise<NodeResponse | NoResponse> {
    return new Promise((resolve) => {
      this.#resolve = resolve
    })
  }

  /** The node has half of the timeout for the probe, even if this process was blocked until now. */
  #watch(): void {
    const { responseTimeoutMs, limitMs } = this.timeouts
    const holdMs = this.request.call?.holdMs ?? 0
    const quietMs = Math.min(holdMs, holdProbeMs) + responseTimeoutMs / 2
    const progressAtMs = this.#progressAtMs
    const leftMs = progressAtMs + holdMs + limitMs - performance.now()
    this.#timer =
      leftMs > quietMs + responseTimeoutMs / 2
        ? setTimeout(() => this.#probe(), quietMs)
        : setTimeout(() => this.#expire(progressAtMs, holdMs + limitMs), Math.max(0, Math.ceil(leftMs)))
  }

  #probe(): void {
    const { responseTimeoutMs, kind } = this.timeouts
    const probedAtMs = performance.now()
    const channel = this.flight?.channel
    channel?.probe()
    this.#timer = setTimeout(() => {
      const { flight } = this
      if (flight === null || flight.channel !== channel) return this.#watch()
      const dueMs = this.#progressAtMs + (this.request.call?.holdMs ?? 0) + responseTimeoutMs / 2
      const isAlive = channel.heardAtMs >= probedAtMs
      const trustsProbes = kind !== 'renewal' && !channel.isBalanced
      const mayWait = trustsProbes ? isAlive : dueMs > probedAtMs + 1
      if (mayWait) return this.#watch()
      if (!isAlive || kind === 'renewal') channel.retire()
      const message = `no response in ${Math.round(responseTimeoutMs)} ms`
      if (!flight.isSent) return this.abort(message)
      this.#resolve(new Silence(message, true))
      this.outcome = this.#expectOutcome()
    }, responseTimeoutMs / 2)
  }

  #expire(progressAtMs: number, afterMs: number): void {
    if (this.#progressAtMs > progressAtMs) this.#watch()
    else this.#giveUp(afterMs)
  }

  #giveUp(afterMs: number): void {
    const channel = this.flight?.channel
    if (channel !== undefined && channel.heardAtMs < performance.now() - afterMs / 2) channel.retire()
    this.abort(`no response in ${Math.round(afterMs)} ms`)
  }

  #abortAfter(ms: number): void {
    clearTimeout(this.#timer)
    if (this.#all.get(this)) this.#timer = setTimeout(() => this.#giveUp(ms), ms)
  }

  async *#read(parts: AsyncIterable<Uint8Array | string>): AsyncGenerator<Uint8Array | string> {
    try {
      for await (const part of parts) {
        // The time that the caller takes does not count as silence of the node.
        clearTimeout(this.#timer)
        yield part
        this.#abortAfter(this.timeouts.silenceMs)
      }
    } finally {
      this.abort('the stream is no longer read')
    }
  }
}
