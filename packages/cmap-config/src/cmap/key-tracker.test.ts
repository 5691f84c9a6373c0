// Tests key trackers while the daemon reloads or restarts. The daemon is simulated, so that either can happen
// at any moment.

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

/** Follows the reloads of a daemon. `tracker` reports at the end of each reload. */
async function follow(daemon: Daemon, tracker: () => KeyTracker): Promise<Reloads> {
  const reloads = new Reloads(daemon)
  await reloads.follow(() => tracker().report('reload'))
  return reloads
}

/** Starts a tracker that records its reports. */
async function startTracker(daemon: Daemon, keys: CmapKeys = { prefix: '' }) {
  const reported: string[] = []
  const tracker = new KeyTracker(keys, (changes) => reported.push(formatChanges(changes)))
  const entries = await tracker.start(await follow(daemon, () => tracker))
  return { tracker, reported, entries }
}

function formatChanges({ cause, differences }: CmapChanges): string {
  const parts = differences.map(({ key, oldValue, value }) => `${key} ${oldValue?.value}→${value?.value}`)
  return `${cause} ${parts.join(', ')}`
}

for (const DaemonClass of [Daemon, OldestFirst]) {
  test(`${DaemonClass.name}: the changes of a reload are reported together, and every other change separately`, async () => {
    const daemon = new DaemonClass({ a: 1, b: 1, [reloadKey]: 0 })
    const { reported } = await startTracker(daemon)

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
  const { reported } = await startTracker(daemon, { prefix: 'config.' })

  daemon.set(reloadKey, 1)
  daemon.set(reloadKey, 0)

  equal(reported, [`reload ${reloadKey} undefined→0`])
})

test('a tracker that starts during a reload gets the remaining changes when the reload finishes', async () => {
  const daemon = new Daemon({ a: 1, [reloadKey]: 1 })

  const { reported, entries } = await startTracker(daemon, { key: 'a' })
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
  const reloads = await follow(daemon, () => tracker)
  const tracker = new KeyTracker({ key: 'a' }, (changes) => reported.push(formatChanges(changes)))
  const starting = tracker.start(reloads)

  daemon.set('a', 2)
  const [entry] = await starting
  daemon.set('a', 3)

  equal([entry?.value, reported], [2, ['set a 2→3']])
})

test('if the daemon dies during a reload, the values before the reload are compared with those after the restart', async () => {
  const daemon = new Daemon({ a: 1, b: 1, c: 1 })
  const { tracker, reported } = await startTracker(daemon)

  daemon.set(reloadKey, 1)
  daemon.set('a', 2)
  daemon.set('b', 2)

  const restarted = new Daemon({ a: 1, b: 3, c: 1 })
  await tracker.resume(await follow(restarted, () => tracker))
  restarted.set('c', 2)

  equal(reported, ['reconnect b 1→3', 'set c 1→2'])
})

test('after a restart without changes, nothing is reported, and the next change has the cause "set"', async () => {
  const { tracker, reported } = await startTracker(new Daemon({ a: 1 }))
  const restarted = new Daemon({ a: 1 })

  await tracker.resume(await follow(restarted, () => tracker))
  restarted.set('a', 2)

  equal(reported, ['set a 1→2'])
})

test('if a reload is in progress after a restart, all changes are reported together at the end of the reload', async () => {
  const { tracker, reported } = await startTracker(new Daemon({ a: 1, b: 1 }), { prefix: '' })
  const restarted = new Daemon({ a: 2, b: 1, [reloadKey]: 1 })

  await tracker.resume(await follow(restarted, () => tracker))
  restarted.set('b', 2)
  equal(reported, [])

  restarted.set(reloadKey, 0)
  equal(reported, [`reconnect a 1→2, b 1→2, ${reloadKey} undefined→0`])
})

test('a change that happens while the entries are read after a restart has the cause "reconnect"', async () => {
  const { tracker, reported } = await startTracker(new Daemon({ a: 1, b: 1 }))
  const restarted = new Daemon({ a: 1, b: 1 })
  const resumed = tracker.resume(await follow(restarted, () => tracker))

  restarted.set('a', 2)
  await resumed

  equal(reported, ['reconnect a 1→2'])
})

test('a tracker whose entries cannot be read is stopped', async () => {
  let isStopped = false
  const session = {
    track: async () => () => {
      isStopped = true
    },
    entries: () => Promise.reject(new Error('unreadable')),
  }

  const starting = new KeyTracker({ key: 'a' }, () => undefined).start(new Reloads(session))

  equal(await starting.catch(({ message }) => message), 'unreadable')
  equal(isStopped, true)
})

test('a stopped tracker reports nothing, even if it is being resumed', async () => {
  const daemon = new Daemon({ a: 1 })
  const { tracker, reported } = await startTracker(daemon)
  const restarted = new Daemon({ a: 2 })
  const resumed = tracker.resume(await follow(restarted, () => tracker))

  tracker.stop()
  await resumed
  restarted.set('a', 3)

  equal(reported, [])
})

test.run()
