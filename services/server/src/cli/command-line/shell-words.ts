// Quotes words for a POSIX shell.

const safeWord = /^[\w@%+=:,./-]+$/

/**
 * Joins words into a command line for `sh -c`, quoting them where necessary. As in a shell, a word such as
 * `A=b` sets a variable if it comes before the command name.
 */
export function quote(words: readonly string[]): string {
  return words.map(quoteWord).join(' ')
}

function quoteWord(word: string): string {
  if (safeWord.test(word)) return word

  // Keep `NAME=` outside the quotes, or the shell would treat the assignment as a command name.
  const assignmentPrefix = /^\w+=/.exec(word)?.[0] ?? ''
  const escaped = word.slice(assignmentPrefix.length).replaceAll("'", `'\\''`)
  return `${assignmentPrefix}'${escaped}'`
}
