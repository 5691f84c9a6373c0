#!/usr/bin/env node
// The process of the CLI `quorate`.

import { openProcessIo } from '@quorate/server/internal/command-line'

const { io, catchSignals, setExitCode } = openProcessIo()
catchSignals()
// Loading takes a while. So it follows the handlers above: without them, even an ignored signal ends this
// process.
const { run } = await import('./program.ts')
setExitCode(await run(process.argv.slice(2), io))
