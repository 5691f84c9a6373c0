// A draining node finishes its current work but takes on no more. An operator can drain a node until further
// notice with the operations in this file, and a node drains itself before it stops (`drainBeforeStop`).

import type { DrainResponse } from '@quorate/client'
import { formatDuration } from '@quorate/client/base'
import { QuorateError, type Replica } from '@quorate/core'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'
import type { Log } from '../../overload/log-limits.ts'
import { phrase } from '../../service/cli-name.ts'
import { strict } from '../../service/schemas.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { define, nodeidSchema, onceOptions } from '../define.ts'
import { findDrain } from '../status/maintenance.ts'
import { drain } from '../status/schemas.ts'

/** How often a stopping node checks whether its remaining work has changed and should be logged again. */
const progressIntervalMs = 1_000

/** Maximum number of effects that a log message names. */
const namedEffectsMax = 10

const drainInput = strict({ node: nodeidSchema })

const drainResponse = z
  .object({ node: z.int(), drain: drain.nullable().describe('`null` unless the node is draining') })
  .meta({ title: 'DrainResponse', description: 'A node and its drain' })

export const drainQuery = define.query({
  summary: 'Shows whether a node is draining, and what work it has left',
  role: 'reader',
  input: drainInput,
  result: drainResponse,
  run: ({ node: nodeid }, call) => requireNode(call.node, nodeid),
})

export const drainCommands = {
  drain: define.command({
    summary: 'Drains a node until it is resumed: it takes no new work, and finishes its current work',
    role: 'operator',
    audit: ['node'],
    input: drainInput,
    result: drainResponse,
    async run({ node: nodeid }, call) {
      const { replica } = call.node
      await requireNode(call.node, nodeid)

      await replica.admin.drain({ nodeid, wait: false, ...onceOptions(call) })
      return describeDrain(replica, nodeid)
    },
  }),

  resume: define.command({
    summary: 'Resumes a node, so that it takes work again',
    role: 'operator',
    audit: ['node'],
    input: drainInput,
    result: drainResponse,
    async run({ node: nodeid }, call) {
      const { replica } = call.node
      await requireNode(call.node, nodeid)

      await replica.admin.resume({ nodeid, ...onceOptions(call) })
      return describeDrain(replica, nodeid)
    },
  }),
}

/**
 * Returns a node's drain. The read is linearizable, so that a node that has only just joined is found.
 *
 * @throws {RequestError} `no-such-node` if the group does not know the node
 */
async function requireNode(localNode: ServiceNode, nodeid: number): Promise<DrainResponse> {
  await localNode.barrier()

  const { voters, members, drains } = localNode.replica.status
  const memberIds = members.map((member) => member.nodeid)
  const drainingIds = drains.map((draining) => draining.nodeid)
  const knownIds = new Set([...voters.nodeids, ...memberIds, ...drainingIds])
  if (!knownIds.has(nodeid)) {
    const message = `There is no node with the nodeid ${nodeid}. The group has the nodes ${[...knownIds].join(', ')}`
    throw new RequestError(404, 'no-such-node', message)
  }

  return describeDrain(localNode.replica, nodeid)
}

function describeDrain(replica: Replica, nodeid: number): DrainResponse {
  return { node: nodeid, drain: findDrain(replica, nodeid) }
}

interface StopOptions {
  readonly timeoutMs: number

  /** Fires if the node should stop without waiting any longer. */
  readonly hurry: AbortSignal | undefined
}

/**
 * Drains this node until its next start, and waits for its work to finish. If the timeout expires or `hurry`
 * fires first, logs the unfinished work and returns normally.
 *
 * @throws {QuorateError} if the replica has already stopped on its own
 */
export async function drainBeforeStop(replica: Replica, options: StopOptions, log: Log): Promise<void> {
  const progressTimer = startProgressLog(replica, log)

  try {
    await replica.admin.drain({ until: 'restart', deadlineMs: options.timeoutMs, signal: options.hurry })
  } catch (error) {
    const isCutShort = error instanceof QuorateError && ['DeadlineExceeded', 'Aborted'].includes(error.code)
    if (!isCutShort) throw error

    const work = describeRemainingWork(replica)
    if (work !== '') log.warn(`This node stops now, because ${explainEarlyStop(options)}. It aborts: ${work}`)
  } finally {
    clearInterval(progressTimer)
  }
}

function startProgressLog(replica: Replica, log: Log): NodeJS.Timeout {
  let lastWork = ''

  return setInterval(() => {
    const work = describeRemainingWork(replica)
    if (work !== lastWork && work !== '') log.info(`This node stops once its work has finished: ${work}`)
    lastWork = work
  }, progressIntervalMs)
}

/** Names the effects that this node is still performing. Returns an empty string if there are none. */
function describeRemainingWork(replica: Replica): string {
  const effects = findDrain(replica, replica.status.self.nodeid)?.effects ?? []
  const names = effects.slice(0, namedEffectsMax).join(', ')
  const omitted = effects.length - namedEffectsMax

  return omitted > 0 ? `${names}, and ${omitted} more` : names
}

function explainEarlyStop({ timeoutMs, hurry }: StopOptions): string {
  if (hurry?.aborted) return phrase({ cli: 'a second signal has arrived', code: 'its drain was cancelled' })

  const timeoutName = phrase({ cli: '--drain-timeout', code: 'the deadline of its drain' })
  return `${timeoutName} is ${formatDuration(timeoutMs)}`
}
