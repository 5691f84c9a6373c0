// Makes random writes to file storage and to the in-memory disk, with restarts in between and an occasional
// invalid write. Both must have the same contents after each restart, and reject the same writes. A failure
// names its seed, and QUORATE_SEED=N repeats only that run.

import { MemoryDisk, type Storage } from '@quorate/core'
import { type Entry, emptyChain, type Position, type StorageWrite } from '@quorate/core/ports'
import * as assert from 'uvu/assert'
import { openStorage } from './open-storage.ts'
import {
  allOf,
  comparable,
  comparableAll,
  entry,
  folderSuite,
  owner,
  record,
  written,
} from './storage.test-support.ts'
import { randomOf } from './workload.test-support.ts'

const test = folderSuite('file storage compared with the in-memory disk')

const selectedSeed = process.env['QUORATE_SEED']
const runs = process.env['QUORATE_TEST_ALL'] === '1' ? 12 : 4

/** How many times each run opens the storage. */
const lives = 5
const writesPerLife = 30

/** Generates writes with random fields. They may lack fields that a replica always sets. */
class RandomWrites {
  readonly #random: (below: number) => number
  #count = 0
  #start: Position = { index: 0, chain: emptyChain }
  #chains: Entry['chain'][] = []
  #chunkBytes = 0

  constructor(seed: number) {
    this.#random = randomOf(seed)
  }

  /** Returns the writes of one turn of the event loop. */
  turn(): StorageWrite[] {
    return Array.from({ length: 1 + this.#random(4) }, () => this.#next())
  }

  /** Chunks of an incomplete snapshot are lost at a restart. */
  restart(): void {
    this.#chunkBytes = 0
  }

  /** Returns a write that must be rejected. */
  invalid(): StorageWrite {
    const end = this.#start.index + this.#chains.length
    const candidates: StorageWrite[] = [
      { record: record(1), truncate: end + 1 },
      { append: [entry(emptyChain, 1)], forget: end + 2 },
      { chunk: { offset: this.#chunkBytes + 1, bytes: new Uint8Array(3) } },
      { begin: { index: 7, chain: emptyChain }, truncate: 6 },
    ]

    if (this.#start.index > 0) candidates.push({ truncate: this.#start.index - 1 })
    if (this.#chunkBytes === 0) candidates.push({ owner, snapshot: { index: 1, chain: emptyChain } })
    return candidates[this.#random(candidates.length)] as StorageWrite
  }

  #next(): StorageWrite {
    this.#count += 1
    if (this.#chance(4)) return this.#chunk()

    const archive = this.#chance(12)
    const begin = this.#chance(8) ? this.#position() : undefined
    if (archive) this.#begin({ index: 0, chain: emptyChain })
    if (begin !== undefined) this.#begin(begin)

    return {
      ...(archive && { archive: true }),
      ...(this.#chance(3) && { owner: { ...owner, nodeid: 1 + this.#random(9) } }),
      ...(this.#chance(2) && { record: record(this.#count) }),
      ...(this.#chunkBytes > 0 && this.#chance(3) && { snapshot: this.#snapshot() }),
      ...(begin !== undefined && { begin }),
      ...(this.#chance(3) && { truncate: this.#truncate() }),
      ...(this.#chance(2) && { append: this.#append() }),
      ...(this.#chance(4) && { forget: this.#forget() }),
    }
  }

  #chance(oneIn: number): boolean {
    return this.#random(oneIn) === 0
  }

  #chunk(): StorageWrite {
    if (this.#chance(3)) this.#chunkBytes = 0
    const bytes = new Uint8Array(1 + this.#random(9000)).fill(this.#count)
    const offset = this.#chunkBytes
    this.#chunkBytes += bytes.length
    return { chunk: { offset, bytes } }
  }

  #snapshot(): Position {
    this.#chunkBytes = 0
    return this.#position()
  }

  #position(): Position {
    return { index: this.#random(50), chain: this.#random(1000) as Position['chain'] }
  }

  #begin(position: Position): void {
    this.#start = position
    this.#chains = []
  }

  #truncate(): number {
    this.#chains.length = this.#random(this.#chains.length + 1)
    return this.#start.index + this.#chains.length
  }

  #append(): Entry[] {
    const append: Entry[] = []
    for (let remaining = this.#random(12); remaining > 0; remaining--) {
      append.push(entry(this.#chains.at(-1) ?? this.#start.chain, this.#random(2 ** 31)))
      this.#chains.push((append.at(-1) as Entry).chain)
    }
    return append
  }

  /** Sometimes returns an index that was forgotten before. */
  #forget(): number {
    const count = this.#random(this.#chains.length + 1)
    if (this.#chance(5)) return this.#random(this.#start.index + 1)

    const chain = this.#chains[count - 1] ?? this.#start.chain
    this.#start = { index: this.#start.index + count, chain }
    this.#chains.splice(0, count)
    return this.#start.index
  }
}

const tryWrites = async (storage: Storage, writes: readonly StorageWrite[]): Promise<string[]> => {
  const outcomes = await Promise.allSettled(writes.map((write) => written(storage, write)))
  return outcomes.map((outcome) => (outcome.status === 'fulfilled' ? 'done' : 'failed'))
}

async function runSeed(seed: number, path: string): Promise<void> {
  const writes = new RandomWrites(seed)
  const random = randomOf(seed + 1)
  const disk = new MemoryDisk()

  for (let life = 0; life < lives; life++) {
    const storage = await openStorage({ path })
    const twin = disk.open()
    const label = `seed ${seed}, life ${life}`

    const expected = {
      stored: await comparable(await twin.load()),
      archives: await comparableAll(disk.archives),
    }

    assert.equal(await allOf(storage), expected, label)

    for (let count = 0; count < writesPerLife; count++) {
      const turn = writes.turn()
      assert.equal(await tryWrites(storage, turn), await tryWrites(twin, turn), label)
    }

    if (random(2) === 0) {
      const turn = [writes.invalid(), { record: record(99) }]
      assert.equal(await tryWrites(storage, turn), ['failed', 'failed'], label)
      assert.equal(await tryWrites(twin, turn), ['failed', 'failed'], label)
    }

    await Promise.all([storage.close(), twin.close()])
    writes.restart()
  }
}

test('file storage and the in-memory disk have the same contents', async ({ folder }) => {
  const seeds =
    selectedSeed === undefined ? Array.from({ length: runs }, (_, run) => run) : [Number(selectedSeed)]
  for (const seed of seeds) await runSeed(seed, `${folder.path}-${seed}`)
})

test.run()
