// The operations of the store. For curl, single keys also have hand-written routes: see routes.ts.

import type { ImportedKey, ImportedLease, KeyContent } from '@quorate/client'
import { type Identity, operationsOf, pageFields, pageOf, RequestError } from '@quorate/server'
import { cliName, hasShare, strict } from '@quorate/server/conventions'
import { z } from 'zod'
import { checkCompaction, checkRevision } from '../machine/compaction.ts'
import { checkPart, type ImportInput } from '../machine/import.ts'
import type { store } from '../machine/machine.ts'
import { requestBytesLimit } from '../machine/settings.ts'
import { checkPresent } from '../machine/single-keys.ts'
import { encodeKey, withPrefix } from '../machine/state.ts'
import { openChanges } from './changes.ts'
import { readContent } from './encoding.ts'
import { listFolder } from './folders.ts'
import { checkGrowth, checkLeases } from './import-checks.ts'
import { callerOf, KeyScope } from './key-scope.ts'
import { checkValue, type KeyValueStore, type StoreNode } from './key-value-store.ts'
import {
  findEntry,
  folderCursor,
  historyCursor,
  listCursor,
  listHistory,
  listKeys,
  parseListCursor,
} from './pages.ts'
import {
  expiresAtMs,
  folderItem,
  importedKey,
  importedLease,
  importedRevision,
  key,
  keyChange,
  keyContent,
  keyPage,
  keyPut,
  keyRenewal,
  keyRevision,
  keyTarget,
  keyValue,
  modRevision,
  prefix,
  revision,
  searchText,
} from './schemas.ts'

const define = operationsOf<typeof store, KeyValueStore>()

/**
 * Cuts a list after its first invalid item. zod would describe each one, which takes a kilobyte for two
 * characters.
 */
const untilInvalid =
  <Item>(schema: z.ZodType) =>
  (items: readonly Item[]): readonly Item[] => {
    const place = Array.isArray(items) ? items.findIndex((each) => !schema.safeParse(each).success) : -1
    return place === -1 ? items : items.slice(0, place + 1)
  }

/** Base64 takes four characters for three bytes. */
const inputBytesMax = requestBytesLimit * 1.5

/** @throws {RequestError} `too-large` */
function checkSize({ state }: StoreNode, puts: readonly ReturnType<typeof readContent>[]): void {
  const { requestBytesMax } = state.settings
  // A single key counts as in `PUT /keys/KEY`, so that every exported key can be imported again.
  const bytes = puts.reduce(
    (sum, { key, value }) => sum + value.length + (puts.length > 1 ? key.length : 0),
    0,
  )
  if (bytes > requestBytesMax) {
    throw new RequestError(
      413,
      'too-large',
      `The keys and values of a request must have at most ${requestBytesMax} bytes (got ${bytes})`,
    )
  }
}

/** A misspelt owner could renew none of its leases. @throws {RequestError} `bad-request` */
function checkOwner({ identities }: StoreNode, owner: string): void {
  if (identities.list().some(({ name }) => name === owner)) return
  const advice = `Create it first, with "${cliName()} token create" or "${cliName()} tls client"`
  throw new RequestError(400, 'bad-request', `The lease owner '${owner}' is no identity. ${advice}`)
}

const importPart = strict({
  revision: importedRevision.describe('Revision of the etcd. The store continues above it'),
  leaseOwner: z
    .string()
    .max(200)
    .optional()
    .describe('Identity that may renew the leases. Default: the caller'),
  leases: z.preprocess(untilInvalid<ImportedLease>(importedLease), z.array(importedLease)),
  keys: z.preprocess(untilInvalid<ImportedKey>(importedKey), z.array(importedKey)),
})

