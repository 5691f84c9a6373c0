// The guarantees of `ConfigMap`, as test cases. They run in a process on the same node as a daemon.
//
// A tracking is the subscription that `ConfigMap.track` returns. The cases record each change that it reports
// as a line such as `a.b: 1 → 2`, where `-` means that the key does not exist.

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

const contractKeys = { prefix: 'contract.' }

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
    await expectFailure(map.get('contract.number', 'string'), 'CS_ERR_INVALID_PARAM', '"contract.number"')
  },

  async 'get of a missing key fails with CS_ERR_NOT_EXIST'({ map, put }) {
    await put('contract.one.more', 5)
    await expectFailure(map.get('contract.one'), 'CS_ERR_NOT_EXIST', '"contract.one"')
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
    const recording = await startRecording(map, { key: 'contract.key' })
    assert.deepEqual(recording.entries, [])

    const steps = [
      { value: 1, line: 'contract.key: - → 1' },
      { value: 2, line: 'contract.key: 1 → 2' },
      { value: '2', line: 'contract.key: 2 → 2' },
      { value: undefined, line: 'contract.key: 2 → -' },
    ]
    const expectedLines: string[] = []
    for (const { value, line } of steps) {
      await put('contract.key', value)
      expectedLines.push(line)
      await expectReported(recording, ...expectedLines)
    }
  },

  async 'a tracking covers one key or a prefix, and setting the same value is no change'({ map, put }) {
    await put('contract.key', 1)

    const byKey = await startRecording(map, { key: 'contract.key' })
    const byPrefix = await startRecording(map, { prefix: 'contract.k' })

    await put('contract.key', 1)
    await put('contract.other', 1)
    await put('contract.key.below', 1)
    await expectReported(byPrefix, 'contract.key.below: - → 1')

    await put('contract.key', 2)
    await expectReported(byKey, 'contract.key: 1 → 2')
    await expectReported(byPrefix, 'contract.key.below: - → 1', 'contract.key: 1 → 2')
  },

  async 'the entries of a tracking are those that exist at its start'({ map, put }) {
    await put('contract.b', 'x')
    await put('contract.a', 1)

    const { entries } = await startRecording(map, contractKeys)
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
      await Promise.all([count(last - 5, last), checkTrackingStart(map, last)])
    }
  },

  async 'after stop, nothing is reported, even if a handler stops its own tracking'({ map, put }) {
    const other = await startRecording(map, contractKeys)
    const stopped = await startRecording(map, contractKeys)
    const selfStopping = await startRecording(map, contractKeys, (recording) => recording.stop())
    stopped.stop()
    stopped.stop()

    await put('contract.one', 1)
    await expectReported(other, 'contract.one: - → 1')

    await put('contract.two', 2)
    await expectReported(other, 'contract.one: - → 1', 'contract.two: - → 2')
    await expectReported(selfStopping, 'contract.one: - → 1')
    assert.deepEqual(stopped.lines, [])
  },

  async 'an error in a handler is an uncaught exception, and affects no other handler'({ map, put }) {
    await map.track(contractKeys, () => {
      throw new Error('thrown by a handler')
    })
    const recording = await startRecording(map, contractKeys)

    // The test framework's own listener would treat the exception as a failure.
    const frameworkListeners = process.listeners('uncaughtException')
    process.removeAllListeners('uncaughtException')
    const uncaught = once(process, 'uncaughtException')
    await put('contract.key', 1)
    const [error] = await uncaught
    for (const listener of frameworkListeners) process.on('uncaughtException', listener)

    assert.equal(error.message, 'thrown by a handler')
    await expectReported(recording, 'contract.key: - → 1')
  },

  async 'a handler can stop trackings, and start one that reports only later changes'({ map, put }) {
    const nestedRecordings: Promise<Recording>[] = []
    let others: readonly Recording[] = []
    const first = await startRecording(map, { key: 'contract.key' }, (recording) => {
      if (recording.lines.length > 1) return
      nestedRecordings.push(startRecording(map, { key: 'contract.key' }))
      for (const other of others) other.stop()
    })
    others = [await startRecording(map, { key: 'contract.key' })]

    await put('contract.key', 1)
    await expectReported(first, 'contract.key: - → 1')

    const second = (await nestedRecordings[0]) as Recording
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
    const recording = await startRecording(map, { key: 'contract.key' }, () =>
      read.push(map.get('contract.key')),
    )

    await put('contract.key', 1)
    await waitUntil(() => recording.lines.length > 0)
    assert.equal((await read[0])?.value, 1)

    await waitForStrayReports()
    await expectReported(recording, 'contract.key: - → 1')
  },

  async 'changes are iterated in order, and leaving the loop ends the iteration'({ map, put }) {
    const lines: string[] = []
    const changes = map.changes(contractKeys)
    // The iteration starts in the background. Calls run in order, so it has started when this call returns.
    await startRecording(map, contractKeys)

    await put('contract.key', 1)
    for await (const changeSet of changes) {
      lines.push(...formatChanges(changeSet))
      if (lines.length === 3) break
      await put('contract.key', lines.length + 1)
    }

    assert.deepEqual(lines, ['contract.key: - → 1', 'contract.key: 1 → 2', 'contract.key: 2 → 3'])
    assert.deepEqual(await changes.next(), { done: true, value: undefined })
  },

  async 'an aborted signal ends an iteration that is waiting, and one that starts later'({ map }) {
    const controller = new AbortController()
    const next = map.changes(contractKeys, { signal: controller.signal }).next()

    controller.abort()
    assert.equal((await next).done, true)
    assert.equal((await map.changes(contractKeys, { signal: controller.signal }).next()).done, true)
  },

  async 'after close, calls fail with CLOSED, iterations end and nothing is reported'({ map, put }) {
    const recording = await startRecording(map, contractKeys)
    const next = map.changes(contractKeys).next()

    await Promise.all([map.close(), map.close()])
    assert.equal((await next).done, true)

    await put('contract.key', 1)
    await expectFailure(map.get('contract.key'), 'CLOSED')
    await expectFailure(map.entries(), 'CLOSED')
    await expectFailure(
      map.track(contractKeys, () => undefined),
      'CLOSED',
    )
    await expectFailure(map.changes(contractKeys).next(), 'CLOSED')

    await waitForStrayReports()
    assert.deepEqual(recording.lines, [])

    recording.stop()
    await map.close()
  },

  async '`await using` closes the map'({ map }) {
    await map[Symbol.asyncDispose]()
    await expectFailure(map.get('contract.key'), 'CLOSED')
  },
}

