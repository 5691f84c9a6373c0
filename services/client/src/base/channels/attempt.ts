// An attempt is one request to one node. It is sent on a channel, which is either a WebSocket or HTTP.
//
// To a waiting client, a slow call and a dead node look the same, so an attempt has two timeouts. The
// response may take up to `limitMs`, but the node may be silent only for `responseTimeoutMs`. Halfway through
// that time, the attempt sends a probe, to which a live node responds (C2.1 and C2.2 in
// docs/internals/calls.md).

import { allowManyListeners, type TransientMap } from '@quorate/util'
import type { CurrentCredentials } from '../credentials.ts'
import type { NodeResponse, Request } from '../request.ts'
import { NoResponse } from './transport.ts'

/** Carries requests to one node, over either a WebSocket or HTTP. */
export interface Channel {
  /** Time at which the node last sent anything, from `performance.now()`. */
  readonly heardAtMs: number

  /** True if a load balancer spreads the requests over several nodes, which makes probes meaningless. */
  readonly isBalanced: boolean

  /** Asks the node for a sign of life. */
  probe(): void

  /**
   * Makes later requests use a new connection, which helps if only this connection is broken, and lets a load
   * balancer choose another node.
   */
  retire(): void
}

/** A request that has been handed to a channel. */
export interface InFlightRequest {
  readonly channel: Channel

  /** True if the node may have received the request. */
  readonly isSent: boolean

  /** Cancels the request. The channel then settles the attempt with `NoResponse`, or closes its stream. */
  abort(reason: string): void
}

/** Determines when an attempt gives up on its node (section 2 of docs/internals/calls.md). */
export type AttemptKind =
  /** An ordinary call keeps waiting while the node responds to probes. */
  | 'call'
  /** A call that waits for changes is also aborted when the client fails over to another URL (C2.5). */
  | 'wait'
  /** A lease renewal accepts only its own response as a sign of life (C2.4). */
  | 'renewal'

/** All durations are in milliseconds. */
export interface Timeouts {
  /** Default: `call`. */
  readonly kind?: AttemptKind

  /** How long the node may be silent. */
  readonly responseTimeoutMs: number

  /** How long a live node may take for the response or its next part, on top of the request's `holdMs`. */
  readonly limitMs: number

  /** How long a stream may be silent. */
  readonly silenceMs: number
}

/** The node went silent. The attempt stays open for a late response until it is aborted. */
export class Silence extends NoResponse {}

/** A healthy node cancelled the attempt because it needs to check the client's credentials again. */
export class Interruption extends NoResponse {}

/** Maximum extra delay between the probes of a long poll, because thousands of clients may be waiting. */
const longPollProbeDelayMs = 5_000

const timerResolutionMs = 1

/** The open attempts at one node. */
export type Attempts = TransientMap<Attempt, true>

export class Attempt {
  readonly request: Request
  readonly timeouts: Timeouts

  /** When the attempt started, on the clock of `performance.now()`. */
  readonly sentAtMs: number = performance.now()

  /**
   * Resolves with the response, or with the reason why there is none, and rejects if the request is invalid.
   * After resolving with `Silence`, it is replaced by a new promise for the late response.
   */
  outcome: Promise<NodeResponse | NoResponse>

  /** `null` while the attempt waits for a token. */
  inFlight: InFlightRequest | null = null

  /** The credentials with which the request was sent. */
  credentials: CurrentCredentials | null = null

  /** True once the node has been silent for too long. */
  hasTimedOut = false

  readonly #signal: AbortSignal | undefined
  readonly #openAttempts: Attempts
  #resolve!: (outcome: NodeResponse | NoResponse | Promise<never>) => void
  #timer: ReturnType<typeof setTimeout> | undefined
  #progressAtMs = this.sentAtMs

  /** @param openAttempts the attempt adds itself to this set, and removes itself when it closes */
  constructor(request: Request, timeouts: Timeouts, signal: AbortSignal | undefined, openAttempts: Attempts) {
    this.request = request
    this.outcome = this.#createOutcomePromise()
    this.timeouts = timeouts
    this.#signal = signal
    this.#openAttempts = openAttempts

    openAttempts.set(this, true)
    if (signal !== undefined) allowManyListeners(signal)
    signal?.addEventListener('abort', this)
    this.#scheduleCheck()
  }

  /** Handles the signal's `abort` event, for which the attempt itself is the listener. */
  handleEvent(): void {
    this.abort('the request was aborted')
  }

  /** Restarts the response timeout when a part of a long response arrives. */
  recordProgress(): void {
    this.#progressAtMs = performance.now()
  }

  settle(outcome: NodeResponse | NoResponse | Promise<never>): void {
    this.#close()
    this.#resolve(outcome)
  }

  /** Resolves `outcome` with a stream. The attempt stays open until that stream closes. */
  startStream(url: string, parts: AsyncIterable<Uint8Array | string>): void {
    this.#restartStreamTimer()
    this.#resolve({ url, status: 200, body: null, isOwn: true, stream: this.#readStream(parts) })
  }

