// Keeps a session alive. Each confirmed renewal extends the client's lease, and names the TTL by which it does.

import { ServiceError } from '../base/errors.ts'
import type { Node } from '../base/node.ts'
import { pause } from '../base/nodes.ts'
import { NoResponse } from '../base/transport.ts'
import type { Commands } from './commands.ts'
import { renewalDelayMs } from './session-ttl.ts'

/** A session that the service has just opened. */
export interface Opening {
  /** When the message that opened the session was sent, on the clock of `performance.now()`. */
  readonly sentAtMs: number
  readonly ttlMs: number
  readonly graceMs: number
}

/** Longest wait for a response, as a part of the usable time. If a node hangs, there is time to try two other nodes. */
const responsePart = 1 / 5

export class KeepAlive {
  /** The TTL that the service named last. */
  ttlMs: number
  readonly #commands: Commands
  readonly #graceMs: number

  /**
   * Keeps a session alive until it ends. If a node does not respond soon, the client continues with the next one. A
   * late response still counts: a session must not expire because all nodes are slow.
   */
  constructor(commands: Commands, { sentAtMs, ttlMs, graceMs }: Opening) {
    this.ttlMs = ttlMs
    this.#commands = commands
    this.#graceMs = graceMs
    void this.#run(sentAtMs)
  }

  /** How long the holder may use the session, counted from when the client sent a message that was confirmed. */
  get #safeMs(): number {
    return Math.max(1, this.ttlMs - this.#graceMs)
  }

  async #run(openedAtMs: number): Promise<void> {
    const { calls, lease } = this.#commands
    const { nodes } = calls
    const { signal } = lease
    await pause(renewalDelayMs(openedAtMs, this.#safeMs, true), signal)
    // If this loop renewed an ended lease, the locks would stay blocked for longer, although nobody uses them.
    while (!signal.aborted) {
      const { current: node } = nodes
      const sentAtMs = performance.now()
      const responseTimeoutMs = Math.min(nodes.responseTimeoutMs, this.#safeMs * responsePart)
      const isConfirmed = await Promise.race([
        this.#confirm(node, sentAtMs),
        pause(responseTimeoutMs, signal),
      ])
      if (isConfirmed === undefined && !signal.aborted) {
        node.reconnect()
        nodes.leave(node, `no response in ${Math.round(responseTimeoutMs)} ms`)
      }
      await pause(renewalDelayMs(sentAtMs, this.#safeMs, isConfirmed === true), signal)
    }
  }

  /** Asks a node to keep the session alive. Returns whether the group has confirmed it. */
  async #confirm(node: Node, sentAtMs: number): Promise<boolean> {
    const { calls, lease, session } = this.#commands
    const request = {
      ...calls.request('commands', 'keepAlive', { session }),
      responseTimeoutMs: this.#safeMs,
      stays: true,
    }
    try {
      const response = await calls.nodes.attempt(node, request, lease.signal)
      if (response instanceof NoResponse) throw response
      this.ttlMs = calls.read<{ readonly ttlMs: number }>(response).ttlMs
      lease.extend(sentAtMs + this.ttlMs)
      return true
    } catch (error) {
      if (error instanceof ServiceError && error.code === 'session-ended') lease.end(error)
      // Another node may accept a token that this node rejects, for example because its clock is wrong.
      else if (!lease.signal.aborted) calls.nodes.leave(node, (error as Error | NoResponse).message)
      return false
    }
  }
}
