// `force` lets a group continue without nodes that are lost for good. Only the operator's socket serves it.

import {
  type ForceOrder,
  isQuorum,
  type Obstacle,
  QuorateError,
  type Replica,
  type ReplicaStatus,
} from '@quorate/core'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'
import { cliName } from '../../service/cli-name.ts'
import { strict } from '../../service/schemas.ts'
import { define, operatorCommand } from '../define.ts'
import { describeObstacle, nameNodes, whyNot } from '../status/operator-messages.ts'
import { checkOtherNodes } from './other-nodes.ts'

const deadlineMs = 10_000

const nodeids = z.array(z.int().positive())

export const forceCommand = define.command({
  ...operatorCommand,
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
    if (address !== 'socket') throw new RequestError(403, 'forbidden', onlySocket())
    const warnings = split || node.replica.status.primary ? [] : await checkOtherNodes(node, context.endpoint)
    const { voters } = node.replica.status
    const forced = await force(node.replica, order, deadlineMs)
    // An order that names a log need not name the missing nodes.
    const present = [...new Set(forced.members.map(({ nodeid }) => nodeid))]
    const absent = voters.nodeids.filter((voter) => !present.includes(voter))
    const returns = voters.policy === 'votequorum' ? absent.map(describeReturn) : []
    const replacement = absent.length === 0 ? [] : [describeReplacement(present, absent)]
    return { ...forced, warnings: [...warnings, ...returns, ...replacement] }
  },
})

/**
 * With `votequorum`, one node may suffice for the old group (2b of R5.21). This node cannot see its
 * corosync.conf.
 */
const describeReturn = (nodeid: number): string =>
  `keep the host of node ${nodeid} off until this node runs and the network between them works. If it gets a quorum ` +
  'without this node, it may continue with its old data, and grant the same locks. Never help it to a quorum, even if ' +
  'it says that it has all data. To start it earlier, see "After force" in docs/operations/pacemaker.md'

/** The forced generation replaces the old one, whatever that has confirmed meanwhile (R5.31). */
const describeReplacement = (present: readonly number[], absent: readonly number[]): string =>
  `if the group ever continues on ${nameNodes(absent)} with the old data, empty the data directory of ${nameNodes(present)} ` +
  'before the two sides meet. Otherwise, the forced data replaces everything that was confirmed there. ' +
  'See "If the lost hosts have continued" in docs/operations/incidents.md'

const onlySocket = (): string =>
  `Only the operator's socket can force a group. Run \`${cliName()} force\` on the host of this node`

/**
 * Time that `force` waits if the replica reports an ordinary epoch, or the same kind of obstacle as before
 * the order. That report may come from an older round. The round that carries out the order may still
 * succeed.
 */
const forcedRoundMs = 2_000

/** An order, and whether the operator has confirmed that it is unusual. */
type Order = ForceOrder & { readonly yes?: boolean | undefined }

export interface ForcedReplica extends Pick<Replica, 'on' | 'status'> {
  readonly admin: Pick<Replica['admin'], 'force'>
}

/**
 * Forces a group to continue; see `replica.admin.force`. Returns its members and voters. `primary` is `false`
 * if the order has taken effect, but the group has no majority yet.
 *
 * @throws {RequestError} nothing is forced; says why
 * @throws {QuorateError} the replica has ended
 */
export async function force(
  replica: ForcedReplica,
  given: Order,
  deadlineMs: number,
): Promise<Pick<ReplicaStatus, 'primary' | 'members' | 'voters'>> {
  if (replica.status.members.length === 0) throw new RequestError(503, ...whyNot(replica.status))
  checkOrder(given, replica.status)
  const { yes: _, ...order } = given
  const { generation: before } = replica.status
  const obstacle = await firstOutcome(replica, order, deadlineMs)
  const { primary, members, voters, generation } = replica.status
  // After the order has taken effect, the group can still have an obstacle, for example if a voter has just
  // left.
  if (generation !== before) return { primary, members, voters }
  if (obstacle === null) throw new RequestError(409, 'rejected', overtaken())
  if (obstacle === 'undecided') throw new RequestError(504, 'undecided', undecidedMessage(deadlineMs))
  throw new RequestError(409, obstacle.reason, `Nothing is forced: ${describeObstacle(obstacle)}`)
}

