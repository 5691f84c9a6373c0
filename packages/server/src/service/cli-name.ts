// The name of this process's CLI. Advice must name it, because the CLI of another service acts on another group.

let name = 'quorate'

/**
 * Returns the name that `serve` has set. Do not call it while a module loads, which is earlier. An application without
 * `serve` has no CLI, and its operators use `quorate` with `--url`.
 */
export const cliName = (): string => name

export function setCliName(given: string): void {
  name = given
}
