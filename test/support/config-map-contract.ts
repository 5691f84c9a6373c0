// The guarantees of `ConfigMap`, as test cases. They run in a process next to a daemon.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import type {
  CmapChanges,
  CmapDifference,
  CmapEntry,
  CmapKeys,
  CmapValue,
  ConfigMap,
} from '@quorate/cmap-config'
import { within } from '@quorate/corosync-ffi'
import { waitUntil } from './wait-until.ts'

export interface ConfigMapCase {
  readonly name: string
  /** Rejects if the test fails. */
  run(): Promise<void>
}

export interface OpenedMap {
  readonly map: ConfigMap
  /**
   * Changes a key from outside the map: to a string, to a number (a `uint32`), or to `undefined`, which
   * deletes it. Resolves when a new reader would see the change.
   */
  put(key: string, value: string | number | undefined): Promise<void>
  close(): Promise<void>
}

export interface ConfigMapSubject {
  /** Opens a map without keys that start with `contract.`. No other process may write such keys. */
  open(): Promise<OpenedMap>
}

const caseTimeoutMs = 60_000

/**
 * Returns the cases for an implementation. Each case opens its own map.
 *
 * @example
 * for (const { name, run } of configMapContract(subject)) test(name, run)
 */
export function configMapContract(subject: ConfigMapSubject): ConfigMapCase[] {
  return Object.entries(cases).map(([name, check]) => ({
    name,
    run: async () => {
      const opened = await subject.open()
      try {
        await within(caseTimeoutMs, check(opened), () =>
          assert.fail(`The case did not finish within ${caseTimeoutMs} ms: ${name}`),
        )
      } finally {
        await opened.close()
      }
    },
  }))
}

const keys = { prefix: 'contract.' }

