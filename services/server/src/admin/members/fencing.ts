// The command with which a cluster manager reports that it has fenced a node, that is, powered it off or
// reset it (R5.22).
//
// Under the `votequorum` policy, a group that loses a voter may have to wait for this report, because the
// voter could still be running on the other side of a partition. See docs/operate/two-hosts.md.

import { setImmediate, setTimeout as sleep } from 'node:timers/promises'
import type { FencingOutcome } from '@quorate/client'
import type { Evidence, Replica, ReplicaStatus } from '@quorate/core'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'
import { strict } from '../../service/schemas.ts'
import { define, nodeidSchema } from '../define.ts'
import { describeOutage } from '../status/advice.ts'

/**
 * If the fenced node's service died before its host, the node has already left the group, but no round can
 * finish until Corosync has excluded the host as well. The deadline must allow for a long token timeout.
 */
const commandDeadlineMs = 60_000

const pollIntervalMs = 20

/** Obstacles are ignored this long, because Corosync reports a new ring's quorum just after its members. */
const settleMs = 1_000

interface FencingReport {
  readonly node: number
  readonly atMs: number
}

export const reportFencedCommand = define.command({
  summary: 'Reports that a node was switched off or reset. A false report can lose confirmed changes',
  role: 'fencer',
  idempotent: true,
  audit: ['node', 'atMs'],
  input: strict({
    node: nodeidSchema,
    atMs: z.int().min(1).describe("Time of the fencing by this node's clock, in milliseconds since 1970"),
  }),
  result: z
    .object({
      wasWorking: z.boolean().describe('True if the group already worked without the node'),
      obstacle: z
        .string()
        .nullable()
        .describe('Why the group still cannot commit, and what to do; `null` if it can'),
    })
    .meta({ title: 'FencingOutcome', description: 'The state of a group after a fencing report' }),
  run: (report, { node }) => reportFenced(node.replica, report, commandDeadlineMs),
})

/**
 * Reports a fenced node, and waits until the group continues or turns out to be blocked by something else.
 *
 * @throws {RequestError} if the report is invalid (see `checkReport`), `outdated` if the node may have
 * restarted since, or `no-witness` if no fencing report can unblock the group
 */
export async function reportFenced(
  replica: Replica,
  report: FencingReport,
  deadlineMs: number,
): Promise<FencingOutcome> {
  const initialStatus = replica.status
  const wasWorking = initialStatus.primary
  checkReport(report, initialStatus)

  // The replica does not throw on a rejected report, but emits a warning by the next event loop turn.
  let isRejected = false
  const stopListening = replica.on('warning', ({ notice }) => {
    if (notice === 'fencing-rejected') isRejected = true
  })
  try {
    replica.admin.reportFenced(report.node, report.atMs)
    await setImmediate()
  } finally {
    stopListening()
  }

  if (isRejected) {
    const message = `The report is ignored, because node ${report.node} may have started again since this fencing`
    throw new RequestError(409, 'outdated', message)
  }

  const status = await waitForOutcome(replica, report.node, deadlineMs)
  if (status.primary) return { wasWorking, obstacle: null }

  const obstacle = describeOutage(status)
  const evidence = findEvidence(status)
  if (evidence?.data === 'unknown' || evidence?.data === 'behind') {
    throw new RequestError(409, 'no-witness', `No report of fencing can help. ${obstacle}`)
  }

  return { wasWorking, obstacle }
}

/** @throws {RequestError} `wrong-policy`, `no-voter`, `bad-request` or `in-view` */
function checkReport({ node, atMs }: FencingReport, { voters, members }: ReplicaStatus): void {
  if (voters.policy !== 'votequorum') {
    const message = 'This group has the policy majority, and needs no reports of fencing'
    throw new RequestError(409, 'wrong-policy', message)
  }

  if (!voters.nodeids.includes(node)) {
    const message = `Node ${node} does not vote. The voters are ${voters.nodeids.join(', ')}`
    throw new RequestError(409, 'no-voter', message)
  }

  if (atMs > Date.now()) {
    throw new RequestError(400, 'bad-request', 'The time of the fencing is in the future')
  }

  if (members.some(({ nodeid }) => nodeid === node)) {
    const message = `Node ${node} is a member. Either it runs, or Corosync has not excluded it yet`
    throw new RequestError(409, 'in-view', message)
  }
}

/**
 * Returns the status once the replica has a quorum, has stopped or is blocked despite the report, or else at
 * the deadline.
 */
async function waitForOutcome(
  replica: Replica,
  fencedNode: number,
  deadlineMs: number,
): Promise<ReplicaStatus> {
  const startMs = performance.now()

  for (;;) {
    const { status } = replica
    const waitedMs = performance.now() - startMs
    if (status.primary || status.ended !== null || waitedMs >= deadlineMs) return status
    if (waitedMs >= settleMs && hasOtherObstacle(status, fencedNode)) return status

    await sleep(pollIntervalMs)
  }
}

/** Returns whether the replica is blocked by anything other than the wait for this node's fencing. */
function hasOtherObstacle(status: ReplicaStatus, fencedNode: number): boolean {
  const evidence = findEvidence(status)
  const awaitsReport = evidence?.data === 'awaits-fencing' && evidence.nodeids.includes(fencedNode)
  return status.obstacle !== null && !awaitsReport
}

/** For a replica without a quorum, returns the evidence of whether its data is complete. */
function findEvidence({ obstacle }: ReplicaStatus): Evidence | undefined {
  return obstacle?.reason === 'no-quorum' ? obstacle.evidence : undefined
}
