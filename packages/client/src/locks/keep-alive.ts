// Keeps a session alive. Each confirmed renewal extends the client's lease, and names the TTL by which it
// does.

import { pause } from '@quorate/util'
import { policies } from '../base/retry/policies.ts'
import type { Commands } from './commands.ts'
import { renewalDelayMs } from './session-ttl.ts'

/** A session that the service has just opened. */
export interface Opening {
  /** When the message that opened the session was sent, on the clock of `performance.now()`. */
  readonly sentAtMs: number
  readonly ttlMs: number
  readonly graceMs: number
}

/**
 * Renews a session until it ends. If a node does not respond soon, the client continues with the next one. A
 * late response still counts: a session must not expire because all nodes are slow.
 *
 * @param onTtl receives the TTL of each renewal
 */
export async function keepAlive(
  { calls, lease, session }: Commands,
  opening: Opening,
  onTtl: (ttlMs: number) => void,
): Promise<void> {
  const { signal } = lease
  const request = calls.request('commands', 'keepAlive', { session })
  try {
    for (let { sentAtMs, ttlMs } = opening; ; onTtl(ttlMs)) {
      const safeMs = Math.max(1, ttlMs - opening.graceMs)
      await pause(renewalDelayMs(sentAtMs, safeMs, true), { signal })
      // An ended lease is not renewed. Its locks would stay blocked for longer, although nobody uses them.
      const policy = policies.renewal('session-ended', sentAtMs + safeMs)
      const response = await calls.nodes.ask(request, { signal, untilMs: Number.POSITIVE_INFINITY }, policy)
      ttlMs = calls.read<{ readonly ttlMs: number }>(response).ttlMs
      sentAtMs = response.sentAtMs
      lease.extend(sentAtMs + ttlMs)
    }
  } catch (error) {
    lease.end(error as Error)
  }
}
