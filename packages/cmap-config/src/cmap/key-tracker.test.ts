// Trackings during reloads and restarts of the daemon. The daemon is simulated, so that a reload or a restart
// can happen at any moment.

import { test } from 'uvu'
import { equal } from 'uvu/assert'
import { covers } from '../changes.ts'
import type { CmapChanges, CmapEntry, CmapKeys } from '../config-map.ts'
import { createChange } from './change.test-support.ts'
import type { CmapChangeHandler } from './handle.ts'
import { KeyTracker, Reloads } from './key-tracker.ts'
import { type CmapValue, makeValue } from './values.ts'

const reloadKey = 'config.reload_in_progress'

/** A simulated daemon with its values and trackings. */
class Daemon {
  readonly #values = new Map<string, CmapValue>()
  readonly #trackings: { readonly keys: CmapKeys; readonly handler: CmapChangeHandler }[] = []

  constructor(values: Readonly<Record<string, number>> = {}) {
    for (const [key, value] of Object.entries(values)) this.#values.set(key, makeValue('uint8', value))
  }

  async track(keys: CmapKeys, handler: CmapChangeHandler): Promise<() => void> {
    this.#trackings.push({ keys, handler })
    return () => undefined
  }

  async entries(keys: CmapKeys): Promise<CmapEntry[]> {
    return [...this.#values].filter(([key]) => covers(keys, key)).map(([key, value]) => ({ key, ...value }))
  }

  set(key: string, number?: number): void {
    const value = number === undefined ? undefined : makeValue('uint8', number)
    const change = createChange(key, this.#values.get(key), value)

    if (value === undefined) this.#values.delete(key)
    else this.#values.set(key, value)

    // Corosync notifies the latest tracking first. `OldestFirst` tests the opposite order.
    for (const { keys, handler } of this.order(this.#trackings)) if (covers(keys, key)) handler(change)
  }

  order<T>(trackings: readonly T[]): T[] {
    return [...trackings].reverse()
  }
}

class OldestFirst extends Daemon {
  override order<T>(trackings: readonly T[]): T[] {
    return [...trackings]
  }
}

/** Follows the reloads of a daemon. `tracked` reports at the end of each reload. */
async function follow(daemon: Daemon, tracked: () => KeyTracker): Promise<Reloads> {
  const reloads = new Reloads(daemon)
  await reloads.follow(() => tracked().report('reload'))
  return reloads
}

/** Starts a tracking that records its reports. */
async function begin(daemon: Daemon, keys: CmapKeys = { prefix: '' }) {
  const reported: string[] = []
  const tracked = new KeyTracker(keys, (changes) => reported.push(line(changes)))
  const entries = await tracked.start(await follow(daemon, () => tracked))
  return { tracked, reported, entries }
}

function line({ cause, differences }: CmapChanges): string {
  return `${cause} ${differences.map(({ key, oldValue, value }) => `${key} ${oldValue?.value}→${value?.value}`).join(', ')}`
}

for (const Order of [Daemon, OldestFirst]) {
  test(`${Order.name}: the changes of a reload are reported together, and every other change separately`, async () => {
    const daemon = new Order({ a: 1, b: 1, [reloadKey]: 0 })
    const { reported } = await begin(daemon)

    daemon.set('a', 2)
    daemon.set(reloadKey, 1)

    for (const [key, value] of [
      ['a', 3],
      ['b', undefined],
      ['c', 1],
      ['a', 4],
      ['c', undefined],
    ] as const) {
      daemon.set(key, value)
    }

    equal(reported, ['set a 1→2'])

    daemon.set(reloadKey, 0)
    daemon.set('a', 5)
    equal(reported, ['set a 1→2', 'reload a 2→4, b 1→undefined', 'set a 4→5'])
  })
}

test('the first reload, which creates the key config.reload_in_progress, causes one report', async () => {
  const daemon = new Daemon()
  const { reported } = await begin(daemon, { prefix: 'config.' })

  daemon.set(reloadKey, 1)
  daemon.set(reloadKey, 0)

  equal(reported, [`reload ${reloadKey} undefined→0`])
})

test('a tracking that starts during a reload gets the remaining changes at the end of the reload', async () => {
  const daemon = new Daemon({ a: 1, [reloadKey]: 1 })

  const { reported, entries } = await begin(daemon, { key: 'a' })
  equal(
    entries.map(({ value }) => value),
    [1],
  )

  daemon.set('a', 2)
  equal(reported, [])

  daemon.set(reloadKey, 0)
  daemon.set('a', 3)
  equal(reported, ['reload a 1→2', 'set a 2→3'])
})

test('a change that happens while the entries are read is either in the entries or reported', async () => {
  const reported: string[] = []
  const daemon = new Daemon({ a: 1 })
  const reloads = await follow(daemon, () => tracked)
  const tracked = new KeyTracker({ key: 'a' }, (changes) => reported.push(line(changes)))
  const begun = tracked.start(reloads)

  daemon.set('a', 2)
  const [entry] = await begun
  daemon.set('a', 3)

  equal([entry?.value, reported], [2, ['set a 2→3']])
})

test('if the daemon dies during a reload, the values before the reload are compared with those after the restart', async () => {
  const daemon = new Daemon({ a: 1, b: 1, c: 1 })
  const { tracked, reported } = await begin(daemon)

  daemon.set(reloadKey, 1)
  daemon.set('a', 2)
  daemon.set('b', 2)
  const next = new Daemon({ a: 1, b: 3, c: 1 })
  await tracked.resume(await follow(next, () => tracked))
  next.set('c', 2)

  equal(reported, ['reconnect b 1→3', 'set c 1→2'])
})

test('after a restart without changes, nothing is reported, and the next change has the cause "set"', async () => {
  const { tracked, reported } = await begin(new Daemon({ a: 1 }))
  const next = new Daemon({ a: 1 })

  await tracked.resume(await follow(next, () => tracked))
  next.set('a', 2)

  equal(reported, ['set a 1→2'])
})

test('if a reload is in progress after a restart, all changes are reported together at the end of the reload', async () => {
  const { tracked, reported } = await begin(new Daemon({ a: 1, b: 1 }), { prefix: '' })
  const next = new Daemon({ a: 2, b: 1, [reloadKey]: 1 })

  await tracked.resume(await follow(next, () => tracked))
  next.set('b', 2)
  equal(reported, [])

  next.set(reloadKey, 0)
  equal(reported, [`reconnect a 1→2, b 1→2, ${reloadKey} undefined→0`])
})

test('a change that happens while the entries are read after a restart has the cause "reconnect"', async () => {
  const { tracked, reported } = await begin(new Daemon({ a: 1, b: 1 }))
  const next = new Daemon({ a: 1, b: 1 })
  const resumed = tracked.resume(await follow(next, () => tracked))

  next.set('a', 2)
  await resumed

  equal(reported, ['reconnect a 1→2'])
})

test('a tracking whose entries cannot be read is stopped', async () => {
  let ended = false
  const session = {
    track: async () => () => {
      ended = true
    },
    entries: () => Promise.reject(new Error('unreadable')),
  }

  const begun = new KeyTracker({ key: 'a' }, () => undefined).start(new Reloads(session))

  equal(await begun.catch(({ message }) => message), 'unreadable')
  equal(ended, true)
})

test('a stopped tracking reports nothing, even if it is being resumed', async () => {
  const daemon = new Daemon({ a: 1 })
  const { tracked, reported } = await begin(daemon)
  const next = new Daemon({ a: 2 })
  const resumed = tracked.resume(await follow(next, () => tracked))

  tracked.stop()
  await resumed
  next.set('a', 3)

  equal(reported, [])
})

test.run()
