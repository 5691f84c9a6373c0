// This version must understand what each release has stored and sent (docs/reference/compatibility.md).

import { execFileSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { openBackup, restore } from '@quorate/storage'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { test } from 'uvu'
import { equal, ok } from 'uvu/assert'
import { playToLearner } from './exchange.ts'
import { openGroup, summarizeStorage } from './group.ts'

const golden = fileURLToPath(new URL('.', import.meta.url))

/** A folder is named after its release or, if there was none, after the commit that wrote it. */
const formats = readdirSync(golden).filter((name) => existsSync(join(golden, name, 'states.json')))
const releases = formats.filter((name) => name.includes('.'))
const toMinorVersion = (release: string): string => release.split('.', 2).join('.')
const minors = [...new Set(releases.map(toMinorVersion))].sort(
  new Intl.Collator('en', { numeric: true }).compare,
)

/** Starts a group on the data directories, and checks what record.ts wrote, using the recorded token. */
async function checkServices(dataRoot: string): Promise<void> {
  await using opened = await openGroup(dataRoot)
  const { store, locks, jobs } = opened

  const [text, bytes, deleted] = await Promise.all(
    ['text', 'bytes', 'a/deleted'].map((key) => store.get(key)),
  )
  equal([text?.value, bytes?.value, deleted], ['grüße', 'AP8=', null])
  ok((await store.put('text', 'later')) > (text?.revision as number))

  const paused = await jobs.get('a/paused')
  equal([paused?.spec.cron, paused?.isPaused, paused?.by], ['0 2 * * *', true, 'ann'])

  const { values } = await locks.get('b/held')
  const session = await locks.openSession()
  ok((await session.acquire('later')).token > Number(values['token']))
}

for (const release of formats) {
  const folder = join(golden, release)
  const states = JSON.parse(readFileSync(join(folder, 'states.json'), 'utf8'))

  test(`a group starts from the data directories of ${release}`, async () => {
    const dataRoot = temporaryFolder('golden')

    execFileSync('tar', ['-xzf', join(folder, 'storages.tar.gz'), '-C', dataRoot])

    equal(await summarizeStorage(dataRoot), states.storage)
    await checkServices(dataRoot)

    // The log now has entries of both builds.
    await using restarted = await openGroup(dataRoot)
    equal((await restarted.store.get('text'))?.value, 'later')
  })

  test(`a new group starts from the backup of ${release}`, async () => {
    const dataRoot = temporaryFolder('golden')
    const { stored, close } = await openBackup(join(folder, 'backup'))

    await restore(stored, join(dataRoot, '1'), {}).finally(close)

    equal(await summarizeStorage(dataRoot), states.backup)
    await checkServices(dataRoot)
  })

  // A group may mix a release only with the previous minor release.
  if (!minors.slice(-2).includes(toMinorVersion(release))) continue

  test(`a learner catches up with a group of ${release}, and follows it`, async () => {
    const lines = readFileSync(join(folder, 'exchange.jsonl'), 'utf8').trim().split('\n')
    equal(await playToLearner(lines), states.exchange)
  })
}

test.run()
