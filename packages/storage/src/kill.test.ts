// Kills processes that write as fast as they can. Every confirmed write is there afterwards, in order, and
// each write is atomic. QUORATE_STORAGE_KILLS=200 kills 200 processes.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { isDeepStrictEqual } from 'node:util'
import { isSample } from '@quorate/test-support/sample'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { openStorage } from './open-storage.ts'
import { allOf, testFolder } from './storage.test-support.ts'
import { lastWithRecord, Twin } from './workload.test-support.ts'

const test = suite('a process that is killed')
const kills = Number(process.env['QUORATE_STORAGE_KILLS'] ?? (isSample ? 1 : 4))
const killsPerDirectory = 8
const writer = fileURLToPath(new URL('writer.test-support.ts', import.meta.url))

/** A directory's last kill waits for this many writes, so that a slow host also has something to check. */
const writesPerDirectoryMin = 60

interface WriterOptions {
  readonly seed: number

  /** A `loud` process prints the number of each confirmed write. */
  readonly verbosity: 'loud' | 'silent'

  /** Number of writes that the directory must have before `ms` starts to count. */
  readonly writesMin: number

  readonly ms: number
}

/** Kills a process after `ms` of writing. Returns the last write that it reported as confirmed, or 0. */
async function writeUntilKilled(
  path: string,
  { seed, verbosity, writesMin, ms }: WriterOptions,
): Promise<number> {
  const args = [writer, path, `${seed}`, verbosity, `${writesMin}`]
  const child = spawn(process.execPath, [...process.execArgv, ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })

  let printed = ''
  const output = child.stdout as NonNullable<ChildProcess['stdout']>
  output.setEncoding('utf8').on('data', (text: string) => {
    printed += text
  })

  const closed = once(child, 'close')
  await Promise.race([once(output, 'data'), closed])
  await sleep(ms)
  child.kill('SIGKILL')
  const [, signal] = await closed

  assert.is(signal, 'SIGKILL')

  // Uses the last complete line, because the kill may have cut off the output.
  return Number(/(\d+)\n[^\n]*$/.exec(printed)?.[1] ?? 0)
}

/** Checks the contents of a data directory. Returns the number of the last write with a `StorageRecord`. */
async function verifyContents(path: string, twin: Twin): Promise<number> {
  const storage = await openStorage({ path })
  try {
    const stored = await storage.load()
    const count = stored?.record.commit ?? 0
    const found = await allOf(storage)

    // `assert.equal` would print the whole log.
    assert.ok(
      isDeepStrictEqual(found, await twin.after(count)),
      `the contents differ from those after write ${count}`,
    )

    return count
  } finally {
    await storage.close()
  }
}

for (let firstKill = 0; firstKill < kills; firstKill += killsPerDirectory) {
  const seed = 1000 + firstKill

  test(`confirmed writes survive ${Math.min(killsPerDirectory, kills - firstKill)} kills, with seed ${seed}`, async () => {
    const folder = testFolder()
    const twin = new Twin(seed)

    try {
      let previousCount = 0
      const end = Math.min(firstKill + killsPerDirectory, kills)

      for (let kill = firstKill; kill < end; kill++) {
        // Spreads the kills over 20 to 169 ms of writing.
        const ms = 20 + ((kill * 37) % 150)
        const verbosity = kill % 2 === 0 ? 'loud' : 'silent'
        const writesMin = kill === end - 1 ? writesPerDirectoryMin : 0

        const confirmed = await writeUntilKilled(folder.path, { seed, verbosity, writesMin, ms })
        const count = await verifyContents(folder.path, twin)

        // `count` can be below `confirmed` if the last writes were snapshot chunks, which have no
        // `StorageRecord`.
        assert.ok(
          count >= lastWithRecord(seed, confirmed),
          `${confirmed} writes were confirmed, but only ${count} are on disk`,
        )
        assert.ok(count >= previousCount)

        previousCount = count
      }

      assert.ok(previousCount >= lastWithRecord(seed, writesPerDirectoryMin))
    } finally {
      folder.remove()
    }
  })
}

test.run()
