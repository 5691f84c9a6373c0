// The API for applications that perform jobs with handlers (see ../../runner/applications.ts). An application
// watches `attempts` for runs, calls `renewAttempt` while it works on one, and then calls `endAttempt`.

import { type Identity, RequestError } from '@quorate/server'
import { bodyBytesFor, strict } from '@quorate/server/conventions'
import { z } from 'zod'
import { jobName } from '../../machine/job-spec.ts'
import type { Applications } from '../../runner/applications.ts'
import { define } from '../define.ts'
import { handlerRun, runId } from '../schemas.ts'

const assignment = z.discriminatedUnion('type', [
  z.object({ type: z.literal('run'), run: handlerRun }),
  z.object({ type: z.literal('stop'), run: z.number() }),
])

type Assignment = z.input<typeof assignment>

const messageLengthMax = 1_000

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

/** Common options of the commands below, which the node that assigned the attempt handles without the log. */
const localCommand = { role: 'client', names: 'scoped', idempotent: true } as const

export const attemptCommands = {
  renewAttempt: define.command({
    ...localCommand,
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
    async run({ run, token, node: assignedBy, output, omitted }, { context, identity, node }) {
      checkAssignedHere(assignedBy, node.nodeid)

      const claim = { run, token, client: identity.name }
      const lease = await context.applications.renew(claim, output, omitted)
      if (lease === null) throwRunEnded(run)

      return lease
    },
  }),

  endAttempt: define.command({
    ...localCommand,
    summary: 'Reports how a run has ended',
    // The output that fits into a renewal must also fit beside a message.
    inputBytesMax: bodyBytesFor(messageLengthMax),
    input: strict({
      ...attemptFields,
      ok: z.boolean(),
      message: z.string().max(messageLengthMax).optional().describe('Why it has failed'),
    }),
    result: z.void(),
    run({ run, token, node: assignedBy, ...outcome }, { context, identity, node }) {
      checkAssignedHere(assignedBy, node.nodeid)

      const claim = { run, token, client: identity.name }
      const wasAccepted = context.applications.end(claim, outcome)
      if (!wasAccepted) throwRunEnded(run)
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
      checkCanConnect(applications, call.identity, handlers)

      // Assignments must never be dropped. The node's concurrency limits how many can accumulate.
      const unsent: Assignment[] = []
      let mustReconnect = false

      const enqueue = (message: Assignment): void => {
        unsent.push(message)
        call.wake()
      }
      const disconnect = applications.connect(call.identity, handlers, {
        run: (run) => enqueue({ type: 'run', run: { ...run, node: call.node.nodeid } }),
        stop: (run) => enqueue({ type: 'stop', run }),
        reconnect() {
          mustReconnect = true
          call.wake()
        },
      })
      call.defer(disconnect)

      return () => {
        // Returning `null` closes the watch, which makes the application reconnect.
        if (mustReconnect && unsent.length === 0) return null
        return unsent.splice(0)
      }
    },
  }),
}

/** @throws {RequestError} with status 503, which makes the client try another node */
function checkCanConnect(applications: Applications, identity: Identity, handlers: readonly string[]): void {
  if (!applications.arePermitted) {
    throw new RequestError(
      503,
      'no-handlers',
      'This node runs no jobs with handlers, because of its --job-kinds. Ask another node',
    )
  }
  if (applications.isDraining) {
    throw new RequestError(503, 'draining', 'This node is draining. Ask another node')
  }

  const obstacle = applications.findObstacle(identity, handlers)
  if (obstacle !== null) throw new RequestError(503, 'too-many-handlers', `${obstacle}. Ask another node`)
}

function checkAssignedHere(assignedBy: number, nodeid: number): void {
  if (assignedBy !== nodeid) {
    throw new RequestError(
      421,
      'not-here',
      `Only node ${assignedBy} knows this attempt, and this is node ${nodeid}. Try a new connection`,
    )
  }
}

function throwRunEnded(run: number): never {
  throw new RequestError(410, 'run-ended', `Run ${run} has ended or was given up: stop its handler`)
}
