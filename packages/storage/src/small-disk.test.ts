// Full and read-only disks, and diskBytesMax. Writes that do not fit fail, but all confirmed writes are kept.
// Once there is space again, the storage can be opened and written.

import { emptyChain } from '@quorate/core/ports'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { canMount, runInMountNamespace } from './mounts.test-support.ts'
import { openStorage } from './open-storage.ts'
import type { FillResult } from './small-disk.test-support.ts'
import { contentOf, entries, entry, owner, record, testFolder, written } from './storage.test-support.ts'

const test = suite('a small disk')
const script = new URL('small-disk.test-support.ts', import.meta.url)

for (const kind of ['tmpfs', 'ext4'] as const) {
  const name = `writes to a full ${kind} fail, and confirmed writes are kept`

  if (!canMount(kind)) {
    console.log(
      `"${name}" is skipped. It needs namespaces, and for ext4 also root, mkfs.ext4 and loop devices.`,
    )
    test.skip(name)
    continue
  }

  test(name, () => {
    const result = runInMountNamespace<FillResult>(script, kind)
    const { done, errors, commit, entries: count, isWritten, noRoom, readOnly } = result

    assert.ok(done > 20, `${done} writes were done`)
    assert.is(errors.length, 5, 'all three writes in flight fail, and so do the two writes after them')
    for (const error of errors) assert.match(error, /its file system is full \(ENOSPC\).*make room/)
    assert.equal([commit, count], [done, done])
    assert.ok(isWritten)
    assert.match(noRoom, /second-replica cannot be opened: its file system is full \(ENOSPC\)/)
    assert.match(readOnly, /mounted read-only/)
  })
}

test('a write beyond diskBytesMax fails, and confirmed writes are kept', async () => {
  const folder = testFolder()
  const { path } = folder

  try {
    const storage = await openStorage({ path, diskBytesMax: 16 * 2 ** 20 })
    await written(storage, { owner, record: record(1), append: entries(2) })

    let error: Error | undefined
    for (let offset = 0; error === undefined && offset < 30 * 2 ** 20; offset += 2 ** 20) {
      await written(storage, { chunk: { offset, bytes: new Uint8Array(2 ** 20) } }).catch((thrown: Error) => {
        error = thrown
      })
    }

    assert.match(String(error), /beyond diskBytesMax, 16777216 bytes.*raise diskBytesMax/)

    await storage.close()
    assert.is((await contentOf(path))?.entries.length, 2)
  } finally {
    folder.remove()
  }
})

test('if there is no room to archive the content, it is kept', async () => {
  const folder = testFolder()
  const { path } = folder

  try {
    const storage = await openStorage({ path, diskBytesMax: 16 * 2 ** 20 })
    await written(storage, { owner, record: record(1) })

    // Each entry fills a segment. After three entries, there is no room for another segment.
    let chain = emptyChain
    for (const timeMs of [1, 2, 3]) {
      const append = entry(chain, timeMs, 4_000_000)
      await written(storage, { append: [append] })
      chain = append.chain
    }

    const archived = written(storage, { archive: true, owner, record: record(2) })
    assert.match(String(await archived.catch((error: unknown) => error)), /beyond diskBytesMax/)

    await storage.close()
    assert.is((await contentOf(path))?.entries.length, 3)
  } finally {
    folder.remove()
  }
})

test.run()
