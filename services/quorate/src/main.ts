#!/usr/bin/env node
// The entry point of the `quorate` CLI.

import { runProcess } from './run-process.ts'

await runProcess()
