// Tables in snapshots and digests: their bytes, their chunks, and how long old values stay in memory.

import { collectGarbage } from '@quorate/test-support/collect-garbage'
import { unlessSample } from '@quorate/test-support/sample'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { choiceFrom } from '../../seeded-random.test-support.ts'
import { ChunkDecoder } from '../data/chunk-decoder.ts'
import { ChunkEncoder } from '../data/chunk-encoder.ts'
import { decode } from '../data/decode.ts'
import { encode } from '../data/encode.ts'
import { fingerprintOf } from '../data/fingerprint.ts'
import { LeafCache } from '../data/leaf-cache.ts'
import { PackedValue } from '../data/packed-value.ts'
import { joined, randomValue } from '../data/values.test-support.ts'
import { defineMachine } from '../define/define-machine.ts'
import { commands, errorOf, startedState } from '../machine.test-support.ts'
import { ReplicatedState } from '../state/replicated-state.ts'
import { acts, BoxOffice, seat } from './box-office.test-support.ts'
import { internalsOf, Table } from './table.ts'
import { copyRow, TableTree } from './table-tree.ts'

const test = suite('tables in snapshots')

const unlogged = { record: () => undefined }
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')
const createTree = (...keys: readonly string[]): TableTree =>
  internalsOf(new Table(keys.map((key) => [key, key.length]))).tree
const encodeTable = (table: TableTree): Uint8Array => joined(new ChunkEncoder(table.snapshot()), () => 7)

function decodeTable(bytes: Uint8Array, chunkBytes = bytes.length): TableTree {
  const decoder = new ChunkDecoder()
  for (let offset = 0; offset < bytes.length; offset += chunkBytes) {
    decoder.add(bytes.subarray(offset, offset + chunkBytes))
  }
  return decoder.finish() as TableTree
}

/**
 * An encoded table: its kind, the count, the two halves of the hash, its estimated memory, and then
 * alternating keys and values.
 */
const golden = '90038419096ac88453e4e50684c400000086000086026131028604f09f988002'

/** A snapshot of a state without tables. */
const tableless =
  '8b06860d71756f726174652d73746174651086036f6c64018c12860269648c03860672616e646f6d0186066f726967696e018609' +
  '737461727465644d73008605696e64657801860674696d654d7384e803000086087265766973696f6e8440420f00860d66697273' +
  '745265766973696f6e8441420f00860974696d654f664461798c038606766f746572738c0286076e6f64656964738b0101860670' +
  '6f6c69637986086d616a6f726974798606636c6f636b738b0086086f66667365744d730086047365656485cca8eef39815244386' +
  '0876657273696f6e738c03860870726f746f636f6c0186076d616368696e650186056e616d65738b0086066c696d6974738c0786' +
  '1073657373696f6e54696d656f75744d738460ea0000860b73657373696f6e734d61788400040000860f6f70656e436f6d6d616e' +
  '64734d61788400000100860974696d6572734d617884a0860100860a656666656374734d617884a086010086106964656d706f74' +
  '656e63794b65794d738480ee360086136964656d706f74656e637942797465734d61788400000008860567756172648386076d65' +
  '6d626572738b018c0486066e6f6465696401860370696465860b696e6361726e6174696f6e018604726f6c658605766f74657286' +
  '046b6579738b0290000000009000000000860873657373696f6e738b018b090165010181018b008b008b00860674696d6572738b' +
  '0086097363686564756c65640086097374616c6c65644d73008607656666656374738c0486077374617274656400860765666665' +
  '6374738b008607776f726b6572738b0086056e6f6465738c0486076d656d626572738b018c0686066e6f6465696401860b696e63' +
  '61726e6174696f6e018604726f6c658605766f74657286126661696c757265446574656374696f6e4d7300860a697353746f7070' +
  '696e6782860d737461746542797465734d6178818607647261696e65648b00860773746f707065648b00860a6361706163697469' +
  '65738d0086086d657461646174618d008c0286016e0186046c6973748b028601618d018601628a0000000000001440'

test('the encoded form of a table has not changed', () => {
  const table = createTree('a1', '', '😀')
  const bytes = hex(encodeTable(table))

  // The kind of a table, 0x90, and the count.
  assert.is(bytes.slice(0, 4), '9003')
  assert.is(bytes, golden)
})

