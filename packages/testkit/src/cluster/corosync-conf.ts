/** A line `key: value`. */
export interface ConfKey {
  readonly type: 'key'
  readonly key: string
  value: string
}

/** A line `# text`. */
export interface ConfComment {
  readonly type: 'comment'
  readonly text: string
}

/** A section `name { … }`. Its name can occur several times, as `node` does. */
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

  /**
   * Returns the value at `path`, or `undefined`. If the key has several lines, the last one counts, as in
   * Corosync.
   */
  get(path: string): string | undefined {
    return this.#find(path)?.value
  }

  /**
   * Sets the value at `path`. A new key is added at the end of its section, and missing sections are created.
   *
   * @throws {RangeError} the file format cannot hold a name or the value, or a node's position would leave a
   * gap
   */
  set(path: string, value: string | number): this {
    const [section, key] = splitPath(path)
    checkKeyValue(key, String(value))
    const present = this.#find(path)
    if (present !== undefined) present.value = String(value)
    else this.#levelFor(section).entries.push({ type: 'key', key, value: String(value) })
    return this
  }

  /** Removes all lines of the key at `path`. Returns whether there were any. */
  delete(path: string): boolean {
    const [section, key] = splitPath(path)
    let isRemoved = false
    for (const { entries } of this.#levels(section)) {
      const kept = entries.filter((entry) => entry.type !== 'key' || entry.key !== key)
      isRemoved ||= kept.length < entries.length
      entries.splice(0, entries.length, ...kept)
    }
    return isRemoved
  }

  /** Returns all sections at a path of section names, such as `nodelist.node`, in order. */
  sections(path: string): ConfSection[] {
    return levelsIn(this.entries).flatMap(({ names, section }) =>
      section !== undefined && names === `${path}.` ? [section] : [],
    )
  }

  #find(path: string): ConfKey | undefined {
    const [section, key] = splitPath(path)
    const lines = this.#levels(section).map(({ entries }) => lastKey(entries, key))
    return lines.findLast((line) => line !== undefined)
  }

  /**
   * Returns all sections at a path. CMAP joins sections with the same path. `nodelist.node.` selects all
   * nodes, and `nodelist.node.0.` the first.
   */
  #levels(path: string): Level[] {
    return levelsIn(this.entries).filter(({ names, prefix }) => path === prefix || path === names)
  }

  /** Returns the last section at a path. Creates missing sections. */
  #levelFor(path: string): Level {
    const present = this.#levels(path).at(-1)
    if (present !== undefined) return present
    for (const name of path.slice(0, -1).split('.')) checkKeyValue(name, '')
    const [above, last] = splitPath(path.slice(0, -1))
    if (!(above in repeated)) return appendSection(this.#levelFor(above), last)
    // The path ends with a selector: in `nodelist.node.0.`, `last` is the 0.
    const [outer, name] = splitPath(above.slice(0, -1))
    return appendSection(this.#levelFor(outer), name, last)
  }
}

/** Splits a path: `totem.token` into `totem.` and `token`. */
function splitPath(path: string): [section: string, key: string] {
  const end = path.lastIndexOf('.') + 1
  return [path.slice(0, end), path.slice(end)]
}

/** Returns the line that counts for `key`. In Corosync, a later line replaces an earlier one. */
function lastKey(entries: readonly ConfEntry[], key: string): ConfKey | undefined {
  return entries.filter((entry) => entry.type === 'key').findLast((entry) => entry.key === key)
}

/**
 * Sections that can repeat. CMAP adds their position, or the value of a key, to their paths
 * (exec/coroparse.c).
 */
const repeated: Readonly<Record<string, 'position' | { readonly key: string; readonly default: string }>> = {
  'nodelist.node.': 'position',
  'totem.interface.': { key: 'linknumber', default: '0' },
  'logging.logger_subsys.': { key: 'subsys', default: '' },
}

