// Draining a node: the operations with which an operator does it, and the drain before a node stops.

import type { DrainResponse } from '@quorate/client'
import { QuorateError, type Replica } from '@quorate/core'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'
import type { Log } from '../../overload/log-limits.ts'
import { phrase } from '../../service/cli-name.ts'
import { strict } from '../../service/schemas.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { define, nodeid, once } from '../define.ts'
import { findDrain } from '../status/maintenance.ts'
import { drain } from '../status/schemas.ts'

const responseSchema = z
  .object({ node: z.int(), drain: drain.nullable().describe('`null` unless the node is draining') })
  .meta({ title: 'DrainResponse', description: 'A node and its drain' })

const showDrain = ({ replica }: ServiceNode, node: number): DrainResponse => ({
  node,
  drain: findDrain(replica, node),
})

/** Reads linearizably, so that a node that has just joined is known. */
async function readKnown(node: ServiceNode, nodeid: number): Promise<DrainResponse> {
  await node.barrier()
  const { voters, members, drains } = node.replica.status
  const known = new Set([...voters.nodeids, ...[...members, ...drains].map((each) => each.nodeid)])
  if (known.has(nodeid)) return showDrain(node, nodeid)
  const message = `There is no node with the nodeid ${nodeid}. The group has the nodes ${[...known].join(', ')}`
  throw new RequestError(404, 'no-such-node', message)
}

const schemas = { input: strict({ node: nodeid }), result: responseSchema }

export const getDrain = define.query({
  ...schemas,
  summary: 'Shows whether a node is draining, and what it still does',
  role: 'reader',
  run: (input, { node }) => readKnown(node, input.node),
})

export const drainCommands = {
  drain: define.command({
    role: 'operator',
    ...schemas,
    summary: 'Drains a node until it is resumed: it takes no new work, and finishes what it does',
    audit: ['node'],
    async run({ node: nodeid }, call) {
      const { node } = call
      await readKnown(node, nodeid)
      await node.replica.admin.drain({ nodeid, wait: false, ...once(call) })
      return showDrain(node, nodeid)
    },
  }),

  resume: define.command({
    role: 'operator',
    ...schemas,
    summary: 'Resumes a node, so that it takes work again',
    audit: ['node'],
    async run({ node: nodeid }, call) {
      const { node } = call
      await readKnown(node, nodeid)
      await node.replica.admin.resume({ nodeid, ...once(call) })
      return showDrain(node, nodeid)
    },
  }),
}

/** How often the log shows what a stopping node waits for, if that has changed. */
const logEveryMs = 1_000
const namedMax = 10

/**
 * Lets the work of a node finish before the node stops. Returns after `timeoutMs` at the latest, or when
 * `hurry` fires. The drain ends with the next start.
 *
 * @throws {QuorateError} the replica has stopped on its own
 */
export async function drainBeforeStop(
  replica: Replica,
  { timeoutMs, hurry }: { readonly timeoutMs: number; readonly hurry: AbortSignal | undefined },
  log: Log,
): Promise<void> {
  const work = (): string => {
    const { effects = [] } = findDrain(replica, replica.status.self.nodeid) ?? {}
    const more = effects.length > namedMax ? `, and ${effects.length - namedMax} more` : ''
    return `${effects.slice(0, namedMax).join(', ')}${more}`
  }
  let logged = ''
  const timer = setInterval(() => {
    const text = work()
    if (text !== logged && text !== '') log.info(`This node stops once its work has finished: ${text}`)
    logged = text
  }, logEveryMs)
  try {
    await replica.admin.drain({ until: 'restart', deadlineMs: timeoutMs, signal: hurry })
  } catch (error) {
    if (!(error instanceof QuorateError && ['DeadlineExceeded', 'Aborted'].includes(error.code))) throw error
    const why = hurry?.aborted
      ? phrase({ cli: 'a second signal has arrived', code: 'its drain was cancelled' })
      : `${phrase({ cli: '--drain-timeout', code: 'the deadline of its drain' })} is ${timeoutMs / 1000} s`
    if (work() !== '') log.warn(`This node stops now, because ${why}. It aborts: ${work()}`)
  } finally {
    clearInterval(timer)
  }
}
