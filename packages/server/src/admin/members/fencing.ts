// The command with which a cluster manager reports a fenced node (R5.22). See docs/operations/pacemaker.md.

import { setImmediate, setTimeout as sleep } from 'node:timers/promises'
import type { FencingOutcome } from '@quorate/client'
import type { Evidence, Replica, ReplicaStatus } from '@quorate/core'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'
import { strict } from '../../service/schemas.ts'
import { define, nodeid } from '../define.ts'
import { describeFinding, explainOutage } from '../status/operator-messages.ts'

const deadlineMs = 10_000
/**
 * In a new ring, Corosync reports its quorum a moment after the members. So an obstacle counts only after
 * this time.
 */
const settleMs = 1_000
const pollMs = 20

export const reportFencedCommand = define.command({
  summary: 'Reports that a node was switched off or reset. A false report can lose confirmed changes',
  role: 'fencer',
  idempotent: true,
  audit: ['node', 'atMs'],
  input: strict({
    node: nodeid,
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
    .meta({ title: 'FencingOutcome', description: 'A group after a report of fencing' }),
  run: (report, { node }) => reportFenced(node.replica, report, deadlineMs),
})

/**
 * Reports a fenced node, and waits until the group continues, or something else keeps it from that.
 *
 * @throws {RequestError} `wrong-policy`, `no-voter`, `bad-request`, `in-view`, `outdated`, `no-witness`
 */
export async function reportFenced(
  replica: Replica,
  { node, atMs }: { readonly node: number; readonly atMs: number },
  deadlineMs: number,
): Promise<FencingOutcome> {
  const { voters, members, primary: wasWorking } = replica.status
  if (voters.policy !== 'votequorum') {
    throw new RequestError(
      409,
      'wrong-policy',
      'This group has the policy majority, and needs no reports of fencing',
    )
  }
  if (!voters.nodeids.includes(node)) {
    throw new RequestError(
      409,
      'no-voter',
      `Node ${node} does not vote. The voters are ${voters.nodeids.join(', ')}`,
    )
  }
  if (atMs > Date.now()) {
    throw new RequestError(400, 'bad-request', 'The time of the fencing lies in the future')
  }
  if (members.some(({ nodeid }) => nodeid === node)) {
    throw new RequestError(
      409,
      'in-view',
      `Node ${node} is a member. Either it runs, or Corosync has not excluded it yet`,
    )
  }
  let isRejected = false
  const stopListening = replica.on('warning', ({ notice }) => {
    isRejected ||= notice === 'fencing-rejected'
  })
  try {
    replica.admin.reportFenced(node, atMs)
    await setImmediate()
  } finally {
    stopListening()
  }
  if (isRejected) {
    throw new RequestError(
      409,
      'outdated',
      `The report is ignored, because node ${node} may have started again since this fencing`,
    )
  }
  const status = await awaitOutcome(replica, node, deadlineMs)
  if (status.primary) return { wasWorking, obstacle: null }
  const obstacle = describeFinding(explainOutage(status))
  const data = evidenceOf(status)?.data
  if (data === 'unknown' || data === 'behind') {
    throw new RequestError(409, 'no-witness', `No report of fencing can help. ${obstacle}`)
  }
  return { wasWorking, obstacle }
}

const evidenceOf = ({ obstacle }: ReplicaStatus): Evidence | undefined =>
  obstacle?.reason === 'no-quorum' ? obstacle.evidence : undefined

/** Returns the status once the replica works, or has an obstacle that remains in spite of the report. */
async function awaitOutcome(replica: Replica, node: number, deadlineMs: number): Promise<ReplicaStatus> {
  const startMs = performance.now()
  for (;;) {
    const { status } = replica
    const waitedMs = performance.now() - startMs
    const evidence = evidenceOf(status)
    const awaitsReport = evidence?.data === 'awaits-fencing' && evidence.nodeids.includes(node)
    const isBlocked = status.obstacle !== null && !awaitsReport && waitedMs >= settleMs
    if (status.primary || status.ended !== null || isBlocked || waitedMs >= deadlineMs) return status
    await sleep(pollMs)
  }
}