test('chunks of any length decode to the same table, with its hash', () => {
  const table = internalsOf(
    new Table([...Array(100).keys()].map((index) => [`k${index}`, index % 3 ? [index] : undefined])),
  ).tree
  const bytes = encodeTable(table)

  for (const chunkBytes of [1, 2, 3, 7, 100, bytes.length]) {
    const restored = decodeTable(bytes, chunkBytes)

    assert.equal([...restored.pairs()], [...table.pairs()])
    assert.equal([restored.size, restored.hash], [table.size, table.hash])
    assert.is(hex(encodeTable(restored)), hex(bytes))
  }
})

test('encode and decode reject tables, which only snapshots can contain', () => {
  const bytes = encodeTable(createTree('a'))

  for (const chunk of [bytes, bytes.subarray(0, 1)]) {
    const { code, message } = errorOf(() => decode(chunk))
    assert.is(code, 'Malformed')
    // 144 is 0x90, the kind of a table.
    assert.match(message, /no value starts with 144/)
  }

  assert.is(errorOf(() => encode(createTree('a'))).code, 'Unserializable')
})

test('damaged tables are rejected', () => {
  // The fields follow the same layout as in `golden`: four numbers, and then keys and values.
  const tableParts = (...fields: unknown[]) => [Uint8Array.of(0x90), ...fields.map(encode)]
  const damaged: readonly (readonly [Uint8Array[], RegExp])[] = [
    [tableParts(2, 0, 0, 0, 'b', 1, 'a', 1), /the keys of a table are out of order/],
    [tableParts(2, 0, 0, 0, 'a', 1, 'a', 1), /the keys of a table are out of order/],
    [tableParts(1, 0, 0, 0, 5, 1), /a key is not a string/],
    [tableParts(-1, 0, 0, 0), /a count is below 0/],
    [tableParts(1, 'x', 0), /a table starts without four integers/],
    [tableParts(0.5, 0, 0, 0), /a table starts without four integers/],
    [tableParts(2, 0, 0, 0, 'a', 1), /they end too early/],
    [tableParts(0, 0, 0, 0, 'a'), /left over/],
  ]

  for (const [parts, message] of damaged) {
    const { code, message: actual } = errorOf(() => decodeTable(Buffer.concat(parts)))
    assert.is(code, 'Malformed')
    assert.match(actual, message)
  }
})

test('the encoded form of a snapshot without tables has not changed', () => {
  const machine = defineMachine({
    name: 'old',
    version: 1,
    initial: () => ({ n: 1, list: ['a', new Map([['b', new Date(5)]])] }),
    reducers: {},
  })

  const replicated = startedState(machine, { protocol: 1 })
  assert.is(hex(replicated.snapshot()), tableless)

  const restored = new ReplicatedState(machine)
  restored.restore(Buffer.from(tableless, 'hex'))
  assert.is(restored.digest(), replicated.digest())

  // Snapshots in an older or a newer format are rejected.
  for (const [format, expected] of [
    [15, 'VersionTooOld'],
    [17, 'VersionTooNew'],
  ] as const) {
    const other = encode(['quorate-state', format])
    const { code, message } = errorOf(() => replicated.restore(other))

    assert.is(code, expected)
    assert.match(message, `in format ${format}, and this one reads only format 16`)
  }
})

/** Returns a table whose rows are encoded in 100 bytes each, and a function that counts the encoded rows. */
function createCountedTable(rowCount: number) {
  let readCount = 0
  const counted = Object.freeze({
    get text(): string {
      readCount += 1
      return 'x'.repeat(83)
    },
  })

  const table = new TableTree()
  for (let index = 0; index < rowCount; index++) table.append(`k${1000 + index}`, counted)

  const countReads = (action: () => unknown): number => {
    readCount = 0
    action()
    return readCount
  }
  return { table, countReads }
}

const rowsPerLeafMax = 32

const encodeCached = (table: TableTree, cache: LeafCache, chunkBytes = 1000): Uint8Array =>
  joined(new ChunkEncoder(table.snapshot(), undefined, cache), () => chunkBytes)

