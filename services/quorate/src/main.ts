#!/usr/bin/env node
// The entry point of the `quorate` CLI.

import { openProcessIo } from '@quorate/server/internal/command-line'

const { io, catchSignals, setExitCode } = openProcessIo()

// Install the signal handlers before the slow import below. Until they are in place, even a signal that the
// process was started to ignore would kill it.
catchSignals()
const { run } = await import('./program.ts')

const exitCode = await run(process.argv.slice(2), io)
setExitCode(exitCode)