const cases: Readonly<Record<string, (opened: OpenedMap) => Promise<void>>> = {
  async 'get without a type returns the value with its type and length'({ map, put }) {
    await put('contract.text', 'two words')
    await put('contract.number', 5)
    assert.deepEqual(await map.get('contract.text'), { type: 'string', value: 'two words', length: 10 })
    assert.deepEqual(await map.get('contract.number'), { type: 'uint32', value: 5, length: 4 })
  },
  async 'get with a type returns the bare value, and fails if the key has another type'({ map, put }) {
    await put('contract.number', 5)
    assert.equal(await map.get('contract.number', 'uint32'), 5)
    await rejects(map.get('contract.number', 'string'), 'CS_ERR_INVALID_PARAM', '"contract.number"')
  },
  async 'get of a missing key fails with CS_ERR_NOT_EXIST'({ map, put }) {
    await put('contract.one.more', 5)
    await rejects(map.get('contract.one'), 'CS_ERR_NOT_EXIST', '"contract.one"')
  },
  async 'entries returns all keys with the prefix, sorted by key'({ map, put }) {
    await put('contract.b', 'x')
    await put('contract.a', 1)
    await put('contract.bc', 'y')
    await put('contract.c', 'z')
    assert.deepEqual(await map.entries('contract.b'), [
      { key: 'contract.b', type: 'string', value: 'x', length: 2 },
      { key: 'contract.bc', type: 'string', value: 'y', length: 2 },
    ])
    const keys = (await map.entries()).map(({ key }) => key)
    assert.deepEqual(
      keys.filter((key) => key.startsWith('contract.')),
      ['contract.a', 'contract.b', 'contract.bc', 'contract.c'],
    )
    assert.deepEqual(keys, [...keys].sort())
    assert.deepEqual(await map.entries('contract.none'), [])
  },
  async 'simultaneous calls each get their own response'({ map, put }) {
    for (let i = 0; i < 5; i++) await put(`contract.${i}`, i)
    const values = await Promise.all([0, 1, 2, 3, 4].map((i) => map.get(`contract.${i}`, 'uint32')))
    assert.deepEqual(values, [0, 1, 2, 3, 4])
  },

  async 'a tracking reports each change of a key with its old and new value, in order'({ map, put }) {
    const notes = await takeNotes(map, { key: 'contract.key' })
    assert.deepEqual(notes.entries, [])
    const steps = [
      [1, 'contract.key: - → 1'],
      [2, 'contract.key: 1 → 2'],
      ['2', 'contract.key: 2 → 2'],
      [undefined, 'contract.key: 2 → -'],
    ] as const
    for (const [index, [value]] of steps.entries()) {
      await put('contract.key', value)
      await expectReported(notes, ...steps.slice(0, index + 1).map(([, line]) => line))
    }
  },
  async 'a tracking covers one key or a prefix, and setting the same value is no change'({ map, put }) {
    await put('contract.key', 1)
    const key = await takeNotes(map, { key: 'contract.key' })
    const prefix = await takeNotes(map, { prefix: 'contract.k' })
    await put('contract.key', 1)
    await put('contract.other', 1)
    await put('contract.key.below', 1)
    await expectReported(prefix, 'contract.key.below: - → 1')
    await put('contract.key', 2)
    await expectReported(key, 'contract.key: 1 → 2')
    await expectReported(prefix, 'contract.key.below: - → 1', 'contract.key: 1 → 2')
  },
  async 'the entries of a tracking are those that exist at its start'({ map, put }) {
    await put('contract.b', 'x')
    await put('contract.a', 1)
    const { entries } = await takeNotes(map, { prefix: 'contract.' })
    assert.deepEqual(entries, [
      { key: 'contract.a', type: 'uint32', value: 1, length: 4 },
      { key: 'contract.b', type: 'string', value: 'x', length: 2 },
    ])
  },
  async 'a change while a tracking starts is either in its entries or reported, but not both'({ map, put }) {
    const count = async (from: number, to: number): Promise<void> => {
      for (let value = from; value <= to; value++) {
        await put('contract.count', value)
        // `put` may have blocked the event loop, which the tracking needs to start.
        await new Promise(setImmediate)
      }
    }
    for (let last = 6; last <= 60; last += 6) {
      await Promise.all([count(last - 5, last), checkBeginning(map, last)])
    }
  },
  async 'after stop, nothing is reported, even if a handler stops its own tracking'({ map, put }) {
    const other = await takeNotes(map, { prefix: 'contract.' })
    const stopped = await takeNotes(map, { prefix: 'contract.' })
    const itself = await takeNotes(map, { prefix: 'contract.' }, (notes) => notes.stop())
    stopped.stop()
    stopped.stop()
    await put('contract.one', 1)
    await expectReported(other, 'contract.one: - → 1')
    await put('contract.two', 2)
    await expectReported(other, 'contract.one: - → 1', 'contract.two: - → 2')
    await expectReported(itself, 'contract.one: - → 1')
    assert.deepEqual(stopped.lines, [])
  },
  async 'an error in a handler is an uncaught exception, and affects no other handler'({ map, put }) {
    await map.track({ prefix: 'contract.' }, () => {
      throw new Error('thrown by a handler')
    })
    const recorded = await takeNotes(map, { prefix: 'contract.' })
    // The test framework's own listener would treat the exception as a failure.
    const others = process.listeners('uncaughtException')
    process.removeAllListeners('uncaughtException')
    const uncaught = once(process, 'uncaughtException')
    await put('contract.key', 1)
    const [error] = await uncaught
    for (const listener of others) process.on('uncaughtException', listener)
    assert.equal(error.message, 'thrown by a handler')
    await expectReported(recorded, 'contract.key: - → 1')
  },
  async 'a handler can stop trackings, and start one that reports only later changes'({ map, put }) {
    const begun: Promise<Notes>[] = []
    let others: readonly Notes[] = []
    const first = await takeNotes(map, { key: 'contract.key' }, (notes) => {
      if (notes.lines.length > 1) return
      begun.push(takeNotes(map, { key: 'contract.key' }))
      for (const other of others) other.stop()
    })
    others = [await takeNotes(map, { key: 'contract.key' })]
    await put('contract.key', 1)
    await expectReported(first, 'contract.key: - → 1')
    const second = (await begun[0]) as Notes
    await put('contract.key', 2)
    await expectReported(first, 'contract.key: - → 1', 'contract.key: 1 → 2')
    await expectReported(second, 'contract.key: 1 → 2')
    assert.deepEqual(
      second.entries.map(({ value }) => value),
      [1],
    )
  },
  async 'a handler can call methods of the map'({ map, put }) {
    const read: Promise<CmapValue>[] = []
    const notes = await takeNotes(map, { key: 'contract.key' }, () => read.push(map.get('contract.key')))
    await put('contract.key', 1)
    await waitUntil(() => notes.lines.length > 0)
    assert.equal((await read[0])?.value, 1)
    await quiet()
    await expectReported(notes, 'contract.key: - → 1')
  },

  async 'changes are iterated in order, and leaving the loop ends the iteration'({ map, put }) {
    const lines: string[] = []
    const changes = map.changes(keys)
    // The iteration starts in the background. Calls run in order, so it has started when this later call
    // returns.
    await takeNotes(map, keys)
    await put('contract.key', 1)
    for await (const each of changes) {
      lines.push(...note(each))
      if (lines.length === 3) break
      await put('contract.key', lines.length + 1)
    }
    assert.deepEqual(lines, ['contract.key: - → 1', 'contract.key: 1 → 2', 'contract.key: 2 → 3'])
    assert.deepEqual(await changes.next(), { done: true, value: undefined })
  },
  async 'an aborted signal ends an iteration that is waiting, and one that starts later'({ map }) {
    const controller = new AbortController()
    const next = map.changes(keys, { signal: controller.signal }).next()
    controller.abort()
    assert.equal((await next).done, true)
    assert.equal((await map.changes(keys, { signal: controller.signal }).next()).done, true)
  },
  async 'after close, calls fail with CLOSED, iterations end and nothing is reported'({ map, put }) {
    const notes = await takeNotes(map, keys)
    const next = map.changes(keys).next()
    await Promise.all([map.close(), map.close()])
    assert.equal((await next).done, true)
    await put('contract.key', 1)
    await rejects(map.get('contract.key'), 'CLOSED')
    await rejects(map.entries(), 'CLOSED')
    await rejects(
      map.track(keys, () => undefined),
      'CLOSED',
    )
    await rejects(map.changes(keys).next(), 'CLOSED')
    await quiet()
    assert.deepEqual(notes.lines, [])
    notes.stop()
    await map.close()
  },
  async '`await using` closes the map'({ map }) {
    await map[Symbol.asyncDispose]()
    await rejects(map.get('contract.key'), 'CLOSED')
  },
}

