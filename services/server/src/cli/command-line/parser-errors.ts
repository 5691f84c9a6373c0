// Rewrites those of commander's errors that quote a stray argument in full. Such an argument is often a secret:
// a private key starts with dashes, and a password with a space falls apart without quotes.

const unknownOption = /^error: unknown option '(?<word>.*)'(?<suggestion>\n\(Did you mean [^\n]*\))?\n$/s
const surplusArguments = /^(?<counts>error: too many arguments.*? but got \d+)/

/** The part of a word that may be the name of an option. */
const optionName = /^(--[A-Za-z-]{0,30}|-.)/s

/** @param takesArguments whether the word may have been meant as an argument of the command */
export function rewriteParserError(message: string, takesArguments: boolean): string {
  const counts = surplusArguments.exec(message)?.groups?.['counts']
  if (counts !== undefined) {
    const hint = takesArguments ? ' Put a value with spaces in quotes.' : ''
    return `${counts}.${hint}\n`
  }

  const { word, suggestion } = unknownOption.exec(message)?.groups ?? {}
  if (word === undefined) return message

  const name = optionName.exec(word)?.[0]
  const shown = name === word ? word : `${name}…`
  const hint = takesArguments ? '\nIf it is an argument, write it after --, and all options before that.' : ''
  return `error: unknown option '${shown}'${suggestion ?? hint}\n`
}
