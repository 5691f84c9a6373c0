// The last commands, who submitted them, what they did, and the state after each.

import type { LogRecord, StateChange } from '@quorate/client'
import { isRenewal } from '@quorate/client/internal'
import type { History, HistoryEntry } from '@quorate/core'
import { asJson } from '@quorate/core/internal/tools'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'
import { Quota, searchMs } from '../../overload/limits.ts'
import { strict } from '../../service/schemas.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { define } from '../define.ts'
import { findRunning } from '../machine/operations.ts'
import { LogFeed } from './log-feed.ts'
import { mentions, recordsOf } from './records.ts'
import { changePage, logPage, logUpdate, statePart } from './schemas.ts'
import { describePart, nothing, partAt, valueLengthMax } from './state-parts.ts'

const index = z.int().min(0)
const before = index.optional().describe('Only entries before this index')
const limit = (most: number, otherwise: number) => z.int().min(1).max(most).default(otherwise)

const path = z
  .array(z.string())
  .max(100)
  .default([])
  .describe('Names on the way to a part of the state, such as ["store","entries"]')

/**
 * A page of changes ends after this many characters of JSON, because the node does nothing else while it
 * sends them.
 */
const changesLengthMax = 500_000

/**
 * Searches that one operator may run at the same time. Each keeps what it has found in memory until it ends.
 */
const searchesMax = 8

const tooManySearches = (name: string, most: number): RequestError =>
  new RequestError(
    429,
    'too-many-searches',
    `'${name}' already runs ${most} searches here. Wait until one has finished`,
  )

/** Returns the operations of one node. They work without a majority. */
export function logOperations() {
  let feed: LogFeed | undefined
  const searches = new Quota(() => searchesMax, tooManySearches)
  const search = <T>(client: string, find: () => Promise<T>): Promise<T> => {
    const giveBack = searches.take(client)
    return find().finally(giveBack)
  }

  const queries = {
    log: define.query({
      summary: 'Returns the last commands, and other records of the log',
      role: 'operator',
      input: strict({
        before,
        limit: limit(200, 100),
        service: z.string().optional().describe('Only records of this part of the machine'),
        text: z.string().optional().describe('Only records whose JSON contains this text'),
        renewals: z
          .enum(['shown', 'hidden'])
          .default('shown')
          .describe('Records that only keep a lease alive'),
      }).prefault({}),
      result: logPage,
      run: (input, { node, identity }) => search(identity.name, () => findRecords(node, input)),
    }),

    logState: define.query({
      summary: 'Returns a part of the state as it was after an entry',
      role: 'operator',
      input: strict({
        index,
        path,
        after: z.string().optional().describe('Only parts after the one with this key'),
        limit: limit(1_000, 100),
      }),
      result: statePart,
      run({ index, path, after, limit }, { node, context }) {
        const { history } = findRunning(node.replica, context.machine)
        const state = history.at(index)
        if (state !== undefined) return { index, ...describePart(partAt(state, path), after, limit) }
        const known = `The history of this node has entries ${history.first} to ${history.last}`
        throw new RequestError(
          404,
          'no-such-entry',
          `${known}, but no state of the running version after entry ${index}`,
        )
      },
    }),

    logChanges: define.query({
      summary: 'Finds the entries that changed a part of the state',
      role: 'operator',
      input: strict({ path, before, limit: limit(100, 20) }).prefault({}),
      result: changePage,
      run: (input, { node, context, identity }) =>
        search(identity.name, () => findChanges(findRunning(node.replica, context.machine).history, input)),
    }),
  }

  const log = define.watch({
    summary: 'Reports the records of new entries',
    role: 'operator',
    worksWithoutMajority: true,
    input: z.void(),
    result: logUpdate,
    open(_, call) {
      const { replica } = call.node
      feed ??= new LogFeed(() => replica.history)
      return feed.follow(call)
    },
  })
  return { queries, watches: { log } }
}

interface Page {
  readonly before?: number | undefined
  readonly limit: number
}

async function findRecords(
  node: ServiceNode,
  query: Page & {
    readonly service?: string | undefined
    readonly text?: string | undefined
    readonly renewals: 'shown' | 'hidden'
  },
): Promise<z.input<typeof logPage>> {
  const { history } = node.replica
  const { service, text = '', renewals } = query
  const isWanted = (record: LogRecord): boolean =>
    (renewals === 'shown' || !isRenewal(record)) && (text === '' || JSON.stringify(record).includes(text))
  const { first, last } = history
  const records: LogRecord[] = []
  const endMs = performance.now() + searchMs
  for await (const entry of node.yielding(history.entries(query.before))) {
    const found = recordsOf(entry, ({ part }) => service === undefined || part === service)
    records.push(...found.filter(isWanted).reverse())
    const isOver = records.length >= query.limit || performance.now() > endMs
    if (isOver) return { first, last, before: entry.index > first ? entry.index : null, records }
  }
  return { first, last, before: null, records }
}

async function findChanges(
  history: History<unknown>,
  query: Page & { readonly path: readonly string[] },
): Promise<z.input<typeof changePage>> {
  const { first } = history
  const changes: StateChange[] = []
  let length = 0
  const selected = (state: unknown): unknown => partAt(state, query.path)
  for await (const { entry, before, after } of history.changes(selected, query.before)) {
    const change = {
      index: entry.index,
      timeMs: entry.timeOfDayMs,
      records: causesOf(entry, query.path),
      ...(before !== nothing && { before: asJson(before, valueLengthMax) }),
      ...(after !== nothing && { after: asJson(after, valueLengthMax) }),
    }
    changes.push(change)
    length += JSON.stringify(change).length
    const isOver = changes.length === query.limit || length > changesLengthMax
    if (isOver) return { first, before: entry.index, changes }
  }
  return { first, before: null, changes }
}

/** Returns the records that mention a name in the path. If none does, returns all. */
function causesOf(entry: HistoryEntry, path: readonly string[]): LogRecord[] {
  const causes = recordsOf(entry, ({ input }) => path.some((name) => mentions(input, name)))
  return causes.length > 0 ? causes : recordsOf(entry)
}