/** Tracks a key while its value grows to `last`. Checks that no change is missing or reported twice. */
async function checkTrackingStart(map: ConfigMap, last: number): Promise<void> {
  const recording = await startRecording(map, { key: 'contract.count' })
  const first = recording.entries[0]?.value
  await waitUntil(() => first === last || recording.lines.at(-1)?.endsWith(`→ ${last}`) === true)
  recording.stop()

  let previousValue = first === undefined ? '-' : String(first)
  for (const line of recording.lines) {
    const [, oldValue, newValue = ''] = /: (.*) → (.*)/.exec(line) ?? []
    assert.equal(oldValue, previousValue, `a change is missing or reported twice: ${recording.lines}`)
    previousValue = newValue
  }
  assert.equal(previousValue, String(last))
}

/** A tracking's initial entries, and the changes that it has reported so far. */
interface Recording {
  readonly entries: readonly CmapEntry[]
  readonly lines: readonly string[]
  stop(): void
}

const formatValue = (value: CmapDifference['value']): string => (value === undefined ? '-' : `${value.value}`)

function formatChanges({ differences }: CmapChanges): string[] {
  return differences.map(
    ({ key, value, oldValue }) => `${key}: ${formatValue(oldValue)} → ${formatValue(value)}`,
  )
}

/** Starts a tracking that records its changes, and calls `onChanges` after each set of them. */
async function startRecording(
  map: ConfigMap,
  keys: CmapKeys,
  onChanges: (recording: Recording) => void = () => undefined,
): Promise<Recording> {
  const lines: string[] = []
  const tracking = await map.track(keys, (changes) => {
    lines.push(...formatChanges(changes))
    onChanges(recording)
  })

  const recording: Recording = { entries: tracking.entries, lines, stop: () => tracking.stop() }
  return recording
}

async function expectReported(recording: Recording, ...lines: string[]): Promise<void> {
  await waitUntil(() => recording.lines.length >= lines.length)
  assert.deepEqual(recording.lines, lines)
}

/** Gives a report that should not be sent the time to arrive. */
const waitForStrayReports = (): Promise<void> => sleep(300)

/** Checks that `call` fails with this code, and that its message contains `name`. */
function expectFailure(call: Promise<unknown>, code: string, name = ''): Promise<void> {
  return assert.rejects(call, (error: Error & { code?: string }) => {
    assert.equal(error.code, code)
    assert.ok(error.message.includes(name), `${JSON.stringify(error.message)} does not name ${name}`)
    return true
  })
}
