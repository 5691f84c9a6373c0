// Operations for applications, which perform jobs with handlers: see ../../runner/applications.ts.

import { RequestError } from '@quorate/server'
import { strict } from '@quorate/server/conventions'
import { z } from 'zod'
import { jobName } from '../../machine/job-spec.ts'
import { define } from '../define.ts'
import { handlerRun, runId } from '../schemas.ts'

const assignment = z.discriminatedUnion('type', [
  z.object({ type: z.literal('run'), run: handlerRun }),
  z.object({ type: z.literal('stop'), run: z.number() }),
])

const attemptFields = {
  run: runId,
  token: z.int().min(0).describe('Fencing token of the attempt'),
  node: z.int().min(1).describe('The node that has assigned the attempt. Any other responds with `not-here`'),
  output: z.string().default('').describe('Next part of the output'),
  omitted: z
    .int()
    .min(0)
    .default(0)
    .describe(
      'Number of characters that are missing just before `output`. If there are any, all earlier output is dropped',
    ),
}

/** Only the node that has assigned an attempt knows it. These commands do not reach the log. */
const onOwnAttempt = { role: 'client', names: 'scoped', idempotent: true } as const

export const attemptCommands = {
  renewAttempt: define.command({
    ...onOwnAttempt,
    summary:
      'Renews the lease on a run. An application does this before it starts the run, and then regularly',
    input: strict(attemptFields),
    result: z
      .object({
        leaseMs: z
          .number()
          .describe('How long the application may work, counted from when it sent its request. 0: ask again'),
        isStopped: z.boolean().describe('Whether the application must stop the handler now'),
      })
      .meta({ title: 'RunLease', description: 'The lease of an application on a run' }),
    async run({ run, token, node: assigner, output, omitted }, { context, identity, node }) {
      checkNode(assigner, node.nodeid)
      return (
        (await context.applications.renew({ run, token, client: identity.name }, output, omitted)) ??
        rejectEnded(run)
      )
    },
  }),

  endAttempt: define.command({
    ...onOwnAttempt,
    summary: 'Reports how a run has ended',
    input: strict({
      ...attemptFields,
      ok: z.boolean(),
      message: z.string().max(1_000).optional().describe('Why it has failed'),
    }),
    result: z.void(),
    run({ run, token, node: assigner, ...outcome }, { context, identity, node }) {
      checkNode(assigner, node.nodeid)
      if (!context.applications.end({ run, token, client: identity.name }, outcome)) rejectEnded(run)
    },
  }),
}

export const attemptWatches = {
  attempts: define.watch({
    summary: 'Assigns runs to an application, and asks it to stop them',
    role: 'client',
    names: ({ handlers }) => ({ jobs: handlers }),
    input: strict({ handlers: z.array(jobName).min(1).max(100) }),
    result: assignment,
    open({ handlers }, call) {
      const { applications } = call.context
      // After this status, clients ask another node.
      if (!applications.arePermitted) throw new RequestError(503, 'no-handlers', noHandlers)
      if (applications.isDraining) {
        throw new RequestError(503, 'draining', 'This node is draining. Ask another node')
      }
      const obstacle = applications.findObstacle(call.identity, handlers)
      if (obstacle !== null) throw new RequestError(503, 'too-many-handlers', `${obstacle}. Ask another node`)
      // An assignment must not be dropped. The node's concurrency bounds this list.
      const unread: z.input<typeof assignment>[] = []
      let isSentAway = false
      const send = (value: z.input<typeof assignment>): void => {
        unread.push(value)
        call.wake()
      }
      call.defer(
        applications.connect(call.identity, handlers, {
          run: (run) => send({ type: 'run', run: { ...run, node: call.node.nodeid } }),
          stop: (run) => send({ type: 'stop', run }),
          reconnect() {
            isSentAway = true
            call.wake()
          },
        }),
      )
      return () => (isSentAway && unread.length === 0 ? null : unread.splice(0))
    },
  }),
}

const noHandlers = 'This node runs no jobs with handlers, because of its --job-kinds. Ask another node'

function checkNode(assigner: number, own: number): void {
  if (assigner !== own) {
    throw new RequestError(
      421,
      'not-here',
      `Only node ${assigner} knows this attempt, and this is node ${own}. Try a new connection`,
    )
  }
}

function rejectEnded(run: number): never {
  throw new RequestError(410, 'run-ended', `Run ${run} has ended or was given up: stop its handler`)
}
