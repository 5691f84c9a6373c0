// Validates the argument of `replica.admin.force`, with which an operator overrides the quorum rules for a
// group that cannot recover automatically (docs/protocol/recovery.md). Because forcing can lose confirmed
// commands, this argument, called the order, is rejected if the group clearly does not need it.

import { inspect } from 'node:util'
import { failOnProblem, namesOf, nodeidsProblem, nodeListProblem, unknownName } from '../../check-options.ts'
import { badOption, QuorateError } from '../../errors.ts'
import { isQuorum, type VoterSet } from '../../model/group.ts'
import type { Force } from '../../protocol/input.ts'
import { explainSplit } from '../../protocol/round/siblings.ts'
import type { State } from '../../protocol/state.ts'

/** The argument of `replica.admin.force`. The empty order `{}` declares that no voter is missing. */
export interface ForceOrder {
  /** Voters that are lost, or may be lost. The group does not wait for them. */
  readonly missing?: readonly number[] | undefined

  /**
   * The node whose log the group continues, which must be in the view. By default, Quorate chooses the log,
   * and takes the longest one of the latest epoch if it cannot tell which has all committed entries.
   */
  readonly logOf?: number | undefined

  /**
   * The nodes that vote from now on, under the same quorum policy. Default: the current voters or, if a
   * change of voters is under way, the new ones.
   */
  readonly voters?: readonly number[] | undefined
}

const optionNames = namesOf<ForceOrder>({ missing: true, logOf: true, voters: true })

/** Validates an order and converts it to the form that the engine expects. */
export function parseForceOrder(order: ForceOrder, { policy }: VoterSet): Force {
  if (typeof order !== 'object' || order === null) {
    badOption(`replica.admin.force needs an order, such as { missing: [3] } or {} (got ${inspect(order)})`)
  }
  failOnProblem('replica.admin.force: ', unknownName(Object.keys(order), optionNames, 'option '))

  const { missing = [], logOf, voters } = order
  failOnProblem('replica.admin.force: missing ', nodeidsProblem(missing))
  if (logOf !== undefined) failOnProblem('replica.admin.force: logOf ', nodeidsProblem([logOf]))
  if (voters !== undefined) failOnProblem('replica.admin.force: voters ', nodeListProblem(voters))

  return {
    missing,
    logOf: logOf ?? null,
    voters: voters === undefined ? null : { nodeids: voters.toSorted((a, b) => a - b), policy },
  }
}

/**
 * Checks an order given to a replica whose group is currently working.
 *
 * @throws {QuorateError} `Rejected` if the group keeps its majority even without the missing nodes
 */
export function checkForceIsNeeded(force: Force, state: State): void {
  const { voters, installed } = state
  if (voters.policy !== 'majority') return

  // If the group was forced in several places, the operator must choose a side even if one of them works
  // (R5.53).
  const choosesSide = force.logOf !== null && explainSplit(state) !== null
  if (choosesSide) return

  const upToDate = installed?.upToDate ?? []
  const remainingNodes = [...upToDate].filter((nodeid) => !force.missing.includes(nodeid))
  if (isQuorum(voters, remainingNodes)) {
    throw new QuorateError(
      'Rejected',
      'Nothing is forced, because the group has a majority. To change its voters, use replica.admin.changeVoters',
    )
  }
}
