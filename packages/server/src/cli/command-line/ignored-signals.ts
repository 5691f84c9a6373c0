// Finds out which signals the process was started to ignore, as nohup(1) does with SIGHUP.
//
// Other programs inherit this from their parent. But Node.js resets all signals before it runs any
// JavaScript, so this process cannot see it. The script /usr/bin/quorate of the Debian package can, and
// passes it on in a variable.

import { closeSync, openSync } from 'node:fs'
import { isatty } from 'node:tty'

/** Call this once, at the start. */
export function readIgnoredSignals(): readonly NodeJS.Signals[] {
  const traps = process.env['QUORATE_IGNORED_SIGNALS']
  // Programs that this one starts have their own signals.
  delete process.env['QUORATE_IGNORED_SIGNALS']
  if (traps !== undefined) {
    return (traps.match(/SIG(HUP|INT|QUIT|TERM|USR1|USR2)\b/g) ?? []) as NodeJS.Signals[]
  }
  // Without that script, go by what nohup always leaves behind: a process that belongs to a terminal, but
  // neither reads from it nor writes to it.
  return hasTerminal() && ![0, 1, 2].some(isatty) ? ['SIGHUP'] : []
}

function hasTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', 'r'))
    return true
  } catch {
    return false // ENXIO: this process has no controlling terminal.
  }
}
