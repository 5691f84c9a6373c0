// Explains to operators why a replica is unavailable, and what they can do about it.
//
// After each change in membership, the nodes hold a round to agree on how to continue. An obstacle is why
// such a round failed. Some obstacles need a decision from the operator; see docs/operate/incidents.md.

import type { Problem } from '@quorate/client'
import { formatBytes } from '@quorate/client/internal'
import type { Obstacle, Replica, ReplicaStatus } from '@quorate/core'
import { explainObstacle as explainGenericObstacle, formatAsClause } from '@quorate/core/internal'
import { type Explanation, formatExplanation } from '@quorate/util'
import { cliName } from '../../service/cli-name.ts'
import { explainWithQdevice, mentionQdevice } from './qdevice.ts'

/** Shorter outages are not logged, because they are normal when a group starts or gains a member. */
const loggedOutageMsMin = 1_000

const inMajorityMessage = 'This node is part of a majority'

/** A problem's cause and fix, without its location or severity. */
export type Finding = Pick<Problem, 'code' | 'message' | 'hint'>

/** Returns the result of `explainOutage` as one message. */
export function describeOutage(status: ReplicaStatus): string {
  return formatExplanation(explainOutage(status))
}

/**
 * Explains why a replica cannot respond. If it is part of a majority, explains why a read may still have
 * timed out.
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

  // The right advice depends on the other nodes, so the status adds it (histories.ts).
  if (status.obstacle?.reason === 'replaced') {
    return {
      code: 'replaced',
      message: 'The group was recovered on another node',
      hint: `Run "${cliName()} status" on the host of node ${status.self.nodeid}, which compares the two sides`,
    }
  }

  if (members.length === 0) {
    return {
      code: 'corosync-down',
      message: 'Corosync is down on this host',
      hint: 'Start it: systemctl start corosync',
    }
  }

  if (catchingUp !== null) return explainCatchUp(catchingUp)

  const obstacle = status.obstacle ?? findUnreadable(status) ?? status.conflict
  if (obstacle === null) return mentionQdevice(explainUnfinishedRound(status))
  return explainObstacle(obstacle, 'Nothing can be committed here')
}

/** Describes the members whose messages this build cannot read, even if the group works without them. */
export function findUnreadable({ unreadableMembers }: ReplicaStatus): Obstacle | null {
  if (unreadableMembers.length === 0) return null

  const nodeids = [...new Set(unreadableMembers.map(({ nodeid }) => nodeid))]
  const causes = [...new Set(unreadableMembers.map(({ cause }) => cause))]
  return { reason: 'unreadable', nodeids, causes, absent: [] }
}

function explainCatchUp({ from, to, bytes, donor }: NonNullable<ReplicaStatus['catchingUp']>): Finding {
  let message = `This replica is catching up from entry ${from} to ${to}`
  if (donor !== null) message += `, and has received ${formatBytes(bytes)} from node ${donor}`

  return { code: 'catching-up', message, hint: 'Wait, and do not restart any node meanwhile' }
}

function explainUnfinishedRound({ members, voters }: ReplicaStatus): Finding {
  const present = [...new Set(members.map(({ nodeid }) => nodeid))]
  const missing = voters.nodeids.filter((nodeid) => !present.includes(nodeid))

  let round = `the round of ${nameNodes(present)}`
  if (missing.length > 0) round += ` without ${nameNodes(missing)}`

  return {
    code: 'no-quorum',
    message: `Nothing can be committed here: ${round} has not finished yet`,
    hint: 'Wait: a round stalls while Corosync excludes a dead host. If this lasts, look for a node whose process or disk hangs',
  }
}

/** Turns an obstacle into a finding, whose message states `consequence` and then the cause. */
export function explainObstacle(obstacle: Obstacle, consequence: string): Finding {
  const { message, hint } = explainForCli(obstacle)
  return { code: obstacle.reason, message: `${consequence}: ${message}`, hint: capitalize(hint) }
}

/** Describes an obstacle in the form `cause: advice`. */
export function describeObstacle(obstacle: Obstacle): string {
  return formatAsClause(explainForCli(obstacle))
}

/** The hint may mention the `recover`, `reset` and `fenced` commands, which every service supports. */
function explainForCli(obstacle: Obstacle): Explanation {
  return explainWithQdevice(obstacle) ?? explainGenericObstacle(obstacle, cliName())
}

const capitalize = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)

/** Formats node ids for use in a sentence: `node 1` or `nodes 2, 3`. */
export function nameNodes(nodeids: readonly number[]): string {
  const noun = nodeids.length === 1 ? 'node' : 'nodes'
  return `${noun} ${nodeids.join(', ')}`
}

/** Tells the operator how to set the voters of a group with the `votequorum` policy. */
export function recoverVotersHint(nodeids: readonly number[]): string {
  const cli = cliName()
  return (
    `stop the service on all hosts but one voter's, run "${cli} recover --voters ${nodeids.join(',')}" there, ` +
    `and then "${cli} reset --yes" on the others`
  )
}

/**
 * Logs whether the replica can commit, both now and whenever Corosync goes down or the majority is lost or
 * regained. If the replica stops, it is up to the caller to log why.
 *
 * @param describe puts an outage into words
 * @returns a function that stops the logging
 */
export function logQuorum(
  replica: Pick<Replica, 'on' | 'status'>,
  write: (line: string, canCommit: boolean) => void,
  describe: (status: ReplicaStatus) => string = describeOutage,
): () => void {
  let lastLine = ''
  let outageTimer: NodeJS.Timeout | undefined

  const logNow = (line: string, canCommit = false): void => {
    clearTimeout(outageTimer)
    if (line !== lastLine) write(line, canCommit)
    lastLine = line
  }

  const logOutageIfItLasts = (): void => {
    clearTimeout(outageTimer)
    outageTimer = setTimeout(() => {
      const { status } = replica
      const isBlocked = status.ended === null && !status.primary && status.catchingUp === null
      if (isBlocked) logNow(describe(status))
    }, loggedOutageMsMin).unref()
  }

  const unsubscribers = [
    replica.on('down', ({ error }) =>
      logNow(`This node has left its group, and tries to rejoin: ${error.message}`),
    ),
    replica.on('no-quorum', () => {
      // Without members, this node is not in its group, and the `down` listener has already logged why.
      if (replica.status.members.length > 0) logOutageIfItLasts()
    }),
    replica.on('quorum', () => logNow(inMajorityMessage, true)),
  ]

  const { primary, obstacle } = replica.status
  if (primary) {
    logNow(inMajorityMessage, true)
  } else if (obstacle !== null) {
    logOutageIfItLasts()
  }

  return () => {
    clearTimeout(outageTimer)
    for (const unsubscribe of unsubscribers) unsubscribe()
  }
}
