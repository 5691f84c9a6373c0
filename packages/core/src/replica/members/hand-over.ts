// With the `votequorum` policy, a commit needs every voter of the current epoch, so the others cannot simply
// carry on when one of them disappears. A replica that is closing therefore hands over first: it announces
// that it is leaving, and waits for a new epoch in which it no longer votes (R5.44).

import type { Clock } from '../../ports/clock.ts'
import { classifyHandOver } from '../../protocol/round/votequorum.ts'
import type { Loop } from '../loop/loop.ts'

interface ClosingReplica {
  /** Replaced if the replica starts over, which can also happen during the hand-over. */
  readonly loop: Loop

  /** Set once the replica has stopped. */
  readonly ended: Error | null
}

/** After this long, the replica closes even if it has not handed over. */
const timeoutMs = 8000

const pollIntervalMs = 10

/** Returns true if the hand-over succeeded, false if other voters may be left waiting for this replica. */
export async function handOver(replica: ClosingReplica, clock: Clock): Promise<boolean> {
  const deadlineMs = clock.monotonicMs() + timeoutMs

  while (replica.ended === null) {
    // Check on every pass, because a replica that starts over gets a new engine, which must be told again.
    const { loop } = replica
    if (!loop.engine.state.isLeaving) loop.input({ type: 'leave' })

    const progress = classifyHandOver(loop.engine.state)
    if (progress !== 'pending') return progress === 'done'
    if (clock.monotonicMs() >= deadlineMs) return false

    await new Promise<void>((resolve) => clock.setTimer(pollIntervalMs, resolve))
  }

  return false
}
