// The operations of the store. For curl, single keys also have hand-written routes: see routes.ts.

import type { KeyContent } from '@quorate/client'
import { operationsOf, pageFields, pageOf, RequestError, strict } from '@quorate/server'
import { z } from 'zod'
import { checkRevision } from '../machine/compaction.ts'
import { keysPerRequestLimit, requestBytesLimit } from '../machine/config.ts'
import type { store } from '../machine/machine.ts'
import { encodeKey, withPrefix } from '../machine/state.ts'
import { openChanges } from './changes.ts'
import { callerOf, KeyScope } from './key-scope.ts'
import { checkValue, type KeyValueStore } from './key-value-store.ts'
import { findEntry, historyCursor, listCursor, listHistory, listKeys, parseListCursor } from './pages.ts'
import {
  key,
  keyChange,
  keyContent,
  keyPage,
  keyPut,
  keyRevision,
  keyTarget,
  keyValue,
  prefix,
  revision,
  version,
} from './schemas.ts'
import { readContent } from './texts.ts'

const define = operationsOf<typeof store, KeyValueStore>()

/** zod's own `max` would come after it has checked each element, and a body has room for millions. */
function checkLength(keys: readonly KeyContent[], context: z.RefinementCtx): readonly KeyContent[] {
  if (Array.isArray(keys) && keys.length > keysPerRequestLimit)
    context.addIssue(`A request may have at most ${keysPerRequestLimit} keys (got ${keys.length})`)
  return keys
}

/** Base64 takes four characters for three bytes. */
const inputBytesMax = requestBytesLimit * 1.5

const names = ({ key }: { readonly key: string }) => ({ keys: key })

export const operations = {
  get: define.query({
    summary: 'Returns a key; `null` if it does not exist',
    role: 'reader',
    names,
    input: strict({ key }),
    result: keyValue.nullable(),
    run: ({ key }, call) => call.read((state) => findEntry(call.node.replica, state, key)),
  }),

  put: define.command({
    summary: 'Sets the value of a key. With ttlMs, the key expires',
    role: 'client',
    names,
    inputBytesMax,
    input: keyPut,
    result: z.object({ version }),
    run(input, { node, identity, submit }) {
      const { condition, ttlMs = null } = input
      const { key, value } = readContent(input)
      checkValue(node, value)
      return submit.put({ key, condition, caller: callerOf(identity), value, ttlMs })
    },
  }),

  delete: define.command({
    summary: 'Deletes a key',
    role: 'client',
    names,
    input: keyTarget,
    result: z.object({ version: z.number().describe('Version that the key had') }),
    run: ({ key, condition }, { identity, submit }) =>
      submit.delete({ key: encodeKey(key), condition, caller: callerOf(identity) }),
  }),

  putAll: define.command({
    summary: 'Sets the values of several keys, in one transaction',
    role: 'client',
    names: 'scoped',
    inputBytesMax,
    input: strict({ keys: z.preprocess(checkLength, z.array(keyContent).min(1)) }),
    result: z.object({ version }),
    async run({ keys }, { context, node, identity, submit }) {
      const puts = keys.map((each) => ({ type: 'put', lease: null, ...readContent(each) }) as const)
      const { requestBytesMax } = node.state.config
      // A single key counts as in `PUT /keys/KEY`, so that every exported key can be imported again.
      const bytes = puts.reduce(
        (sum, { key, value }) => sum + value.length + (puts.length > 1 ? key.length : 0),
        0,
      )
      if (bytes > requestBytesMax)
        throw new RequestError(
          413,
          'too-large',
          `The keys and values of a request must have at most ${requestBytesMax} bytes (got ${bytes})`,
        )
      const transaction = { comparisons: [], success: puts, failure: [] }
      return { version: (await context.transact(identity, transaction, { submit })).revision }
    },
  }),

  deletePrefix: define.command({
    summary: 'Deletes the keys that start with a prefix, as many as one request may change',
    role: 'client',
    names: 'scoped',
    input: strict({ prefix: key.describe('Start of the keys') }),
    result: z.object({
      deleted: z.number(),
      remaining: z.number().describe('Keys that still have the prefix. Send another request to delete them'),
    }),
    run: ({ prefix }, { context, identity, submit }) =>
      context.deleteFirst(identity, withPrefix(encodeKey(prefix)), submit),
  }),

  compact: define.command({
    summary: 'Drops the history of all keys before a revision',
    role: 'operator',
    audit: ['revision'],
    input: strict({ revision: revision.describe('Oldest revision to keep') }),
    result: z.object({ compacted: z.number().describe('Oldest revision that the store keeps') }),
    async run({ revision }, { submit }) {
      await submit.compact({ revision })
      return { compacted: revision }
    },
  }),

  list: define.query({
    summary: 'Lists the keys that start with a prefix, sorted by their bytes',
    role: 'reader',
    names: 'scoped',
    input: strict({ prefix, ...pageFields, cursor: listCursor }).prefault({}),
    result: keyPage,
    async run(input, call) {
      const ranges = new KeyScope(call.identity).narrow(encodeKey(input.prefix))
      let { revision, first } = parseListCursor(input.cursor)
      const page = await call.page(input, (state) => {
        revision ||= state.revision
        checkRevision(state, revision)
        return listKeys(call.node.replica, state, { ranges, revision, first })
      })
      return { revision, ...page }
    },
  }),

  history: define.query({
    summary: 'Lists the changes of a key that were not compacted, the newest first',
    role: 'reader',
    names,
    input: strict({ key, ...pageFields, cursor: historyCursor }),
    result: pageOf(keyRevision),
    run: (input, call) => call.page(input, (state) => listHistory(state, encodeKey(input.key), input.cursor)),
  }),

  changes: define.watch({
    summary: 'Reports the current keys with a prefix, and then their changes. No transaction is split',
    role: 'reader',
    names: 'scoped',
    input: strict({
      prefix,
      after: revision
        .optional()
        .describe('Reports only the changes after this revision, without the current keys'),
    }).prefault({}),
    result: z.array(keyChange),
    open: openChanges,
  }),
}
