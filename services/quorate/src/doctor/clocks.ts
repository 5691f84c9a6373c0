// Checks that this host's clock is synchronized by NTP, and that it agrees with the group's time.

import type { Status } from '@quorate/client'
import { formatRoughDuration } from '@quorate/client/base'
import { failed, ok, skipped, type Verdict, warning } from './findings.ts'
import { failureReason, runTool } from './tools.ts'

const ntpHint = 'Synchronize it with NTP, for example with "apt install chrony"'
const skewHint = `${ntpHint}. If it is right, correct the clocks of the other hosts`

/** The skew at which a node starts to report the problem `wrong-clock`. */
const skewLimitMs = 60_000

export async function checkSynchronized(signal: AbortSignal): Promise<Verdict> {
  // timedatectl asks the kernel, so it does not matter which daemon sets the clock.
  const run = await runTool('timedatectl', ['show', '--property=NTPSynchronized', '--value'], { signal })
  if (run.outcome !== 'succeeded') {
    return skipped(`timedatectl cannot say whether the clock is synchronized: ${failureReason(run)}`)
  }

  if (run.output === 'yes') return ok('The clock is synchronized')
  return warning('The clock is not synchronized', ntpHint)
}

/**
 * Compares this host's clock with the responding node's, which knows whether it agrees with the group.
 *
 * Comparing with `clusterTimeMs` directly would not work. That time never jumps, so it still differs after
 * the clocks of all hosts have been corrected.
 *
 * @param sentAtMs this host's time just before it requested the status
 * @param receivedAtMs this host's time just after the status arrived
 */
export function checkGroupClock(
  { node, quorum, timeMs, problems }: Pick<Status, 'node' | 'quorum' | 'timeMs' | 'problems'>,
  sentAtMs: number,
  receivedAtMs: number,
): Verdict {
  if (!quorum) {
    return skipped(
      `Node ${node} has no majority, so it does not know the group's time`,
      'See "quorate status"',
    )
  }

  const disagreement = problems.find(({ code }) => code === 'clocks-disagree')
  if (disagreement !== undefined) return failed(disagreement.message, disagreement.hint)

  // Any time between the two readings counts as a match, so that a slow response is not mistaken for skew.
  const skewMs = Math.max(0, sentAtMs - timeMs, timeMs - receivedAtMs)
  const agreesWithNode = skewMs < skewLimitMs
  const isNodeWrong = problems.some((problem) => problem.code === 'wrong-clock' && problem.node === node)

  if (isNodeWrong) {
    if (agreesWithNode) return failed("The clock differs from the group's time by a minute or more", skewHint)
    return skipped(`Node ${node} has a wrong clock itself`, 'Name another node with --url')
  }
  if (agreesWithNode) return ok("The clock is within a minute of the group's time")

  const direction = sentAtMs > timeMs ? 'ahead of' : 'behind'
  return failed(`The clock is ${formatRoughDuration(skewMs)} ${direction} that of node ${node}`, skewHint)
}
