// Backups contain what was stored. Any damage to them is detected. A backup that fails leaves no file.

import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import fsPromises from 'node:fs/promises'
import { Readable } from 'node:stream'
import { gzipSync, zstdCompressSync } from 'node:zlib'
import { QuorateError, type QuorateErrorCode, type Replica } from '@quorate/core'
import { stateAtEnd, upTo } from '@quorate/core/internal/tools'
import type { Stored } from '@quorate/core/ports'
import { ledger, note, openStored, smallLog, TestFolder } from '@quorate/test-support/ledger'
import { replaceBuiltin } from '@quorate/test-support/replace-builtin'
import { suite } from 'uvu'
import { equal, instance, is, match, ok } from 'uvu/assert'
import { encodeBackup } from './encode-backup.ts'
import { digestBytes } from './format.ts'
import { openBackup } from './read-backup.ts'
import { backUp, writeBackup } from './write-backup.ts'

const test = suite('backups')
const folder = new TestFolder()
const file = (name: string): string => folder.file(`${name}.backup`)

await folder.runGroup('', {}, async (replicas) => {
  await note(replicas, 'a', 6)
  await backUp(replicas[0] as (typeof replicas)[0], file('online'))
})
await folder.runGroup('-small', { limits: smallLog }, (replicas) => note(replicas, 'a', 6))

async function toComparable(stored: Stored): Promise<unknown> {
  const chunks: Uint8Array[] = []
  for await (const chunk of stored.snapshot?.chunks ?? []) chunks.push(chunk)

  return {
    ...stored,
    snapshot: stored.snapshot && { ...stored.snapshot, chunks: Buffer.concat(chunks) },
    entries: stored.entries.map(({ payload, chain }) => ({ payload, chain })),
  }
}

for (const suffix of ['', '-small']) {
  test(`a backup ${suffix === '' ? 'without' : 'with'} a snapshot contains what was stored`, async () => {
    const source = await openStored(folder.storage(1, suffix))
    const summary = await writeBackup(file(`whole${suffix}`), encodeBackup(source.stored))

    const backup = await openBackup(summary.file)

    equal(await toComparable(backup.stored), await toComparable(source.stored))
    is(source.stored.snapshot === null, suffix === '')
    is(backup.digest, summary.digest)
    equal([backup.diskBytes, summary.bytes], [readFileSync(summary.file).length, backup.diskBytes])

    await Promise.all([source.close(), backup.close()])
  })
}

test('a backup ends with the SHA-256 of all preceding bytes', () => {
  const bytes = readFileSync(file('whole'))
  const digest = createHash('sha256').update(bytes.subarray(0, -digestBytes)).digest()

  ok(digest.equals(bytes.subarray(-digestBytes)))
})

test('a backup of a running replica contains everything that was confirmed', async () => {
  const { stored, close } = await openBackup(file('online'))
  const { state } = await stateAtEnd(ledger, stored)

  equal((state as { words: unknown }).words, ['a0', 'a1', 'a2', 'a3', 'a4', 'a5'])
  equal(stored.entries, [])

  await close()
})

test('commands continue while a backup is written', async () => {
  await folder.runGroup('-busy', { limits: { chunkBytesMax: 1024 } }, async (replicas) => {
    const [replica] = replicas as [(typeof replicas)[0]]
    await Promise.all(Array.from({ length: 500 }, (_, i) => replica.submit.note(`before ${i}`)))

    const backup = backUp(replica, file('busy'))
    let commandCount = 0
    let isFinished = false
    void backup.then(() => {
      isFinished = true
    })
    while (!isFinished) await replica.submit.note(`during ${commandCount++}`)

    ok(commandCount > 2, `${commandCount} commands`)
  })

  const { stored, close } = await openBackup(file('busy'))
  const { words } = (await stateAtEnd(ledger, stored)).state as { words: string[] }

  equal(
    words.slice(0, 500),
    Array.from({ length: 500 }, (_, i) => `before ${i}`),
  )

  await close()
})

test('commands that are applied while a backup is being written are not in it', async () => {
  let appliedAtRead = 0
  await folder.runGroup('-later', {}, async (replicas) => {
    const [replica] = replicas as [(typeof replicas)[0]]

    const delayedAdmin: Pick<Replica['admin'], 'capture'> = {
      async capture(call) {
        const stored = await replica.admin.capture(call)
        appliedAtRead = replica.status.applied
        await note(replicas, 'later', 3)
        return stored
      },
    }

    is((await backUp({ admin: delayedAdmin } as Replica, file('later'))).index, appliedAtRead)
    ok(replica.status.applied > appliedAtRead)
  })
})

