// Operations by which sessions acquire and release locks.

import type { QueryCall } from '@quorate/server'
import { strict } from '@quorate/server/conventions'
import { z } from 'zod'
import type { RequestName } from '../../machine/acquire.ts'
import { rejectDeadlock } from '../../machine/deadlock.ts'
import type { locks } from '../../machine/machine.ts'
import { lockName } from '../../machine/names.ts'
import { idLengthMax } from '../../machine/rejections.ts'
import { requestKey } from '../../machine/state.ts'
import { checkOwner, checkReader, define } from '../define.ts'
import { holderValue, id, milliseconds, session, tokens, value, want } from '../schemas.ts'
import { showStatus } from '../state-info.ts'

/** The fields of each command about a lock request. */
const requestFields = {
  session,
  id,
  generation: z
    .int()
    .min(0)
    .default(0)
    .describe(
      'Increase it whenever a command gets no response. Late commands with a lower one are then rejected',
    ),
}

/** The `id` names the request, and the `generation` rejects late copies. */
const inSession = { role: 'client', names: 'scoped', idempotent: true } as const

const requestStatus = z
  .discriminatedUnion('status', [
    z.object({ status: z.literal('granted'), tokens }),
    z.object({
      status: z.literal('waiting'),
      others: z.number().describe('Number of other requests in the longest of its queues'),
    }),
    z.object({ status: z.literal('none') }),
  ])
  .meta({ title: 'RequestStatus', description: 'With `none`, the request neither waits nor holds anything' })

export const requestCommands = {
  acquire: define.command({
    ...inSession,
    summary: 'Requests locks, which are granted in one step. A repeated id continues the existing request',
    names: ({ wants }) => ({ locks: wants.map(({ lock }) => lock) }),
    waits: true,
    input: strict({
      ...requestFields,
      wants: z.array(want).min(1),
      owner: z
        .string()
        .max(idLengthMax)
        .default('')
        .describe('Name of the task that sends the request. Several tasks can share a session'),
      waitMs: milliseconds
        .nullable()
        .default(null)
        .describe(
          'How long the request may wait in the queue. 0: not at all; `null`: as long as the session lives',
        ),
      reentrant: z.boolean().default(false).describe('Whether the owner may acquire what it already holds'),
      detectDeadlock: z
        .boolean()
        .default(true)
        .describe('Whether a request that causes a deadlock is rejected'),
      value: holderValue.default(null),
    }),
    result: requestStatus,
    async run(input, call) {
      checkOwner(call.identity, input.session)
      const asked = await call.submit.acquire(input)
      if (asked.status === 'deadlock') {
        const { steps, length } = asked.cycle
        const scope = call.scope('locks')
        rejectDeadlock({ steps: steps.filter(({ lock }) => scope.has(lock)), length })
      }
      if (asked.status === 'waiting') return waitWhile('waiting', input, call)
      // An operator may have taken the locks away in the same log entry.
      return asked.status === 'none' ? asked : showStatus(call.node.state, input)
    },
  }),

  release: define.command({
    ...inSession,
    summary: 'Releases what the request holds, or cancels its wait',
    input: strict(requestFields),
    result: z.object({ released: z.boolean() }),
    run(input, call) {
      checkOwner(call.identity, input.session)
      return call.submit.release(input)
    },
  }),

  proclaim: define.command({
    ...inSession,
    summary: 'Changes the string that describes the holder to others',
    input: strict({ ...requestFields, value }),
    result: z.void(),
    run(input, call) {
      checkOwner(call.identity, input.session)
      return call.submit.proclaim(input)
    },
  }),

  setValue: define.command({
    ...inSession,
    summary: 'Sets a named value of a lock that the request holds; `null` removes it',
    names: ({ lock }) => ({ locks: lock }),
    input: strict({ ...requestFields, lock: lockName, name: id, value }),
    result: z.void(),
    run(input, call) {
      checkOwner(call.identity, input.session)
      return call.submit.setValue(input)
    },
  }),
}

export const requestQueries = {
  request: define.query({
    summary: 'Returns what became of a request',
    role: 'reader',
    names: 'scoped',
    waits: true,
    input: strict({
      session,
      id,
      until: z
        .enum(['decided', 'lost'])
        .default('decided')
        .describe(
          '`decided` waits until the request is granted or ends, and `lost` until it is no longer granted',
        ),
    }),
    result: requestStatus,
    async run(input, call) {
      checkReader(call.identity, input.session)
      // Another node may have received the request. So wait until this replica is up to date, even with
      // `stale`.
      await call.node.read(() => undefined)
      return waitWhile(input.until === 'lost' ? 'granted' : 'waiting', input, call)
    },
  }),
}

/**
 * Waits while a request has this status. It must not read the queue, or each new waiter would wake all the
 * others.
 */
async function waitWhile(status: 'waiting' | 'granted', name: RequestName, call: QueryCall<typeof locks>) {
  await call.until(
    ({ sessions, requests }) => {
      const request = sessions.has(name.session) ? requests.get(requestKey(name.session, name.id)) : undefined
      return request !== undefined && (request.tokens === null) === (status === 'waiting')
    },
    (hasStatus) => !hasStatus,
  )
  return showStatus(call.node.state, name)
}
