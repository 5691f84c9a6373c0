// Parses, edits and formats corosync.conf(5). Values are addressed by the names under which they appear in
// CMAP, the key-value store into which Corosync loads the file.
//
// The parser follows Corosync's own (parse_section in exec/coroparse.c) and rejects the same lines.

/** Corosync reads each line into a 512-byte buffer, which must also hold the line feed and a final NUL. */
const lineBytesMax = 510

/** Maximum length of a section's path, which becomes part of the names of CMAP keys. */
const sectionPathLengthMax = 255

/** Where a section's selector comes from: its position among its namesakes, or one of its keys. */
type SelectorSource = 'position' | { readonly key: string; readonly default: string }

/**
 * The sections that can repeat. CMAP tells them apart by adding a selector to their path, such as the 0 in
 * `nodelist.node.0.` (exec/coroparse.c).
 */
const selectorSources: Readonly<Record<string, SelectorSource>> = {
  'nodelist.node.': 'position',
  'totem.interface.': { key: 'linknumber', default: '0' },
  'logging.logger_subsys.': { key: 'subsys', default: '' },
}

/** A `key: value` line. */
export interface ConfKey {
  readonly type: 'key'
  readonly key: string
  value: string
}

/** A `# text` line. */
export interface ConfComment {
  readonly type: 'comment'
  readonly text: string
}

/** A `name { … }` section. Several sections can have the same name, such as `node`. */
export interface ConfSection {
  readonly type: 'section'
  readonly name: string
  readonly entries: ConfEntry[]
}

export type ConfEntry = ConfKey | ConfComment | ConfSection

/**
 * The contents of a corosync.conf(5), without blank lines and indentation.
 *
 * Paths are the names of keys in CMAP (cmap_keys(7)), as in `corosync-cmapctl -g totem.token`.
 * Sections that can repeat are selected by
 *
 * - position: `nodelist.node.0.ring0_addr`
 * - link number: `totem.interface.0.mcastport`
 * - subsystem: `logging.logger_subsys.QUORUM.debug`
 *
 * `uidgid` and `logging.logging_daemon` have no paths, since their keys in CMAP depend on the values, as in
 * `uidgid.config.uid.1000`. Use `entries` for them.
 */
export class CorosyncConf {
  /** The lines and sections in order. You may change them directly. */
  readonly entries: ConfEntry[]

  constructor(entries: ConfEntry[] = []) {
    this.entries = entries
  }

  /** Returns the value at `path`, if any. As in Corosync, the last line wins if the key occurs repeatedly. */
  get(path: string): string | undefined {
    return this.#findKey(path)?.value
  }

  /**
   * Sets the value at `path`. A new key is added at the end of its section, and missing sections are created.
   *
   * @throws {RangeError} if the file format cannot represent a name or the value, or if a node's position
   *   would leave a gap
   */
  set(path: string, value: string | number): this {
    const { parentPath, name } = splitPath(path)
    const text = String(value)
    checkKeyValue(name, text)

    const existing = this.#findKey(path)
    if (existing === undefined) {
      this.#ensureScope(parentPath).entries.push({ type: 'key', key: name, value: text })
    } else {
      existing.value = text
    }
    return this
  }

  /** Removes every line that sets the key at `path`. Returns whether there were any. */
  delete(path: string): boolean {
    const { parentPath, name } = splitPath(path)
    let wasFound = false

    for (const { entries } of this.#findScopes(parentPath)) {
      const kept = entries.filter((entry) => entry.type !== 'key' || entry.key !== name)
      if (kept.length < entries.length) wasFound = true
      entries.splice(0, entries.length, ...kept)
    }
    return wasFound
  }

  /** Returns all sections at a path of section names, such as `nodelist.node`, in order. */
  sections(path: string): ConfSection[] {
    return listScopes(this.entries)
      .filter(({ namePath }) => namePath === `${path}.`)
      .map(({ section }) => section)
      .filter((section) => section !== undefined)
  }

  #findKey(path: string): ConfKey | undefined {
    const { parentPath, name } = splitPath(path)
    const entries = this.#findScopes(parentPath).flatMap((scope) => scope.entries)
    return findLastKey(entries, name)
  }

  /**
   * Returns all scopes at `path`, because CMAP merges sections that share a path. `nodelist.node.` selects
   * every node, and `nodelist.node.0.` only the first.
   */
  #findScopes(path: string): Scope[] {
    return listScopes(this.entries).filter(({ namePath, cmapPath }) => path === cmapPath || path === namePath)
  }

  /** Returns the last scope at `path`, creating any sections that are missing. */
  #ensureScope(path: string): Scope {
    const existing = this.#findScopes(path).at(-1)
    if (existing !== undefined) return existing

    const barePath = withoutFinalDot(path)
    for (const name of barePath.split('.')) checkKeyValue(name, '')

    const { parentPath, name: lastSegment } = splitPath(barePath)
    const endsWithSelector = parentPath in selectorSources
    if (!endsWithSelector) return appendSection(this.#ensureScope(parentPath), lastSegment)

    const repeated = splitPath(withoutFinalDot(parentPath))
    return appendSection(this.#ensureScope(repeated.parentPath), repeated.name, lastSegment)
  }
}