test('without a quorum no backup is written, since the other nodes may have confirmed more', async () => {
  await folder.runGroup('-alone', {}, async ([first, ...others]) => {
    await Promise.all(others.map((replica) => replica.close()))
    first?.admin.tune({ timeouts: { noQuorumMs: 100 } })
    const error = await backUp(first as NonNullable<typeof first>, file('alone')).catch(
      (thrown: unknown) => thrown,
    )

    is((error as QuorateError).code, 'NoQuorum')
    ok(!existsSync(file('alone')))
  })
})

test('a backup can end at an earlier index', async () => {
  const { stored, close } = await openBackup(file('whole'))

  await writeBackup(file('cut'), encodeBackup(upTo(stored, 4)))
  const cut = await openBackup(file('cut'))

  equal(cut.stored.entries, stored.entries.slice(0, 4))
  equal([cut.stored.record.commit, cut.stored.record.certain], [4, 4])

  await Promise.all([close(), cut.close()])
})

async function assertRejected(bytes: Uint8Array, code: QuorateErrorCode, message: RegExp): Promise<void> {
  writeFileSync(file('damaged'), bytes)
  const error = await openBackup(file('damaged')).catch((thrown: unknown) => thrown)

  instance(error, QuorateError, 'openBackup must reject this file.')
  is((error as QuorateError).code, code, (error as QuorateError).message)
  match((error as QuorateError).message, message)
}

test('any changed bit is detected', async () => {
  const intact = readFileSync(file('whole-small'))
  for (let offset = 0; offset < intact.length; offset++) {
    const bytes = Buffer.from(intact)
    bytes[offset] = (bytes[offset] as number) ^ (1 << (offset % 8))
    writeFileSync(file('damaged'), bytes)

    const error = await openBackup(file('damaged')).catch((thrown: unknown) => thrown)

    instance(error, QuorateError, `The changed byte at ${offset} was not detected.`)
    match((error as QuorateError).code, /^(Malformed|VersionTooNew)$/)
  }
})

test('a backup that is truncated at any length is rejected', async () => {
  const intact = readFileSync(file('whole-small'))
  await assertRejected(intact.subarray(0, 0), 'Malformed', /it is empty/)
  for (let length = 1; length < intact.length; length++) {
    await assertRejected(
      intact.subarray(0, length),
      'Malformed',
      /ends too early, like a copy that was interrupted/,
    )
  }
})

test('trailing bytes are detected', async () => {
  const intact = readFileSync(file('whole'))
  await assertRejected(Buffer.concat([intact, Buffer.of(0)]), 'Malformed', /: other data follows its end/)
})

test('other files, missing files and backups with a newer format are rejected', async () => {
  await assertRejected(Buffer.from('{"name":"something else"}'), 'Malformed', /is not a backup of a replica/)

  const newer = readFileSync(file('whole'))
  // Byte 19 is the low byte of the format version, which follows the 16 magic bytes.
  newer[19] = 2
  await assertRejected(
    newer,
    'VersionTooNew',
    /has format 2, and this build reads formats up to 1\. Use a newer/,
  )

  const missingFileError = await openBackup(file('none')).catch((thrown: Error) => thrown)
  match(String(missingFileError), /cannot be read: ENOENT/)
})

test('a compressed backup is rejected with the command that decompresses it', async () => {
  const intact = readFileSync(file('whole-small'))

  for (const [bytes, command] of [
    [gzipSync(intact), 'gzip -dc'],
    [zstdCompressSync(intact), 'zstd -dc'],
    [Buffer.from('fd377a585a000004', 'hex'), 'xz -dc'],
    [Buffer.from('BZh91AY&SY'), 'bzip2 -dc'],
    [Buffer.from('04224d186440', 'hex'), 'lz4 -dc'],
    [Buffer.from('504b03041400', 'hex'), 'funzip'],
  ] as const) {
    await assertRejected(bytes, 'Malformed', new RegExp(`is compressed .*Pipe it through "${command}"`))
  }
})

test('if the disk fails while a backup is read, the error names the file', async () => {
  const { open } = fsPromises

  using _open = replaceBuiltin(fsPromises, 'open', async (...args) => {
    const handle = await open(...args)
    handle.read = async () => {
      throw Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO', syscall: 'read' })
    }
    return handle
  })

  const error = await openBackup(file('whole')).catch((thrown: unknown) => thrown)

  is((error as QuorateError).code, 'StorageFailed')
  match(String(error), /whole\.backup cannot be read: EIO/)
})

/** Corrects the digest at the end of a changed backup. */
function reseal(bytes: Buffer): Buffer {
  createHash('sha256')
    .update(bytes.subarray(0, -digestBytes))
    .digest()
    .copy(bytes, bytes.length - digestBytes)
  return bytes
}