/** Tracks a key while its value grows to `last`. Checks that no change is missing or reported twice. */
async function checkBeginning(map: ConfigMap, last: number): Promise<void> {
  const notes = await takeNotes(map, { key: 'contract.count' })
  const first = notes.entries[0]?.value
  await waitUntil(() => first === last || notes.lines.at(-1)?.endsWith(`→ ${last}`) === true)
  notes.stop()
  let before = first === undefined ? '-' : String(first)
  for (const line of notes.lines) {
    const [, old, now] = /: (.*) → (.*)/.exec(line) ?? []
    assert.equal(old, before, `a change is missing or reported twice: ${notes.lines}`)
    before = now ?? ''
  }
  assert.equal(before, String(last))
}

/** A tracking with the changes that it has reported, one line for each key: `a.b: 1 → 2`. */
interface Notes {
  readonly entries: readonly CmapEntry[]
  readonly lines: readonly string[]
  stop(): void
}

const shown = (value: CmapDifference['value']): string => (value === undefined ? '-' : `${value.value}`)

function note({ differences }: CmapChanges): string[] {
  return differences.map(({ key, value, oldValue }) => `${key}: ${shown(oldValue)} → ${shown(value)}`)
}

/** Starts a tracking that records its changes, and calls `react` after each set of them. */
async function takeNotes(
  map: ConfigMap,
  keys: CmapKeys,
  react: (notes: Notes) => void = () => undefined,
): Promise<Notes> {
  const lines: string[] = []
  const tracking = await map.track(keys, (changes) => {
    lines.push(...note(changes))
    react(notes)
  })
  const notes: Notes = { entries: tracking.entries, lines, stop: () => tracking.stop() }
  return notes
}

async function expectReported(notes: Notes, ...lines: string[]): Promise<void> {
  await waitUntil(() => notes.lines.length >= lines.length)
  assert.deepEqual(notes.lines, lines)
}

const quiet = (): Promise<void> => sleep(300)

/** Checks that `failing` fails with this code, and that its message contains `name`. */
function rejects(failing: Promise<unknown>, code: string, name = ''): Promise<void> {
  return assert.rejects(failing, (error: Error & { code?: string }) => {
    assert.equal(error.code, code)
    assert.ok(error.message.includes(name), `${JSON.stringify(error.message)} does not name ${name}`)
    return true
  })
}
