#!/usr/bin/env node
// The CLI `quorate-simulate`: run.ts in its own process.

import { run } from './run.ts'

process.exitCode = await run(process.argv.slice(2))
