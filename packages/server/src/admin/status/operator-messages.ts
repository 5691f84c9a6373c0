// Messages for operators that say why a replica does not work. `whyNot` also returns a code for the reason.
// Some codes may need a decision by the operator: see docs/operations/incidents.md.

import type { Problem } from '@quorate/client'
import { formatBytes } from '@quorate/client/internal'
import { describeObstacle as describe, type Obstacle, type Replica, type ReplicaStatus } from '@quorate/core'
import { cliName } from '../../service/cli-name.ts'
import { describeWithQdevice } from './qdevice.ts'

/** A problem, without the fields that say where it is and how bad. */
export type Finding = Pick<Problem, 'code' | 'message' | 'hint'>

/** Joins the cause and the hint. The text has no full stop at its end. */
export const describeFinding = ({ message, hint }: Finding): string => `${message}. ${hint}`

/**
 * Says why a replica cannot respond, and what to do. For a replica that is part of a majority, it says why a
 * read may have timed out.
 */
export function explainOutage(status: ReplicaStatus): Finding {
  const { ended, primary, members, catchingUp } = status
  if (ended !== null) {
    return {
      code: ended.code,
      message: `This replica has stopped: ${ended.message}`,
      hint: 'Restart the service',
    }
  }
  if (primary) {
    return {
      code: 'no-response',
      message: 'This replica is part of a majority, but gets no response from it',
      hint: 'Wait: either a node has just died, which Corosync notices after its token timeout, or the group is overloaded. If this lasts, check whether Corosync hangs on this host',
    }
  }
  if (members.length === 0) {
    return {
      code: 'corosync-down',
      message: 'Corosync is down on this host',
      hint: 'Start it: systemctl start corosync',
    }
  }
  if (catchingUp !== null) {
    const { from, to, bytes, donor } = catchingUp
    const progress = donor === null ? '' : `, and has received ${formatBytes(bytes)} from node ${donor}`
    const message = `This replica is catching up from entry ${from} to ${to}${progress}`
    return { code: 'catching-up', message, hint: 'Wait, and do not restart any node meanwhile' }
  }
  const obstacle = status.obstacle ?? status.conflict
  if (obstacle === null) return explainRound(status)
  return explainObstacle(obstacle, 'Nothing can be committed here')
}

/** @param effect starts the message, and is followed by the cause */
export function explainObstacle(obstacle: Obstacle, effect: string): Finding {
  const [cause, ...rest] = describeObstacle(obstacle).split(': ')
  const hint = rest.join(': ').replace(/^./, (first) => first.toUpperCase())
  return { code: obstacle.reason, message: `${effect}: ${cause}`, hint }
}

/** The round of this view has not ended, so no obstacle is known yet. */
function explainRound({ members, voters }: ReplicaStatus): Finding {
  const present = [...new Set(members.map(({ nodeid }) => nodeid))]
  const missing = voters.nodeids.filter((nodeid) => !present.includes(nodeid))
  const without = missing.length === 0 ? '' : ` without ${nameNodes(missing)}`
  return {
    code: 'no-quorum',
    message: `Nothing can be committed here: the round of ${nameNodes(present)}${without} has not finished yet`,
    hint: 'Wait: a round stalls while Corosync excludes a dead host. If this lasts, look for a node whose process or disk hangs',
  }
}

/** Returns the code and the text of `explainOutage`. */
export function whyNot(status: ReplicaStatus): readonly [code: string, message: string] {
  const finding = explainOutage(status)
  return [finding.code, describeFinding(finding)]
}

/** Names nodes in a sentence: `node 1`, `nodes 2, 3`. */
export const nameNodes = (nodeids: readonly number[]): string =>
  `${nodeids.length === 1 ? 'node' : 'nodes'} ${nodeids.join(', ')}`

/**
 * Describes an obstacle, and what to do. The text may name `force` and `fenced`, which every service
 * supports.
 */
export const describeObstacle = (obstacle: Obstacle): string =>
  describeWithQdevice(obstacle) ?? describe(obstacle, cliName())

/** Says how a group with the policy `votequorum` gets these voters. */
export const forceVotersHint = (nodeids: readonly number[]): string =>
  `run "${cliName()} force --voters ${nodeids}" on a node that works`

/**
 * Logs whether the replica can commit, and logs each change: Corosync is down, the majority is lost, the
 * majority is back. The caller must log why a replica has ended. Returns a function that ends the reports.
 */
export function logQuorum(
  replica: Pick<Replica, 'on' | 'status'>,
  write: (line: string, canCommit: boolean) => void,
): () => void {
  let lastLine = ''
  let timer: NodeJS.Timeout | undefined
  const report = (line: string): void => {
    clearTimeout(timer)
    if (line !== lastLine) write(line, line === inMajority)
    lastLine = line
  }
  const reportLater = (): void => {
    clearTimeout(timer)
    timer = setTimeout(() => {
      const { ended, primary, catchingUp } = replica.status
      if (ended === null && !primary && catchingUp === null) report(whyNot(replica.status)[1])
    }, shortMs).unref()
  }
  const ends = [
    replica.on('down', ({ error }) =>
      report(`This node has left its group, and tries to rejoin: ${error.message}`),
    ),
    replica.on('no-quorum', () => {
      // If `members` is empty, this node is not in its group. The event `down` has already reported why.
      if (replica.status.members.length > 0) reportLater()
    }),
    replica.on('quorum', () => report(inMajority)),
  ]
  const { primary, obstacle } = replica.status
  if (primary) report(inMajority)
  else if (obstacle !== null) reportLater()
  return () => {
    clearTimeout(timer)
    for (const end of ends) end()
  }
}

/** Shorter interruptions are not logged. They occur when a group starts or gets a new member. */
const shortMs = 1_000

const inMajority = 'This node is part of a majority'
