// Draining a node: the routes with which an operator does it, and the drain before a node stops.

import type { Drain, DrainResponse } from '@quorate/client'
import { QuorateError, type Replica } from '@quorate/core'
import type { FastifyBaseLogger } from 'fastify'
import { z } from 'zod'
import { allow } from '../../access/rules.ts'
import { RequestError } from '../../adapters/http/failures.ts'
import { failures, type Routes, strict } from '../../adapters/http/schemas.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { drain } from '../status/schemas.ts'

const params = strict({ nodeid: z.coerce.number().int().min(1).describe('Node id') })

const responseSchema = z
  .object({ node: z.int(), drain: drain.nullable().describe('`null` unless the node is draining') })
  .meta({ title: 'DrainResponse', description: 'The response of the routes below /drains' })

/** Returns the drain of a node, as far as this replica knows it; `null` if the node is not draining. */
export function findDrain({ status }: Pick<Replica, 'status'>, nodeid: number): Drain | null {
  const found = status.drains.find((each) => each.nodeid === nodeid)
  return found === undefined
    ? null
    : { until: found.until, effects: [...found.effects], isLeading: found.isLeading }
}

export function drainRoutes(app: Routes, node: ServiceNode): void {
  const { replica } = node
  const show = (nodeid: number): DrainResponse => ({ node: nodeid, drain: findDrain(replica, nodeid) })
  /** Reads linearizably, so that a node that has just joined is known. */
  const readKnown = (nodeid: number): Promise<DrainResponse> =>
    node.barrier().then(() => {
      const { voters, members, drains } = replica.status
      const known = new Set([...voters.nodeids, ...[...members, ...drains].map((each) => each.nodeid)])
      if (known.has(nodeid)) return show(nodeid)
      const message = `There is no node with the nodeid ${nodeid}. The group has the nodes ${[...known].join(', ')}`
      throw new RequestError(404, 'no-such-node', message)
    })
  const schema = { params, response: { 200: responseSchema, ...failures } }

  app.get(
    '/drains/:nodeid',
    {
      schema: { ...schema, summary: 'Shows whether a node is draining, and what it still does' },
      ...allow('reader', 'unrestricted'),
    },
    ({ params }) => readKnown(params.nodeid),
  )

  app.put(
    '/drains/:nodeid',
    {
      schema: {
        ...schema,
        summary: 'Drains a node until it is resumed: it takes no new work, and finishes what it does',
      },
      ...allow('operator', 'unrestricted'),
    },
    async ({ params: { nodeid } }) => {
      await readKnown(nodeid)
      await replica.drain({ nodeid, wait: false, deadlineMs: node.limits.deadlineMs })
      return show(nodeid)
    },
  )

  app.delete(
    '/drains/:nodeid',
    {
      schema: { ...schema, summary: 'Resumes a node, so that it takes work again' },
      ...allow('operator', 'unrestricted'),
    },
    async ({ params: { nodeid } }) => {
      await readKnown(nodeid)
      await replica.resume({ nodeid, deadlineMs: node.limits.deadlineMs })
      return show(nodeid)
    },
  )
}

/** How often the log shows what a stopping node waits for, if that has changed. */
const logEveryMs = 1_000
const namedMax = 10

/**
 * Lets the work of a node finish before the node stops. Returns after `timeoutMs` at the latest, or when `hurry` fires.
 * The drain ends with the next start.
 *
 * @throws {QuorateError} the replica has stopped on its own
 */
export async function drainBeforeStop(
  replica: Replica,
  { timeoutMs, hurry }: { readonly timeoutMs: number; readonly hurry: AbortSignal },
  log: FastifyBaseLogger,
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
    await replica.drain({ until: 'restart', deadlineMs: timeoutMs, signal: hurry })
  } catch (error) {
    if (!(error instanceof QuorateError && ['DeadlineExceeded', 'Aborted'].includes(error.code))) throw error
    const why = hurry.aborted ? 'a second signal has arrived' : `--drain-timeout is ${timeoutMs / 1000} s`
    if (work() !== '') log.warn(`This node stops now, because ${why}. It aborts: ${work()}`)
  } finally {
    clearInterval(timer)
  }
}