/** Splits a path after its last dot, so that `totem.token` becomes `totem.` and `token`. */
function splitPath(path: string): { parentPath: string; name: string } {
  const nameStart = path.lastIndexOf('.') + 1
  return { parentPath: path.slice(0, nameStart), name: path.slice(nameStart) }
}

function withoutFinalDot(path: string): string {
  return path.slice(0, -1)
}

/** Returns the line that takes effect for `key`. In Corosync, a later line overrides an earlier one. */
function findLastKey(entries: readonly ConfEntry[], key: string): ConfKey | undefined {
  return entries.filter((entry) => entry.type === 'key').findLast((entry) => entry.key === key)
}

/** A container of entries: either the whole file, whose paths are empty, or one section. */
interface Scope {
  /** `undefined` for the whole file. */
  readonly section: ConfSection | undefined

  readonly entries: ConfEntry[]

  /** The path without selectors, such as `nodelist.node.`. */
  readonly namePath: string

  /** The path with selectors, such as `nodelist.node.0.`. */
  readonly cmapPath: string
}

/** Returns the scopes of the file and of all its sections, parents before their children. */
function listScopes(entries: ConfEntry[]): Scope[] {
  return withDescendants({ section: undefined, entries, namePath: '', cmapPath: '' })
}

function withDescendants(scope: Scope): Scope[] {
  const sections = scope.entries.filter((entry) => entry.type === 'section')
  return [scope, ...sections.flatMap((section) => withDescendants(toScope(section, scope)))]
}

function toScope(section: ConfSection, parent: Scope): Scope {
  const { name, entries } = section
  const namePath = `${parent.namePath}${name}.`
  let cmapPath = `${parent.cmapPath}${name}.`

  const source = selectorSources[namePath]
  if (source !== undefined) cmapPath += `${findSelector(section, parent, source)}.`

  return { section, entries, namePath, cmapPath }
}

function findSelector(section: ConfSection, parent: Scope, source: SelectorSource): string {
  if (source === 'position') return String(sectionsNamed(parent.entries, section.name).indexOf(section))
  return findLastKey(section.entries, source.key)?.value ?? source.default
}

function sectionsNamed(entries: readonly ConfEntry[], name: string): ConfSection[] {
  return entries.filter((entry) => entry.type === 'section').filter((section) => section.name === name)
}

/** Appends a section to `parent`. If it is one that can repeat, CMAP will list it under `selector`. */
function appendSection(parent: Scope, name: string, selector?: string): Scope {
  const section: ConfSection = { type: 'section', name, entries: [] }

  if (selector !== undefined) {
    const source = selectorSources[`${parent.namePath}${name}.`]
    if (source === 'position') {
      checkNextPosition(parent, name, selector)
    } else if (source !== undefined) {
      section.entries.push({ type: 'key', key: source.key, value: selector })
    }
  }

  parent.entries.push(section)
  return toScope(section, parent)
}

function checkNextPosition(parent: Scope, name: string, position: string): void {
  const next = String(sectionsNamed(parent.entries, name).length)
  if (position === next) return

  const path = `${parent.cmapPath}${name}`
  throw new RangeError(`${path}.${position} cannot be added. The next free position is ${path}.${next}.`)
}

