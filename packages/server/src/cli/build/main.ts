#!/usr/bin/env node
// The CLI `quorate-build`.

import { statSync } from 'node:fs'
import { createCli, main } from '../command-line/index.ts'
import { buildService } from './build.ts'

const cli = createCli(
  'quorate-build',
  'Bundles a service into one file, which needs only Node.js and Corosync on a Linux host (x64 or arm64).',
)
  .argument('<entry>', 'the module that calls serve, such as src/main.ts')
  .argument('<file>', 'the file to write, such as dist/service.mjs')
  .option(
    '--without-files <names...>',
    'packages or modules that look for files beside them, but work without',
  )
  .action(async (entry, file, options) => {
    await buildService(entry, file, options)
    console.log(`Wrote ${file} (${(statSync(file).size / 1e6).toFixed(1)} MB)`)
  })

await main(cli)
