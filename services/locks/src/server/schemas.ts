// Schemas that several operations share. A schema with a `title` is also published as a type of that name in
// `@quorate/client`.

import { strict } from '@quorate/server/conventions'
import { z } from 'zod'
import { lockName, nameLengthMax, nameSchema } from '../machine/names.ts'
import { idLengthMax, valueLengthMax } from '../machine/rejections.ts'

export const prefix = z
  .string()
  .max(nameLengthMax)
  .default('')
  .describe('Only names that start with this string')

export const id = nameSchema(idLengthMax)
export const session = nameSchema(idLengthMax)
export const value = z.string().max(valueLengthMax).nullable()
export const milliseconds = z.int().min(0)

export const want = z
  .discriminatedUnion('mode', [
    strict({ mode: z.enum(['exclusive', 'shared']), lock: lockName }),
    strict({
      mode: z.literal('permits'),
      lock: lockName,
      count: z.int().min(1),
      of: z.int().min(1).describe('Number of permits of the semaphore, the same in all requests'),
    }),
  ])
  .meta({ title: 'WantedLock', description: 'A lock of a request, and the mode in which it is wanted' })

/** Fencing tokens by lock name. */
export const tokens = z.record(z.string(), z.number())

export const application = z
  .string()
  .nullable()
  .describe('Program and host that opened the session, as its client has stated them; `null` if it has not')

export const holderValue = value.describe('String that describes the holder to others, such as its address')

const requestInfo = z
  .object({
    session: z.string(),
    application,
    id: z.string(),
    owner: z.string(),
    mode: z.enum(['exclusive', 'shared', 'permits']),
    count: z.number().describe('Number of permits; 1 for an ordinary lock'),
    value: holderValue,
    token: z.number().nullable().describe('Fencing token, or `null` while the request waits'),
    sinceMs: z.number().describe('Cluster time at which the request was granted, or started to wait'),
  })
  .meta({ title: 'RequestInfo', description: 'A request that holds a lock or waits for it' })

export const lockInfo = z
  .object({
    lock: z.string(),
    permits: z.number().describe('Number of permits of a semaphore; 0 for an ordinary lock'),
    used: z
      .number()
      .describe(
        'Permits in use. For an ordinary lock, the number of exclusive holds: an owner can have several',
      ),
    sharers: z.number(),
    waiting: z.number(),
    delayedUntilMs: z
      .number()
      .describe(
        'Cluster time until which the lock is blocked after a holder has lost its session; otherwise 0',
      ),
    highestToken: z
      .number()
      .nullable()
      .describe('Highest fencing token of all holders, which `forceRelease` takes; `null` if there are none'),
    values: z.record(z.string(), z.string()).describe('Named values, which stay after the release'),
    holders: z.array(requestInfo).describe('The first holders, sorted by session and owner'),
    waiters: z.array(requestInfo).describe('The first waiters, in the order of the queue'),
  })
  .meta({ title: 'LockInfo', description: 'A lock with its holders and waiters' })
