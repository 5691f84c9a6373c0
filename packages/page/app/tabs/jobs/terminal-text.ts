// Splits what a program has written for a terminal into pieces of plain text, each with its style.

import Anser from 'anser'

export interface Piece {
  readonly text: string
  /** A CSS colour; `null` for the default. */
  readonly colour: string | null
  readonly ground: string | null
  /** Such as `bold` and `underline`. */
  readonly decorations: readonly string[]
  /**
   * Number of the match of the search that the piece belongs to, starting with 0; `null` outside of matches.
   */
  readonly match: number | null
}

/** Titles of windows, links and character sets. anser knows only the sequences that start with `ESC [`. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: these characters are what it looks for
const otherSequences = /\x1b\][^\x07\x1b\n]*(\x07|\x1b\\)?|\x1b[()].|\x1b[^[]|\x07/g

/** A progress bar returns to the start of its line, and writes over it. */
const overwritten = /^.*\r(?=.)/gm

const toColour = (rgb: string | null): string | null => (rgb ? `rgb(${rgb})` : null)

/** @param search text to find, also across a change of colour. Case is ignored. Empty finds nothing */
export function splitOutput(output: string, search: string): Piece[] {
  const cleaned = output.replace(otherSequences, '').replace(overwritten, '')
  const parts = Anser.ansiToJson(cleaned, { remove_empty: true })
  const matches = findMatches(parts.map(({ content }) => content).join(''), search)
  const pieces: Piece[] = []
  let position = 0
  let next = 0
  for (const { content, fg, bg, decorations } of parts) {
    for (let rest = content; rest !== ''; ) {
      const [start, end] = matches[next] ?? [Number.POSITIVE_INFINITY, 0]
      const isMatch = position >= start
      const text = rest.slice(0, (isMatch ? end : start) - position)
      pieces.push({
        text,
        colour: toColour(fg),
        ground: toColour(bg),
        decorations,
        match: isMatch ? next : null,
      })
      rest = rest.slice(text.length)
      position += text.length
      if (position === end) next += 1
    }
  }
  return pieces
}

function findMatches(text: string, search: string): (readonly [start: number, end: number])[] {
  if (search === '') return []
  const pattern = new RegExp(search.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'), 'gi')
  return [...text.matchAll(pattern)].map(({ index, 0: found }) => [index, index + found.length])
}
