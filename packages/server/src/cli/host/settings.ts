// Reads a service's settings file in /etc/default, which holds the environment of its systemd unit.

import { readFileSync } from 'node:fs'

/** Matches `NAME=VALUE`, where the value is single-quoted, double-quoted or unquoted. */
const assignment = /^[ \t]*(\w+)[ \t]*=[ \t]*(?:'([^']*)'|"((?:[^"\\]|\\.)*)"|((?:[^\n\\]|\\.)*))/gms

const doubleQuotedEscape = /\\(["\\`$\n])/g
const unquotedEscape = /\\(.)/gs

export function locateSettings(name: string): string {
  return `/etc/default/${name}`
}

/** Returns a service's variables, or an empty object if the file is missing or this user cannot read it. */
export function readSettings(name: string): Readonly<Record<string, string>> {
  return readEnvironmentFile(locateSettings(name))
}

/** Like `readSettings`, for a file at any path. */
export function readEnvironmentFile(path: string): Readonly<Record<string, string>> {
  try {
    return parseSettings(readFileSync(path, 'utf8'))
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'EACCES' || code === 'EISDIR') return {}
    throw error
  }
}

/**
 * Parses the `EnvironmentFile=` format of systemd.exec(5). Unlike in a shell or a .env file, `#` and `$` have
 * no special meaning inside a value.
 */
export function parseSettings(text: string): Record<string, string> {
  return Object.fromEntries([...text.matchAll(assignment)].map(parseAssignment))
}

function parseAssignment(match: RegExpMatchArray): [name: string, value: string] {
  const [, name = '', singleQuoted, doubleQuoted, unquoted = ''] = match

  if (singleQuoted !== undefined) return [name, singleQuoted]
  if (doubleQuoted !== undefined) return [name, resolveEscapes(doubleQuoted, doubleQuotedEscape)]
  return [name, resolveEscapes(unquoted.trimEnd(), unquotedEscape)]
}

function resolveEscapes(value: string, pattern: RegExp): string {
  // An escaped newline continues the value on the next line.
  return value.replace(pattern, (_, character) => (character === '\n' ? '' : character))
}
