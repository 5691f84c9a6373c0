#!/usr/bin/env node
// Entry point of the `quorate-cluster` CLI.

import { run } from './run.ts'

// The nodes inherit this variable, which turns their determinism guard on.
process.env['NODE_ENV'] ??= 'development'

process.exitCode = await run(process.argv.slice(2))
