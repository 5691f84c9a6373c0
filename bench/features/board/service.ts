// A service as a user would write it: a board with cards. It uses each feature of a machine once, with both
// plain state and a table.

import { defineMachine, Table } from '@quorate/core'
import { defineService, operationsOf, pageFields, pageOf, query } from '@quorate/server'
import { z } from 'zod'

const name = z.string().max(200)
const card = z.object({ id: name, owner: name, text: z.string().max(1_000), tags: z.array(name) })
const cards = z.array(card)
const file = z.object({ name, content: z.instanceof(Uint8Array) })

export type Card = z.infer<typeof card>

export const machine = defineMachine({
  name: 'board',
  version: 1,

  initial: () => ({
    cards: new Table<Card>().indexedBy({ owner: ({ owner }) => owner }),
    files: new Table<Uint8Array>(),
    counters: {} as Record<string, number>,
    lists: {} as Record<string, Card[]>,
  }),

  inputs: {
    count: name,
    setList: z.object({ name, cards }),
    openList: name,
    dropList: name,
    putCards: cards,
    tagCard: z.object({ id: name, tag: name }),
    deleteCards: name,
    putFile: file,
    announce: name,
    announceLater: name,
    notify: name,
  },

  timers: { due: (_state, text: string, ctx) => ctx.emit(text) },
  effects: { deliver: { done: (_state, text: string, _outcome, ctx) => ctx.emit(text) } },

  reducers: {
    count({ counters }, counter) {
      counters[counter] = (counters[counter] ?? 0) + 1
      return counters[counter]
    },
    setList({ lists }, { name, cards }) {
      lists[name] = cards
    },
    openList({ counters, lists }, name) {
      counters['opened'] = (counters['opened'] ?? 0) + 1
      return lists[name] ?? []
    },
    dropList({ lists }, name) {
      delete lists[name]
    },

    putCards(state, cards) {
      for (const card of cards) state.cards.set(card.id, card)
    },
    tagCard({ cards }, { id, tag }) {
      cards.update(id, ({ tags }) => void tags.splice(0, 1, tag))
    },
    deleteCards({ cards }, prefix) {
      for (const [id] of cards.prefix(prefix)) cards.delete(id)
    },
    putFile({ files }, { name, content }) {
      files.set(name, content)
    },

    announce: (_state, text, ctx) => ctx.emit(text),
    announceLater: (_state, text, ctx) => ctx.schedule(text, { afterMs: 0 }, 'due', text),
    notify: (_state, text, ctx) => ctx.start(text, 'deliver', text),
  },
})

const define = operationsOf<typeof machine>()
const largeInput = { role: 'client', inputBytesMax: 4_000_000 } as const

export const service = defineService({
  machine,
  events: 'reader',
  perform: { deliver: () => {} },

  commands: {
    count: 'client',
    setList: largeInput,
    openList: 'client',
    dropList: 'client',
    putCards: largeInput,
    tagCard: 'client',
    deleteCards: 'client',
    putFile: largeInput,
    announce: 'client',
    announceLater: 'client',
    notify: 'client',
  },

  queries: {
    counter: query(name, ({ counters }, counter) => counters[counter] ?? 0),
    card: query(name, ({ cards }, id) => cards.get(id) ?? null),
    cardsOf: query(name, ({ cards }, owner) => [...cards.where('owner', owner)]),
    cards: define.query({
      role: 'reader',
      input: z.strictObject({ prefix: name, ...pageFields }),
      result: pageOf(card),
      run: (page, call) => call.page(page, ({ cards }) => cards.prefix(page.prefix)),
    }),
  },

  watches: {
    counter: query(name, ({ counters }, counter) => counters[counter] ?? 0),
    cards: query(name, ({ cards }, prefix) => cards.prefix(prefix)),
  },
})
