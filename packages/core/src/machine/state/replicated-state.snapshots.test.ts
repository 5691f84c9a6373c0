import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { ChunkDecoder } from '../data/chunk-decoder.ts'
import { ChunkEncoder } from '../data/chunk-encoder.ts'
import { encode } from '../data/encode.ts'
import { joined } from '../data/values.test-support.ts'
import { defineMachine } from '../define/define-machine.ts'
import { type Item, Ledger, machine, one } from '../ledger.test-support.ts'
import { commands, errorOf, process, tick, view } from '../machine.test-support.ts'
import { ReplicatedState } from './replicated-state.ts'

test('readers cannot change the state, not even after a snapshot was restored', () => {
  const ledger = new Ledger()
  ledger.submit(['push', { n: 1 }])

  const restored = new ReplicatedState(machine)
  restored.restore(ledger.replicated.snapshot())

  for (const { state } of [ledger.replicated, restored]) {
    assert.throws(() => {
      ;(state.items[0] as Item).n = 2
    }, /read only/)
  }
})

test('a snapshot restores the state, sessions with their responses, timers, time, members and versions', () => {
  const ledger = new Ledger()

  ledger.submit(
    ['add', 5],
    ['spoil', { code: 'no', by: 1 }],
    ['push', { n: 1 }],
    ['later', { key: 'a', at: 9000, by: 1 }],
  )

  const restored = new ReplicatedState(machine)
  restored.restore(ledger.replicated.snapshot())
  assert.equal(restored.snapshot(), ledger.replicated.snapshot())
  assert.is(restored.digest(), ledger.replicated.digest())
  assert.equal(
    [restored.index, restored.session(one), restored.timeMs, restored.nextTimerMs, restored.versions.machine],
    [2, 1, 1000, 9000, 1],
  )

  const types = restored.storedOutcomes(one).map(({ type, number }) => `${number} ${type}`)
  assert.equal(types, ['1 result', '2 rejected', '3 result', '4 result'])
})

test('a restored replica applies further entries like the others', () => {
  const ledger = new Ledger()
  ledger.submit(['later', { key: 'a', at: 2000, by: 7 }], ['draw'])

  const restored = new ReplicatedState(machine)
  restored.restore(ledger.replicated.snapshot())
  const laterEntries = [
    commands([['draw'], ['raise', 1]], { first: 3 }),
    tick(2000),
    view({ participants: [process(2)] }),
  ]

  for (const body of laterEntries) restored.apply(restored.index + 1, body, one)
  for (const body of laterEntries) ledger.apply(body)

  assert.is(restored.digest(), ledger.replicated.digest())
})

test('a snapshot that arrives in chunks is restored once it is complete', () => {
  const ledger = new Ledger()

  ledger.submit(
    ['push', { n: 1 }],
    ['spoil', { code: 'no', by: 1 }],
    ['later', { key: 'a', at: 9000, by: 1 }],
  )

  const snapshot = ledger.replicated.snapshot()

  for (const chunkBytes of [1, 7, 100, snapshot.length]) {
    const restored = new ReplicatedState(machine)
    const decoder = new ChunkDecoder()

    for (let offset = 0; offset < snapshot.length; offset += chunkBytes) {
      decoder.add(snapshot.slice(offset, offset + chunkBytes))
    }
    assert.equal([restored.index, restored.state.items], [0, []])

    restored.restoreFrom(decoder)
    assert.equal(restored.snapshot(), snapshot)
    assert.is(restored.digest(), ledger.replicated.digest())
    assert.equal(restored.storedOutcomes(one), ledger.replicated.storedOutcomes(one))

    const [pushed] = restored.storedOutcomes(one)
    assert.ok(pushed?.type === 'result' && Object.isFrozen(pushed.result))

    restored.apply(3, commands([['raise', 1]], { first: 4 }), one)
    assert.is(restored.state.items[0]?.n, 2)
  }
})

