// Checks the clock of this host: whether NTP sets it, and whether it agrees with the group.

import type { Status } from '@quorate/client'
import { failed, ok, readReason, runTool, skipped, type Verdict, warning } from './findings.ts'

const synchronize = 'Synchronize it with NTP, for example with "apt install chrony"'

/** timedatectl asks the kernel, so it does not matter which daemon sets the clock. */
export async function checkSynchronized(signal: AbortSignal): Promise<Verdict> {
  const result = await runTool('timedatectl', ['show', '--property=NTPSynchronized', '--value'], { signal })
  if (result.end !== 'succeeded') {
    return skipped(`timedatectl cannot say whether the clock is synchronized: ${readReason(result)}`)
  }
  if (result.output === 'yes') return ok('The clock is synchronized')
  return warning('The clock is not synchronized', synchronize)
}

/** From this difference on, a node reports the problem `wrong-clock`. */
const wrongMsMin = 60_000

/**
 * Compares this host's clock with that of the node, which knows whether its own agrees with the group.
 * `clusterTimeMs` is of no use here: it never jumps, so it still differs after the clocks of all hosts were
 * corrected.
 *
 * @param askedMs reading of this host's clock before the request; `respondedMs` is one after the response
 */
export function judgeGroupClock(
  { node, quorum, timeMs, problems }: Pick<Status, 'node' | 'quorum' | 'timeMs' | 'problems'>,
  askedMs: number,
  respondedMs: number,
): Verdict {
  if (!quorum) {
    return skipped(
      `Node ${node} has no majority, so it does not know the group's time`,
      'See "quorate status"',
    )
  }
  const dispute = problems.find(({ code }) => code === 'clocks-disagree')
  if (dispute !== undefined) return failed(dispute.message, dispute.hint)
  // A slow response must not count as a difference.
  const differenceMs = Math.max(0, askedMs - timeMs, timeMs - respondedMs)
  const isNodeWrong = problems.some((each) => each.code === 'wrong-clock' && each.node === node)
  const hint = `${synchronize}. If it is right, correct the clocks of the other hosts`
  if (differenceMs < wrongMsMin) {
    return isNodeWrong
      ? failed("The clock differs from the group's time by a minute or more", hint)
      : ok("The clock is within a minute of the group's time")
  }
  if (isNodeWrong) return skipped(`Node ${node} has a wrong clock itself`, 'Name another node with --url')
  const side = askedMs > timeMs ? 'ahead of' : 'behind'
  return failed(`The clock is ${Math.round(differenceMs / 1000)} s ${side} that of node ${node}`, hint)
}