test('entries that do not match their chain are detected, even if the digest is right', async () => {
  const bytes = readFileSync(file('whole'))
  // Changes the word a3 in an entry to b3. The word follows two bytes for its type and length.
  bytes.write('b3', bytes.indexOf(Buffer.from('\x86\x02a3', 'latin1')) + 2)
  await assertRejected(reseal(bytes), 'Malformed', /its entries up to index \d+ do not match its header/)
})

test('an existing file is not overwritten', async () => {
  const before = readFileSync(file('whole'))
  const { stored, close } = await openBackup(file('cut'))

  const error = await writeBackup(file('whole'), encodeBackup(stored)).catch((thrown: unknown) => thrown)

  match(String(error), /exists and would be overwritten\. Choose another name/)
  ok(readFileSync(file('whole')).equals(before))

  await close()
})

test('if two backups are written to the same file concurrently, one fails and the other is complete', async () => {
  const { stored, close } = await openBackup(file('whole'))

  const outcomes = await Promise.allSettled(
    [1, 2].map(() => writeBackup(file('contested'), encodeBackup(stored))),
  )

  equal(outcomes.map(({ status }) => status).sort(), ['fulfilled', 'rejected'])
  match(String(outcomes.find((outcome) => outcome.status === 'rejected')?.reason), /contested.backup exists/)
  ok(readFileSync(file('contested')).equals(readFileSync(file('whole'))))

  await close()
})

test('a backup that fails or is cancelled leaves nothing behind', async () => {
  const path = folder.file('empty')
  mkdirSync(path)
  const { stored, close } = await openBackup(file('whole-small'))

  const broken = { ...(stored.snapshot as NonNullable<Stored['snapshot']>), chunks: failingChunks() }
  const reasons = [
    writeBackup(`${path}/a`, encodeBackup({ ...stored, snapshot: broken })),
    writeBackup(`${path}/b`, encodeBackup(stored), { signal: AbortSignal.abort(new Error('ended')) }),
    writeBackup(`${path}/no/c`, encodeBackup(stored)),
  ].map((writing) => writing.catch(String))

  equal((await Promise.all(reasons)).slice(0, 2), ['Error: broken', 'Error: ended'])
  match(String(await reasons[2]), /c could not be written: ENOENT.*No file was left/)
  equal(readdirSync(path), [])

  await close()
})

test('bytes that are not a complete backup leave no file', async () => {
  const path = folder.file('incomplete')
  mkdirSync(path)
  const bytes = readFileSync(file('whole-small'))
  const changed = Buffer.from(bytes).fill(0, 100, 110)
  const cut = [0, 10, bytes.length >> 1, -digestBytes, -1].map((end) => bytes.subarray(0, end))

  for (const invalid of [...cut, changed, Buffer.from('<html>')]) {
    const error = await writeBackup(`${path}/a`, Readable.from([invalid])).catch((thrown) => thrown)
    is(error.code, 'Malformed')
  }

  equal(readdirSync(path), [])
})

test('a backup fails, but keeps the finished file, if its folder cannot be synced', async () => {
  const { stored, close } = await openBackup(file('whole'))
  const { open } = fsPromises

  using _open = replaceBuiltin(fsPromises, 'open', async (path, ...args) => {
    if (path === folder.path) throw new Error('EACCES')
    return open(path, ...args)
  })

  const error = await writeBackup(file('unsynced'), encodeBackup(stored)).catch(String)

  match(String(error), /unsynced.backup is complete, but .*: EACCES/)

  await (await openBackup(file('unsynced'))).close()
  await close()
})

test('a backup keeps the finished file if the first attempt to remove its temporary file fails', async () => {
  const { stored, close } = await openBackup(file('whole'))
  const { rm } = fsPromises
  let hasFailed = false

  using _rm = replaceBuiltin(fsPromises, 'rm', async (...args) => {
    if (hasFailed) return rm(...args)

    hasFailed = true
    throw new Error('EIO')
  })

  const error = await writeBackup(file('unremoved'), encodeBackup(stored)).catch(String)

  match(String(error), /unremoved.backup is complete, but .*: EIO/)
  ok(existsSync(file('unremoved')))

  await close()
})

async function* failingChunks(): AsyncGenerator<Uint8Array> {
  yield Uint8Array.of(1)
  throw new Error('broken')
}

test('no unfinished file is left', () => {
  ok(existsSync(file('whole')))
  equal(
    readdirSync(folder.path).filter((name) => name.includes('unfinished')),
    [],
  )
})

test.after(() => folder.remove())

test.run()
