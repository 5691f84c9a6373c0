// `npm run pack`: the packages as tarballs, for hosts without a clone.

import { resolve } from 'node:path'
import { createCli, main } from '@quorate/server/command-line'
import { packPackages } from './checks/packages/tarballs.ts'
import { root } from './root.ts'

const cli = createCli(
  'npm run pack --',
  'Builds all packages, and packs them as they would be published. Install the tarballs with: npm install FOLDER/*.tgz',
)
  .argument('<folder>', 'where to write the tarballs')
  .action((folder) => packPackages(root, resolve(folder)))

await main(cli)
