#!/usr/bin/env node
// Entry point of the `quorate-cluster` CLI.

import { run } from './run.ts'

process.exitCode = await run(process.argv.slice(2))
