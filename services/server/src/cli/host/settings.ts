// Reads a service's settings file in /etc/default, which holds the environment of its systemd unit.

import { readFileSync } from 'node:fs'

/** Matches a single-quoted or double-quoted part of a value, with the spaces that follow it. */
const quotedPart = /(?:'([^']*)'|"((?:[^"\\]|\\.)*)")[ \t]*/gs

/** Matches `NAME=VALUE`, where the value consists of any number of quoted parts and an unquoted rest. */
const assignment = new RegExp(
  String.raw`^[ \t]*(?<name>\w+)[ \t]*=[ \t]*(?<quoted>(?:${quotedPart.source})*)(?<rest>(?:[^\r\n\\]|\\.)*)`,
  'gms',
)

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
  // Like systemd, we allow any bytes in a comment.
  return parseSettings(new TextDecoder().decode(readIfPermitted(path)))
}

/** Returns the name of a variable that follows a byte order mark. systemd ignores such a variable. */
export function findMarkedVariable(path: string): string | undefined {
  return /^\ufeff[ \t]*(\w+)[ \t]*=/.exec(readIfPermitted(path).toString())?.[1]
}

function readIfPermitted(path: string): Buffer {
  try {
    return readFileSync(path)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'EACCES' || code === 'EISDIR') return Buffer.alloc(0)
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

function parseAssignment({ groups = {} }: RegExpMatchArray): [name: string, value: string] {
  const { name = '', quoted = '', rest = '' } = groups

  const start = quoted.replace(
    quotedPart,
    (_, single: string | undefined, double: string) => single ?? resolveEscapes(double, doubleQuotedEscape),
  )
  return [name, start + resolveEscapes(rest.trimEnd(), unquotedEscape)]
}

function resolveEscapes(value: string, pattern: RegExp): string {
  // An escaped newline continues the value on the next line.
  return value.replace(pattern, (_, character) => (character === '\n' ? '' : character))
}
