// Detects which signals the parent process wants this process to ignore, as nohup(1) does with SIGHUP.
//
// A process normally inherits ignored signals, but Node.js resets them before running JavaScript. The Debian
// package's wrapper script, /usr/bin/quorate, still sees them and passes them in an environment variable.

import { closeSync, openSync } from 'node:fs'
import { isatty } from 'node:tty'

const standardDescriptors = [0, 1, 2]

/** Returns the signals to ignore, and removes the variable that lists them. Call this once, at startup. */
export function consumeIgnoredSignals(): readonly NodeJS.Signals[] {
  const traps = process.env['QUORATE_IGNORED_SIGNALS']

  // The list describes only this process, so child processes must not inherit it.
  delete process.env['QUORATE_IGNORED_SIGNALS']

  if (traps === undefined) return looksLikeNohup() ? ['SIGHUP'] : []
  return (traps.match(/SIG(HUP|INT|QUIT|TERM|USR1|USR2)\b/g) ?? []) as NodeJS.Signals[]
}

/** Under nohup, a process keeps its controlling terminal but neither reads from it nor writes to it. */
function looksLikeNohup(): boolean {
  return hasControllingTerminal() && !standardDescriptors.some(isatty)
}

function hasControllingTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r'))
    return true
  } catch {
    return false // Without one, opening /dev/tty fails with ENXIO.
  }
}