test('a chunk reads only as much of a table as it needs', () => {
  const { table, countReads } = createCountedTable(8999)

  for (const [cache, extraRowsMax] of [
    [undefined, 1],
    [new LeafCache(), rowsPerLeafMax],
  ] as const) {
    let encoder!: ChunkEncoder
    let readCount = countReads(() => (encoder = new ChunkEncoder(table, undefined, cache)))
    assert.is(readCount, 0)

    readCount += countReads(() => encoder.next(1000))
    assert.ok(readCount >= 9 && readCount <= 10 + extraRowsMax, String(readCount))

    readCount += countReads(() => encoder.next(10_000))
    assert.ok(readCount >= 109 && readCount <= 110 + extraRowsMax, String(readCount))
  }
})

test('a snapshot encodes only the leaves that changed since the previous one', () => {
  const { table, countReads } = createCountedTable(5000)
  const cache = new LeafCache()
  const countEncoded = () => countReads(() => encodeCached(table, cache))
  assert.equal([countEncoded(), countEncoded(), countEncoded()], [5000, 0, 0])

  table.set(copyRow('k3000+', 'new'), unlogged)

  const encodedCount = countEncoded()
  assert.ok(encodedCount > 0 && encodedCount <= 2 * rowsPerLeafMax, String(encodedCount))
})

test('a snapshot caches no more than half of the limit', () => {
  const { table, countReads } = createCountedTable(5000)
  const cache = new LeafCache(200_000)
  encodeCached(table, cache)

  for (let round = 0; round < 3; round++) {
    const cachedCount = 5000 - countReads(() => encodeCached(table, cache))
    assert.ok(cachedCount > 900 && cachedCount <= 1000 + rowsPerLeafMax, String(cachedCount))
  }
})

test('the cache does not change the bytes of a snapshot, even if snapshots overlap', () => {
  const choose = choiceFrom(7)
  const cache = new LeafCache(40_000)
  const table = new TableTree()
  let finishPrevious = (): void => {}

  for (let round = 0; round < 100; round++) {
    // The table grows and then shrinks, so that its leaves split and merge.
    const deletedPercent = round < 50 ? 20 : 90
    for (let count = choose(60); count > 0; count--) {
      const key = `k${choose(1000)}`
      const value = choose(50) === 0 ? randomValue(choose, 2) : 'é'.repeat(choose(30))
      if (choose(100) < deletedPercent) table.delete(key, unlogged)
      else table.set(copyRow(key, value), unlogged)
    }

    const expected = encodeTable(table)
    const encoder = new ChunkEncoder(table.snapshot(), undefined, cache)
    const head = hex(encoder.next(1 + choose(expected.length - 1)).bytes)

    finishPrevious()
    finishPrevious = () => assert.is(head + hex(joined(encoder, () => 1 + choose(3000))), hex(expected))
  }
})

test('a snapshot has the current content of dates and byte arrays, which cannot be frozen', () => {
  const changes: [object, (mutable: never) => unknown][] = [
    [new Date(1), (date: Date) => Date.prototype.setTime.call(date, 2)],
    [new Uint8Array(3), (bytes: Uint8Array) => Reflect.set(bytes, 0, 1)],
  ]

  for (const [mutable, change] of changes) {
    const original = internalsOf(new Table([['k', { mutable, text: 'x'.repeat(50) }]])).tree

    for (const table of [original, decodeTable(encodeTable(original))]) {
      const cache = new LeafCache()
      const before = hex(encodeCached(table, cache))

      change((table.get('k') as { mutable: never }).mutable)

      assert.is.not(hex(encodeTable(table)), before)
      assert.is(hex(encodeCached(table, cache)), hex(encodeTable(table)))
    }
  }
})

/** Returns a value of 100 to 800 bytes. Some of these values are longer than a chunk. */
const large = (index: number): unknown => ({
  at: index,
  list: [new Date(index), 'x'.repeat(100 + (index % 7) * 100)],
})

/** Encodes a table in chunks, and decodes them. Overwrites each decoded chunk, as a transport may do. */
function roundTrip(table: TableTree, chunkBytes: number): TableTree {
  const decoder = new ChunkDecoder()
  const encoder = new ChunkEncoder(table.snapshot())

  for (let isLast = false; !isLast;) {
    const next = encoder.next(chunkBytes)
    const chunk = Uint8Array.from(next.bytes)
    isLast = next.isLast
    decoder.add(chunk)
    chunk.fill(0xff)
  }

  return decoder.finish() as TableTree
}

