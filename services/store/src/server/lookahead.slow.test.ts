// Watches that resume from an old revision. Our client, HTTP's event streams and gRPC all use these watches.

import type { Context } from '@quorate/core'
import { test } from 'uvu'
import { equal, is, ok } from 'uvu/assert'
import { Revision } from '../machine/changes.ts'
import { defaultSettings } from '../machine/settings.ts'
import { contains, initialState, type KeyRange, revisionAt, withPrefix } from '../machine/state.ts'
import { Watches } from './watches.ts'

const ctx = { timeOfDay: 0, schedule() {}, allowGrowth() {} } as unknown as Context

/** A store without a replica, which counts the rows that its watches read. */
class CountingStore {
  readonly state = { ...initialState(), settings: defaultSettings }
  rowsRead = 0

  /** Makes one revision. A key that starts with a minus is deleted, if it exists. */
  write(...keys: readonly string[]): void {
    const revision = new Revision(this.state, ctx, null)
    for (const key of keys) {
      if (!key.startsWith('-')) revision.put(key, 'x', null)
      else if (this.state.keys.has(key.slice(1))) revision.delete(key.slice(1))
    }
  }

  /** Reads a watch until it has caught up, and returns its events. Calls `betweenBatches` meanwhile. */
  catchUp(ranges: readonly KeyRange[], from: number, bytesMax?: number, betweenBatches = () => {}): string[] {
    const { changes, keys, deleted } = this.state
    const tables = { changes: this.#count(changes), keys: this.#count(keys), deleted: this.#count(deleted) }
    const replica = { state: Object.setPrototypeOf(tables, this.state), subscribe() {} }
    const watch = new Watches({ replica } as never).open({ ranges, from, wake() {} })

    const events: string[] = []
    for (;;) {
      const update = watch.next(bytesMax)
      const batch = update?.type === 'events' ? update.events : []
      events.push(...batch.map(({ key, modRevision }) => `${key} ${modRevision}`))
      if (watch.progress !== null) return events

      betweenBatches()
    }
  }

  #count(table: { get(key: string): unknown; range(bounds: object): Iterable<unknown> }) {
    const countRow = (): void => {
      this.rowsRead += 1
    }

    return {
      get(key: string) {
        countRow()
        return table.get(key)
      },
      *range(bounds: object) {
        for (const row of table.range(bounds)) {
          countRow()
          yield row
        }
      },
    }
  }
}

function countRowsToResume(ownKeys: number, ownChanges: number, otherChanges: number): number {
  const store = new CountingStore()
  for (let key = 0; key < ownKeys; key++) store.write(`own/${key}`)
  const from = store.state.revision + 1

  const otherKeys = Array.from({ length: 10 }, (_, key) => `other/${key}`)
  const revisions = otherChanges / otherKeys.length
  for (let revision = 0; revision < revisions; revision++) {
    if (ownChanges > 0 && revision % (revisions / ownChanges) === 0) store.write('own/0')
    store.write(...otherKeys)
  }

  is(store.catchUp([withPrefix('own/')], from).length, ownChanges)
  return store.rowsRead
}

for (const { ownKeys, ownChanges, rowsMax } of [
  { ownKeys: 1, ownChanges: 0, rowsMax: 1 },
  { ownKeys: 10, ownChanges: 20, rowsMax: 50 },
  { ownKeys: 1, ownChanges: 500, rowsMax: 6000 },
  { ownKeys: 3000, ownChanges: 0, rowsMax: 7100 },
]) {
  test(`a watch of ${ownKeys} keys with ${ownChanges} changes skips 30,000 changes of other keys`, () => {
    const rows = countRowsToResume(ownKeys, ownChanges, 30_000)

    ok(rows <= rowsMax, `${rows} rows were read`)
  })
}

test('a watch of many keys that has missed few changes does not visit all its keys', () => {
  const rows = countRowsToResume(3000, 0, 100)

  ok(rows <= 250, `${rows} rows were read`)
})

for (const { seed, ownShare, bytesMax } of [
  { seed: 1, ownShare: 0.002, bytesMax: undefined },
  { seed: 2, ownShare: 0.02, bytesMax: 1 },
  { seed: 3, ownShare: 0.2, bytesMax: undefined },
  { seed: 4, ownShare: 0.2, bytesMax: 5000 },
]) {
  test(`a watch misses nothing while its keys are put and deleted during the search (seed ${seed})`, () => {
    let randomState = seed
    const random = (): number => {
      randomState = (randomState * 48_271) % 2_147_483_647
      return randomState / 2_147_483_647
    }
    const pickKey = (): string => {
      const ownFolder = random() < 0.5 ? 'a' : 'c'
      const folder = random() < ownShare ? ownFolder : 'b'
      return `${random() < 0.3 ? '-' : ''}${folder}/${Math.floor(random() ** 3 * 300)}`
    }
    const store = new CountingStore()
    const write = (): void => store.write(pickKey(), pickKey(), pickKey())
    for (let count = 0; count < 4000; count++) write()
    const ranges = [withPrefix('a/'), withPrefix('c/')]
    const from = 500

    const events = store.catchUp(ranges, from, bytesMax, write)

    const expected = [...store.state.changes]
      .filter(
        ([position, { key }]) => revisionAt(position) >= from && ranges.some((range) => contains(range, key)),
      )
      .map(([position, { key }]) => `${key} ${revisionAt(position)}`)
    ok(expected.length > 0)
    equal(events, expected)
  })
}

test('a watch misses nothing if its replica starts over, and is behind for a while', () => {
  const replay = (revisions: number): CountingStore['state'] => {
    const store = new CountingStore()
    for (let index = 0; index < revisions; index++) {
      const isOwn = (index >= 3_000 && index < 3_010) || index >= 4_010
      store.write(isOwn ? 'own/0' : 'other')
    }
    return store.state
  }
  const complete = replay(4_310)
  let showState = (_: unknown): void => {}
  const replica = { state: complete, subscribe: (_: unknown, listener: never) => (showState = listener) }
  const watch = new Watches({ replica } as never).open({ ranges: [withPrefix('own/')], from: 2, wake() {} })

  // The first batch leaves the search in the middle of the key's changes.
  is(watch.next(), null)
  let events = 0
  for (const state of [replay(4_100), complete]) {
    showState(state)
    while (watch.progress === null) {
      const update = watch.next()
      if (update?.type === 'events') events += update.events.length
    }
  }

  is(events, 310)
})

test.run()
