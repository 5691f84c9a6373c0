// The Debian package may ship a newer Node.js than the tests run on, with more built-in methods that must
// work on drafts.

import { join } from 'node:path'
import { test } from 'uvu'
import { match } from 'uvu/assert'
import { installNode } from '../../scripts/build-deb.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { run } from '../support/tools.ts'

test("every Map, Set and Array method works on drafts in the package's Node.js", async () => {
  const folder = temporaryFolder('node')
  await installNode(folder)
  const node = join(folder, `debian/node/node_modules/node-linux-${process.arch}/bin/node`)

  const sweep = 'packages/core/src/machine/run/drafts.test.ts'
  const output = await run(node, ['--import', 'tsx', '--conditions=@quorate/source', sweep])

  // At least ten tests ran, and all of them passed.
  match(output, /Total: +([1-9]\d+)\s+Passed: +\1\s+Skipped: +0/)
})

test.run()
