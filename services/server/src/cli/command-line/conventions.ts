// Conventions that all Quorate CLIs follow: common verbs have the same aliases everywhere (`ls` and `list`,
// for example), and there are `help` and `version` commands.

import { type AnyCommand, UsageError } from './index.ts'

const aliasesByVerb: ReadonlyMap<string, readonly string[]> = new Map([
  ['ls', ['list']],
  ['get', ['show']],
  ['show', ['get']],
  ['put', ['set']],
  ['set', ['put']],
  ['add', ['create']],
  ['create', ['add']],
  ['delete', ['rm', 'del', 'remove']],
  ['remove', ['rm', 'del', 'delete']],
  ['revoke', ['rm', 'del', 'delete', 'remove']],
  ['unset', ['rm', 'del', 'delete', 'remove']],
])

/** Finds a direct subcommand by its name or one of its aliases. */
export function findCommand(parent: AnyCommand, word: string): AnyCommand | undefined {
  return parent.commands.find((command) => command.name() === word || command.aliases().includes(word))
}

/**
 * Adds the aliases and the `help` and `version` commands. Call this after adding all other commands.
 *
 * @param version the application's version, or `undefined` to omit the `version` command
 */
export function addConventions(root: AnyCommand, version: string | undefined): void {
  if (version !== undefined) {
    root
      .version(version, '--version', 'print the version')
      .command('version')
      .description('print the version')
      .action(() => root.configureOutput().writeOut?.(`${version}\n`))
  }

  addAliasesAndHelp(root)
}

function addAliasesAndHelp(parent: AnyCommand): void {
  if (parent.commands.length === 0) return

  for (const command of parent.commands) {
    addAliases(command)
    addAliasesAndHelp(command)
  }
  addHelpCommand(parent)
}

function addAliases(command: AnyCommand): void {
  const aliases = aliasesByVerb.get(command.name()) ?? []
  command.aliases(aliases)

  // Commander's help shows only the first alias.
  if (aliases.length > 1) command.addHelpText('after', `\nAliases: ${aliases.join(', ')}`)
}

/** Adds a `help` command that finds nested commands. Commander's own looks only one level down. */
function addHelpCommand(parent: AnyCommand): void {
  parent
    .command('help', { hidden: parent.parent !== null })
    .description('show the help of a command')
    .argument('[command...]', 'name of the command, such as: token create')
    .action((words) => printHelp(parent, words))
}

function printHelp(parent: AnyCommand, words: readonly string[]): void {
  let command = parent
  for (const word of words) {
    const subcommand = findCommand(command, word)
    if (subcommand === undefined) throw new UsageError(`There is no command '${words.join(' ')}'.`)
    command = subcommand
  }

  command.outputHelp()
}