test('a restored table can be read, saved and changed in any order', () => {
  const table = internalsOf(
    new Table([...Array(200).keys()].map((index) => [`k${1000 + index}`, large(index)])),
  ).tree
  const bytes = hex(encodeTable(table))

  for (const chunkBytes of [300, 1000, 1e6]) {
    const restored = roundTrip(table, chunkBytes)

    assert.is(hex(encodeTable(restored)), bytes, 'before any value was read')

    const value = restored.get('k1003')
    assert.equal(value, large(3))
    assert.ok(Object.isFrozen(value) && Object.isFrozen((value as { list: unknown }).list))
    assert.is(restored.get('k1003'), value)
    assert.is(restored.snapshot().get('k1003'), value)
    assert.is(hex(encodeTable(restored)), bytes, 'after one value was read')

    const undoSteps: (() => void)[] = []
    restored.set(copyRow('k1004', 'other'), { record: (undo) => void undoSteps.push(undo) })
    undoSteps[0]?.()
    restored.set(copyRow('k1005', large(6)), unlogged)
    restored.set(copyRow('k1005', large(5)), unlogged)
    assert.equal([restored.hash], [table.hash])
    assert.equal([...restored.pairs()], [...table.pairs()])
    assert.is(hex(encodeTable(restored)), bytes, 'after all values were read')
  }
})

test('the bytes of a packed value are released when the value is read', async () => {
  const encoded = Buffer.from(encode(large(1)))
  let bytes: Uint8Array | null = new Uint8Array(encoded)
  const held = new WeakRef(bytes)
  const packed = new PackedValue(bytes, 0, bytes.length)

  const isHeld = async (): Promise<boolean> => {
    bytes = null
    await new Promise(setImmediate)
    collectGarbage()
    return held.deref() !== undefined
  }

  assert.ok(await isHeld())
  assert.ok(encoded.equals(packed.bytes as Uint8Array))
  assert.equal(packed.unpack(), large(1))
  assert.not(await isHeld())
  assert.is(packed.bytes, null)
})

test('a replaced value is released once no snapshot needs it', async () => {
  const office = new BoxOffice()
  const replaced: WeakRef<object>[] = []
  const replace = (): void => {
    const { seats } = office.replicated.state
    for (const key of ['z9', 'node 1']) replaced.push(new WeakRef(seats.get(key) as object))
    office.act((state) => {
      for (const key of ['z9', 'node 1']) state.seats.set(key, seat('next'))
    })
  }

  let encoder: ChunkEncoder | null = office.replicated.captureSnapshot()
  replace()
  await new Promise(setImmediate)
  collectGarbage()
  assert.ok(
    replaced.every((value) => value.deref() !== undefined),
    'a value was released that the snapshot still needs',
  )

  joined(encoder, () => 100)
  encoder = null
  replace()
  await new Promise(setImmediate)
  collectGarbage()
  assert.equal(
    replaced.map((value) => value.deref()),
    [undefined, undefined, undefined, undefined],
  )
})

test('the hash of a table does not depend on the order of writes, nor on whether it was restored', () => {
  const office = new BoxOffice()
  const restored = new BoxOffice()
  const reversed = new BoxOffice()
  const names = [...Array(50).keys()].map((index) => `s${index}`)

  office.sell(...names)
  reversed.sell(...[...names].reverse())
  assert.is(fingerprint(office), fingerprint(reversed))

  restored.replicated.restore(office.replicated.snapshot())
  const body = commands([['sell', { seat: 's3', holder: 'again' }]], { first: 51, lowest: 51 })
  for (const replica of [office, restored]) replica.apply(body)
  assert.is(office.replicated.digest(), restored.replicated.digest())
  assert.is.not(fingerprint(office), fingerprint(reversed))
})

