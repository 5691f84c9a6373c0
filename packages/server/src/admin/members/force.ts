// The `force` command, which lets a group continue without nodes that are permanently lost (R5.30).
//
// The operator's request is called an order. It starts a new generation of the group's history, and can lose
// confirmed changes or split the group in two. For this reason, an order is only accepted on the operator's
// socket, and goes through three steps:
//
// 1. other-nodes.ts checks that no majority is still running elsewhere.
// 2. force-checks.ts checks that the order is necessary, feasible and, if unusual, confirmed.
// 3. force-outcome.ts hands the order to the replica and waits for the result.

import type { ReplicaStatus, VoterSet } from '@quorate/core'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'
import { cliName } from '../../service/cli-name.ts'
import { strict } from '../../service/schemas.ts'
import { define, unsequencedCommand } from '../define.ts'
import { describeFinding, describeObstacle, explainOutage, nameNodes } from '../status/operator-messages.ts'
import { checkOrder, type Order } from './force-checks.ts'
import { type ForcedReplica, type Outcome, submitOrder } from './force-outcome.ts'
import { checkOtherNodes } from './other-nodes.ts'

const commandDeadlineMs = 10_000

const nodeids = z.array(z.int().positive())

type ForcedGroup = Pick<ReplicaStatus, 'primary' | 'members' | 'voters'>

export const forceCommand = define.command({
  ...unsequencedCommand,
  summary: "Continues without nodes that are lost for good. Only the operator's socket serves this",
  audit: ['missing', 'voters', 'logOf', 'split', 'yes'],
  input: strict({
    missing: nodeids.optional().describe('All voters that are lost'),
    voters: nodeids.optional().describe('Nodes that vote from now on. Default: the same as before'),
    logOf: z.number().optional().describe('Node whose log to use, if the logs differ'),
    split: z.boolean().optional().describe('Forces the group without asking the other nodes'),
    yes: z
      .boolean()
      .optional()
      .describe(
        'Confirms an order to a group that works or has several histories, or a change of the voters with votequorum',
      ),
  }),
  result: z
    .object({
      primary: z.boolean().describe('False if the order has taken effect, but the group has no majority yet'),
      members: z.array(z.object({ nodeid: z.int(), pid: z.int() })),
      voters: z.object({ policy: z.string(), nodeids }),
      warnings: z.array(z.string()).describe('How the missing nodes could still form a second group'),
    })
    .meta({ title: 'ForcedGroup', description: 'A group after it was forced' }),
  async run({ split, ...order }, { address, node, context }) {
    if (address !== 'socket') throw socketRequiredError()

    const skipsProbes = split || node.replica.status.primary
    const probeWarnings = skipsProbes ? [] : await checkOtherNodes(node, context.endpoint)

    const oldVoters = node.replica.status.voters
    const group = await force(node.replica, order, commandDeadlineMs)
    return { ...group, warnings: [...probeWarnings, ...listAbsenceWarnings(oldVoters, group)] }
  },
})

/**
 * Forces a group to continue (see `replica.admin.force`). In the result, `primary` is false if the order has
 * taken effect but the group has no majority yet.
 *
 * @throws {RequestError} if the order did not take effect, with the reason
 * @throws {QuorateError} if the replica has stopped
 */
export async function force(replica: ForcedReplica, order: Order, deadlineMs: number): Promise<ForcedGroup> {
  const initialStatus = replica.status
  if (initialStatus.members.length === 0) {
    const outage = explainOutage(initialStatus)
    throw new RequestError(503, outage.code, describeFinding(outage))
  }
  checkOrder(order, initialStatus)

  const { yes: _confirmation, ...replicaOrder } = order
  const outcome = await submitOrder(replica, replicaOrder, deadlineMs)

  // Only a new generation shows that the order took effect. The group may still be blocked afterwards, for
  // example because a voter has just left.
  const { primary, members, voters, generation } = replica.status
  if (generation === initialStatus.generation) throw notForcedError(outcome, deadlineMs)

  return { primary, members, voters }
}

function socketRequiredError(): RequestError {
  const message = `Only the operator's socket can force a group. Run \`${cliName()} force\` on the host of this node`
  return new RequestError(403, 'forbidden', message)
}

function notForcedError(outcome: Outcome, deadlineMs: number): RequestError {
  if (outcome === 'quorum') {
    const message = `Nothing is forced, because the group has found a quorum in the meantime. Check \`${cliName()} status\`, and repeat the order only if it is still needed`
    return new RequestError(409, 'rejected', message)
  }

  if (outcome === 'undecided') {
    // The replica may be waiting for its disk, or still fetching the forced log (R5.54).
    const message =
      `The order has not taken effect within ${deadlineMs} ms, but it still may. ` +
      `Check \`${cliName()} status\`, and repeat the order only if this node stays blocked and is not catching up`
    return new RequestError(504, 'undecided', message)
  }

  return new RequestError(409, outcome.reason, `Nothing is forced: ${describeObstacle(outcome)}`)
}

/** Explains the dangers that the absent voters pose if they come back with their old data. */
function listAbsenceWarnings(oldVoters: VoterSet, { members }: ForcedGroup): string[] {
  // `order.missing` would not do, because an order that names a log need not list the missing nodes.
  const present = [...new Set(members.map(({ nodeid }) => nodeid))]
  const absent = oldVoters.nodeids.filter((voter) => !present.includes(voter))
  if (absent.length === 0) return []

  const splitWarnings = oldVoters.policy === 'votequorum' ? absent.map(describeSplitRisk) : []
  return [...splitWarnings, describeOverwriteRisk(present, absent)]
}

/**
 * Under `votequorum`, a single node may be enough to continue the old group (case 2b of R5.21). That depends
 * on its corosync.conf, which this node cannot see.
 */
function describeSplitRisk(nodeid: number): string {
  return (
    `keep the host of node ${nodeid} off until this node runs and the network between them works. If it gets a quorum ` +
    'without this node, it may continue with its old data, and grant the same locks. Never help it to a quorum, even if ' +
    'it says that it has all data. To start it earlier, see "After force" in docs/operations/pacemaker.md'
  )
}

/**
 * The forced generation replaces the old one, including anything that was confirmed there in the meantime
 * (R5.31).
 */
function describeOverwriteRisk(present: readonly number[], absent: readonly number[]): string {
  return (
    `if the group ever continues on ${nameNodes(absent)} with the old data, empty the data directory of ${nameNodes(present)} ` +
    'before the two sides meet. Otherwise, the forced data replaces everything that was confirmed there. ' +
    'See "If the lost hosts have continued" in docs/operations/incidents.md'
  )
}
