// When the log in memory forgets entries, their memory is freed, and later entries keep their index.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { collectGarbage } from '@quorate/test-support/collect-garbage'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import type { CommandsBody, EntryBody } from '../model/entry.ts'
import type { Incarnation } from '../model/identity.ts'
import { decodeBody, encodeBody } from '../wire/entry-bytes.ts'
import { Log } from './log.ts'

const test = suite('log')

/** Appends a payload, and returns a reference that does not keep it from being collected. */
function append(log: Log): WeakRef<Uint8Array> {
  const payload = new Uint8Array(1024)
  log.append({ type: 'tick', timeMs: 0 }, payload)
  return new WeakRef(payload)
}

async function collectLater(): Promise<void> {
  await nextTurn()
  collectGarbage()
}

test('the memory of a forgotten payload is released, even if only a few are forgotten', async () => {
  const log = new Log()
  const payloads = [1, 2, 3].map(() => append(log))

  log.forget(2)
  await collectLater()

  // Only the third payload is still in memory.
  assert.equal(
    payloads.map((payload) => payload.deref() !== undefined),
    [false, false, true],
  )
  assert.is(log.bytes, 1024)
})

for (const length of [100, 5000]) {
  test(`entries of ${length} bytes do not retain the buffers that they arrived in`, () => {
    const log = new Log()
    const fields = { origin: 1 as Incarnation, session: 1, first: 1, count: 1, lowest: 1, timeMs: 0 }
    const bodyAt = (index: number) =>
      ({ type: 'commands', ...fields, commands: new Uint8Array(length).fill(index) }) as const

    for (let index = 1; index <= 1000; index++) {
      const encoded = encodeBody(bodyAt(index))

      // Mimics a message that is a slice of Node's buffer pool.
      const payload = new Uint8Array(Buffer.poolSize).subarray(0, encoded.length)
      payload.set(encoded)
      log.append(decodeBody(payload) as EntryBody, payload)
    }

    const entries = log.slice(0, 1000)
    const buffers = new Set(
      entries.flatMap(({ body, payload }) => [payload.buffer, (body as CommandsBody).commands.buffer]),
    )
    assert.ok([...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0) < 1.5 * log.bytes)

    for (const [offset, { body, payload }] of entries.entries()) {
      assert.equal([body, payload], [bodyAt(offset + 1), encodeBody(bodyAt(offset + 1))])
    }
  })
}

test('entries keep their index while earlier ones are forgotten one by one', () => {
  const log = new Log()

  for (let timeMs = 1; timeMs <= 1000; timeMs++) {
    log.append({ type: 'tick', timeMs }, Uint8Array.of(timeMs % 256))
  }

  const chains = [log.chainAt(0), ...log.slice(0, 1000).map(({ chain }) => chain)]

  for (let index = 1; index < 1000; index++) {
    log.forget(index)
    assert.equal(log.entry(index + 1).body, { type: 'tick', timeMs: index + 1 })
    assert.is(log.chainAt(index), chains[index])
  }

  assert.is(log.last, 1000)
  assert.is(log.lastChain, chains[1000])
})

test.run()
