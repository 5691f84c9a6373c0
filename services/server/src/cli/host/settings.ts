// Reads a service's settings file in /etc/default, which holds the environment of its systemd unit.

import { isUtf8 } from 'node:buffer'
import { readFileSync } from 'node:fs'

/** Matches a single-quoted or double-quoted part of a value, with the spaces that follow it. */
const quotedPart = /(?:'([^']*)'|"((?:[^"\\]|\\.)*)")[ \t]*/gs

/** A value consists of any number of quoted parts and an unquoted rest. Both can span lines. */
const valueSyntax = String.raw`[ \t]*(?<quoted>(?:${quotedPart.source})*)(?<rest>(?:[^\r\n\\]|\\.)*)`

/** Matches `NAME=VALUE`. */
const assignment = new RegExp(String.raw`^[ \t]*(?<name>\w+)[ \t]*=${valueSyntax}`, 'gms')

/** Matches whatever systemd reads next: a comment, or a name, which need not be valid or have a value. */
const statement = new RegExp(
  String.raw`(?<comment>\ufeff?[#;][^\r\n]*)|(?<name>[^ \t\r\n][^=\r\n]*)(?:=${valueSyntax})?`,
  'gs',
)

/** Matches an attempt to set one of our variables, even in a form that systemd does not read. */
const ownAssignment = /^[^#;\n]*QUORATE[\w-]*[ \t]*[=:]/m

const unclosedQuote = /^["']/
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

export interface DroppedLine {
  /** Counts from 1. */
  readonly line: number

  /** Says why, and what to do. It never quotes a value, which may be a secret. */
  readonly reason: string

  /** True if the node loses one of its own settings. */
  readonly losesSetting: boolean
}

/**
 * Finds the lines of an `EnvironmentFile=` that have no effect, or that hide other lines from systemd.
 *
 * @param env the variables that systemd has passed on
 */
export function findDroppedLines(content: Buffer, env: NodeJS.ProcessEnv): DroppedLine[] {
  const notUtf8 = 'it is not UTF-8, so systemd ignores the whole file. Convert it, for example with iconv'
  if (content.includes(0)) return [{ line: 1, reason: notUtf8, losesSetting: true }]

  const text = content.toString()
  const droppedLines: DroppedLine[] = []

  for (const { 0: source, index, groups = {} } of text.matchAll(statement)) {
    if (groups['comment'] !== undefined) continue

    const { name = '', rest = '' } = groups
    const earlierLines = text.slice(0, index).split('\n')
    const hasInvalidBytes = source.includes('\ufffd') && !isUtf8(content)

    // Before version 254, systemd continues a comment that ends with a backslash.
    const isInComment =
      /^[ \t]*[#;].*\\$/.test(earlierLines.at(-2) ?? '') &&
      env[name.trim()] !== parseSettings(source)[name.trim()]
    const reason = hasInvalidBytes ? notUtf8 : findProblem(groups, isInComment)
    if (reason === undefined) continue

    const lostText = unclosedQuote.test(rest) ? text.slice(index) : source
    const losesSetting = hasInvalidBytes || ownAssignment.test(lostText)
    droppedLines.push({ line: earlierLines.length, reason, losesSetting })
  }
  return droppedLines
}

function findProblem(
  { name = '', quoted = '', rest }: Readonly<Record<string, string | undefined>>,
  isInComment: boolean,
): string | undefined {
  if (name.startsWith('\ufeff')) return 'it starts with a byte order mark. Save the file without the mark'
  if (/^export\s/.test(name)) return 'systemd is not a shell. Remove "export"'
  if (rest === undefined || !/^[A-Za-z_]\w*[ \t]*$/.test(name)) {
    return 'it must be a comment or NAME=VALUE, with only letters, digits and _ in the name'
  }

  if (isInComment) return 'the comment above it ends with a backslash. Remove that'
  if (unclosedQuote.test(rest)) return 'its value takes up the rest of the file. Close the quote'

  const hiddenName = /\n[ \t]*(QUORATE_\w+)=/.exec(quoted + rest)?.[1]
  if (hiddenName === undefined) return undefined
  return `its value includes the line of ${hiddenName}. Close the quote, or remove the final backslash`
}
