// Turns terminal output with ANSI escape sequences into pieces of plain text. A piece has a single style, and
// lies either entirely inside or entirely outside a search match.

import Anser from 'anser'

export interface Piece {
  readonly text: string

  /** A CSS colour; `null` for the default. */
  readonly colour: string | null

  readonly background: string | null

  /** Text styles, such as `bold` and `underline`. */
  readonly decorations: readonly string[]

  /** Index of the search match that contains the piece; `null` outside a match. */
  readonly match: number | null
}

/** A range of positions in the plain text. `end` is exclusive. */
interface Match {
  readonly start: number
  readonly end: number
}

/** Sequences for window titles, links and character sets. Anser only handles those starting with `ESC [`. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: these characters are what it looks for
const unsupportedSequences = /\x1b\][^\x07\x1b\n]*(\x07|\x1b\\)?|\x1b[()].|\x1b[^[]|\x07/g

/** Text that was overwritten after a carriage return, as a progress bar does. */
const overwrittenText = /^.*\r(?=.)/gm

/** Stands in for the next match once there are no more. */
const unreachableMatch: Match = { start: Number.POSITIVE_INFINITY, end: Number.POSITIVE_INFINITY }

/**
 * Splits the output wherever the style changes and wherever a match starts or ends.
 *
 * @param search the text to find, ignoring case and styles. An empty string matches nothing
 */
export function splitOutput(output: string, search: string): Piece[] {
  const cleaned = output.replace(unsupportedSequences, '').replace(overwrittenText, '')
  const spans = Anser.ansiToJson(cleaned, { remove_empty: true })
  const plainText = spans.map(({ content }) => content).join('')
  const matches = findMatches(plainText, search)

  const pieces: Piece[] = []
  let position = 0
  let matchIndex = 0

  for (const { content, fg, bg, decorations } of spans) {
    const spanEnd = position + content.length

    while (position < spanEnd) {
      const match = matches[matchIndex] ?? unreachableMatch
      const isInMatch = position >= match.start
      const pieceEnd = Math.min(spanEnd, isInMatch ? match.end : match.start)

      pieces.push({
        text: plainText.slice(position, pieceEnd),
        colour: toCssColour(fg),
        background: toCssColour(bg),
        decorations,
        match: isInMatch ? matchIndex : null,
      })

      position = pieceEnd
      if (position === match.end) matchIndex += 1
    }
  }

  return pieces
}

function findMatches(text: string, search: string): Match[] {
  if (search === '') return []

  const pattern = new RegExp(escapeRegExp(search), 'gi')
  return [...text.matchAll(pattern)].map((match) => ({
    start: match.index,
    end: match.index + match[0].length,
  }))
}

function escapeRegExp(text: string): string {
  return text.replace(/[.*+?^${}()|[\]\\]/g, '\\$&')
}

function toCssColour(rgb: string | null): string | null {
  return rgb ? `rgb(${rgb})` : null
}
