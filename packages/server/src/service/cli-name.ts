// The name of this process's CLI. Advice must name it, because the CLI of another service acts on another
// group.

let name = 'quorate'

/**
 * Returns the name that `serve` has set. Do not call it while a module loads, which is earlier. An
 * application without `serve` has no CLI, and its operators use `quorate` with `--url`.
 */
export const cliName = (): string => name

export function setCliName(given: string): void {
  name = given
}

let source: 'cli' | 'code' = 'code'

/**
 * Returns the words that fit the source of this node's options: a command line, or the code of an
 * application.
 */
export const phrase = (words: Readonly<Record<typeof source, string>>): string => words[source]

/** Declares that the nodes of this process get their options from a command line. */
export function phraseForCli(): void {
  source = 'cli'
}
