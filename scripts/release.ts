// `npm run release`: all files of a release, in one folder.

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
  // The copy has no files of earlier builds.
  for (const tarball of (await packCopy()).tarballs) copyFileSync(tarball, join(folder, basename(tarball)))
  await buildDeb(folder)
  const sha256 = (name: string): string =>
    createHash('sha256')
      .update(readFileSync(join(folder, name)))
      .digest('hex')
  const lines = readdirSync(folder).map((name) => `${sha256(name)}  ${name}\n`)
  writeFileSync(join(folder, 'SHA256SUMS'), lines.join(''))
  console.log(folder)
}

const cli = createCli(
  'npm run release --',
  'Writes the tarballs of all packages, the Debian package and their checksums (SHA256SUMS). Publishes nothing.',
)
  .argument('[folder]', 'where to write them; it must be empty or missing', 'dist/release')
  .action((folder) => release(resolve(folder)))

await main(cli)