/** Checks that Corosync would read back exactly this key and value, since the format has no quoting. */
function checkKeyValue(key: string, value: string): void {
  if (!/^[A-Za-z0-9._/-]+$/.test(key)) {
    throw new RangeError(
      `corosync.conf cannot hold the name ${JSON.stringify(key)}: use letters, digits and ._/-`,
    )
  }
  if (/[{\r\n\0]|^[ \t]|[ \t]$/.test(value)) {
    throw new RangeError(
      `corosync.conf cannot hold this value of "${key}": ${JSON.stringify(value)}. ` +
        'Remove each "{" and line feed, and spaces at the ends.',
    )
  }
  if (Buffer.byteLength(`${key}: ${value}`) > lineBytesMax) {
    throw new RangeError(
      `The value of "${key}" is too long: a line of corosync.conf has at most ${lineBytesMax} bytes.`,
    )
  }
}

// ---- Parsing

/** A syntax error in a corosync.conf. */
export class CorosyncConfError extends Error {
  override readonly name: string = 'CorosyncConfError'

  /** Number of the offending line, starting at 1. */
  readonly line: number

  constructor(line: number, problem: string) {
    super(`corosync.conf, line ${line}: ${problem}`)
    this.line = line
  }
}

/** A section whose closing brace the parser has not reached yet. */
interface OpenSection {
  readonly section: ConfSection
  readonly lineNumber: number
}

/**
 * Parses the contents of a corosync.conf.
 *
 * @throws {CorosyncConfError} on a syntax error
 */
export function parseCorosyncConf(text: string): CorosyncConf {
  const conf = new CorosyncConf()
  const openSections: OpenSection[] = []

  for (const [index, line] of text.split('\n').entries()) {
    const lineNumber = index + 1
    const entry = parseLine(line.replace(/\r$/, ''), lineNumber)
    if (entry === 'blank') continue

    if (entry === 'section-end') {
      if (openSections.length === 0) {
        throw new CorosyncConfError(lineNumber, 'No section is open here. Remove this "}".')
      }
      openSections.pop()
      continue
    }

    const parent = openSections.at(-1)?.section ?? conf
    parent.entries.push(entry)
    if (entry.type === 'section') {
      openSections.push({ section: entry, lineNumber })
      checkPathLength(openSections, lineNumber)
    }
  }

  const unclosed = openSections.at(-1)
  if (unclosed !== undefined) {
    const { section, lineNumber } = unclosed
    throw new CorosyncConfError(lineNumber, `The section "${section.name}" is never closed; add "}".`)
  }
  return conf
}

function checkPathLength(openSections: readonly OpenSection[], lineNumber: number): void {
  const path = openSections.map(({ section }) => `${section.name}.`).join('')
  if (path.length > sectionPathLengthMax) {
    throw new CorosyncConfError(
      lineNumber,
      'The path of this section is too long for keys in CMAP. Use fewer levels or shorter names.',
    )
  }
}

/** Like Corosync, looks first for `{`, then for `:` and finally for `}`, anywhere in the line. */
function parseLine(line: string, lineNumber: number): ConfEntry | 'section-end' | 'blank' {
  const syntaxError = (problem: string): Error => new CorosyncConfError(lineNumber, problem)

  if (Buffer.byteLength(line) > lineBytesMax) {
    throw syntaxError(`The line is longer than the ${lineBytesMax} bytes that corosync reads.`)
  }

  const content = trim(line)
  if (content === '') return 'blank'
  if (content.startsWith('#')) return { type: 'comment', text: trim(content.slice(1)) }

  const braceIndex = content.indexOf('{')
  if (braceIndex !== -1) {
    const name = trim(content.slice(0, braceIndex)).replace(/[ \t:{]+$/, '')
    const rest = trim(content.slice(braceIndex + 1))
    if (name === '') throw syntaxError('The name of the section is missing before "{".')
    if (rest !== '') throw syntaxError(`Put "${rest}" on a separate line, after the line with "{".`)
    return { type: 'section', name, entries: [] }
  }

  const colonIndex = content.indexOf(':')
  if (colonIndex !== -1) {
    const key = trim(content.slice(0, colonIndex))
    if (key === '') throw syntaxError('The key is missing before ":".')
    return { type: 'key', key, value: trim(content.slice(colonIndex + 1)) }
  }

  if (content === '}') return 'section-end'
  if (content.includes('}')) throw syntaxError(`Put "}" on a separate line (got "${content}").`)
  throw syntaxError(`"${content}" is neither "key: value" nor "section {" nor "}".`)
}

/** Trims spaces and tabs, the only characters that Corosync treats as whitespace. */
function trim(text: string): string {
  return text.replace(/^[ \t]+|[ \t]+$/g, '')
}

// ---- Formatting

/** Formats `conf` in such a way that `parseCorosyncConf` returns equal data. */
export function formatCorosyncConf(conf: CorosyncConf): string {
  const lines: string[] = []
  for (const [index, entry] of conf.entries.entries()) {
    if (needsBlankLine(conf.entries[index - 1], entry)) lines.push('')
    lines.push(...formatEntry(entry, ''))
  }

  return lines.map((line) => `${line}\n`).join('')
}

/** Sections are set off by blank lines, but a comment stays with the entry that follows it. */
function needsBlankLine(previous: ConfEntry | undefined, entry: ConfEntry): boolean {
  return previous?.type === 'section' || (previous?.type === 'key' && entry.type === 'section')
}

function formatEntry(entry: ConfEntry, indent: string): string[] {
  switch (entry.type) {
    case 'key':
      return [fitLine(`${indent}${entry.key}: ${entry.value}`, `${entry.key}:${entry.value}`)]
    case 'comment':
      return [fitLine(`${indent}# ${entry.text}`, `#${entry.text}`)]
    case 'section': {
      const body = entry.entries.flatMap((child) => formatEntry(child, `${indent}    `))
      return [`${indent}${entry.name} {`, ...body, `${indent}}`]
    }
  }
}

/** Falls back to the compact form of a line if Corosync would truncate the pretty one. */
function fitLine(pretty: string, compact: string): string {
  if (Buffer.byteLength(pretty) > lineBytesMax) return compact
  return pretty.replace(/ $/, '')
}
