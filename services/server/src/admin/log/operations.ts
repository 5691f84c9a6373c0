// Operations for browsing the recent log: which commands ran, who submitted them, what they did, and what the
// state looked like afterwards. They only read this node's history, so they work without a majority.
//
// An entry is one position in the log. It contains a record for each thing that it did (see records.ts).

import type { LogRecord, StateChange } from '@quorate/client'
import { isRenewal, matchesText } from '@quorate/client/internal'
import type { History, HistoryEntry } from '@quorate/core'
import { asJson } from '@quorate/core/internal/tools'
import { z } from 'zod'
import { RequestError } from '../../errors.ts'
import { Quota, searchMs } from '../../overload/limits.ts'
import type { Call } from '../../service/call.ts'
import { strict } from '../../service/schemas.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { define } from '../define.ts'
import { findRunningReplica } from '../machine/operations.ts'
import { describeOutage } from '../status/advice.ts'
import { LogFeed } from './log-feed.ts'
import { containsString, toLogRecord, toLogRecords } from './records.ts'
import { changePage, logPage, logUpdate, statePart } from './schemas.ts'
import { describePart, findPart, missingPart, valueLengthMax } from './state-parts.ts'

/** A page of changes is cut off after this many characters of JSON, because sending it blocks the node. */
const changesLengthMax = 500_000

/** Maximum number of concurrent searches per operator. Each holds its results in memory until it finishes. */
const searchesMax = 8

const indexSchema = z.int().min(0)
const beforeSchema = indexSchema.optional().describe('Only entries before this index')

const pathSchema = z
  .array(z.string())
  .max(100)
  .default([])
  .describe('Path to a part of the state, such as ["store","entries"]')

const recordSearch = strict({
  before: beforeSchema,
  limit: z.int().min(1).max(200).default(100),
  service: z.string().optional().describe('Only records of this part of the machine'),
  text: z
    .string()
    .optional()
    .describe(
      'Only records that contain this text, in their JSON or as the web page shows them, ignoring case',
    ),
  renewals: z.enum(['shown', 'hidden']).default('shown').describe('Records that only keep a lease alive'),
})

const changeSearch = strict({
  path: pathSchema,
  before: beforeSchema,
  limit: z.int().min(1).max(100).default(20),
})

const logStateQuery = define.query({
  summary: 'Returns a part of the state as it was after an entry',
  role: 'operator',
  input: strict({
    index: indexSchema,
    path: pathSchema,
    after: z.string().optional().describe('Only parts after the one with this key'),
    limit: z.int().min(1).max(1_000).default(100),
  }),
  result: statePart,
  run({ index, path, after, limit }, call) {
    const { node, context } = call
    rejectIfReplaced(call)

    const { history } = findRunningReplica(node.replica, context.machine)
    const state = history.at(index)
    if (state === undefined) {
      throw new RequestError(
        404,
        'no-such-entry',
        `The history of this node has entries ${history.first} to ${history.last}, but no state of the running version after entry ${index}`,
      )
    }

    return { index, ...describePart(findPart(state, path), after, limit) }
  },
})

/** Creates the log operations for one node, which has its own search quota and feed. */
export function createLogOperations() {
  return { queries: createQueries(), watches: { log: createLogWatch() } }
}

function createQueries() {
  const quota = new Quota(() => searchesMax, tooManySearchesError)

  return {
    log: define.query({
      summary: 'Returns the most recent commands and other log records',
      role: 'operator',
      input: recordSearch.prefault({}),
      result: logPage,
      run(search, call) {
        const { node, identity } = call
        rejectIfReplaced(call)

        const releaseQuota = quota.take(identity.name)
        return findRecords(node, search).finally(releaseQuota)
      },
    }),

    logState: logStateQuery,

    logChanges: define.query({
      summary: 'Finds the entries that changed a part of the state',
      role: 'operator',
      input: changeSearch.prefault({}),
      result: changePage,
      run(search, call) {
        const { node, context, identity } = call
        rejectIfReplaced(call)

        const releaseQuota = quota.take(identity.name)
        const { history } = findRunningReplica(node.replica, context.machine)
        return findChanges(history, search).finally(releaseQuota)
      },
    }),
  }
}

