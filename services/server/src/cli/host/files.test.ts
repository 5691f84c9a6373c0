// A host trusts its configuration and its keys after a reboot, so they must be on disk, and not just readable.

import fs, { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { replaceBuiltin } from '@quorate/test-support/replace-builtin'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { test } from 'uvu'
import { equal, is, throws } from 'uvu/assert'
import { replaceFile } from './files.ts'

const folder = temporaryFolder('host-files')
const path = join(folder, 'authkey')

test('a new file is synced before it gets its name, and its folder afterwards', () => {
  replaceFile(path, 'old', 0o600)
  const syncs: string[] = []
  using _sync = replaceBuiltin(fs, 'fsyncSync', (descriptor) => {
    const kind = fs.fstatSync(descriptor).isDirectory() ? 'folder' : 'file'
    syncs.push(`${kind}, while the content is ${readFileSync(path)}`)
  })

  replaceFile(path, 'new', 0o600)

  equal(syncs, ['file, while the content is old', 'folder, while the content is new'])
})

test('content that the disk rejects never replaces the old content', () => {
  replaceFile(path, 'old', 0o600)
  using _sync = replaceBuiltin(fs, 'fsyncSync', () => {
    throw new Error('EIO: i/o error')
  })

  throws(() => replaceFile(path, 'new', 0o600), /EIO/)

  is(readFileSync(path, 'utf8'), 'old')
})

test.run()