/**
 * Rejects an order that is needless, cannot work, or lacks a confirmation. Suggests one that the node
 * accepts.
 *
 * @throws {RequestError} `rejected`, `no-quorum`, `siblings`, `unconfirmed`
 */
function checkOrder(order: Order, status: ReplicaStatus): void {
  const { primary, voters, upToDate, conflict } = status
  if (conflict?.reason === 'siblings') {
    checkChoice(order, status, conflict)
    return
  }
  const working = upToDate.filter((nodeid) => !order.missing?.includes(nodeid))
  if (primary && voters.policy === 'majority' && isQuorum(voters, working)) {
    throw new RequestError(409, 'rejected', needless())
  }
  const { why, better } = completeOrder(order, status)
  if (primary && !order.yes) throw unconfirmed(describeRisks(better, status), { ...better, yes: true })
  const dropped = listDropped(order, status)
  if (dropped.length > 0 && !order.yes) {
    throw unconfirmed(
      `with the policy votequorum, ${nameNodes(dropped)} would lose the vote for good. If you want that, add --yes. ` +
        'A missing node can keep its vote, and use it when it returns. To continue that way, give the following order',
      { ...better, voters: undefined },
    )
  }
  if (why !== null) throw impossible(`${why}. ${primary ? 'Give the following order' : instead}`, better)
}

/**
 * Checks an order in a view with sibling generations (R5.53). Only a node of the chosen side accepts it,
 * because the others do not know whether the voters of that side are present.
 */
function checkChoice(
  order: Order,
  status: ReplicaStatus,
  conflict: Extract<Obstacle, { reason: 'siblings' }>,
): void {
  if (order.logOf !== status.self.nodeid) {
    throw new RequestError(409, 'siblings', `Nothing is forced: ${describeObstacle(conflict)}`)
  }
  const { why, better } = completeOrder(order, status)
  if (why !== null) throw impossible(`${why}. ${instead}`, better)
  const others = conflict.sides.filter((side) => !side.includes(status.self.nodeid)).flat()
  if (!order.yes) {
    throw unconfirmed(
      `the group would lose all changes that were confirmed only on ${nameNodes(others)}. If you want that, give the following order`,
      { ...order, yes: true },
    )
  }
}

const impossible = (why: string, order: Order): RequestError =>
  new RequestError(409, 'no-quorum', `Nothing is forced: ${why}`, { details: { order } })

const unconfirmed = (why: string, order: Order): RequestError =>
  new RequestError(409, 'unconfirmed', `Nothing is forced: ${why}`, { details: { order } })

/** Returns why an order cannot work, or `null`, and the closest order that can. */
function completeOrder(
  order: Order,
  { members, voters }: ReplicaStatus,
): { why: string | null; better: Order } {
  const isHere = (nodeid: number): boolean => members.some((member) => member.nodeid === nodeid)
  const { missing = [], voters: voting = voters.next ?? voters.nodeids, logOf } = order
  const unnamed = [...new Set([...voters.nodeids, ...(voters.next ?? [])])].filter(
    (nodeid) => !isHere(nodeid) && !missing.includes(nodeid),
  )
  const present = voting.filter(isHere)
  // With `votequorum`, a commit needs only the voters that take part.
  const isMinority = voters.policy === 'majority' && present.length > 0 && present.length * 2 <= voting.length
  const better = { ...order, missing: [...missing, ...unnamed], voters: isMinority ? present : order.voters }
  if (unnamed.length > 0 && logOf === undefined) {
    return { why: `the order does not list all missing nodes (not listed: ${unnamed.join(', ')})`, better }
  }
  const why = `a majority of the nodes that would vote (${voting.join(', ')}) must be in the view`
  return { why: isMinority ? why : null, better }
}

