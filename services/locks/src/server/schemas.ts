// Schemas of requests and answers, from which the OpenAPI document is generated. See also routes/pagination.ts.

import type { LockInfo, SessionDetails, SessionInfo } from '@quorate/client'
import { type Describes, failure, hold, strict } from '@quorate/server'
import { z } from 'zod'
import { config } from '../machine/config.ts'
import { idLengthMax, nameLengthMax, valueLengthMax } from '../machine/rejections.ts'
import { programLengthMax } from '../machine/sessions.ts'
import { separator } from '../machine/state.ts'

const text = (lengthMax: number) =>
  z
    .string()
    .min(1)
    .max(lengthMax)
    .refine((given) => !given.includes(separator), 'It must not contain a NUL character')

const lockName = text(nameLengthMax)
/** Name of a session, which begins with its client's name. */
const session = text(idLengthMax)
const id = text(idLengthMax)
const value = z.string().max(valueLengthMax).nullable()
const milliseconds = z.number().int().min(0)

/** Parameter of a session's commands about lock requests and named values. */
export const commandQuery = strict({
  generation: z.coerce
    .number()
    .int()
    .min(0)
    .default(0)
    .describe(
      'Increase this number whenever a command gets no answer. Once a command with the new number succeeds, late commands with a lower number are refused',
    ),
})
export const waitingCommandQuery = hold.extend(commandQuery.shape)

export const sessionPath = strict({ session })
export const requestPath = strict({ session, id })
export const lockPath = strict({ lock: lockName })
export const namedValuePath = lockPath.extend({ name: text(idLengthMax) })

export const requestQuery = hold.extend({
  until: z
    .enum(['decided', 'lost'])
    .default('decided')
    .describe(
      'decided: waits until the request is granted or ends; lost: waits until it is no longer granted',
    ),
})
export const changesQuery = hold.extend({
  seen: z
    .string()
    .optional()
    .describe('The last tag of the lock that the client has seen. Default: waits for the next change'),
})
export const tokenQuery = strict({ token: z.coerce.number().int().min(0) })

const want = z.discriminatedUnion('mode', [
  strict({ mode: z.enum(['exclusive', 'shared']), lock: lockName }),
  strict({
    mode: z.literal('permits'),
    lock: lockName,
    count: z.number().int().min(1),
    of: z.number().int().min(1).describe('Number of permits of the semaphore, the same in all requests'),
  }),
])

/** The body and all its keys are optional. */
export const sessionBody = z.preprocess(
  (given) => given ?? {},
  strict({
    id: text(60).optional().describe('A repeated id returns the existing session. Default: a random id'),
    program: text(programLengthMax)
      .optional()
      .describe('Names the holder to people, such as `backup.sh on web1`'),
    ttlMs: milliseconds
      .optional()
      .describe(
        'Time after which the session expires unless it is renewed, in milliseconds. The default follows the timeouts of Corosync, and each renewal names it',
      ),
    lockDelayMs: milliseconds
      .default(0)
      .describe(
        'How long the locks stay blocked after the session expires or an operator ends it, in milliseconds',
      ),
  }),
)

export const requestBody = strict({
  id,
  owner: z
    .string()
    .max(idLengthMax)
    .default('')
    .describe('Name of the task that sends the request. Several tasks can share a session'),
  wants: z.array(want).min(1),
  waitMs: milliseconds
    .nullable()
    .default(null)
    .describe(
      'How long the request may wait in the queue, in milliseconds. 0: not at all; null: as long as the session lives',
    ),
  reentrant: z.boolean().default(false).describe('Whether the owner may acquire what it already holds'),
  detectDeadlock: z.boolean().default(true).describe('Whether a request that causes a deadlock is refused'),
  value: value.default(null).describe('Text that describes the holder to others, such as its address'),
})

export const valueBody = strict({ value })
export const namedValueBody = strict({ session, id, value })
export const forceReleaseBody = strict({ lock: lockName })
export const pausedBody = strict({ paused: z.boolean() })

