// The features of a user's own service (../board/service.ts). The rows `plain` use ordinary objects and
// arrays in the state, and the rows `table` use a table.

import { EventEmitter, on } from 'node:events'
import { sampleBytes } from '../../support/sample-text.ts'
import type { Card } from '../board/service.ts'
import {
  type Action,
  action,
  cells,
  checkCount,
  type Feature,
  type Fixture,
  type Setting,
} from '../feature.ts'
import type { Json } from '../interfaces/api.ts'
import { sampleName, sampleValue, times } from '../sample-data.ts'
import type { Site } from '../sites.ts'
import { changingCell, openingCell, type Watched, type Watcher } from '../watch-cells.ts'

type Commands = Site['embedded']['submit']
type Queries = Site['board']['client']['query']
type State = Site['embedded']['state']

const counterCount = 50
const poolSize = 200

/** All cards with the same prefix have the same owner. */
export function sampleCard(prefix: string, index: number, version = 0): Card {
  const id = prefix + sampleName(index)
  return {
    id,
    owner: prefix || `user${index % 500}`,
    text: sampleValue(index + version),
    tags: id.split('/'),
  }
}

/** Changes the service and the embedded replica alike, because a fixture does not know which a cell uses. */
async function submitToBoth({ board, embedded }: Site, name: keyof Commands, input: Json): Promise<void> {
  await Promise.all([board.client.submit[name](input), embedded.submit[name](input)])
}

/** Submits a command through all four interfaces. The CLI is left out where a command line cannot hold it. */
function command<Item>(
  name: keyof Commands,
  toInput: (item: Item) => Json,
  { hasCli = false } = {},
): Action<Item>[] {
  const path = `commands/${name}`
  const actions = [
    action<Item>('embedded', 'replica.submit', (item, { embedded }) => embedded.submit[name](toInput(item))),
    action<Item>('client', path, (item, { board }) => board.client.submit[name](toInput(item))),
    action<Item>('http', path, (item, { board }) => board.http.call(path, toInput(item))),
  ]
  return hasCli ? [...actions, callVerb(name, toInput)] : actions
}

function query<Item>(
  name: keyof Queries,
  toInput: (item: Item) => Json,
  select: (state: State, item: Item) => unknown,
): Action<Item>[] {
  const path = `queries/${name}`
  return [
    action('embedded', 'replica.read', (item, { embedded }) => embedded.read((state) => select(state, item))),
    action('client', path, (item, { board }) => board.client.query[name](toInput(item))),
    action('http', path, (item, { board }) => board.http.call(path, toInput(item))),
  ]
}

function callVerb<Item>(name: string, toInput: (item: Item) => Json): Action<Item> {
  return action('cli', 'call', (item, { board }) =>
    board.cli.run(['call', name, JSON.stringify(toInput(item))]),
  )
}

async function createCards({ site, prefix, defer }: Setting, count: number): Promise<void> {
  await submitToBoth(
    site,
    'putCards',
    times(count, (index) => sampleCard(prefix, index)),
  )
  defer(() => submitToBoth(site, 'deleteCards', prefix))
}

const counter: Fixture<string> = async () => (index) => `counter${index % counterCount}`

const existingCard: Fixture<{ id: string; tag: string }> = async (setting) => {
  await createCards(setting, poolSize)
  return (index) => ({ id: setting.prefix + sampleName(index % poolSize), tag: `tag${index}` })
}

const existingCards: Fixture<{ prefix: string; count: number }> = async (setting) => {
  await createCards(setting, setting.work)
  return () => ({ prefix: setting.prefix, count: setting.work })
}

/** New versions of the same `work` cards. */
const newCards: Fixture<Card[]> = async (setting) => {
  await createCards(setting, setting.work)
  return (version) => times(setting.work, (index) => sampleCard(setting.prefix, index, version + 1))
}

const disposableCards: Fixture<string> = async ({ site, prefix, work, defer }) => {
  defer(() => submitToBoth(site, 'deleteCards', prefix))

  return async (index) => {
    await submitToBoth(
      site,
      'putCards',
      times(work, (offset) => sampleCard(`${prefix}${index}/`, offset)),
    )
    return `${prefix}${index}/`
  }
}