/** Returns the command for a part of an import. @throws {RequestError} `too-large`, `bad-request` */
async function readPart(
  part: z.output<typeof importPart>,
  node: StoreNode,
  identity: Identity,
): Promise<ImportInput> {
  const { revision, leaseOwner = identity.name } = part
  const keys = part.keys.map(({ content, lease, ...numbers }) => ({
    ...{ ...numbers, ...readContent(content) },
    lease: lease === undefined ? null : BigInt(lease),
  }))
  checkSize(node, keys)
  // Another node may have created the identity a moment ago.
  await node.barrier()
  if (leaseOwner !== identity.name) checkOwner(node, leaseOwner)
  const leases = part.leases.map(({ id, ttlMs }) => ({ id: BigInt(id), ttlMs }))
  return { revision, leaseOwner, leases, keys, caller: callerOf(identity) }
}

const count = z.int().min(0)

const countedLease = strict({
  ...importedLease.shape,
  keys: count.describe('Number of its keys in all parts of the import'),
})

const dryRun = z.boolean().optional().describe('Makes the same checks, but changes nothing')

const names = ({ key }: { readonly key: string }) => ({ keys: key })

export const commands = {
  put: define.command({
    summary: 'Sets the value of a key. With ttlMs, the key expires',
    role: 'client',
    names,
    inputBytesMax,
    input: keyPut,
    result: z.object({ revision: modRevision }),
    run(input, { node, identity, submit }) {
      const { condition } = input
      const ttlMs = input.keepLease ? 'keep' : (input.ttlMs ?? null)
      const { key, value } = readContent(input)
      checkValue(node, value)
      return submit.put({ key, condition, caller: callerOf(identity), value, ttlMs })
    },
  }),

  renew: define.command({
    summary: 'Renews the lease of a key. Its revision stays',
    role: 'client',
    names,
    input: keyRenewal,
    result: z.object({ revision: modRevision, expiresAtMs }),
    run: ({ key, condition, ttlMs }, { identity, submit }) =>
      submit.renew({ key: encodeKey(key), condition, caller: callerOf(identity), ttlMs }),
  }),

  delete: define.command({
    summary: 'Deletes a key',
    role: 'client',
    names,
    input: strict({ ...keyTarget.shape, dryRun }),
    result: z.object({ revision: z.number().describe('Revision that the key had') }),
    run({ key, condition, dryRun }, { identity, node, submit }) {
      const input = { key: encodeKey(key), condition, caller: callerOf(identity) }
      if (!dryRun) return submit.delete(input)
      return node.read((state) => ({ revision: checkPresent(state, input, node.replica).modRevision }))
    },
  }),

  putAll: define.command({
    summary: 'Sets the values of several keys, in one transaction',
    role: 'client',
    names: 'scoped',
    inputBytesMax,
    input: strict({
      keys: z.preprocess(untilInvalid<KeyContent>(keyContent), z.array(keyContent).min(1)),
      dryRun,
    }),
    result: z.object({ revision: modRevision }),
    async run({ keys, dryRun }, { context, node, identity, submit }) {
      const puts = keys.map((each) => ({ type: 'put', lease: null, ...readContent(each) }) as const)
      checkSize(node, puts)
      const transaction = { comparisons: [], success: puts, failure: [] }
      if (dryRun) return { revision: await context.checkTransaction(identity, transaction) }
      return { revision: (await context.transact({ identity, submit }, transaction)).revision }
    },
  }),

  import: define.command({
    summary: 'Adds keys and leases of an etcd with their revisions and ids, and compacts the whole history',
    role: 'operator',
    audit: ['revision'],
    inputBytesMax,
    input: importPart,
    result: z.object({ revision: z.number().describe('New revision of the store') }),
    run: async (part, { node, identity, submit }) => ({
      revision: await submit.import(await readPart(part, node, identity)),
    }),
  }),

  // It changes nothing, but only a command may have such a large input.
  checkImport: define.command({
    summary:
      'Checks a part of an import, as if the keys with the prefix were deleted. checkRoom checks the quotas',
    role: 'operator',
    idempotent: true,
    audit: ['revision'],
    inputBytesMax,
    input: strict({
      ...importPart.shape,
      leases: z.preprocess(untilInvalid<z.input<typeof countedLease>>(countedLease), z.array(countedLease)),
      prefix,
    }),
    result: z.void(),
    async run(part, { context, node, identity }) {
      const input = await readPart(part, node, identity)
      const leases = part.leases.map(({ id, keys }) => ({ id: BigInt(id), keys }))
      await node.read((state) => {
        checkPart(state, input)
        return context.finish(
          checkLeases(state, leases, input.leaseOwner, withPrefix(encodeKey(part.prefix))),
        )
      })
    },
  }),

  deletePrefix: define.command({
    summary: 'Deletes the keys that start with a prefix, as many as one request may change',
    role: 'client',
    names: 'scoped',
    input: strict({ prefix: key.nullable().describe('Start of the keys; `null` selects all keys'), dryRun }),
    result: z.object({
      deleted: z.number(),
      remaining: z.number().describe('Keys that still have the prefix. Send another request to delete them'),
    }),
    run: ({ prefix, dryRun }, call) =>
      call.context.deleteFirst(call, withPrefix(encodeKey(prefix ?? '')), dryRun),
  }),

  compact: define.command({
    summary: 'Drops the history of all keys before a revision',
    role: 'operator',
    audit: ['revision', 'dryRun'],
    input: strict({ revision: revision.describe('Oldest revision to keep'), dryRun }),
    result: z.object({ compacted: z.number().describe('Oldest revision that the store keeps') }),
    async run({ revision, dryRun }, { node, submit }) {
      await (dryRun ? node.read((state) => checkCompaction(state, revision)) : submit.compact({ revision }))
      return { compacted: revision }
    },
  }),
}

