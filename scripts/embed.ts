// `npm run embed`: installs the packages of a bare replica into a user's project.

import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { createCli, main } from '@quorate/server/internal/command-line'
import { installUnpublished } from './checks/packages/tarballs.ts'

const packages = ['core', 'cpg-transport', 'cmap-config', 'storage', 'monitor', 'lease', 'testkit']

const cli = createCli(
  'npm run embed --',
  `Installs ${packages.join(', ')} and their dependencies with npm, but no server. The project does not need this clone afterwards.`,
)
  .argument('<folder>', 'a project, which is created if it is missing. Its folder vendor gets the tarballs')
  .action(async (argument) => {
    // npm runs scripts at the root of the clone.
    const folder = resolve(process.env['INIT_CWD'] ?? '', argument)

    // Without a manifest, npm would install into a project further up.
    const manifest = join(folder, 'package.json')
    mkdirSync(folder, { recursive: true })
    if (!existsSync(manifest)) writeFileSync(manifest, '{ "private": true, "type": "module" }\n')

    const packageFolders = packages.map((name) => `packages/${name}`)
    await installUnpublished(folder, packageFolders)
    console.log(`Installed ${packages.join(', ')} in ${folder}. Commit its folder vendor, too.`)
  })

await main(cli)
