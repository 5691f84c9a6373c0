// The operations that let an operator intervene and review earlier interventions. Each command passes the
// caller's name to the machine, which stores it in an audit record.

import { pageFields, pageOf, query, RequestError } from '@quorate/server'
import { strict } from '@quorate/server/conventions'
import { z } from 'zod'
import { lockName } from '../../machine/names.ts'
import { define, type LockNode } from '../define.ts'
import { session } from '../schemas.ts'

const auditRecord = z.object({
  number: z.number(),
  atMs: z.number().describe('Cluster time'),
  by: z.string(),
  action: z.string(),
  details: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()])),
})

const expectedToken = z
  .int()
  .min(1)
  .describe("Fails with `not-holder` unless this is the highest fencing token of the lock's holders")

/** The replica would reject the command too, but with advice for programmers. */
function checkSupportsToken({ replica }: LockNode): void {
  if (replica.version !== 1) return

  const message =
    'The group cannot check who holds the lock until it has switched to version 2 of the locks, so nothing ' +
    'was released. Finish the upgrade, or release the lock without a token'
  throw new RequestError(503, 'version-too-old', message)
}

export const operatorCommands = {
  forceRelease: define.command({
    summary: 'Takes a lock from its holders, and all locks that they acquired together with it',
    role: 'operator',
    names: ({ lock }) => ({ locks: lock }),
    audit: ['lock'],
    input: strict({ lock: lockName, token: expectedToken.optional() }),
    result: z.object({ requests: z.number().describe('Number of requests that held it') }),
    run({ lock, token }, { node, submit, caller }) {
      if (token === undefined) return submit.forceRelease({ lock, by: caller.name })

      checkSupportsToken(node)
      return submit.forceReleaseByToken({ lock, token, by: caller.name })
    },
  }),

  endSession: define.command({
    summary: 'Closes a session of any client',
    role: 'operator',
    audit: ['session'],
    input: strict({ session }),
    result: z.void(),
    run: ({ session }, { submit, caller }) => submit.endSession({ session, by: caller.name }),
  }),

  pause: define.command({
    summary: 'Pauses or resumes all grants',
    role: 'operator',
    audit: ['paused'],
    input: strict({ paused: z.boolean() }),
    result: z.void(),
    run: ({ paused }, { submit, caller }) => submit.pause({ paused, by: caller.name }),
  }),
}

export const operatorQueries = {
  isPaused: query(z.void(), ({ paused }: LockNode['state']) => paused, {
    summary: 'Returns whether an operator has paused all grants',
    role: 'operator',
    result: z.boolean(),
  }),

  audit: define.query({
    summary: 'Lists the actions of operators, the oldest first',
    role: 'operator',
    input: strict(pageFields).prefault({}),
    result: pageOf(auditRecord),
    run: (page, call) =>
      call.page(
        page,
        ({ audit }) => audit,
        // The key is the record's number in hexadecimal: see `ordinal` in state.ts.
        (record, key) => ({ number: Number.parseInt(key, 16), ...record }),
      ),
  }),
}