/** The file or one of its sections. Its paths end with a dot. */
interface Level {
  /** `undefined` for the file. */
  readonly section: ConfSection | undefined
  readonly entries: ConfEntry[]
  /** Path in the file, such as `nodelist.node.`. */
  readonly names: string
  /** Path in CMAP, such as `nodelist.node.0.`. */
  readonly prefix: string
}

/** Returns the file and all its sections. Each section comes before those that it contains. */
function levelsIn(entries: ConfEntry[]): Level[] {
  return withSections({ section: undefined, entries, names: '', prefix: '' })
}

function withSections(level: Level): Level[] {
  const sections = level.entries.filter((entry) => entry.type === 'section')
  return [level, ...sections.flatMap((section) => withSections(levelOf(section, level)))]
}

function levelOf(section: ConfSection, above: Level): Level {
  const { name, entries } = section
  const names = `${above.names}${name}.`
  const prefix = `${above.prefix}${name}.`
  const namedBy = repeated[names]
  if (namedBy === undefined) return { section, entries, names, prefix }
  const selector =
    namedBy === 'position'
      ? sectionsNamed(above.entries, name).indexOf(section)
      : (lastKey(entries, namedBy.key)?.value ?? namedBy.default)
  return { section, entries, names, prefix: `${prefix}${selector}.` }
}

function sectionsNamed(entries: readonly ConfEntry[], name: string): ConfSection[] {
  return entries.filter((entry) => entry.type === 'section').filter((section) => section.name === name)
}

/** Appends a section. CMAP adds `selector` to its path. */
function appendSection(above: Level, name: string, selector?: string): Level {
  const path = `${above.prefix}${name}`
  const namedBy = repeated[`${above.names}${name}.`]
  const section: ConfSection = { type: 'section', name, entries: [] }
  if (selector !== undefined && typeof namedBy === 'object') {
    section.entries.push({ type: 'key', key: namedBy.key, value: selector })
  }
  const next = `${sectionsNamed(above.entries, name).length}`
  if (selector !== undefined && namedBy === 'position' && selector !== next) {
    throw new RangeError(`${path}.${selector} cannot be added. The next free position is ${path}.${next}.`)
  }
  above.entries.push(section)
  return levelOf(section, above)
}

// The parser works like Corosync's (parse_section in exec/coroparse.c), and rejects the same lines. In each
// line, it looks first for `{`, then for `:` and then for `}`, at any position.

/**
 * Parses the text of a corosync.conf.
 *
 * @throws {CorosyncConfError} the text is not valid; names the line and the mistake
 */
export function parseCorosyncConf(text: string): CorosyncConf {
  const entries: ConfEntry[] = []
  const lines = new Map<ConfEntry, number>()
  /** Sections without a closing brace so far. */
  const open: ConfSection[] = []
  for (const [index, raw] of text.split('\n').entries()) {
    const line = index + 1
    const found = readLine(raw.replace(/\r$/, ''), line)
    if (found === '}') {
      if (open.pop() === undefined) {
        throw new CorosyncConfError(line, 'No section is open here. Remove this "}".')
      }
    } else if (found !== undefined) {
      lines.set(found, line)
      const inside = open.at(-1)?.entries ?? entries
      inside.push(found)
      if (found.type !== 'section') continue
      open.push(found)
      if (open.map(({ name }) => `${name}.`).join('').length > 255) throw new CorosyncConfError(line, tooDeep)
    }
  }
  const unclosed = open.at(-1)
  if (unclosed === undefined) return new CorosyncConf(entries)
  const problem = `The section "${unclosed.name}" is never closed; add "}".`
  throw new CorosyncConfError(lines.get(unclosed) as number, problem)
}

const tooDeep = 'The path of this section is too long for keys in CMAP. Use fewer levels or shorter names.'

