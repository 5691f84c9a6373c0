// Root must not work in a directory in which another user could plant a symbolic link after the check.

import { chmodSync, chownSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { nobodyId } from '@quorate/test-support/switch-user'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { test } from 'uvu'
import { is, throws } from 'uvu/assert'
import { checkDirectoryForRoot, mapsOneOrdinaryUser } from './root-access.ts'

const isRoot = process.getuid?.() === 0
if (!isRoot) console.log('The tests of checkDirectoryForRoot are skipped. They need root.')
const rootTest = isRoot ? test : test.skip

/** Checks the directory `parent/data`, after changing one folder above or in it. */
function checkWith(folder: string, mode: number, uid: number, gid: number): void {
  const base = temporaryFolder('root-access')
  mkdirSync(join(base, 'parent/data/storage'), { recursive: true, mode: 0o700 })
  chownSync(join(base, folder), uid, gid)
  chmodSync(join(base, folder), mode)

  checkDirectoryForRoot(join(base, 'parent/data'), 'Hint')
}

const isBadOption = ({ code }: { code?: string }): boolean => code === 'BadOption'

for (const folder of ['parent', 'parent/data', 'parent/data/storage']) {
  rootTest(`root rejects a directory if another user can write to ${folder}`, () => {
    checkWith(folder, 0o775, 0, 0)
    checkWith(folder, 0o750, 0, nobodyId)

    throws(() => checkWith(folder, 0o700, nobodyId, 0), isBadOption)
    throws(() => checkWith(folder, 0o770, 0, nobodyId), isBadOption)
    throws(() => checkWith(folder, 0o707, 0, 0), isBadOption)
  })
}

rootTest('a sticky folder such as /tmp may be above the directory, but not be the directory', () => {
  checkWith('parent', 0o1777, 0, 0)

  throws(() => checkWith('parent/data', 0o1777, 0, 0), isBadOption)
})

test('root in a user namespace is exempt only if it stands for one ordinary user', () => {
  is(mapsOneOrdinaryUser('         0       1000          1\n'), true)

  is(mapsOneOrdinaryUser('         0          0 4294967295\n'), false, 'the host')
  is(mapsOneOrdinaryUser('         0          0          1\n'), false, 'the real root')
  is(mapsOneOrdinaryUser('         0     100000      65536\n'), false, 'a container with its own users')
  is(mapsOneOrdinaryUser('0 1000 1\n1 100000 65536\n'), false, 'a rootless container with further users')
})

test.run()