  abort(reason: string): void {
    const wasOpen = this.#close()
    if (!wasOpen) return

    if (this.inFlight === null) {
      this.#resolve(new NoResponse(`${reason}, while waiting for the token`, false))
    } else {
      this.inFlight.abort(reason)
    }
  }

  /** Releases the timer and the abort listener. Returns false if the attempt was already closed. */
  #close(): boolean {
    clearTimeout(this.#timer)
    this.#signal?.removeEventListener('abort', this)
    return this.#openAttempts.delete(this)
  }

  #createOutcomePromise(): Promise<NodeResponse | NoResponse> {
    return new Promise((resolve) => {
      this.#resolve = resolve
    })
  }

  get #holdMs(): number {
    return this.request.call?.holdMs ?? 0
  }

  /** Schedules the next probe, or the final timeout if too little time remains for a probe. */
  #scheduleCheck(): void {
    const { responseTimeoutMs, limitMs } = this.timeouts
    const probeTimeoutMs = responseTimeoutMs / 2
    const probeDelayMs = Math.min(this.#holdMs, longPollProbeDelayMs) + probeTimeoutMs

    const progressAtMs = this.#progressAtMs
    const remainingMs = progressAtMs + this.#holdMs + limitMs - performance.now()

    if (remainingMs > probeDelayMs + probeTimeoutMs) {
      this.#timer = setTimeout(() => this.#probe(), probeDelayMs)
    } else {
      this.#timer = setTimeout(() => this.#checkProgress(progressAtMs), Math.max(0, Math.ceil(remainingMs)))
    }
  }

  #probe(): void {
    const probedAtMs = performance.now()
    const channel = this.inFlight?.channel
    channel?.probe()

    // Counting from now gives the node half of the timeout even if this process was blocked until now.
    this.#timer = setTimeout(() => this.#checkProbe(channel, probedAtMs), this.timeouts.responseTimeoutMs / 2)
  }

  /** Keeps waiting if there was a sign of life since the probe, and otherwise reports the node as silent. */
  #checkProbe(channel: Channel | undefined, probedAtMs: number): void {
    const { inFlight } = this
    if (inFlight === null || inFlight.channel !== channel) {
      // The request is still waiting for a token, or its current channel was not the one probed.
      this.#scheduleCheck()
      return
    }

    const { responseTimeoutMs, kind } = this.timeouts
    const responseDueAtMs = this.#progressAtMs + this.#holdMs + responseTimeoutMs / 2
    const wasProbedEarly = responseDueAtMs > probedAtMs + timerResolutionMs
    const isAlive = channel.heardAtMs >= probedAtMs
    const trustsProbes = kind !== 'renewal' && !channel.isBalanced
    const keepsWaiting = trustsProbes ? isAlive : wasProbedEarly

    if (keepsWaiting) {
      this.#scheduleCheck()
      return
    }

    if (!isAlive || kind === 'renewal') channel.retire()
    this.#reportSilence(inFlight)
  }

  /** A request that was sent stays open, because its node may only be slow (C3.5). */
  #reportSilence(inFlight: InFlightRequest): void {
    const message = `no response in ${Math.round(this.timeouts.responseTimeoutMs)} ms`
    this.hasTimedOut = true

    if (inFlight.isSent) {
      this.#resolve(new Silence(message, true))
      this.outcome = this.#createOutcomePromise()
    } else {
      this.abort(message)
    }
  }

  /** Times out, unless another part of the response arrived after `sinceMs`. */
  #checkProgress(sinceMs: number): void {
    if (this.#progressAtMs > sinceMs) {
      this.#scheduleCheck()
    } else {
      this.#timeOut(this.#holdMs + this.timeouts.limitMs)
    }
  }

  #timeOut(waitedMs: number): void {
    // Keep the connection only if the node was heard on it during the second half of the wait.
    const channel = this.inFlight?.channel
    if (channel !== undefined && channel.heardAtMs < performance.now() - waitedMs / 2) channel.retire()

    this.hasTimedOut = true
    this.abort(`no response in ${Math.round(waitedMs)} ms`)
  }

  #restartStreamTimer(): void {
    clearTimeout(this.#timer)
    if (!this.#openAttempts.get(this)) return

    const { silenceMs } = this.timeouts
    this.#timer = setTimeout(() => this.#timeOut(silenceMs), silenceMs)
  }

  async *#readStream(parts: AsyncIterable<Uint8Array | string>): AsyncGenerator<Uint8Array | string> {
    try {
      for await (const part of parts) {
        // Pause the timer, so that a slow reader is not mistaken for a silent node.
        clearTimeout(this.#timer)
        yield part
        this.#restartStreamTimer()
      }
    } finally {
      this.abort('the stream is no longer read')
    }
  }
}
