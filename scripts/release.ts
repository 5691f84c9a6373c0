// `npm run release`: builds all files of a release into one folder.

import { createHash } from 'node:crypto'
import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join, resolve } from 'node:path'
import { createCli, main, UsageError } from '@quorate/server/internal/command-line'
import { buildDeb } from './build-deb.ts'
import { packCopy } from './checks/packages/tarballs.ts'
import { installBuildTools } from './install-packages.ts'

async function release(folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true })
  if (readdirSync(folder).length > 0) {
    throw new UsageError(`${folder} is not empty. Remove it, or name another folder.`)
  }
  installBuildTools()

  // Pack a copy of the workspace, which has no stale files from earlier builds.
  const { tarballs } = await packCopy()
  for (const tarball of tarballs) copyFileSync(tarball, join(folder, basename(tarball)))

  await buildDeb(folder)
  writeChecksums(folder)
  console.log(folder)
}

/** Writes SHA256SUMS in the format of sha256sum(1). */
function writeChecksums(folder: string): void {
  const lines = readdirSync(folder).map((name) => {
    const contents = readFileSync(join(folder, name))
    return `${createHash('sha256').update(contents).digest('hex')}  ${name}\n`
  })

  writeFileSync(join(folder, 'SHA256SUMS'), lines.join(''))
}

const cli = createCli(
  'npm run release --',
  'Writes the tarballs of all packages, the Debian package and their checksums (SHA256SUMS). Publishes nothing.',
)
  .argument('[folder]', 'where to write them; it must be empty or missing', 'dist/release')
  .action((folder) => release(resolve(folder)))

await main(cli)
