// Tests the files that `install` writes. test/guides/service-tutorial.all.test.ts runs `install` on real hosts.

import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { test } from 'uvu'
import { equal, match } from 'uvu/assert'
import { formatFiles, locateFiles } from './files.ts'

const files = formatFiles({ name: 'quorate', group: 'quorate', directPort: 5405 }, '/usr/bin/node')

/** These depend on the application, or concern the jobs and the node list of `quorate`. */
const ownSettings = /^(Description|Documentation|Environment=|ExecStart=|CacheDirectory)|\.socket/

test("an installed service has the sandbox, the timeouts and the dependencies of the Debian package's units", () => {
  for (const unit of ['quorate.service', 'quorate-stop.service']) {
    const packaged = readFileSync(new URL(`../../../../../../debian/${unit}`, import.meta.url), 'utf8')
    const settings = packaged.split('\n').filter((line) => /^\w+=/.test(line) && !ownSettings.test(line))
    const installed = files[`/etc/systemd/system/${unit}`]?.split('\n') ?? []

    equal(
      settings.filter((line) => !installed.includes(line)),
      [],
    )
  }
})

test('`rollback` returns to the last working build, even if the new build never became ready', () => {
  const service = { name: 'votes', group: 'votes', directPort: 5405 }
  const { home, cli, previous, replaced } = locateFiles(service)
  const folder = temporaryFolder('home')

  // With `echo` in place of Node.js, the script prints which build it would run.
  const script = `${formatFiles(service, '/bin/echo')[cli]}`.replaceAll(home, folder)
  const run = (verb: string): string => execFileSync('sh', ['-c', script, cli, verb], { encoding: 'utf8' })

  match(run('rollback'), '/votes.mjs rollback')

  writeFileSync(previous.replace(home, folder), '')
  match(run('rollback'), '/votes.previous.mjs rollback')

  writeFileSync(replaced.replace(home, folder), '')
  match(run('rollback'), '/votes.replaced.mjs rollback')
  match(run('status'), '/votes.mjs status')
})

test.run()