unlessSample(test)(
  'tables with any difference have different hashes, and equal tables have equal ones',
  () => {
    const base = [...Array(300).keys()].map((index): [string, unknown] => [
      `k${index}`,
      index % 7 === 0 ? { n: index } : `v${index}`,
    ])
    const hash = (table: Table<unknown>): string => {
      const { low, high } = internalsOf(table).tree.hash
      return `${low} ${high}`
    }

    const table = new Table(base)
    const known = new Map([[hash(table), 'the table itself']])

    for (const [index, [key, value]] of base.entries()) {
      const [other, otherValue] = base[(index + 1) % base.length] as [string, unknown]
      const differences: readonly (readonly [string, (target: Table<unknown>) => void])[] = [
        ['without', (target) => void target.delete(key)],
        [
          'another value',
          (target) =>
            void target.set(
              key,
              typeof value === 'string' ? `${value.slice(0, -1)}\u0000` : { n: index ^ 1 },
            ),
        ],
        ['another type', (target) => void target.set(key, [value])],
        ['a negative 0', (target) => void target.set(key, -0)],
        ['a 0', (target) => void target.set(key, 0)],
        ['undefined', (target) => void target.set(key, undefined)],
        ['twice', (target) => void target.set(`${key}'`, value)],
        ['swapped', (target) => void target.set(key, otherValue).set(other, value)],
        ['moved', (target) => target.delete(key) && target.set(`${key}"`, value)],
      ]

      for (const [name, change] of differences) {
        const changed = new Table([...table])
        change(changed)

        const label = `${name} ${key}`
        assert.not(known.has(hash(changed)), `${label} has the same hash as ${known.get(hash(changed))}`)

        known.set(hash(changed), label)
        for (const [baseKey, baseValue] of base) {
          if (changed.get(baseKey) !== baseValue) changed.set(baseKey, baseValue)
        }
        for (const added of [`${key}'`, `${key}"`]) changed.delete(added)
        assert.is(hash(changed), hash(table), `${label}, then undone`)
      }
    }
  },
)

test('the digest depends on the table that an entry is in', () => {
  const digests = new Set<number>()

  for (const [left, right] of [
    [['a'], []],
    [[], ['a']],
    [[], []],
    [['a'], ['a']],
  ] as const) {
    const table = (keys: readonly string[]) => new Table(keys.map((key) => [key, 1]))
    const initial = () => ({ left: table(left), right: table(right) })
    const machine = defineMachine({ name: 'two', version: 1, initial, reducers: {} })
    digests.add(new ReplicatedState(machine).digest())
  }

  assert.is(digests.size, 4)
})

test('a write into a table changes the digest, even if the rest of the state is unchanged', () => {
  const office = new BoxOffice()

  office.act((state) => {
    state.list = [...Array(500).keys()]
  })
  office.replicated.digest()
  office.sell('a1')

  const restored = new BoxOffice()
  restored.replicated.restore(office.replicated.snapshot())
  office.act(({ seats }) => seats.delete('a1'))
  // Repeats the deletion, which is the latest function in `acts`, on the restored replica.
  restored.apply(commands([['act', acts.length - 1]], { first: 3, lowest: 3 }))
  assert.is(restored.replicated.digest(), office.replicated.digest())

  const before = fingerprintOf(keptState)
  own.set('a1', 2)
  assert.is.not(fingerprintOf(keptState), before)
})

const own = new Table([['a1', 1]])

/** A large frozen state. Its fingerprint must not be remembered, because its table can still change. */
const keptState = Object.freeze({ list: Object.freeze([...Array(500).keys()]), own })

test('after many changes, the hash equals that of a new table with the same entries', () => {
  const office = new BoxOffice()

  office.sell('a', 'b', 'a')
  office.act(({ seats }) => seats.clear())
  office.sell('c', 'b', 'c')
  office.act(({ seats }) => seats.delete('b'))

  const { tree: live } = internalsOf(office.seats)
  const rebuilt = new TableTree()
  for (const [key, value] of live.pairs()) rebuilt.set(copyRow(key, value), unlogged)

  assert.equal([rebuilt.hash], [live.hash])
})

/**
 * Returns the size and hash of the table alone. The digest also covers sessions, which depend on the order of
 * commands.
 */
function fingerprint({ seats }: BoxOffice): string {
  const { tree: live } = internalsOf(seats)
  return `${live.size} ${live.hash.low} ${live.hash.high}`
}

test.run()
