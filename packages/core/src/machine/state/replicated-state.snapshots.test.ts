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

test('a snapshot restores the state, sessions with their answers, timers, time, members and versions', () => {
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
  const next = [
    commands([['draw'], ['raise', 1]], { first: 3 }),
    tick(2000),
    view({ participants: [process(2)] }),
  ]

  for (const body of next) restored.apply(restored.index + 1, body, one)
  for (const body of next) ledger.apply(body)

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

    for (let at = 0; at < snapshot.length; at += chunkBytes) decoder.add(snapshot.slice(at, at + chunkBytes))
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

test('a wrong snapshot causes the same error in chunks as in one piece, and leaves the state unchanged', () => {
  const ledger = new Ledger()
  const other = (name: string, version: number) =>
    defineMachine({ name, version, initial: () => ({}), reducers: {} })
  const newer = new ReplicatedState(other('ledger', 2))
  newer.apply(1, view({ participants: [process(1)], version: 2 }), one)
  const further = new Ledger()
  further.submit(['add', 5])
  const whole = new ChunkDecoder()
  whole.add(further.replicated.snapshot())
  const head = (whole.finish() as unknown[]).slice(0, -1)
  const refused = [
    new ChunkEncoder([...head, 'no state']).next(Number.MAX_SAFE_INTEGER).bytes,
    new ReplicatedState(other('other', 1)).snapshot(),
    newer.snapshot(),
    ledger.replicated.snapshot().subarray(0, -1),
    Buffer.concat([ledger.replicated.snapshot(), Uint8Array.of(1)]),
    Uint8Array.of(0x85),
    encode(['quorate-state', 1, 'ledger', 1, {}, {}]),
  ]

  const before = ledger.replicated.snapshot()

  for (const snapshot of refused) {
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

test('a damaged snapshot, or one of another machine, is refused, and the state is unchanged', () => {
  const ledger = new Ledger()
  const other = defineMachine({ name: 'other', version: 1, initial: () => ({}), reducers: {} })

  const snapshot = new ReplicatedState(other).snapshot()

  assert.is(errorOf(() => ledger.replicated.restore(snapshot)).code, 'WrongMachine')
  for (const damaged of [
    new Uint8Array([1]),
    new Uint8Array([0x85]),
    ledger.replicated.snapshot().subarray(0, -1),
  ]) {
    assert.is(errorOf(() => ledger.replicated.restore(damaged)).code, 'Malformed')
  }
  assert.is(ledger.replicated.index, 1)
})

test('a captured snapshot does not show entries that are applied while its chunks are taken', () => {
  const ledger = new Ledger()

  ledger.submit(
    ['push', { n: 1 }],
    ['push', { n: 2 }],
    ['spoil', { code: 'no', by: 1 }],
    ['later', { key: 'a', at: 2000, by: 1 }],
    ['later', { key: 'b', at: 9000, by: 1 }],
  )

  const then = ledger.replicated.snapshot()
  const captures = Array.from({ length: 7 }, () => ledger.replicated.captureSnapshot())
  const next = [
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

  // Before the state changes, take a part of each capture: nothing of the first, an eighth of the second, and
  // so on.
  const begun = captures.map((capture, place) =>
    place === 0 ? [] : [capture.next((then.length * place) >> 3).bytes],
  )
  for (const body of next) ledger.apply(body)

  assert.is.not(Buffer.from(then).equals(ledger.replicated.snapshot()), true)
  for (const [place, capture] of captures.entries()) {
    assert.equal(Buffer.concat([...(begun[place] ?? []), joined(capture, () => 10)]), Buffer.from(then))
  }
})

test.run()
