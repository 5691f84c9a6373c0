// Schemas shared by the store's routes and operations. A schema with a title also becomes a type in
// `@quorate/client`. Keys and values are bytes, which appear in JSON as plain strings if they are valid
// UTF-8, and as base64 otherwise.

import { pageOf } from '@quorate/server'
import { condition, strict } from '@quorate/server/conventions'
import { z } from 'zod'
import { importedRevisionMax } from '../machine/import.ts'
import { ttlMsMax as leaseTtlMsMax } from '../machine/leases.ts'
import { keyBytesMax } from '../machine/settings.ts'

// Common fields

const loneSurrogate = /\p{Cs}/u

/** A string that can be converted to UTF-8 without loss. */
const text = z
  .string()
  .refine((input) => !loneSurrogate.test(input), 'It must not contain half of a surrogate pair')

const isValidKeySize = (bytes: number): boolean => bytes > 0 && bytes <= keyBytesMax
const keySizeMessage = `A key must have 1 to ${keyBytesMax} bytes`

/** Accepts every UTF-8 key that an etcd client can write, even `..`. */
export const key = text.refine((input) => isValidKeySize(Buffer.byteLength(input)), keySizeMessage)

export const prefix = text
  .refine((input) => Buffer.byteLength(input) <= keyBytesMax, `It must have at most ${keyBytesMax} bytes`)
  .default('')
  .describe('Only keys that start with this string')

export const exact = z.boolean().optional().describe('Only the key that equals `prefix`')

/** The maximum TTL of a single put is one day. Leases from etcd clients may be longer. */
export const ttlMsMax = 86_400_000

export const revision = z.int().min(1)

export const modRevision = z.number().describe('Revision of the store at which the change was made')

export const expiresAtMs = z
  .number()
  .nullable()
  .describe('Cluster time at which the key expires, in milliseconds since 1970; `null` if it does not')

const nameFields = {
  key: z.string(),
  keyBase64: z
    .base64()
    .min(1)
    .optional()
    .describe('The exact key in base64. Present if it is not UTF-8: `key` then has replacement characters'),
}

const encoding = z
  .literal('base64')
  .optional()
  .describe('Present if the value is not UTF-8. `value` is then in base64: see `decodeValue`')

const contentFields = { ...nameFields, value: z.string(), encoding }

// Writes

/** Checks base64 with a round trip, because `Buffer.from` silently skips invalid characters. */
function matchesEncoding({ value, encoding }: { value: string; encoding?: 'base64' | undefined }): boolean {
  return encoding === undefined || Buffer.from(value, encoding).toString(encoding) === value
}

const encodingMessage = 'The value must be in base64, as its encoding says'

export const keyTarget = strict({ key, condition: condition.default('any') })

export const keepLeaseDescription = 'True: the key stays attached to its current lease'

interface LeaseOptions {
  readonly ttlMs?: number | undefined
  readonly keepLease?: boolean | undefined
}

/** Converts the lease options of a put to the `ttlMs` field of the machine's command. */
export function toTtl({ ttlMs, keepLease }: LeaseOptions): number | null | 'keep' {
  if (keepLease) return 'keep'
  return ttlMs ?? null
}

export const hasNoLeaseConflict = ({ ttlMs, keepLease }: LeaseOptions): boolean =>
  ttlMs === undefined || !keepLease

export const leaseConflictMessage = 'ttlMs and keepLease exclude each other. Give only one of them'

const ttlMs = z.int().min(1).max(ttlMsMax).describe('Time until the key expires, in milliseconds')

export const keyRenewal = strict({ ...keyTarget.shape, ttlMs })

export const keyPut = strict({
  ...keyTarget.shape,
  value: text,
  encoding,
  ttlMs: ttlMs.optional(),
  keepLease: z.boolean().optional().describe(keepLeaseDescription),
})
  .refine(matchesEncoding, encodingMessage)
  .refine(hasNoLeaseConflict, leaseConflictMessage)

