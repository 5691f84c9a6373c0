// The Debian system and the packages for booted hosts. They take minutes to build, so the test files of one
// run share them. The first file that needs a build makes it, while the others wait.

import { appendFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { buildDeb } from '../../../scripts/build-deb.ts'
import { installDebian } from '../../support/deploy/debian.ts'
import { lockFile } from '../../support/lock-file.ts'
import { temporaryFolder } from '../../support/temporary-folder.ts'
import { run } from '../../support/tools.ts'

/** The test runner provides this folder. A file that runs without the runner has its own. */
const buildsFolder = process.env['QUORATE_TEST_BUILDS'] ?? temporaryFolder('builds')

/**
 * Returns the path that `build` returned, in this process or in another one.
 *
 * @param build receives an empty folder. If it throws, the next caller tries again
 */
async function buildOnce(name: string, build: (folder: string) => Promise<string>): Promise<string> {
  await using _ = await lockFile(join(buildsFolder, `${name}.lock`))

  const resultFile = join(buildsFolder, `${name}.result`)
  if (!existsSync(resultFile)) {
    const folder = mkdtempSync(join(buildsFolder, `${name}-`))
    writeFileSync(resultFile, await build(folder))
  }

  return readFileSync(resultFile, 'utf8')
}

/** Returns a folder with an installed Debian 12. Do not change it. */
export function sharedDebian(): Promise<string> {
  return buildOnce('debian', async (folder) => {
    await installDebian(folder)
    return folder
  })
}

/** Returns the path of Quorate's Debian package. */
export function sharedPackage(): Promise<string> {
  return buildOnce('package', buildDeb)
}

/** Returns the path of the same package as version 0.1.0, which admitted its user with a conffile. */
export function sharedConffilePackage(): Promise<string> {
  return buildOnce('conffile-package', async (folder) => {
    const unpacked = temporaryFolder('conffile')
    await run('dpkg-deb', ['--raw-extract', await sharedPackage(), unpacked])

    const control = join(unpacked, 'DEBIAN/control')
    writeFileSync(control, readFileSync(control, 'utf8').replace('0.3.0', '0.1.0'))

    const conffile = '/etc/corosync/uidgid.d/quorate'
    mkdirSync(join(unpacked, dirname(conffile)), { recursive: true })
    writeFileSync(join(unpacked, conffile), 'uidgid {\n  uid: quorate\n  gid: quorate\n}\n')
    appendFileSync(join(unpacked, 'DEBIAN/conffiles'), `${conffile}\n`)

    const deb = join(folder, 'quorate_0.1.0_amd64.deb')
    await run('dpkg-deb', ['-Znone', '--build', unpacked, deb])
    return deb
  })
}

/** Returns the path of the same package as version 0.4.0, for upgrade tests. */
export function sharedNextPackage(): Promise<string> {
  return buildOnce('next-package', async (folder) => {
    const unpacked = temporaryFolder('next')
    await run('dpkg-deb', ['--raw-extract', await sharedPackage(), unpacked])

    for (const file of ['DEBIAN/control', 'usr/lib/quorate/package.json']) {
      const path = join(unpacked, file)
      writeFileSync(path, readFileSync(path, 'utf8').replace('0.3.0', '0.4.0'))
    }

    const deb = join(folder, 'quorate_0.4.0_amd64.deb')
    await run('dpkg-deb', ['-Znone', '--build', unpacked, deb])
    return deb
  })
}