/** A list of `work` cards in the plain state. */
const list: Fixture<{ name: string; cards: Card[] }> = async ({ site, prefix, work, defer }) => {
  const input = { name: prefix, cards: times(work, (index) => sampleCard(prefix, index)) }
  await submitToBoth(site, 'setList', input)
  defer(() => submitToBoth(site, 'dropList', prefix))
  return () => input
}

/** A file of `work` bytes, both as the command's input and as the plain JSON for it. */
const file: Fixture<{ input: Parameters<Commands['putFile']>[0]; json: object }> = async ({ work }) => {
  const input = { name: 'file', content: new Uint8Array(sampleBytes(work)) }
  const json = { ...input, content: Buffer.from(input.content).toString('base64') }
  return () => ({ input, json })
}

/** Turns a function that registers a listener into a stream, whose first item says that it is listening. */
async function* listen(register: (listener: () => void) => () => void): AsyncGenerator<unknown> {
  const emitter = new EventEmitter()
  const calls = on(emitter, 'call')
  const unregister = register(() => emitter.emit('call'))

  try {
    yield
    yield* calls
  } finally {
    unregister()
  }
}

const countChanges = (value: Json): number => (Array.isArray(value) ? value.length : 1)

const cardWatchers: readonly Watcher[] = [
  {
    via: 'client',
    covers: ['watches/cards'],
    open: ({ site, prefix }) => site.board.client.watch.cards(prefix),
    countItems: countChanges,
  },
  {
    via: 'http',
    covers: ['watches/cards'],
    open: ({ site, prefix }) => site.board.http.watch('watches/cards', prefix),
  },
]

const cliWatcher: Watcher = {
  via: 'cli',
  covers: ['watch'],
  open: ({ site, prefix }) => site.board.cli.watch(['watch', 'cards', JSON.stringify(prefix)]),
  countItems: (line) => countChanges(JSON.parse(line)),
}

const embeddedCardWatcher: Watcher = {
  via: 'embedded',
  covers: ['replica.changes'],
  open: ({ site }) => listen((listener) => site.embedded.changes(({ cards }) => cards, listener)),
}

const liveWatcher: Watcher = {
  via: 'client',
  covers: ['watches/cards'],
  async *open({ site, prefix }) {
    const live = site.board.client.live.cards(prefix)
    for await (const _ of listen(live.subscribe)) {
      if (live.getSnapshot().value !== undefined) yield
    }
  },
}

const counterWatchers: readonly Watcher[] = [
  {
    via: 'embedded',
    covers: ['replica.subscribe'],
    open: ({ site }) =>
      listen((listener) => site.embedded.subscribe(({ counters }) => counters['watched'], listener)),
  },
  {
    via: 'client',
    covers: ['watches/counter'],
    open: ({ site }) => site.board.client.watch.counter('watched'),
  },
  {
    via: 'http',
    covers: ['watches/counter'],
    open: ({ site }) => site.board.http.watch('watches/counter', 'watched'),
  },
]

/** Their first item says that the stream has started. */
const eventWatchers: readonly Watcher[] = [
  {
    via: 'embedded',
    covers: ['replica.events', 'replica.perform'],
    async *open({ site }) {
      const events = site.embedded.events()
      yield
      yield* events
    },
  },
  {
    via: 'client',
    covers: ['events'],
    async *open({ site }) {
      const events = site.board.client.events()
      yield await events.start()
      yield* events
    },
  },
  {
    via: 'http',
    covers: ['events'],
    async *open({ site }) {
      const events = await site.board.http.startWatch('GET', 'events')
      yield
      yield* events
    },
  },
]

/** Submits a command through the watcher's own interface. */
function submitVia({ via }: Watcher, site: Site, name: keyof Commands, input: Json): Promise<unknown> {
  if (via === 'http') return site.board.http.call(`commands/${name}`, input)

  const { submit } = via === 'embedded' ? site.embedded : site.board.client
  return submit[name](input)
}

/** @param count returns the number of cards. A watcher reports `initialItems` for them. Default: one each */
function watchedCards(watcher: Watcher, count: (setting: Setting) => number, initialItems?: number) {
  return async (setting: Setting): Promise<Watched> => {
    await createCards(setting, count(setting))
    const id = setting.prefix + sampleName(0)

    return {
      initialItems: initialItems ?? count(setting),
      change: (index) => submitVia(watcher, setting.site, 'tagCard', { id, tag: `tag${index}` }),
    }
  }
}

