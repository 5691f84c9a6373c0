// The verbs that all nouns of a CLI share, and the commands `help` and `version`.

import { type AnyCommand, UsageError } from './index.ts'

const deleting = ['rm', 'del', 'delete', 'remove']

/** Aliases by the name of a command. */
const aliases: ReadonlyMap<string, readonly string[]> = new Map([
  ['ls', ['list']],
  ['get', ['show']],
  ['show', ['get']],
  ['put', ['set']],
  ['set', ['put']],
  ['add', ['create']],
  ['create', ['add']],
  ...['delete', 'remove', 'revoke', 'unset'].map(
    (verb) => [verb, deleting.filter((other) => other !== verb)] as const,
  ),
])

/** Returns the subcommand with this name or alias. */
export const findCommand = (parent: AnyCommand, word: string): AnyCommand | undefined =>
  parent.commands.find((each) => each.name() === word || each.aliases().includes(word))

/**
 * Adds the aliases of all verbs, `help` and `version`. Call it after all other commands have been added.
 *
 * @param version `undefined` if the application has none. It then gets no command `version`
 */
export function addConventions(root: AnyCommand, version: string | undefined): void {
  if (version !== undefined) {
    root
      .version(version, '--version', 'print the version')
      .command('version')
      .description('print the version')
      .action(() => root.configureOutput().writeOut?.(`${version}\n`))
  }
  addToTree(root)
}

function addToTree(parent: AnyCommand): void {
  if (parent.commands.length === 0) return
  for (const command of parent.commands) {
    const names = aliases.get(command.name()) ?? []
    command.aliases(names)
    // Commander's help shows only the first alias.
    if (names.length > 1) command.addHelpText('after', `\nAliases: ${names.join(', ')}`)
    addToTree(command)
  }
  // Commander's own `help` looks only one level down.
  parent
    .command('help', { hidden: parent.parent !== null })
    .description('show the help of a command')
    .argument('[command...]', 'name of the command, such as: token create')
    .action((words) => {
      const found = words.reduce<AnyCommand | undefined>((at, word) => at && findCommand(at, word), parent)
      if (found === undefined) throw new UsageError(`There is no command '${words.join(' ')}'.`)
      found.outputHelp()
    })
}