/** Returns `undefined` for an empty line, and `}` for the end of a section. */
function readLine(raw: string, line: number): ConfEntry | '}' | undefined {
  const fail = (problem: string): never => {
    throw new CorosyncConfError(line, problem)
  }
  if (Buffer.byteLength(raw) > lineBytesMax) {
    fail(`The line is longer than the ${lineBytesMax} bytes that corosync reads.`)
  }
  const content = trim(raw)
  if (content === '') return undefined
  if (content.startsWith('#')) return { type: 'comment', text: trim(content.slice(1)) }
  const brace = content.indexOf('{')
  if (brace !== -1) {
    const name = trim(content.slice(0, brace)).replace(/[ \t:{]+$/, '')
    const rest = trim(content.slice(brace + 1))
    if (name === '') fail('The name of the section is missing before "{".')
    if (rest !== '') fail(`Put "${rest}" on a separate line, after the line with "{".`)
    return { type: 'section', name, entries: [] }
  }
  const colon = content.indexOf(':')
  if (colon !== -1) {
    const key = trim(content.slice(0, colon))
    if (key === '') fail('The key is missing before ":".')
    return { type: 'key', key, value: trim(content.slice(colon + 1)) }
  }
  if (content === '}') return '}'
  return fail(
    content.includes('}')
      ? `Put "}" on a separate line (got "${content}").`
      : `"${content}" is neither "key: value" nor "section {" nor "}".`,
  )
}

/** Removes spaces and tabs, which are the only white space for Corosync. */
function trim(text: string): string {
  return text.replace(/^[ \t]+|[ \t]+$/g, '')
}

/** Returns the text of `conf`. `parseCorosyncConf` turns it into equal data. */
export function formatCorosyncConf(conf: CorosyncConf): string {
  const lines = conf.entries.flatMap((entry, index) => {
    const gap = needsGap(conf.entries[index - 1], entry) ? [''] : []
    return [...gap, ...formatEntry(entry, '')]
  })
  return lines.map((line) => `${line}\n`).join('')
}

/**
 * Returns whether a blank line separates two entries. A comment stays together with the entry that follows
 * it.
 */
function needsGap(before: ConfEntry | undefined, entry: ConfEntry): boolean {
  return before?.type === 'section' || (before?.type === 'key' && entry.type === 'section')
}

function formatEntry(entry: ConfEntry, indent: string): string[] {
  switch (entry.type) {
    case 'key':
      return [fitting(`${indent}${entry.key}: ${entry.value}`, `${entry.key}:${entry.value}`)]
    case 'comment':
      return [fitting(`${indent}# ${entry.text}`, `#${entry.text}`)]
    case 'section': {
      const inner = entry.entries.flatMap((child) => formatEntry(child, `${indent}    `))
      return [`${indent}${entry.name} {`, ...inner, `${indent}}`]
    }
  }
}

/** Returns `line`, or `short` if Corosync would cut off the end of `line`. */
const fitting = (line: string, short: string): string =>
  Buffer.byteLength(line) > lineBytesMax ? short : line.replace(/ $/, '')

/** Corosync reads lines into 512 bytes, including the line feed and a final NUL. */
const lineBytesMax = 510

/** Checks that Corosync would read exactly this key and value. The format has no quoting. */
function checkKeyValue(key: string, value: string): void {
  const fail = (problem: string): never => {
    throw new RangeError(problem)
  }
  if (!/^[A-Za-z0-9._/-]+$/.test(key)) {
    fail(`corosync.conf cannot hold the name ${JSON.stringify(key)}: use letters, digits and ._/-`)
  }
  if (/[{\r\n\0]|^[ \t]|[ \t]$/.test(value)) {
    fail(
      `corosync.conf cannot hold this value of "${key}": ${JSON.stringify(value)}. Remove each "{" and line feed, and spaces at the ends.`,
    )
  }
  if (Buffer.byteLength(`${key}: ${value}`) > lineBytesMax) {
    fail(`The value of "${key}" is too long: a line of corosync.conf has at most ${lineBytesMax} bytes.`)
  }
}

/** The text is not a valid corosync.conf. */
export class CorosyncConfError extends Error {
  override readonly name: string = 'CorosyncConfError'
  /** Number of the wrong line, counted from 1. */
  readonly line: number

  constructor(line: number, problem: string) {
    super(`corosync.conf, line ${line}: ${problem}`)
    this.line = line
  }
}
