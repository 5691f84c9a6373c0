// `npm run pack`: writes the packages as tarballs, for hosts without a clone.

import { resolve } from 'node:path'
import { createCli, main } from '@quorate/server/internal/command-line'
import { packUnpublished } from './checks/packages/tarballs.ts'

const cli = createCli(
  'npm run pack --',
  'Builds and packs all packages. They never fetch each other from a registry, so install them together: npm install FOLDER/*.tgz',
)
  .argument('<folder>', 'where to write the tarballs')
  .action(async (folder) => {
    await packUnpublished(resolve(folder))
  })

await main(cli)