test('an invalid snapshot causes the same error whole or in chunks, and leaves the state unchanged', () => {
  const ledger = new Ledger()
  const defineEmpty = (name: string, version: number) =>
    defineMachine({ name, version, initial: () => ({}), reducers: {} })
  const newer = new ReplicatedState(defineEmpty('ledger', 2))
  newer.apply(1, view({ participants: [process(1)], version: 2 }), one)

  const ahead = new Ledger()
  ahead.submit(['add', 5])
  const whole = new ChunkDecoder()
  whole.add(ahead.replicated.snapshot())
  const head = (whole.finish() as unknown[]).slice(0, -1)

  const invalidSnapshots = [
    new ChunkEncoder([...head, 'no state']).next(Number.MAX_SAFE_INTEGER).bytes,
    new ReplicatedState(defineEmpty('other', 1)).snapshot(),
    newer.snapshot(),
    ledger.replicated.snapshot().subarray(0, -1),
    Buffer.concat([ledger.replicated.snapshot(), Uint8Array.of(1)]),
    // The tag of a float64, without its eight bytes.
    Uint8Array.of(0x85),
    // An outdated snapshot format.
    encode(['quorate-state', 1, 'ledger', 1, {}, {}]),
  ]

  const before = ledger.replicated.snapshot()

  for (const snapshot of invalidSnapshots) {
    const { code, message } = errorOf(() => ledger.replicated.restore(snapshot))

    const inChunks = errorOf(() => {
      const decoder = new ChunkDecoder()
      for (const byte of snapshot) decoder.add(Uint8Array.of(byte))
      ledger.replicated.restoreFrom(decoder)
    })

    assert.equal([inChunks.code, inChunks.message], [code, message])
    assert.equal(ledger.replicated.snapshot(), before)
  }
})

test('states with any difference have different digests', () => {
  const digests = new Set<number>()

  for (const body of [
    tick(1000),
    tick(1001),
    commands([['add', 1]]),
    commands([['add', 2]]),
    commands([['stop', 'a']]),
  ]) {
    const ledger = new Ledger()
    ledger.apply(body)
    digests.add(ledger.replicated.digest())
  }

  assert.is(digests.size, 5)
})

test('a snapshot that is damaged or belongs to another machine is rejected, and the state is unchanged', () => {
  const ledger = new Ledger()
  const other = defineMachine({ name: 'other', version: 1, initial: () => ({}), reducers: {} })
  const snapshot = new ReplicatedState(other).snapshot()

  assert.is(errorOf(() => ledger.replicated.restore(snapshot)).code, 'WrongMachine')
  // An integer instead of a snapshot, a truncated float64, and a truncated snapshot.
  for (const damaged of [
    new Uint8Array([1]),
    new Uint8Array([0x85]),
    ledger.replicated.snapshot().subarray(0, -1),
  ]) {
    assert.is(errorOf(() => ledger.replicated.restore(damaged)).code, 'Malformed')
  }
  assert.is(ledger.replicated.index, 1)
})

test('a captured snapshot is unaffected by entries that are applied while its chunks are read', () => {
  const ledger = new Ledger()

  ledger.submit(
    ['push', { n: 1 }],
    ['push', { n: 2 }],
    ['spoil', { code: 'no', by: 1 }],
    ['later', { key: 'a', at: 2000, by: 1 }],
    ['later', { key: 'b', at: 9000, by: 1 }],
  )

  const expected = ledger.replicated.snapshot()
  const captures = Array.from({ length: 7 }, () => ledger.replicated.captureSnapshot())
  const laterEntries = [
    commands(
      [
        ['raise', 1],
        ['stop', 'b'],
      ],
      { first: 6, lowest: 3 },
    ),
    commands(
      [
        ['push', { n: 3 }],
        ['later', { key: 'c', at: 1500, by: 1 }],
      ],
      { first: 8, lowest: 8 },
    ),
    tick(2500),
    view({ participants: [process(2), process(3)] }),
    view({ participants: [process(3)], bystanders: [process(2, 4)] }),
  ]

  // Read part of each capture before the state changes: none of the first, an eighth of the second, and so
  // on.
  const firstChunks = captures.map((capture, index) =>
    index === 0 ? [] : [capture.next((expected.length * index) >> 3).bytes],
  )
  for (const body of laterEntries) ledger.apply(body)

  assert.is.not(Buffer.from(expected).equals(ledger.replicated.snapshot()), true)
  for (const [index, capture] of captures.entries()) {
    assert.equal(
      Buffer.concat([...(firstChunks[index] ?? []), joined(capture, () => 10)]),
      Buffer.from(expected),
    )
  }
})

test.run()
