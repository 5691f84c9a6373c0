// Schemas of the store's requests and answers.

import type { KeyHistory, KeyPage, KeyValue } from '@quorate/client'
import { type Describes, stale, strict } from '@quorate/server'
import { z } from 'zod'
import { keyBytesMax } from '../machine/config.ts'
import { cursorPattern } from './pages.ts'

/** One day. */
const ttlMsMax = 86_400_000

const version = z.number().describe('Revision of the store when the value was set. Also the entity tag')
const expiresAtMs = z.number().nullable().describe('Milliseconds since 1970 in cluster time, or null')

const encoding = z
  .literal('base64')
  .optional()
  .describe('Present if the value is not UTF-8, and therefore in base64')

const keyBase64 = z.base64().min(1).optional().describe('The exact key. Present if it is not UTF-8')

export const entry = z.object({
  key: z.string(),
  keyBase64,
  value: z.string(),
  encoding,
  version,
  expiresAtMs,
})
export const changed = z.object({ key: z.string(), version })
export const renewed = changed.extend({ expiresAtMs })
export const stored = z.object({ version })
export const deleted = z.object({
  deleted: z.number(),
  remaining: z.number().describe('Keys that still have the prefix. Send another request to delete them'),
})
export const compacted = z.object({ compacted: z.number().describe('Oldest revision that the store keeps') })
export const list = z.object({
  revision: z.number(),
  keys: z.array(entry).readonly(),
  cursor: z.string().nullable().describe('Selects the next page; null on the last one'),
})
export const history = z.object({
  changes: z
    .array(
      z.object({
        version,
        value: z.string().nullable().describe('null for a deletion'),
        encoding,
        created: z.boolean().describe('Whether the key did not exist before'),
        timeMs: z.number().describe('Milliseconds since 1970'),
        by: z.string().nullable().describe('Name of the identity; null if the key has expired'),
      }),
    )
    .readonly(),
  before: z.number().nullable().describe('Selects the next page; null on the last one'),
})

true satisfies Describes<typeof entry, KeyValue>
true satisfies Describes<typeof list, KeyPage>
true satisfies Describes<typeof history, KeyHistory>

const text = z
  .string()
  .refine((given) => !/\p{Cs}/u.test(given), 'It must not contain half of a surrogate pair')
const isBase64 = (given: string): boolean => Buffer.from(given, 'base64').toString('base64') === given

/** A key with its value, as in `POST /keys` and in the files of `quorate kv export`. */
export const keyContent = strict({ key: text.min(1), keyBase64, value: text, encoding }).refine(
  (given) => given.encoding === undefined || isBase64(given.value),
  'The value must be in base64, as its encoding says',
)
export const contents = strict({ keys: z.array(keyContent).min(1) })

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
const revision = z.coerce.number().int().min(1)
const limit = z.coerce
  .number()
  .int()
  .min(1)
  .max(1_000)
  .describe('Highest number of items. A page may have fewer')

export const listQuery = stale.extend({
  prefix,
  limit: limit.default(1_000),
  cursor: z
    .string()
    .regex(cursorPattern, 'It must be the cursor of the previous page')
    .optional()
    .describe('The cursor of the previous page'),
})
export const historyQuery = stale.extend({
  limit: limit.default(100),
  before: revision.optional().describe('Lists only the changes before this revision'),
})
export const watchQuery = strict({
  prefix,
  after: revision
    .optional()
    .describe('Reports only the changes after this revision, without the present keys'),
})
export const deleteQuery = strict({
  prefix: z.string().min(1, 'It must not be empty').describe('Beginning of the keys'),
})
export const compactQuery = strict({ revision: revision.describe('Oldest revision to keep') })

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
