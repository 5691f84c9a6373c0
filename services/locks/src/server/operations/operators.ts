// The operations that let an operator intervene and review earlier interventions. Each command passes the
// caller's name to the machine, which stores it in an audit record.

import { pageFields, pageOf, query } from '@quorate/server'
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

export const operatorCommands = {
  forceRelease: define.command({
    summary: 'Takes a lock from its holders, and all locks that they acquired together with it',
    role: 'operator',
    names: ({ lock }) => ({ locks: lock }),
    audit: ['lock'],
    input: strict({ lock: lockName }),
    result: z.object({ requests: z.number().describe('Number of requests that held it') }),
    run: ({ lock }, { submit, caller }) => submit.forceRelease({ lock, by: caller.name }),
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
