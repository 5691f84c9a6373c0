// Process-wide facts that messages need in order to give the right advice: the name of the CLI, and where the
// node's options come from. The name matters because another service's CLI would act on a different group.

type OptionSource = 'cli' | 'code'

let currentCliName = 'quorate'
let optionSource: OptionSource = 'code'

/**
 * Returns the name of this process's CLI. `serve` sets it, so it is unavailable while modules are loading. An
 * application that never calls `serve` has no CLI, and its operators use `quorate` with `--url`.
 */
export const cliName = (): string => currentCliName

export function setCliName(name: string): void {
  currentCliName = name
}

/** Chooses the wording that fits how this node was configured: on a command line, or in application code. */
export function phrase(wordings: Readonly<Record<OptionSource, string>>): string {
  return wordings[optionSource]
}

/** Declares that the nodes in this process get their options from a command line. */
export function phraseForCli(): void {
  optionSource = 'cli'
}
