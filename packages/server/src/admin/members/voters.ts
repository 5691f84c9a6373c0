// The command with which an operator changes the voters of the group.

import type { VotersResponse } from '@quorate/client'
import { type ChangeVotersOptions, QuorateError } from '@quorate/core'
import { z } from 'zod'
import { failAfterChange } from '../../dispatch/failures.ts'
import { RequestError } from '../../errors.ts'
import { strict } from '../../service/schemas.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { define, nodeid, operatorCommand } from '../define.ts'
import { updateRemoved } from './removed.ts'

/** Corosync supports far fewer nodes. */
const listedMax = 256

const given = z.array(nodeid).max(listedMax).optional()

const responseSchema = z
  .object({
    from: z.array(z.int()).describe('The voters before the change'),
    to: z.array(z.int()).describe('The voters after the change'),
    waitingFor: z.array(z.int()).describe('Nodes that must catch up before the change can start'),
    isDone: z.boolean().describe('False after a dry run, and while nodes catch up'),
  })
  .meta({
    title: 'VotersResponse',
    description: 'A change of the voters. All lists are ascending node ids',
  })

export const changeVotersCommand = define.command({
  ...operatorCommand,
  summary: 'Adds and removes voters. While new voters catch up, it is not done: then send it again',
  audit: ['add', 'remove', 'dryRun'],
  input: strict({
    add: given.describe('Nodes that vote after the change'),
    remove: given.describe('Nodes that do not vote after the change'),
    dryRun: z.boolean().optional().describe('Only checks the change'),
  }),
  result: responseSchema,
  run: (change, { node }) => changeVoters(node, change),
})

/**
 * Carries out an operator's change of the voters, unless nodes must first catch up: that can take longer than
 * a request may. A removed node stays a standby until an operator adds it.
 *
 * @throws {RequestError} `rejected`, `bad-request`
 */
export async function changeVoters(
  { replica, deadlineMs }: Pick<ServiceNode, 'replica' | 'deadlineMs'>,
  { add = [], remove = [], dryRun = false }: Pick<ChangeVotersOptions, 'add' | 'remove' | 'dryRun'>,
): Promise<VotersResponse> {
  const change = (dryRun: boolean) =>
    replica.admin.changeVoters({ add, remove, dryRun, deadlineMs }).catch(fail)
  const planned = await change(true)
  const isDone = !dryRun && planned.waitingFor.length === 0
  // The record comes first. Otherwise, the autopilot could add a removed node again immediately.
  const record = (removed: readonly number[]) => [...removed.filter((each) => !add.includes(each)), ...remove]
  if (isDone) await updateRemoved(replica, record, deadlineMs)
  const { from, to, waitingFor } = isDone ? await change(false).catch(failAfterChange) : planned
  return { from: [...from], to: [...to], waitingFor: [...waitingFor], isDone }
}

function fail(error: unknown): never {
  if (!(error instanceof QuorateError)) throw error
  const message = error.message.replace('replica.admin.changeVoters: n', 'N')
  if (error.code === 'Rejected') throw new RequestError(409, 'rejected', message)
  throw error.code === 'BadOption' ? new RequestError(400, 'bad-request', message) : error
}
