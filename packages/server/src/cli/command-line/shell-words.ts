// Command lines for `sh -c`.

/**
 * Returns the command line that runs these words, whatever characters they have. As in a shell, `A=b` sets a
 * variable if it comes before the program.
 */
export const quote = (words: readonly string[]): string =>
  words.map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : quoted(word))).join(' ')

/**
 * Leaves the name of a variable outside of the quotes. Otherwise, the shell would look for a program `A=b`.
 */
const quoted = (word: string): string => `${word.replaceAll("'", `'\\''`).replace(/^(\w+=)?/, "$1'")}'`
