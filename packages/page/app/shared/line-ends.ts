// A <textarea> or CodeMirror turns every line end into a line feed. These functions keep the carriage
// returns.

/** Returns a string as a <textarea> has it. */
export const withLineFeeds = (text: string): string => text.replaceAll(/\r\n?/g, '\n')

/**
 * Returns the text after an edit. Line ends outside of the edit stay as they are. New ones are CRLF if all
 * old ones are.
 *
 * @param shown what the <textarea> has after the edit
 */
export function applyEdit(text: string, shown: string): string {
  // One item for each character of the <textarea> before the edit.
  const items: readonly string[] = text.match(/\r\n|./gs) ?? []
  const before = withLineFeeds(text)
  const most = Math.min(before.length, shown.length)
  let head = 0
  let tail = 0
  while (head < most && before[head] === shown[head]) head++
  while (head + tail < most && before.at(-1 - tail) === shown.at(-1 - tail)) tail++
  const isCrlf = items.includes('\r\n') && !items.includes('\n') && !items.includes('\r')
  const typed = shown.slice(head, shown.length - tail).replaceAll('\n', isCrlf ? '\r\n' : '\n')
  const start = items.slice(0, head).join('')
  const rest = typed + items.slice(items.length - tail).join('')
  // A carriage return and a line feed that the edit has brought together must stay two line ends.
  return start.endsWith('\r') && rest.startsWith('\n') ? `${start}\r${rest}` : start + rest
}