export const eventsQuery = strict({
  lock: z
    .string()
    .max(nameLengthMax)
    .optional()
    .describe('Reports changes of the locks whose names begin with this text'),
  session: session.optional().describe('Reports everything that this session is granted and loses'),
  losses: session.optional().describe('Reports only what this session loses, and its end'),
}).refine(
  (given) => Object.values(given).filter((each) => each !== undefined).length === 1,
  'Give exactly one of lock, session and losses',
)

/** Milliseconds since 1970, in cluster time. */
const atMs = z.number()
const tokens = z.record(z.string(), z.number())

export const lease = z.object({ ttlMs: z.number(), expiresAtMs: atMs })
export const openedSession = lease.extend({
  session: z.string(),
  defaultTtlMs: z.number().describe('Lifetime that outlasts the death of another host'),
  failureDetectionMs: z
    .number()
    .describe('How long nobody can renew a session when a host dies; 0 if unknown'),
  warning: z.string().optional().describe('Present if `ttlMs` is too short to outlast a dead host'),
})

export const grantedStatus = z.object({ status: z.literal('granted'), tokens })
export const waitingStatus = z.object({
  status: z.literal('waiting'),
  /** Number of other requests that wait for the lock. If the request names several locks, the highest number. */
  others: z.number(),
})
/** The request neither waits nor holds anything. */
const none = z.object({ status: z.literal('none') })

export const requestStatus = z.discriminatedUnion('status', [grantedStatus, waitingStatus, none])
export const noneOrFailure = z.union([none, failure])

export const released = z.object({ released: z.boolean() })

const program = z
  .string()
  .nullable()
  .describe('Program and host that opened the session, as its client has stated them')

const sessionInfo = z.object({
  session: z.string(),
  program,
  client: z.string(),
  ...lease.shape,
  lockDelayMs: z.number(),
  requests: z.number(),
})

export const sessionDetails = sessionInfo.extend({
  requestList: z.array(
    z.object({
      id: z.string(),
      owner: z.string(),
      wants: z.array(want),
      value: z.string().nullable(),
      tokens: tokens.nullable(),
    }),
  ),
})

const requestInfo = z.object({
  session: z.string(),
  program,
  id: z.string(),
  owner: z.string(),
  mode: z.enum(['exclusive', 'shared', 'permits']),
  count: z.number(),
  value: z.string().nullable(),
  token: z.number().nullable(),
  sinceMs: atMs,
})

const lockInfo = z.object({
  lock: z.string(),
  permits: z.number(),
  used: z.number(),
  sharers: z.number(),
  waiting: z.number(),
  delayedUntilMs: atMs,
  values: z.record(z.string(), z.string()),
  holders: z.array(requestInfo),
  waiters: z.array(requestInfo),
})

true satisfies Describes<typeof sessionInfo, SessionInfo>
true satisfies Describes<typeof sessionDetails, SessionDetails>
true satisfies Describes<typeof lockInfo, LockInfo>

/** The tag changes with any change of the lock. */
export const taggedLock = lockInfo.extend({ tag: z.string() })
export type TaggedLock = z.infer<typeof taggedLock>

export const lockChange = z.discriminatedUnion('changed', [
  taggedLock.extend({ changed: z.literal(true) }),
  z.object({ changed: z.literal(false), tag: z.string() }),
])
export const validity = z.object({ valid: z.boolean() })

/** Name after which the next page begins, or `null` on the last page. */
const after = z.string().nullable()
export const lockList = z.object({ locks: z.array(lockInfo), after })
export const sessionList = z.object({ sessions: z.array(sessionInfo), after })

export const forced = z.object({ requests: z.number() })
export const audit = z.object({
  records: z.array(
    z.object({
      number: z.number(),
      atMs,
      by: z.string(),
      action: z.string(),
      details: z.record(z.string(), z.union([z.string(), z.number(), z.boolean()])),
    }),
  ),
  after: z.number().nullable(),
})

/** Settings that all nodes share. */
export const groupConfig = z.object({ config, paused: z.boolean() })
