// GET /log: the last commands, who submitted them, what they did, and the state after each.

import type { LogRecord, StateChange } from '@quorate/client'
import { isRenewal, parseJson } from '@quorate/client/base'
import type { History, HistoryEntry } from '@quorate/core'
import { asJson } from '@quorate/core/tools'
import { z } from 'zod'
import { allow } from '../../access/rules.ts'
import { RequestError } from '../../adapters/http/failures.ts'
import { events, failures, type Routes, strict } from '../../adapters/http/schemas.ts'
import { Quota, searchMs } from '../../overload/limits.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import { LogFeed } from './log-feed.ts'
import { mentions, recordsOf } from './records.ts'
import { changePage, logPage, statePart } from './schemas.ts'
import { describePart, nothing, partAt, valueLengthMax } from './state-parts.ts'

const index = z.coerce.number().int().min(0)
const before = index.optional().describe('Only entries before this index')
const limit = (most: number, otherwise: number) => z.coerce.number().int().min(1).max(most).default(otherwise)

const path = z
  .string()
  .default('[]')
  .transform(parseJson)
  .pipe(z.array(z.string(), { error: 'must be a JSON array of names, such as ["store","entries"]' }))
  .describe('Names on the way to a part of the state, as a JSON array')

/** A page of changes ends after this many characters of JSON, because the node does nothing else while it sends them. */
const changesLengthMax = 500_000

/** Searches that one operator may run at the same time. Each keeps what it has found in memory until it ends. */
const searchesMax = 8

const tooManySearches = (name: string, most: number): RequestError =>
  new RequestError(
    429,
    'too-many-searches',
    `'${name}' already runs ${most} searches here. Wait until one has finished`,
  )

export function logRoutes(app: Routes, node: ServiceNode): void {
  const history = (): History<unknown> => node.replica.history
  const feed = new LogFeed(history)
  const searches = new Quota(() => searchesMax, tooManySearches)
  const search = <T>(client: string, find: () => Promise<T>): Promise<T> => {
    const giveBack = searches.take(client)
    return find().finally(giveBack)
  }

  app.get(
    '/log',
    {
      schema: {
        summary: 'Returns the last commands, and other records of the log',
        querystring: strict({
          before,
          limit: limit(200, 100),
          service: z.string().optional().describe('Only records of this part of the machine'),
          text: z.string().optional().describe('Only records whose JSON contains this text'),
          renewals: z
            .enum(['shown', 'hidden'])
            .default('shown')
            .describe('Records that only keep a lease alive'),
        }),
        response: { 200: logPage, ...failures },
      },
      ...allow('operator', 'unrestricted'),
    },
    ({ query, identity }) => search(identity.name, () => findRecords(node, query)),
  )

  app.get(
    '/log/events',
    {
      schema: {
        summary: 'Sends the records of new entries, as events named `records`',
        response: { 200: events, ...failures },
      },
      ...allow('operator', 'unrestricted'),
    },
    (request, reply) =>
      node.streams.send(request, reply, (wake) => feed.follow(wake), { needsMajority: false }),
  )

  app.get(
    '/log/:index/state',
    {
      schema: {
        summary: 'Returns a part of the state as it was after an entry',
        params: z.object({ index }),
        querystring: strict({
          path,
          after: z.string().optional().describe('Only parts after the one with this key'),
          limit: limit(1_000, 100),
        }),
        response: { 200: statePart, ...failures },
      },
      ...allow('operator', 'unrestricted'),
    },
    ({ params, query }) => {
      const state = history().at(params.index)
      if (state === undefined) {
        const { first, last } = history()
        const known = `The history of this node has entries ${first} to ${last}`
        throw new RequestError(404, 'no-such-entry', `${known}, but not entry ${params.index}`)
      }
      return { index: params.index, ...describePart(partAt(state, query.path), query.after, query.limit) }
    },
  )

  app.get(
    '/log/changes',
    {
      schema: {
        summary: 'Finds the entries that changed a part of the state',
        querystring: strict({ path, before, limit: limit(100, 20) }),
        response: { 200: changePage, ...failures },
      },
      ...allow('operator', 'unrestricted'),
    },
    ({ query, identity }) => search(identity.name, () => findChanges(history(), query)),
  )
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
