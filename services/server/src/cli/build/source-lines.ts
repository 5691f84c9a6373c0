// Makes the stack traces of a single-file build name the application's own files and lines.
//
// Node.js ignores source maps for code that runs through `vm`, and decoding the map of a whole bundle would block a
// node for a second. The bundler therefore reduces the map to a small table, which the process parses only when it
// formats its first stack.

import { SourceMap, type SourceMapPayload } from 'node:module'

/** The column of the build from which on a line comes from this file, given as an index, and this line of it. */
type Span = readonly [column: number, file: number, line: number]

/** All numbers start at 1, as in a stack trace. */
interface SourceLines {
  readonly files: readonly string[]

  /** By line of the build, from right to left. The lines of dependencies are left out. */
  readonly spans: Readonly<Record<number, readonly Span[]>>
}

/**
 * Returns the table for a bundle, as JSON.
 *
 * @param firstLine the line of the build on which `code` starts
 */
export function listSourceLines(code: string, payload: SourceMapPayload, firstLine: number): string {
  const map = new SourceMap(payload)
  const files = payload.sources
    .filter((file) => file !== null)
    .filter((file) => !file.includes('node_modules/'))
  const fileIndexes = new Map(files.map((file, index) => [file, index]))

  const spans: Record<number, readonly Span[]> = {}
  for (const [lineIndex, text] of code.split('\n').entries()) {
    const found = findSpans(map, lineIndex, text.length, fileIndexes)
    if (found.length > 0) spans[firstLine + lineIndex] = found
  }

  return JSON.stringify({ files, spans } satisfies SourceLines)
}

/** A line can have several spans, because the bundler joins the lines of an expression. */
function findSpans(
  map: SourceMap,
  lineIndex: number,
  length: number,
  fileIndexes: ReadonlyMap<string, number>,
): Span[] {
  const spans: Span[] = []

  for (let column = length; column >= 0;) {
    const entry = map.findEntry(lineIndex, column)
    if (!('generatedLine' in entry) || entry.generatedLine !== lineIndex) break

    const { generatedColumn, originalSource, originalLine } = entry
    const file = fileIndexes.get(originalSource)
    if (file === undefined) break

    const line = originalLine + 1
    if (spans.at(-1)?.[2] === line) spans.pop()
    spans.push([generatedColumn + 1, file, line])
    column = generatedColumn - 1
  }
  return spans
}

/** From now on, replaces each position in the file `path` with its source whenever a stack is formatted. */
export function mapStackTraces(path: string, json: string): void {
  let table: SourceLines | undefined

  const formatFrame = (site: NodeJS.CallSite): string => {
    if (site.getFileName() !== path) return `${site}`

    table ??= JSON.parse(json) as SourceLines
    const line = site.getLineNumber() ?? 0
    const column = site.getColumnNumber() ?? 0
    const span = table.spans[line]?.find(([start]) => start <= column)
    if (span === undefined) return `${site}`

    const source = `${table.files[span[1]]}:${span[2]}`
    return `${site}`.replace(`${path}:${line}:${column}`, () => source)
  }

  Error.prepareStackTrace = (error, sites) =>
    [Error.prototype.toString.call(error), ...sites.map(formatFrame)].join('\n    at ')
}
