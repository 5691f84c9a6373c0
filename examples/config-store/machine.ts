// A configuration store with compare-and-set. Every write gives its key a new revision. A command with
// `ifRevision` succeeds only if the key still has that revision, where 0 stands for a missing key.

import { defineMachine, Table } from '@quorate/core'
import { z } from 'zod'

export interface Entry {
  readonly value: string
  readonly revision: number
}

/** Upper bound of the setting `valueBytesMax`. */
export const valueBytesCeiling = 65_536

// A strict object rejects a misspelt `ifRevision`, which would otherwise make the write unconditional.
const target = z.strictObject({ key: z.string().min(1).max(200), ifRevision: z.int().min(0).optional() })

function hasConflict(entry: Entry | undefined, ifRevision: number | undefined): boolean {
  const revision = entry?.revision ?? 0
  return ifRevision !== undefined && ifRevision !== revision
}

export const machine = defineMachine({
  name: 'config-store',
  version: 1,
  settings: z.object({
    valueBytesMax: z.int().min(1).max(valueBytesCeiling).default(1024).describe('Maximum size of a value'),
  }),
  initial: () => ({ entries: new Table<Entry>() }),
  rejections: ['conflict', 'too-large'],
  inputs: { put: target.extend({ value: z.string().max(valueBytesCeiling) }), remove: target },
  reducers: {
    /** Returns the key's new revision. */
    put({ entries, settings }, { key, value, ifRevision }, ctx) {
      // Only a reducer can enforce the limit, because the node that received the request may still have an
      // old setting.
      if (Buffer.byteLength(value) > settings.valueBytesMax) {
        throw ctx.rejection('too-large', `The limit is ${settings.valueBytesMax} bytes`)
      }
      if (hasConflict(entries.get(key), ifRevision)) throw ctx.rejection('conflict', `'${key}' has changed`)

      entries.set(key, { value, revision: ctx.revision })
      return ctx.revision
    },

    /** Returns whether the key existed. */
    remove({ entries }, { key, ifRevision }, ctx) {
      if (hasConflict(entries.get(key), ifRevision)) throw ctx.rejection('conflict', `'${key}' has changed`)
      return entries.delete(key)
    },
  },
})
