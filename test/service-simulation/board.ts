// The board is a multi-tenant service for testing watches. It holds a table of cards, each of which belongs
// to an organisation (`org`). There is a watch for every way to read a table, and an edit for every way to
// change one.
//
// This file also generates random inputs for the board, and computes the results that its clients should see.

import { type Caller, defineMachine, type StateOf, Table } from '@quorate/core'
import { defineService, query, type User } from '@quorate/server'
import type { Acting } from '@quorate/testkit/service'
import { z } from 'zod'

export type Random = Acting<never>['random']

const orgs = ['a', 'b', 'c'] as const
const rankCount = 4
const tokenTtlMs = 3_600_000

/** Cards of this length fill up a slow reader's stream partway through the table. */
const largeTextLength = 60_000

/** The common kinds of edit, repeated according to their frequency. */
const weightedEditKinds = ['put', 'put', 'put', 'put', 'delete', 'delete', 'raise', 'raise', 'focus'] as const

/** There are few keys, so that commands often hit the first row, the last row, and the bounds of a range. */
const keys = orgs.flatMap((org) => [1, 2, 3].map((number) => `${org}/${number}`))

interface Card {
  /** Independent of the key, so that rows move between index keys. */
  readonly org: string

  readonly rank: number
  readonly text: string
}

const editSchema = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('put'), key: z.string(), org: z.string(), rank: z.int(), length: z.int() }),
  z.object({ kind: z.enum(['delete', 'raise']), key: z.string() }),
  z.object({ kind: z.literal('focus'), org: z.string() }),
  z.object({ kind: z.literal('clear') }),
])

type Edit = z.infer<typeof editSchema>

const machine = defineMachine({
  name: 'board',
  version: 1,
  initial: () => ({
    cards: new Table<Card>().indexedBy({ org: ({ org }) => org, rank: ({ rank }) => rank }),
    /** The organisation whose cards the `byField` watch selects. */
    focus: 'a',
    /** Number of applied commands. No watch reads it. */
    revision: 0,
  }),
  inputs: { edit: z.array(editSchema) },
  reducers: {
    edit(state, edits) {
      const { cards } = state

      for (const edit of edits) {
        switch (edit.kind) {
          case 'put':
            cards.set(edit.key, { org: edit.org, rank: edit.rank, text: 'x'.repeat(edit.length) })
            break
          case 'delete':
            cards.delete(edit.key)
            break
          case 'raise':
            cards.update(edit.key, (card) => {
              Object.assign(card, { rank: (card.rank + 1) % rankCount })
            })
            break
          case 'focus':
            state.focus = edit.org
            break
          case 'clear':
            cards.clear()
            break
        }
      }

      state.revision += 1
      return state.revision
    },
  },
})

export type BoardState = StateOf<typeof machine>

/** The input of every watch. Each uses only the fields that it needs. */
const filter = z.object({ from: z.string(), below: z.string(), rank: z.int() })
type Filter = z.infer<typeof filter>

declare module '@quorate/core' {
  interface Claims {
    readonly org: string
  }
}

const orgOf = ({ claims }: Caller): string => claims?.org ?? 'none'

