#!/usr/bin/env node
// Entry point of the `quorate-build` CLI.

import { statSync } from 'node:fs'
import { createCli, main } from '../command-line/index.ts'
import { buildService } from './build.ts'

const bytesPerMegabyte = 1e6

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

    const megabytes = statSync(file).size / bytesPerMegabyte
    console.log(`Wrote ${file} (${megabytes.toFixed(1)} MB)`)
  })

await main(cli)
