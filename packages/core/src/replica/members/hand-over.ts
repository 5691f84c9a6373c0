// Lets the other voters of a group with the policy `votequorum` continue without a replica that closes
// (R5.44).

import type { Clock } from '../../ports/clock.ts'
import { handOverOf } from '../../protocol/round/votequorum.ts'
import type { Loop } from '../loop/loop.ts'

/** A replica closes after this time even if it has not handed over. */
const handOverMs = 8000
const pollMs = 10

/**
 * Hands over. Returns false if other voters may still wait for this replica.
 *
 * @param runtime its loop is replaced if the replica starts over
 */
export async function handOver(
  runtime: { readonly loop: Loop; readonly ended: Error | null },
  clock: Clock,
): Promise<boolean> {
  const endMs = clock.monotonicMs() + handOverMs
  while (runtime.ended === null) {
    const { loop } = runtime
    if (!loop.engine.state.isLeaving) loop.input({ type: 'leave' })
    const progress = handOverOf(loop.engine.state)
    if (progress !== 'pending' || clock.monotonicMs() >= endMs) return progress === 'done'
    await new Promise<void>((resolve) => clock.setTimer(pollMs, resolve))
  }
  return false
}
