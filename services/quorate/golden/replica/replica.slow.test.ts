// This version must open what the bare replicas of each release have stored, and replay it to the same state
// (docs/reference/compatibility.md). If a test fails, change the code, and never the files or machine.ts.

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { summarizeBackup, summarizeStorages } from './group.ts'
import { checkServes, restoreBackup, type States, unpackStorages } from './serve.ts'

const root = fileURLToPath(new URL('..', import.meta.url))
const releases = readdirSync(root).filter((name) => existsSync(join(root, name, 'replica')))

test('the first release is among the recordings', () => {
  ok(releases.includes('0.1.0'))
})

for (const release of releases) {
  const golden = join(root, release, 'replica')
  const states: States = JSON.parse(readFileSync(join(golden, 'states.json'), 'utf8'))

  test(`the data directories of ${release} replay to the recorded states`, async () => {
    equal(await summarizeStorages(unpackStorages(golden)), states.storages)
  })

  test(`the backup of ${release} has the recorded state`, async () => {
    equal(await summarizeBackup(join(golden, 'backup')), states.backup)
  })

  test(`three replicas serve from the data directories of ${release}`, async () => {
    await checkServes(unpackStorages(golden), states)
  })

  test(`three replicas serve from the backup of ${release}`, async () => {
    await checkServes(await restoreBackup(golden), states)
  })
}

test.run()
