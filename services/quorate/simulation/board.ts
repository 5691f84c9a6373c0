// A service with several tenants. It has a watch for each way to read a table, and commands for each way to
// change one.

import { type Caller, defineMachine, type StateOf, Table } from '@quorate/core'
import { defineService, query, type User } from '@quorate/server'
import type { Acting } from '@quorate/testkit/service'
import { z } from 'zod'

export type Random = Acting<never>['random']

const orgs = ['a', 'b', 'c'] as const
const ranks = 4

/** There are few keys, so that commands often hit the first row, the last row, and the bounds of a range. */
const keys = orgs.flatMap((org) => [1, 2, 3].map((number) => `${org}/${number}`))

interface Card {
  /** Independent of the key, so that rows move between index keys. */
  readonly org: string
  readonly rank: number
  readonly text: string
}

const edit = z.discriminatedUnion('kind', [
  z.object({ kind: z.literal('put'), key: z.string(), org: z.string(), rank: z.int(), length: z.int() }),
  z.object({ kind: z.enum(['delete', 'raise']), key: z.string() }),
  z.object({ kind: z.literal('focus'), org: z.string() }),
  z.object({ kind: z.literal('clear') }),
])

const machine = defineMachine({
  name: 'board',
  version: 1,
  initial: () => ({
    cards: new Table<Card>().indexedBy({ org: ({ org }) => org, rank: ({ rank }) => rank }),
    focus: 'a',
    /** Number of applied commands. No watch reads it. */
    revision: 0,
  }),
  inputs: { edit: z.array(edit) },
  reducers: {
    edit(state, edits) {
      const { cards } = state
      for (const each of edits) {
        if (each.kind === 'put') {
          cards.set(each.key, { org: each.org, rank: each.rank, text: 'x'.repeat(each.length) })
        } else if (each.kind === 'focus') state.focus = each.org
        else if (each.kind === 'clear') cards.clear()
        else if (each.kind === 'delete') cards.delete(each.key)
        else cards.update(each.key, (card) => void Object.assign(card, { rank: (card.rank + 1) % ranks }))
      }
      return ++state.revision
    },
  },
})

export type BoardState = StateOf<typeof machine>

const filter = z.object({ from: z.string(), below: z.string(), rank: z.int() })
type Filter = z.infer<typeof filter>

declare module '@quorate/core' {
  interface Claims {
    readonly org: string
  }
}

const orgOf = ({ claims }: Caller): string => claims?.org ?? 'none'

const selectors = {
  table: ({ cards }) => cards,
  prefix: ({ cards }, _, caller) => cards.prefix(`${orgOf(caller)}/`),
  range: ({ cards }, { from, below }) => cards.range({ from, below }),
  where: ({ cards }, _, caller) => cards.where('org', orgOf(caller)),
  whereRange: ({ cards }, { rank }) => cards.whereRange('rank', { from: rank, below: rank + 2 }),
  byField: ({ cards, focus }) => cards.where('org', focus),
  byRow: ({ cards }, { from }) => cards.prefix(`${cards.get(from)?.org ?? 'a'}/`),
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
    for (const [key, card] of cards.range({ from })) if (card.rank === rank) return key
    return null
  },
} satisfies Record<string, (state: BoardState, input: Filter, caller: Caller) => unknown>

export type WatchName = keyof typeof selectors
export const watchNames = Object.keys(selectors) as WatchName[]

/** One call of a watch. */
export interface Watched {
  readonly name: WatchName
  readonly input: Filter
}

/** Stands for a JWT with the claim `org`. */
export const createToken = (org: string, expiresAtMs = Date.now() + 3_600_000): string =>
  `board.${org}.${expiresAtMs}`

function authenticate(token: string): User | null {
  const [issuer, org = '', expiry] = token.split('.')
  const expiresAtMs = Number(expiry)
  return issuer === 'board' && Date.now() < expiresAtMs ? { name: 'ann', claims: { org }, expiresAtMs } : null
}

export const board = defineService({
  machine,
  authenticate,
  commands: { edit: 'client' },
  watches: Object.fromEntries(
    watchNames.map((name) => [name, query<BoardState, typeof filter, unknown>(filter, selectors[name])]),
  ) as Record<WatchName, ReturnType<typeof query<BoardState, typeof filter, unknown>>>,
})

/** Returns the result that a client must have: the rows as a map, or the plain value. */
export function evaluate({ name, input }: Watched, state: BoardState, org: string): unknown {
  const result = selectors[name](state, input, { name: 'user:ann', role: 'client', claims: { org } })
  const hasRows = typeof result === 'object' && result !== null && !Array.isArray(result)
  return hasRows ? new Map(result as Iterable<[string, Card]>) : result
}

export const pickOrg = (random: Random): string => random.pick(orgs)

export function pickWatch(random: Random, name: WatchName = random.pick(watchNames)): Watched {
  const [from = '', below = ''] = [random.pick(keys), random.pick(keys)].sort()
  return { name, input: { from, below, rank: random.below(ranks) } }
}

/**
 * Returns the input of one command. A few make all rows so large that a slow reader's stream fills up in
 * their middle.
 */
export function pickEdits(random: Random): z.infer<typeof edit>[] {
  if (random.oneIn(50)) {
    return keys.map((key) => ({
      kind: 'put',
      key,
      org: pickOrg(random),
      rank: random.below(ranks),
      length: 60_000,
    }))
  }
  return Array.from({ length: random.pick([1, 1, 1, 3]) }, () => {
    const key = random.pick(keys)
    const org = pickOrg(random)
    if (random.oneIn(40)) return { kind: 'clear' }
    const kind = random.pick([
      'put',
      'put',
      'put',
      'put',
      'delete',
      'delete',
      'raise',
      'raise',
      'focus',
    ] as const)
    if (kind !== 'put') return kind === 'focus' ? { kind, org } : { kind, key }
    return { kind, key, org, rank: random.below(ranks), length: 1 }
  })
}

/** Turns the rows of a live value into a `Map`, as `evaluate` returns it. Other values stay as they are. */
export const toComparable = (value: unknown): unknown =>
  typeof Object(value).get === 'function' ? new Map(value as ReadonlyMap<string, unknown>) : value
