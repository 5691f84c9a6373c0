// Golden files are what a release has written, so they never change (docs/reference/compatibility.md).

import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { findChanges, freeze, listSubfolders } from '../../services/quorate/golden/files.ts'

const golden = join(root, 'services/quorate/golden')

const advice =
  'Golden files are frozen. Restore them and their SHA256SUMS from git, and remove any file that you added. ' +
  'If a golden test then fails, change the code.'

test('no golden file has changed, disappeared or been added', () => {
  // The folder `replica` has the source of a recorder.
  const releases = listSubfolders(golden).filter((name) => name !== 'replica')

  const changes = releases.flatMap((release) => findChanges(join(golden, release)))

  ok(changes.length === 0, [...changes, advice].join('\n'))
})

test('every release in the changelog, and every format that we promise to open, has its golden folders', () => {
  const changelog = readFileSync(join(root, 'CHANGELOG.md'), 'utf8')
  const releases = [...changelog.matchAll(/^## (\d\S*)/gm)].map(([, release = '']) => release)

  // A format without a release is named after its commit.
  const compatibility = readFileSync(join(root, 'docs/reference/compatibility.md'), 'utf8')
  const commits = [...compatibility.matchAll(/^\| \D+ \| `(\w+)` \|/gm)].map(([, commit = '']) => commit)

  const missing = [...releases, ...commits]
    .flatMap((release) => [join(golden, release, 'SHA256SUMS'), join(golden, release, 'replica/SHA256SUMS')])
    .filter((file) => !existsSync(file))
    .map((file) => `${file} is missing`)

  ok(releases.length > 0 && commits.length > 0)
  ok(missing.length === 0, [...missing, advice, 'For a new release, run `npm run golden`.'].join('\n'))
})

test('the check finds each kind of change, in subfolders too', () => {
  const folder = temporaryFolder('frozen')
  for (const name of ['inner', 'bare']) mkdirSync(join(folder, name))
  for (const name of ['kept', 'gone', 'inner/edited', 'bare/file']) writeFileSync(join(folder, name), name)
  freeze(folder)
  equal(findChanges(folder), [])

  for (const name of ['gone', 'bare/SHA256SUMS']) rmSync(join(folder, name))
  for (const name of ['added', 'inner/edited']) appendFileSync(join(folder, name), '\n')

  equal(findChanges(folder).sort(), [
    `${folder}/added is not listed in SHA256SUMS`,
    `${folder}/bare/file is not listed in SHA256SUMS`,
    `${folder}/gone is missing`,
    `${folder}/inner/edited has changed`,
  ])
})

test.run()
