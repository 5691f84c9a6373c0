// Checks an operator's order to force the group (see force.ts) before the replica receives it.
//
// Where possible, a rejection suggests a corrected order in `details.order`. This is "the following order"
// that the messages refer to.

import { type ForceOrder, isQuorum, type Obstacle, type ReplicaStatus } from '@quorate/core'
import { RequestError } from '../../errors.ts'
import { cliName } from '../../service/cli-name.ts'
import { describeObstacle, nameNodes } from '../status/operator-messages.ts'

/** An order to force the group. With `yes`, the operator confirms that an unusual order is intended. */
export type Order = ForceOrder & { readonly yes?: boolean | undefined }

interface OrderReview {
  /** The reason why the order cannot work; `null` if it can. */
  readonly flaw: string | null

  /** The closest order that can work. */
  readonly corrected: Order
}

const missingNodesHint =
  'Start the missing nodes. If they are lost for good, make sure that they cannot continue as a separate group, and then give the following order'

/**
 * Rejects an order that is unnecessary, cannot work, or still needs to be confirmed.
 *
 * @throws {RequestError} `rejected`, `no-quorum`, `siblings` or `unconfirmed`
 */
export function checkOrder(order: Order, status: ReplicaStatus): void {
  const { primary, voters, upToDate, conflict } = status
  if (conflict?.reason === 'siblings') {
    checkSiblingChoice(order, status, conflict)
    return
  }

  const working = upToDate.filter((nodeid) => !order.missing?.includes(nodeid))
  if (primary && voters.policy === 'majority' && isQuorum(voters, working)) {
    const message = `Nothing is forced, because the group has a majority. ${changeVotersHint()}`
    throw new RequestError(409, 'rejected', message)
  }

  const { flaw, corrected } = reviewOrder(order, status)
  if (primary && !order.yes) {
    throw unconfirmedError(describeRisks(corrected, status), { ...corrected, yes: true })
  }

  const dropped = listDroppedVoters(order, status)
  if (dropped.length > 0 && !order.yes) {
    throw unconfirmedError(
      `with the policy votequorum, ${nameNodes(dropped)} would lose the vote for good. If you want that, add --yes. ` +
        'A missing node can keep its vote, and use it when it returns. To continue that way, give the following order',
      { ...corrected, voters: undefined },
    )
  }

  if (flaw !== null) {
    const hint = primary ? 'Give the following order' : missingNodesHint
    throw infeasibleError(`${flaw}. ${hint}`, corrected)
  }
}

/**
 * Checks an order that chooses between siblings: generations of the group of which neither replaces the other
 * (R5.53). Only a node on the chosen side accepts it, because the other nodes cannot tell whether that side's
 * voters are present.
 */
function checkSiblingChoice(
  order: Order,
  status: ReplicaStatus,
  conflict: Extract<Obstacle, { reason: 'siblings' }>,
): void {
  if (order.logOf !== status.self.nodeid) {
    throw new RequestError(409, 'siblings', `Nothing is forced: ${describeObstacle(conflict)}`)
  }

  const { flaw, corrected } = reviewOrder(order, status)
  if (flaw !== null) throw infeasibleError(`${flaw}. ${missingNodesHint}`, corrected)

  if (!order.yes) {
    const losingNodes = conflict.sides.filter((side) => !side.includes(status.self.nodeid)).flat()
    throw unconfirmedError(
      `the group would lose all changes that were confirmed only on ${nameNodes(losingNodes)}. If you want that, give the following order`,
      { ...order, yes: true },
    )
  }
}

/**
 * An order must account for every absent voter unless it names a log (R5.30), and must leave enough voters
 * present to commit.
 */
function reviewOrder(order: Order, { members, voters }: ReplicaStatus): OrderReview {
  const isPresent = (nodeid: number): boolean => members.some((member) => member.nodeid === nodeid)

  const missing = order.missing ?? []
  const currentVoters = new Set([...voters.nodeids, ...(voters.next ?? [])])
  const unlisted = [...currentVoters].filter((nodeid) => !isPresent(nodeid) && !missing.includes(nodeid))

  // A minority is no problem under `votequorum`, where a commit only needs the voters that take part.
  const newVoters = order.voters ?? voters.next ?? voters.nodeids
  const present = newVoters.filter(isPresent)
  const isMinority =
    voters.policy === 'majority' && present.length > 0 && present.length * 2 <= newVoters.length

  const corrected = {
    ...order,
    missing: [...missing, ...unlisted],
    voters: isMinority ? present : order.voters,
  }

  if (unlisted.length > 0 && order.logOf === undefined) {
    const flaw = `the order does not list all missing nodes (not listed: ${unlisted.join(', ')})`
    return { flaw, corrected }
  }
  if (isMinority) {
    const flaw = `a majority of the nodes that would vote (${newVoters.join(', ')}) must be in the view`
    return { flaw, corrected }
  }
  return { flaw: null, corrected }
}

/**
 * Returns the voters that an order drops permanently. Under the `majority` policy there are none, because the
 * group can add them back.
 */
function listDroppedVoters({ voters: newVoters }: Order, { voters }: ReplicaStatus): number[] {
  if (voters.policy === 'majority' || newVoters === undefined) return []
  return voters.nodeids.filter((nodeid) => !newVoters.includes(nodeid))
}

/** Explains the cost of forcing a group that still has a quorum. */
function describeRisks(order: Order, status: ReplicaStatus): string {
  const sentences = ['the group has a quorum']
  if (status.voters.policy === 'majority') sentences.push(changeVotersHint())

  const dropped = listDroppedVoters(order, status)
  if (dropped.length > 0) {
    sentences.push(`With the policy votequorum, ${nameNodes(dropped)} would lose the vote for good`)
  }

  let consequences = 'An order makes clients start their event streams over'
  const ignoresNodes = (order.missing ?? []).length > 0 || order.logOf !== undefined
  if (ignoresNodes) consequences += ', and loses any change that only an ignored node has'

  sentences.push(consequences, 'To force the group anyway, give the following order')
  return sentences.join('. ')
}

function changeVotersHint(): string {
  return `To change its voters, see \`${cliName()} members --help\``
}

function infeasibleError(reason: string, suggestion: Order): RequestError {
  return new RequestError(409, 'no-quorum', `Nothing is forced: ${reason}`, {
    details: { order: suggestion },
  })
}

function unconfirmedError(reason: string, suggestion: Order): RequestError {
  return new RequestError(409, 'unconfirmed', `Nothing is forced: ${reason}`, {
    details: { order: suggestion },
  })
}