export const queries = {
  get: define.query({
    summary: 'Returns a key; `null` if it does not exist',
    role: 'reader',
    names,
    input: strict({ key }),
    result: keyValue.nullable(),
    run: ({ key }, call) => call.read((state) => findEntry(call.node.replica, state, key)),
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

  folder: define.query({
    summary:
      'Lists the keys that start with a prefix, with one item for each subfolder. A slash ends a folder',
    role: 'reader',
    names: 'scoped',
    input: strict({ prefix, text: searchText, ...pageFields, cursor: folderCursor }).prefault({}),
    result: pageOf(folderItem),
    run: (input, call) =>
      call.page(input, (state) =>
        listFolder(state, new KeyScope(call.identity), { ...input, prefix: encodeKey(input.prefix) }),
      ),
  }),

  history: define.query({
    summary: 'Lists the changes of a key that were not compacted, the newest first',
    role: 'reader',
    names,
    input: strict({ key, ...pageFields, cursor: historyCursor }),
    result: pageOf(keyRevision),
    run: (input, call) => call.page(input, (state) => listHistory(state, encodeKey(input.key), input.cursor)),
  }),

  checkRoom: define.query({
    summary: 'Checks that the quotas and the memory of the group have room for further keys and leases',
    role: 'client',
    names: 'scoped',
    input: strict({
      keys: count.describe('Number of keys'),
      bytes: count.describe('Size of all these keys and their values'),
      keyBytes: count.default(0).describe('Size of these keys alone. The store keeps each several times'),
      leases: count.default(0).describe('Number of leases'),
      replaces: prefix
        .unwrap()
        .optional()
        .describe(
          'Counts neither the keys with this prefix nor any history. Needs an operator without prefixes',
        ),
    }).refine(
      ({ keyBytes, bytes }) => keyBytes <= bytes,
      'keyBytes must not exceed bytes, which includes it',
    ),
    result: z.void(),
    async run({ replaces, ...growth }, { context, node, identity }) {
      const replaced = replaces === undefined ? null : withPrefix(encodeKey(replaces))
      if (replaced !== null && hasShare(identity)) {
        throw new RequestError(403, 'forbidden', 'Replacing keys needs the role operator, without prefixes')
      }
      await node.read((state) =>
        context.finish(checkGrowth(node, state, { ...growth, replaced }, callerOf(identity))),
      )
    },
  }),
}

export const watches = {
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