const selectors = {
  // These select rows, which the client receives as a series of changes.
  table: ({ cards }) => cards,
  prefix: ({ cards }, _, caller) => cards.prefix(`${orgOf(caller)}/`),
  range: ({ cards }, { from, below }) => cards.range({ from, below }),
  where: ({ cards }, _, caller) => cards.where('org', orgOf(caller)),
  whereRange: ({ cards }, { rank }) => cards.whereRange('rank', { from: rank, below: rank + 2 }),
  byField: ({ cards, focus }) => cards.where('org', focus),
  byRow: ({ cards }, { from }) => cards.prefix(`${cards.get(from)?.org ?? 'a'}/`),

  // These compute a plain value, which the client receives whole.
  field: ({ focus }) => focus,
  get: ({ cards }, _, caller) => cards.get(`${orgOf(caller)}/1`)?.rank,
  has: ({ cards }, { from }) => cards.has(from),
  size: ({ cards }) => cards.size,
  count: ({ cards }, { from, below }) => cards.count({ from, below }),
  first: ({ cards }) => cards.first()?.[0],
  last: ({ cards }) => cards.last()?.[1].rank,
  iterated: ({ cards }) => [...cards].map(([, { rank }]) => rank).join(),
  listed: ({ cards }, _, caller) => [...cards.where('org', orgOf(caller))].map(([key]) => key),
  limited: ({ cards }, { rank }) =>
    [...cards.whereRange('rank', { below: rank + 1, reverse: true, limit: 2 })].map(([key]) => key),
  stopped({ cards }, { from, rank }) {
    for (const [key, card] of cards.range({ from })) {
      if (card.rank === rank) return key
    }
    return null
  },
} satisfies Record<string, (state: BoardState, input: Filter, caller: Caller) => unknown>

export type WatchName = keyof typeof selectors
export const watchNames = Object.keys(selectors) as WatchName[]

export interface WatchCall {
  readonly name: WatchName
  readonly input: Filter
}

/** Creates a stand-in for a JWT with an `org` claim. */
export function createToken(org: string, expiresAtMs = Date.now() + tokenTtlMs): string {
  return `board.${org}.${expiresAtMs}`
}

function authenticate(token: string): User | null {
  const [issuer, org = '', expiry] = token.split('.')
  const expiresAtMs = Number(expiry)

  const isValid = issuer === 'board' && Date.now() < expiresAtMs
  return isValid ? { name: 'ann', claims: { org }, expiresAtMs } : null
}

function defineWatch(name: WatchName) {
  return query<BoardState, typeof filter, unknown>(filter, selectors[name], { role: 'reader' })
}

type Watches = Record<WatchName, ReturnType<typeof defineWatch>>

export const board = defineService({
  machine,
  authenticate,
  commands: { edit: 'client' },
  watches: Object.fromEntries(watchNames.map((name) => [name, defineWatch(name)])) as Watches,
})

/** Returns the result that a member of `org` should see in `state`: a `Map` of rows, or a plain value. */
export function evaluate({ name, input }: WatchCall, state: BoardState, org: string): unknown {
  const result = selectors[name](state, input, { name: 'user:ann', role: 'client', claims: { org } })
  const hasRows = typeof result === 'object' && result !== null && !Array.isArray(result)
  return hasRows ? new Map(result as Iterable<[string, Card]>) : result
}

/** Converts a live value to the form that `evaluate` returns, by copying any rows into a real `Map`. */
export function toComparable(value: unknown): unknown {
  const isMapLike = typeof Object(value).get === 'function'
  return isMapLike ? new Map(value as ReadonlyMap<string, unknown>) : value
}

export function pickOrg(random: Random): string {
  return random.pick(orgs)
}

export function pickWatch(random: Random, name: WatchName = random.pick(watchNames)): WatchCall {
  const [from = '', below = ''] = [random.pick(keys), random.pick(keys)].sort()
  return { name, input: { from, below, rank: random.below(rankCount) } }
}

/** Returns the input for one command: usually a few small edits, but sometimes a large card for every key. */
export function pickEdits(random: Random): Edit[] {
  if (random.oneIn(50)) return keys.map((key) => pickLargePut(random, key))

  const editCount = random.pick([1, 1, 1, 3])
  return Array.from({ length: editCount }, () => pickSmallEdit(random))
}

function pickLargePut(random: Random, key: string): Edit {
  return { kind: 'put', key, org: pickOrg(random), rank: random.below(rankCount), length: largeTextLength }
}

function pickSmallEdit(random: Random): Edit {
  const key = random.pick(keys)
  const org = pickOrg(random)
  if (random.oneIn(40)) return { kind: 'clear' }

  const kind = random.pick(weightedEditKinds)
  if (kind === 'put') return { kind, key, org, rank: random.below(rankCount), length: 1 }
  if (kind === 'focus') return { kind, org }
  return { kind, key }
}