/**
 * Returns the voters that an order drops for good. With the policy `majority`, the group can add them again.
 */
const listDropped = (order: Order, { voters: { policy, nodeids } }: ReplicaStatus): number[] =>
  policy === 'majority' ? [] : nodeids.filter((nodeid) => order.voters?.includes(nodeid) === false)

function describeRisks(order: Order, status: ReplicaStatus): string {
  const dropped = listDropped(order, status)
  const canLose = (order.missing ?? []).length > 0 || order.logOf !== undefined
  return [
    'the group has a quorum',
    ...(status.voters.policy === 'majority' ? [changeVotersHint()] : []),
    ...(dropped.length > 0
      ? [`With the policy votequorum, ${nameNodes(dropped)} would lose the vote for good`]
      : []),
    `An order makes clients start their event streams over${canLose ? ', and loses any change that only an ignored node has' : ''}`,
    'To force the group anyway, give the following order',
  ].join('. ')
}

const changeVotersHint = (): string => `To change its voters, see \`${cliName()} members --help\``

const needless = (): string => `Nothing is forced, because the group has a majority. ${changeVotersHint()}`

const overtaken = (): string =>
  `Nothing is forced, because the group has found a quorum in the meantime. Check \`${cliName()} status\`, and repeat the order only if it is still needed`

const instead =
  'Start the missing nodes. If they are lost for good, make sure that they cannot continue as a separate group, and then give the following order'

/**
 * Message if there is no outcome at the deadline. The order lapses when the view changes, an epoch starts, or
 * a round has carried it out or rejected it (R5.30). If the group still has no majority after that, the
 * operator must send the order again (docs/protocol/limits.md).
 */
const undecidedMessage = (deadlineMs: number): string =>
  `The order had no effect within ${deadlineMs} ms. If /healthz still reports an error, send the order again`

/**
 * Gives the order to the replica. Returns `null` once the replica is part of a majority. Otherwise, returns
 * its obstacle, or `'undecided'` if it has none at the deadline.
 *
 * @throws {RequestError} `bad-request`
 */
async function firstOutcome(
  replica: ForcedReplica,
  order: ForceOrder,
  deadlineMs: number,
): Promise<Obstacle | null | 'undecided'> {
  const ends: (() => void)[] = []
  const { obstacle: before, generation } = replica.status
  try {
    return await new Promise((resolve) => {
      const after = (milliseconds: number, act: () => void): void => {
        const timer = setTimeout(act, milliseconds)
        ends.push(() => clearTimeout(timer))
      }
      const reportObstacle = (): void => {
        const { obstacle } = replica.status
        // `null` means that the replica may still become part of a majority before the deadline, for example
        // in a new view. So keep waiting.
        if (obstacle !== null) resolve(obstacle)
      }
      ends.push(
        replica.on('quorum', () => {
          if (replica.status.generation !== generation) resolve(null)
          else after(forcedRoundMs, () => replica.status.primary && resolve(null))
        }),
      )
      ends.push(
        replica.on('no-quorum', ({ obstacle }) => {
          // Without an obstacle, the event only says that there is no epoch yet.
          if (obstacle === null) return
          if (obstacle.reason === before?.reason) after(forcedRoundMs, reportObstacle)
          else resolve(obstacle)
        }),
      )
      // In the same view, the replica does not report an unchanged obstacle again. So read the status at the
      // deadline.
      after(deadlineMs, () => resolve(replica.status.obstacle ?? 'undecided'))
      replica.admin.force(order)
    })
  } catch (error) {
    if (error instanceof QuorateError && error.code === 'BadOption') {
      throw new RequestError(400, 'bad-request', error.message)
    }
    throw error
  } finally {
    for (const end of ends) end()
  }
}