/** Measures a command that leads to an event, up to the arrival of that event. */
function eventFeature(name: string, command: 'announce' | 'announceLater' | 'notify'): Feature {
  const eventCells = eventWatchers.map((watcher) =>
    changingCell(
      async ({ site, prefix }: Setting) => ({
        initialItems: 1,
        change: (index) => submitVia(watcher, site, command, `${prefix}${index}`),
      }),
      { ...watcher, covers: [...watcher.covers, `commands/${command}`] },
    ),
  )
  return { name, callers: 1, cells: eventCells }
}

export const boardFeatures: readonly Feature[] = [
  {
    name: 'plain.change',
    cells: cells(
      counter,
      command('count', (name) => name, { hasCli: true }),
    ),
  },
  {
    name: 'plain.read',
    cells: cells(
      counter,
      query(
        'counter',
        (name) => name,
        ({ counters }, name) => counters[name],
      ),
      callVerb('counter', (name) => name),
    ),
  },
  {
    name: 'plain.store-list',
    work: 100,
    callers: 2,
    cells: cells(
      list,
      command('setList', (input) => input),
    ),
  },
  {
    name: 'plain.return-list',
    work: 500,
    callers: 2,
    cells: cells(
      list,
      command('openList', ({ name }) => name),
    ),
  },
  {
    name: 'plain.watch-change',
    work: 10,
    callers: 1,
    cells: counterWatchers.map((watcher) =>
      changingCell(
        async ({ site }: Setting) => ({
          initialItems: 1,
          change: () => submitVia(watcher, site, 'count', 'watched'),
        }),
        watcher,
      ),
    ),
  },

  {
    name: 'table.put',
    work: 10,
    cells: cells(
      newCards,
      command('putCards', (cards) => cards),
    ),
  },
  {
    name: 'table.update',
    cells: cells(
      existingCard,
      command('tagCard', (input) => input),
    ),
  },
  {
    name: 'table.delete',
    work: 10,
    callsMax: 100,
    cells: cells(
      disposableCards,
      command('deleteCards', (prefix) => prefix),
    ),
  },
  {
    name: 'table.put-bytes',
    work: 100_000,
    callers: 2,
    callsMax: 16,
    cells: cells(
      file,
      action('embedded', 'replica.submit', ({ input }, { embedded }) => embedded.submit.putFile(input)),
      action('client', 'commands/putFile', ({ input }, { board }) => board.client.submit.putFile(input)),
      action('http', 'commands/putFile', ({ json }, { board }) => board.http.call('commands/putFile', json)),
    ),
  },
  {
    name: 'table.get',
    cells: cells(
      existingCard,
      query(
        'card',
        ({ id }) => id,
        ({ cards }, { id }) => cards.get(id),
      ),
    ),
  },
  {
    name: 'table.index',
    work: 100,
    cells: cells(
      existingCards,
      query(
        'cardsOf',
        ({ prefix }) => prefix,
        ({ cards }, { prefix, count }) => checkCount([...cards.where('owner', prefix)].length, count),
      ),
    ),
  },
  {
    name: 'table.page',
    work: 100,
    cells: cells(
      existingCards,
      query(
        'cards',
        ({ prefix, count }) => ({ prefix, limit: count }),
        ({ cards }, { prefix, count }) => checkCount([...cards.prefix(prefix)].length, count),
      ),
    ),
  },
  {
    name: 'table.watch-open',
    work: 100,
    cells: [...cardWatchers, cliWatcher].map((watcher) =>
      openingCell(
        watchedCards(watcher, ({ work }) => work),
        watcher,
      ),
    ),
  },
  {
    name: 'table.watch-change',
    work: 10,
    callers: 1,
    cells: [embeddedCardWatcher, ...cardWatchers].map((watcher) =>
      changingCell(
        watchedCards(watcher, () => 1),
        watcher,
      ),
    ),
  },
  {
    name: 'table.live',
    callers: 1,
    cells: [
      changingCell(
        watchedCards(liveWatcher, ({ site }) => site.scale * poolSize, 1),
        liveWatcher,
      ),
    ],
  },

  eventFeature('machine.event', 'announce'),
  eventFeature('machine.timer', 'announceLater'),
  eventFeature('machine.effect', 'notify'),
]
