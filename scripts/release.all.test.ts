// Runs `npm run release`, and installs its tarballs as users do. Their dependencies come from the registry.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { outcomeOf, run } from '@quorate/test-support/tools'
import { packageFolders, root } from '@quorate/test-support/workspace'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'

const { version, engines } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const folder = temporaryFolder('release')
const release = () => outcomeOf(process.execPath, [...process.execArgv, 'scripts/release.ts', folder])
const listTarballs = (): string[] => readdirSync(folder).filter((name) => name.endsWith(`-${version}.tgz`))

test('a release has all tarballs, the Debian package, and a checksum of each', async () => {
  const { end, errors } = await release()

  is(end, 0, errors)

  const files = readdirSync(folder).filter((name) => name !== 'SHA256SUMS')
  is(listTarballs().length, packageFolders.length)
  is(files.filter((name) => name.endsWith('.deb')).length, 1)
  is(await run('sha256sum', ['--check', 'SHA256SUMS'], folder), files.map((name) => `${name}: OK\n`).join(''))
})

test('a non-empty folder is rejected, so that releases do not mix', async () => is((await release()).end, 2))

// The server has ranges for @peculiar/asn1-schema and asn1js. They are peers of packages whose versions we do
// not choose, so an exact version would conflict with their next release.
for (const scopeFlag of ['--no-global', '--global']) {
  test(`npm install ${scopeFlag} prints no warning on the oldest supported Node.js`, async () => {
    // npm compares `engines` with process.version, so this test does not need that Node.js itself.
    const oldest = `v${engines.node.replace('>=', '')}.0`
    const fakeVersion = `data:text/javascript,Object.defineProperty(process,'version',{value:'${oldest}'})`
    const npm = (await run('sh', ['-c', 'realpath "$(command -v npm)"'])).trim()
    const options = [scopeFlag, '--prefix', temporaryFolder('user'), '--no-audit', '--ignore-scripts']
    const command = [
      '--import',
      fakeVersion,
      npm,
      'install',
      ...options,
      ...listTarballs().map((name) => join(folder, name)),
    ]

    const { end, errors } = await outcomeOf(process.execPath, command, folder)

    equal({ end, errors }, { end: 0, errors: '' })
  })
}

test.run()
