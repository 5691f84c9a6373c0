// Reads the file in /etc/default from which a unit takes its environment.

import { readFileSync } from 'node:fs'

export const locateSettings = (name: string): string => `/etc/default/${name}`

/** Returns the variables of a service. Empty if it has no file, or if this user may not read it. */
export function readSettings(name: string): Readonly<Record<string, string>> {
  try {
    return parseSettings(readFileSync(locateSettings(name), 'utf8'))
  } catch (error) {
    if (['ENOENT', 'EACCES', 'EISDIR'].includes(`${(error as NodeJS.ErrnoException).code}`)) return {}
    throw error
  }
}

const assignment = /^[ \t]*(\w+)[ \t]*=[ \t]*(?:'([^']*)'|"((?:[^"\\]|\\.)*)"|((?:[^\n\\]|\\.)*))/gms

/**
 * Follows `EnvironmentFile=` in systemd.exec(5). Unlike in a shell or a .env file, `#` and `$` in a value
 * mean nothing.
 */
export function parseSettings(text: string): Record<string, string> {
  const resolve = (value: string, escapes: RegExp): string =>
    value.replace(escapes, (_, character) => (character === '\n' ? '' : character))
  return Object.fromEntries(
    [...text.matchAll(assignment)].map(([, name, single, double, bare = '']) => [
      name,
      single ??
        (double === undefined ? resolve(bare.trimEnd(), /\\(.)/gs) : resolve(double, /\\(["\\`$\n])/g)),
    ]),
  )
}
