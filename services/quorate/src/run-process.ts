// Runs the `quorate` CLI with the arguments, the streams and the signals of this process.

import { openProcessIo } from '@quorate/server/internal/command-line'

export async function runProcess(): Promise<void> {
  const { io, catchSignals, setExitCode } = openProcessIo()

  // Install the signal handlers before the slow import below. Until they are in place, even a signal that the
  // process was started to ignore would kill it.
  catchSignals()
  const { run } = await import('./program.ts')

  const exitCode = await run(process.argv.slice(2), io)
  setExitCode(exitCode)
}
