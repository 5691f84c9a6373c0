// Preserves carriage returns while the user edits a value.
//
// Both <textarea> and CodeMirror normalize every line ending to LF, so saving their content would alter lines
// that the user never touched. Instead, we work out which range was edited and splice it into the original.

/** Normalizes line endings the way a <textarea> does. */
export function withLineFeeds(text: string): string {
  return text.replaceAll(/\r\n?/g, '\n')
}

/**
 * Applies an edit to `original`, leaving the line endings outside the edit as they are. New line endings are
 * CRLF if all the existing ones are.
 *
 * @param content the normalized content of the field after the edit
 */
export function applyEdit(original: string, content: string): string {
  // Counting CRLF as one character makes the indexes match those of the normalized text.
  const characters: readonly string[] = original.match(/\r\n|./gs) ?? []
  const usesCrlf = characters.includes('\r\n') && !characters.includes('\n') && !characters.includes('\r')
  const lineEnding = usesCrlf ? '\r\n' : '\n'

  const { prefixLength, suffixLength } = measureCommonEnds(withLineFeeds(original), content)
  const prefix = characters.slice(0, prefixLength).join('')
  const inserted = content.slice(prefixLength, content.length - suffixLength).replaceAll('\n', lineEnding)
  const suffix = characters.slice(characters.length - suffixLength).join('')

  // If the edit brings a CR and an LF together, an extra CR keeps them from merging into one line ending.
  const rest = inserted + suffix
  if (prefix.endsWith('\r') && rest.startsWith('\n')) return `${prefix}\r${rest}`
  return prefix + rest
}

/** Measures the common prefix and the common suffix of two strings, without letting them overlap. */
function measureCommonEnds(a: string, b: string): { prefixLength: number; suffixLength: number } {
  const lengthMax = Math.min(a.length, b.length)

  let prefixLength = 0
  while (prefixLength < lengthMax && a[prefixLength] === b[prefixLength]) {
    prefixLength += 1
  }

  let suffixLength = 0
  while (prefixLength + suffixLength < lengthMax && a.at(-1 - suffixLength) === b.at(-1 - suffixLength)) {
    suffixLength += 1
  }

  return { prefixLength, suffixLength }
}
