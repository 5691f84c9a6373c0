// Messages for operators that say why a replica does not work. `whyNot` also returns a code for the reason. Some codes
// may need a decision by the operator: see docs/deploy.md, section 3.

import { describeObstacle as describe, type Obstacle, type Replica, type ReplicaStatus } from '@quorate/core'

/**
 * Says why a replica cannot answer, and what to do. For a replica that is part of a majority, the message says why a
 * read may have timed out. No message ends with a full stop.
 */
export function whyNot(status: ReplicaStatus): readonly [code: string, message: string] {
  const { ended, primary, members, catchingUp, obstacle, voters } = status
  if (ended !== null)
    return [ended.code, `This replica has ended, and the service must be restarted: ${ended.message}`]
  if (primary) return ['no-answer', noAnswer]
  if (members.length === 0)
    return ['corosync-down', 'Corosync is down on this host. Start it: systemctl start corosync']
  if (catchingUp !== null)
    return [
      'catching-up',
      `This replica is fetching the missing entries ${catchingUp.from} to ${catchingUp.to} (snapshot bytes received: ${catchingUp.bytes}). Do not restart any node meanwhile`,
    ]
  if (obstacle === null)
    return ['no-quorum', 'This replica is not part of a majority. Ask /healthz of the other nodes']
  const awaitsFencing = obstacle.reason === 'no-quorum' && voters.policy === 'votequorum'
  const advice = awaitsFencing ? '. If a missing node is switched off, `quorate fenced` may be enough' : ''
  return [obstacle.reason, `Nothing can be committed here: ${describeObstacle(obstacle)}${advice}`]
}

/** Describes an obstacle, and what to do. The text may name `quorate force`, which every service supports. */
export const describeObstacle = (obstacle: Obstacle): string => describe(obstacle, '`quorate force --help`')

const noAnswer =
  'This replica is part of a majority, but gets no answer from it. Either a node has just died, which Corosync notices ' +
  'after its token timeout, or the group is overloaded'

/**
 * Logs whether the replica can commit, and logs each change: Corosync is down, the majority is lost, the majority is
 * back. The caller must log why a replica has ended. Returns a function that ends the reports.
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
  const reportLater = (line: string): void => {
    clearTimeout(timer)
    timer = setTimeout(() => {
      if (replica.status.ended === null) report(line)
    }, shortMs).unref()
  }
  const ends = [
    replica.on('down', ({ error }) =>
      report(`This node has left its group, and tries to rejoin: ${error.message}`),
    ),
    replica.on('no-quorum', ({ obstacle }) => {
      // If `members` is empty, this node is not in its group. The event `down` has already reported why.
      if (replica.status.members.length > 0) reportLater(blocked(obstacle))
    }),
    replica.on('primary', () => report(inMajority)),
  ]
  const { primary, obstacle } = replica.status
  if (primary) report(inMajority)
  else if (obstacle !== null) reportLater(blocked(obstacle))
  return () => {
    clearTimeout(timer)
    for (const end of ends) end()
  }
}

/** Shorter interruptions are not logged. They occur when a group starts or gets a new member. */
const shortMs = 1_000

const inMajority = 'This node is part of a majority'

const blocked = (obstacle: Obstacle | null): string =>
  `Nothing can be committed here: ${obstacle === null ? 'see the log of another node for the reason' : describeObstacle(obstacle)}`
