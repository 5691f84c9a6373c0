// The command that lets an operator add and remove voters by hand. For automatic changes, see autopilot.ts.

import type { VotersResponse } from '@quorate/client'
import { type ChangeVotersOptions, QuorateError } from '@quorate/core'
import { z } from 'zod'
import { failAfterChange } from '../../dispatch/failures.ts'
import { RequestError } from '../../errors.ts'
import { strict } from '../../service/schemas.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { define, nodeidSchema, unsequencedCommand } from '../define.ts'
import { updateRemoved } from './removed.ts'

/** Only bounds the size of a request, since Corosync supports far fewer nodes. */
const nodeidsMax = 256

const optionalNodeids = z.array(nodeidSchema).max(nodeidsMax).optional()

const responseSchema = z
  .object({
    from: z.array(z.int()).describe('The voters before the change'),
    to: z.array(z.int()).describe('The voters after the change'),
    waitingFor: z.array(z.int()).describe('Nodes that must catch up before the change can start'),
    isDone: z.boolean().describe('False after a dry run, and while nodes catch up'),
  })
  .meta({
    title: 'VotersResponse',
    description: 'A change to the voters. All lists contain node ids in ascending order',
  })

export const changeVotersCommand = define.command({
  ...unsequencedCommand,
  summary: 'Adds and removes voters. If new voters are still catching up, repeat the request until `isDone`',
  audit: ['add', 'remove', 'dryRun'],
  input: strict({
    add: optionalNodeids.describe('Nodes that vote after the change'),
    remove: optionalNodeids.describe('Nodes that do not vote after the change'),
    dryRun: z.boolean().optional().describe('Only checks the change'),
  }),
  result: responseSchema,
  run: (change, { node }) => changeVoters(node, change),
})

/**
 * Changes the voters for an operator. A removed node remains a standby until an operator adds it back.
 *
 * If nodes have to catch up first, this returns with `isDone: false` and changes nothing, because waiting for
 * them could take longer than a request is allowed to.
 *
 * @throws {RequestError} `rejected` if the group cannot make the change, or `bad-request` if it is invalid
 */
export async function changeVoters(
  { replica, deadlineMs }: Pick<ServiceNode, 'replica' | 'deadlineMs'>,
  { add = [], remove = [], dryRun = false }: Pick<ChangeVotersOptions, 'add' | 'remove' | 'dryRun'>,
): Promise<VotersResponse> {
  const options = { add, remove, deadlineMs }

  const plan = await replica.admin.changeVoters({ ...options, dryRun: true }).catch(rethrowForClient)
  if (dryRun || plan.waitingFor.length > 0) return { ...copyNodeLists(plan), isDone: false }

  // Record the removals first, or the autopilot could immediately add a removed node back.
  const applyToRemoved = (removed: readonly number[]): number[] => {
    const stillRemoved = removed.filter((nodeid) => !add.includes(nodeid))
    return [...stillRemoved, ...remove]
  }
  await updateRemoved(replica, applyToRemoved, deadlineMs)

  const result = await replica.admin
    .changeVoters({ ...options, dryRun: false })
    .catch(rethrowForClient)
    .catch(failAfterChange)
  return { ...copyNodeLists(result), isDone: true }
}

function copyNodeLists({ from, to, waitingFor }: Record<'from' | 'to' | 'waitingFor', readonly number[]>) {
  return { from: [...from], to: [...to], waitingFor: [...waitingFor] }
}

/** Turns the replica's rejections into request errors, and rethrows anything else unchanged. */
function rethrowForClient(error: unknown): never {
  if (!(error instanceof QuorateError)) throw error

  if (error.code === 'Rejected') throw new RequestError(409, 'rejected', error.message)
  if (error.code === 'BadOption') throw new RequestError(400, 'bad-request', error.message)
  throw error
}
