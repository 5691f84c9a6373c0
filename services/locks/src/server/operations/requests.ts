// The operations on lock requests: acquiring and releasing locks, publishing values, and polling a request's
// status. They check that the caller may use the session, and leave all other decisions to the machine.

import type { QueryCall } from '@quorate/server'
import { bodyBytesFor, strict } from '@quorate/server/conventions'
import { z } from 'zod'
import type { RequestName, RequestStatus } from '../../machine/acquire.ts'
import { wantsMax } from '../../machine/acquire.ts'
import { rejectDeadlock } from '../../machine/deadlock.ts'
import type { locks } from '../../machine/machine.ts'
import { lockName, nameLengthMax } from '../../machine/names.ts'
import { idLengthMax } from '../../machine/rejections.ts'
import { type ReadonlyLockState, requestKey } from '../../machine/state.ts'
import { checkOwner, checkReader, define } from '../define.ts'
import { holderValue, id, milliseconds, session, tokens, value, want } from '../schemas.ts'
import { showStatus } from '../state-info.ts'

/** The fields that identify a lock request in every command. */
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

/**
 * Options for all commands below. They are idempotent because `id` identifies a retried request and
 * `generation` rejects late duplicates.
 */
const commandDefaults = { role: 'client', names: 'scoped', idempotent: true } as const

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
    ...commandDefaults,
    summary: 'Requests locks, which are granted in one step. A repeated id continues the existing request',
    names: ({ wants }) => ({ locks: wants.map(({ lock }) => lock) }),
    waits: true,
    inputBytesMax: bodyBytesFor(wantsMax * nameLengthMax),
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
      const outcome = await call.submit.acquire(input)

      if (outcome.status === 'deadlock') {
        // Report only the steps whose locks the caller is allowed to see.
        const { steps, length } = outcome.cycle
        const scope = call.scope('locks')
        rejectDeadlock({ steps: steps.filter(({ lock }) => scope.has(lock)), length })
      }
      if (outcome.status === 'waiting') return waitWhile('waiting', input, call)
      if (outcome.status === 'none') return outcome

      // Read the status again, because an operator may have revoked the grant in the same log entry.
      return showStatus(call.node.state, input)
    },
  }),

  release: define.command({
    ...commandDefaults,
    summary: 'Releases what the request holds, or cancels its wait',
    input: strict(requestFields),
    result: z.object({ released: z.boolean() }),
    run(input, call) {
      checkOwner(call.identity, input.session)
      return call.submit.release(input)
    },
  }),

  proclaim: define.command({
    ...commandDefaults,
    summary: 'Changes the string that describes the holder to others',
    input: strict({ ...requestFields, value }),
    result: z.void(),
    run(input, call) {
      checkOwner(call.identity, input.session)
      return call.submit.proclaim(input)
    },
  }),

  setValue: define.command({
    ...commandDefaults,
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

      // The request may have gone through another node, so let this replica catch up even if the query allows
      // stale reads.
      await call.node.read(() => undefined)
      return waitWhile(input.until === 'lost' ? 'granted' : 'waiting', input, call)
    },
  }),
}

/** Long-polls while a request has the given status, and then returns its current status. */
async function waitWhile(status: 'waiting' | 'granted', name: RequestName, call: QueryCall<typeof locks>) {
  await call.until(
    (state) => readBareStatus(state, name) === status,
    (hasStatus) => !hasStatus,
  )
  return showStatus(call.node.state, name)
}

/**
 * Returns a request's status without reading the length of its queues. If a poll depended on that, each new
 * waiter would wake all the others.
 */
function readBareStatus(
  { sessions, requests }: ReadonlyLockState,
  name: RequestName,
): RequestStatus['status'] {
  if (!sessions.has(name.session)) return 'none'

  const request = requests.get(requestKey(name.session, name.id))
  if (request === undefined) return 'none'
  return request.tokens === null ? 'waiting' : 'granted'
}
