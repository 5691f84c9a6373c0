// `npm run package:deb`: builds `quorate` as a Debian package, for hosts without a clone.

import { resolve } from 'node:path'
import { createCli, main } from '@quorate/server/internal/command-line'
import { buildDeb } from './build-deb.ts'
import { installBuildTools } from './install-packages.ts'

const cli = createCli(
  'npm run package:deb --',
  'Builds the Debian package of quorate, with its own Node.js. Install it with: apt install ./FILE',
)
  .argument('[folder]', 'where to write the package', 'dist')
  .action(async (folder) => {
    installBuildTools()
    console.log(await buildDeb(resolve(folder)))
  })

await main(cli)
