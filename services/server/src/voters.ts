// The route with which an operator changes the voters of the group.

import type { VotersAnswer } from '@quorate/client'
import { QuorateError } from '@quorate/core'
import { z } from 'zod'
import { allow } from './access/rules.ts'
import { RequestError } from './failures.ts'
import { type Describes, failures, type Routes, strict } from './schemas.ts'
import type { ServiceNode } from './service-node.ts'

/** Corosync supports far fewer nodes. */
const listedMax = 256

const given = z.array(z.int().min(1).max(0xffff_ffff)).max(listedMax).optional()

const answer = z.object({
  from: z.array(z.int()).describe('The voters before the change'),
  to: z.array(z.int()).describe('The voters after the change'),
  waitingFor: z.array(z.int()).describe('Nodes that must catch up before the change can begin'),
  isDone: z.boolean().describe('False after a dry run, and while nodes catch up'),
})

true satisfies Describes<typeof answer, VotersAnswer>

export function votersRoute(app: Routes, node: ServiceNode): void {
  app.post(
    '/voters',
    {
      schema: {
        summary:
          'Adds and removes voters. While new voters catch up, answers 202: then send the request again',
        body: strict({
          add: given.describe('Nodes that vote after the change'),
          remove: given.describe('Nodes that do not vote after the change'),
          dryRun: z.boolean().optional().describe('Only checks the change'),
        }),
        response: { 200: answer, 202: answer, ...failures },
      },
      ...allow('operator', 'unrestricted'),
      audit: ['add', 'remove', 'dryRun'],
    },
    async ({ body: { add, remove, dryRun = false } }, reply) => {
      const change = (dryRun: boolean) =>
        node.replica.changeVoters({ add, remove, dryRun, deadlineMs: node.limits.deadlineMs }).catch(refuse)
      // Catching up can take longer than a request may. So the change is ordered only when it can begin.
      const planned = await change(true)
      const isDone = !dryRun && planned.waitingFor.length === 0
      const { from, to, waitingFor } = isDone ? await change(false) : planned
      reply.code(isDone || dryRun ? 200 : 202)
      return { from: [...from], to: [...to], waitingFor: [...waitingFor], isDone }
    },
  )
}

function refuse(error: unknown): never {
  if (!(error instanceof QuorateError)) throw error
  const message = error.message.replace('replica.changeVoters: n', 'N')
  if (error.code === 'Refused') throw new RequestError(409, 'refused', message)
  throw error.code === 'BadOption' ? new RequestError(400, 'bad-request', message) : error
}