function createLogWatch() {
  let feed: LogFeed | undefined

  return define.watch({
    summary: 'Reports the records of new entries',
    role: 'operator',
    worksWithoutMajority: true,
    input: z.void(),
    result: logUpdate,
    open(_, call) {
      rejectIfReplaced(call)

      const { replica } = call.node
      feed ??= new LogFeed(() => replica.history)
      return feed.follow(call)
    },
  })
}

/**
 * A replaced node may accept tokens that were revoked long ago, so only root can still browse its log (C1.3).
 *
 * @throws {RequestError} `replaced`
 */
function rejectIfReplaced({ node, address }: Pick<Call, 'node' | 'address'>): void {
  const { status } = node.replica
  if (status.obstacle?.reason !== 'replaced' || address === 'socket') return

  throw new RequestError(503, 'replaced', describeOutage(status))
}

function tooManySearchesError(identityName: string, limit: number): RequestError {
  return new RequestError(
    429,
    'too-many-searches',
    `'${identityName}' is already running ${limit} searches here. Wait until one has finished`,
  )
}

/** Searches the log backwards until the page is full, time runs out, or there are no older entries. */
async function findRecords(
  node: ServiceNode,
  { before, limit, service, text = '', renewals }: z.output<typeof recordSearch>,
): Promise<z.input<typeof logPage>> {
  const isShown = (record: LogRecord): boolean => renewals === 'shown' || !isRenewal(record)
  const isMatch = (entry: HistoryEntry, place: number): boolean => {
    if (text === '') return true

    // Search before the truncation, which would hide most keys of an import, for example.
    const record = toLogRecord(entry, place, Number.POSITIVE_INFINITY)
    return isShown(record) && matchesText(record, text)
  }

  const { history } = node.replica
  const { first, last } = history
  const records: LogRecord[] = []
  const stopAtMs = performance.now() + searchMs

  for await (const entry of node.yielding(history.entries(before))) {
    const candidates = toLogRecords(
      entry,
      ({ part }, place) => (service === undefined || part === service) && isMatch(entry, place),
    )
    for (const record of candidates.filter(isShown).reverse()) records.push(record)

    if (records.length >= limit || performance.now() > stopAtMs) {
      const hasOlderEntries = entry.index > first
      return { first, last, before: hasOlderEntries ? entry.index : null, records }
    }
  }

  return { first, last, before: null, records }
}

/** Searches the log backwards for the entries that changed the state at `search.path`. */
async function findChanges(
  history: History<unknown>,
  search: z.output<typeof changeSearch>,
): Promise<z.input<typeof changePage>> {
  const { first } = history
  const selectPart = (state: unknown): unknown => findPart(state, search.path)
  const changes: StateChange[] = []
  let jsonLength = 0

  for await (const { entry, before: oldValue, after: newValue } of history.changes(
    selectPart,
    search.before,
  )) {
    const change = {
      index: entry.index,
      timeMs: entry.timeOfDayMs,
      records: findLikelyCauses(entry, search.path),
      ...(oldValue !== missingPart && { before: asJson(oldValue, valueLengthMax) }),
      ...(newValue !== missingPart && { after: asJson(newValue, valueLengthMax) }),
    }
    changes.push(change)
    jsonLength += JSON.stringify(change).length

    const isPageFull = changes.length === search.limit || jsonLength > changesLengthMax
    if (isPageFull) return { first, before: entry.index, changes }
  }

  return { first, before: null, changes }
}

/** Returns the entry's records whose input mentions a name in `path`, or all its records if none does. */
function findLikelyCauses(entry: HistoryEntry, path: readonly string[]): LogRecord[] {
  const causes = toLogRecords(entry, ({ input }) => path.some((name) => containsString(input, name)))
  return causes.length > 0 ? causes : toLogRecords(entry)
}
