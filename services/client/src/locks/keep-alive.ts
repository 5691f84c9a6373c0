// Keeps a session alive. The client tracks the session with a local lease, and extends that lease by the TTL
// that the service reports in each confirmed renewal.

import { SuspendMeter } from '@quorate/lease'
import { pause } from '@quorate/util'
import { ServiceError } from '../base/errors.ts'
import { policies } from '../base/retry/policies.ts'
import type { Commands, LockCalls } from './commands.ts'
import { renewalDelayMs, termMs } from './session-ttl.ts'

/** A session that the service has just opened. */
export interface Opening {
  /** When the message that opened the session was sent, on the clock of `performance.now()`. */
  readonly sentAtMs: number

  /** Has measured the host's suspends since then. */
  readonly suspends: SuspendMeter

  readonly ttlMs: number
  readonly graceMs: number
}

/**
 * Renews a new session whose opening took over half of its safe time. A renewal can take just as long, and
 * would come too late for the holder's lease, but not for the group, which waits for the whole TTL (C2.8).
 *
 * @returns the opening from which the holder's lease counts
 */
export async function renewIfHalfOver(
  calls: LockCalls,
  session: string,
  opening: Opening,
  signal: AbortSignal | undefined,
): Promise<Opening> {
  const safeMs = termMs(opening.ttlMs) - opening.graceMs
  if (performance.now() - opening.sentAtMs <= safeMs / 2) return opening

  const suspends = new SuspendMeter()
  try {
    const response = await calls.nodes.ask(calls.request('commands', 'keepAlive', { session }), { signal })
    const { ttlMs } = calls.read<{ readonly ttlMs: number }>(response)
    return { ...opening, sentAtMs: response.sentAtMs, suspends, ttlMs }
  } catch (error) {
    if (signal?.aborted || !(error instanceof ServiceError)) throw error

    // The session did open. If `keepAlive` cannot save it either, its signal fires with the cause.
    return opening
  }
}

/**
 * Renews a session until it ends. If a node does not respond quickly, the client tries the next one. A late
 * response still counts, because a session must not expire just because all nodes are slow.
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
  let { sentAtMs, ttlMs } = opening

  try {
    for (;;) {
      // The holder can rely on its locks only until the grace period starts.
      const safeMs = Math.max(1, termMs(ttlMs) - opening.graceMs)
      await pause(renewalDelayMs(sentAtMs, safeMs, { isConfirmed: true }), { signal })

      // Renewing after the lease has expired would only keep unused locks blocked, so `ask` throws instead.
      const policy = policies.renewal('session-ended', sentAtMs + safeMs)
      const response = await calls.nodes.ask(request, { signal, untilMs: Number.POSITIVE_INFINITY }, policy)

      // Count from when the renewal was sent, because the service may have processed it at any time since.
      ttlMs = calls.read<{ readonly ttlMs: number }>(response).ttlMs
      sentAtMs = response.sentAtMs
      lease.extend(sentAtMs + termMs(ttlMs))
      onTtl(ttlMs)
    }
  } catch (error) {
    lease.end(error as Error)
  }
}
