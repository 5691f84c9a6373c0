// `npm run embed`: installs the packages of a bare replica into a user's project.

import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { createCli, main, UsageError } from '@quorate/server/internal/command-line'
import { installUnpublished } from './checks/packages/tarballs.ts'

const packages = ['core', 'cpg-transport', 'cmap-config', 'storage', 'monitor', 'lease', 'testkit']

const cli = createCli(
  'npm run embed --',
  `Installs ${packages.join(', ')} and their dependencies with npm, but no server. The project does not need this clone afterwards.`,
)
  .argument('<folder>', 'a project. Its folder vendor gets the tarballs')
  .action(async (argument) => {
    // npm runs scripts at the root of the clone.
    const folder = resolve(process.env['INIT_CWD'] ?? '', argument)

    // Otherwise, npm would install into a project further up.
    if (!existsSync(join(folder, 'package.json'))) {
      throw new UsageError(
        `${folder} has no package.json. Run this there: npm init --yes && npm pkg set type=module`,
      )
    }

    const packageFolders = packages.map((name) => `packages/${name}`)
    await installUnpublished(folder, packageFolders)
    console.log(`Installed ${packages.join(', ')} in ${folder}. Commit its folder vendor, too.`)
  })

await main(cli)