/** Prefers the exact bytes, because replacement characters can make `key` up to three times as long. */
function measureKey({ key, keyBase64 }: { key: string; keyBase64?: string | undefined }): number {
  return keyBase64 === undefined ? Buffer.byteLength(key) : Buffer.byteLength(keyBase64, 'base64')
}

/** A key with its value, as used by `putAll` and in the files that `quorate kv export` writes. */
export const keyContent = strict({ ...contentFields, key: text, value: text })
  .refine((content) => isValidKeySize(measureKey(content)), { path: ['key'], message: keySizeMessage })
  .refine(matchesEncoding, encodingMessage)
  .meta({ title: 'KeyContent', description: 'A key with its value' })

// Imports from etcd

/** A string, because a 64-bit id does not fit into a JavaScript number. */
const leaseId = z
  .string()
  .regex(/^-?[1-9]\d{0,18}$/)
  .describe('Id of a lease, as a decimal number')

export const importedRevision = revision.max(importedRevisionMax)

export const importedKey = strict({
  content: keyContent,
  createRevision: importedRevision,
  modRevision: importedRevision,
  version: z.int().min(1).describe("etcd's version: the number of puts since the key was created"),
  lease: leaseId.optional(),
}).meta({ title: 'ImportedKey', description: 'A key as an etcd has it' })

export const importedLease = strict({
  id: leaseId,
  ttlMs: z.int().min(1).max(leaseTtlMsMax),
}).meta({ title: 'ImportedLease', description: 'A lease as an etcd has it' })

// Queries and watches

export const keyValue = z
  .object({
    ...contentFields,
    revision: modRevision,
    expiresAtMs,
    lease: z
      .string()
      .optional()
      .describe("Id of the key's lease in hex. Present if a client of etcd's API granted it"),
  })
  .meta({ title: 'KeyValue', description: 'A key as the store returns it' })

export const keyPage = z
  .object({
    revision: z.number().describe('Revision of the store that all pages of this list show'),
    historyId: z
      .string()
      .describe('Identifies the history to which the revision belongs. Pass both to the watch `changes`'),
    ...pageOf(keyValue).shape,
  })
  .meta({ title: 'KeyPage', description: 'A part of a list of keys' })

export const searchText = text
  .max(keyBytesMax)
  .default('')
  .describe('Lists instead the keys of all subfolders whose names contain this string, ignoring case')

export const folderItem = z
  .discriminatedUnion('type', [
    z.object({
      type: z.literal('key'),
      ...nameFields,
      revision: modRevision,
      preview: z.object({ value: z.string(), encoding }).describe('The first 100 bytes of the value'),
    }),
    z.object({
      type: z.literal('folder'),
      key: z.string().describe('Prefix of its keys, which ends with a slash'),
      count: z.number().describe('Number of its keys, including those in its subfolders'),
    }),
  ])
  .meta({ title: 'FolderItem', description: 'A key or a subfolder' })

export const keyRevision = z
  .object({
    revision: modRevision,
    value: z.string().nullable().describe('`null` for a deletion'),
    encoding,
    created: z.boolean().describe('True if the key did not exist before'),
    hasLease: z
      .boolean()
      .optional()
      .describe('True if the value had a TTL or another lease. Nodes of version 0.2 do not send this field'),
    timeMs: z.number().describe('Time of day in milliseconds since 1970'),
    by: z
      .string()
      .nullable()
      .describe('Name of the identity that made the change; `null` if the key has expired'),
  })
  .meta({ title: 'KeyRevision', description: 'A put or a deletion in the history of a key' })

export const keyChange = z
  .discriminatedUnion('type', [
    z.object({ type: z.literal('put'), ...contentFields, revision: modRevision }).meta({ title: 'KeyPut' }),
    z
      .object({ type: z.literal('delete'), ...nameFields, revision: modRevision })
      .meta({ title: 'KeyDeletion' }),
    z.object({ type: z.literal('current'), revision: z.number() }),
  ])
  .meta({
    title: 'KeyChange',
    description:
      'The changes of one transaction have the same `revision`. `current` means that all changes up to this revision ' +
      'of the store were reported, and no later one. So it never comes in the middle of a transaction',
  })
