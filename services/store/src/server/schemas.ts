// Schemas of the store's requests and answers.

import type { KeyValue } from '@quorate/client'
import { type Describes, stale, strict } from '@quorate/server'
import { z } from 'zod'
import { keyBytesMax } from '../machine/config.ts'

/** One day. */
const ttlMsMax = 86_400_000

const version = z.number().describe('Revision of the store when the value was set. Also the entity tag')
const expiresAtMs = z.number().nullable().describe('Milliseconds since 1970 in cluster time, or null')

const encoding = z
  .literal('base64')
  .optional()
  .describe('Present if the value is not UTF-8, and therefore in base64')

export const entry = z.object({ key: z.string(), value: z.string(), encoding, version, expiresAtMs })
export const changed = z.object({ key: z.string(), version })
export const renewed = changed.extend({ expiresAtMs })
export const list = z.object({ revision: z.number(), keys: z.array(entry) })

true satisfies Describes<typeof entry, KeyValue>

/** The key is the rest of the path, whose slashes need not be encoded. */
export const keyPath = strict({
  '*': z
    .string()
    .min(1, 'A key must not be empty')
    .refine((key) => Buffer.byteLength(key) <= keyBytesMax, `A key must have at most ${keyBytesMax} bytes`)
    .refine(
      (key) => !/^\.\.?$/.test(key),
      "A key must not be '.' or '..', because browsers remove these from URLs",
    ),
})

const prefix = z.string().default('').describe('Beginning of the keys')
export const listQuery = stale.extend({ prefix })
export const watchQuery = strict({
  prefix,
  after: z.coerce
    .number()
    .int()
    .min(1)
    .optional()
    .describe('Reports only the changes after this revision, without the present keys'),
})

const ttlMs = z.coerce
  .number()
  .int()
  .min(1)
  .max(ttlMsMax)
  .describe('Time until the key expires, in milliseconds')
export const putQuery = strict({ ttlMs: ttlMs.optional() })
export const renewQuery = strict({ ttlMs })

/** A request without a body puts an empty value. */
export const value = z.preprocess(
  (given) => given ?? Buffer.alloc(0),
  z.custom<Buffer>().meta({ type: 'string' }),
)
