// Shell completion for commands, options, and the names of locks, keys, jobs and settings.
// `quorate completion` prints a script for the shell, which calls the hidden command `quorate complete`
// whenever the user presses Tab.
//
// We maintain our own scripts because those of libraries such as @bomb.sh/tab have two flaws: they keep the
// shell from completing file names, and they evaluate candidates as shell code, even though other users
// choose these names.

import { homedir } from 'node:os'
import { type ClientOptions, JobClient, LockClient, StoreClient } from '@quorate/client'
import {
  type AnyCommand,
  Argument,
  CliError,
  type Command,
  createCli,
  type Io,
  type Option,
} from '@quorate/server/internal/command-line'
import { readNodeOptions } from '@quorate/server/internal/command-line/nodes'
import { findCommand, GroupClient, listSettings } from '@quorate/server/internal/commands'
import { addConnectionOptions, collect } from './connection.ts'
import { exitCodes } from './errors.ts'

/**
 * Each script passes the words up to the cursor to `quorate complete`, and falls back to file names if there
 * are no candidates.
 *
 * Bash splits `COMP_WORDS` at `@`, `=` and `:` as well as at spaces, so its script splits the line itself. In
 * a word such as `ann@h`, Bash replaces only the last part, `@h` (`$2`), which is why the script strips `ann`
 * from the start of each candidate.
 *
 * Zsh can load its script in two ways. With `source`, the script only has to register the function
 * `_quorate`. If the Debian package installed it, however, zsh runs the script itself as `_quorate` on the
 * first press of Tab, and expects candidates.
 */
const scripts = {
  bash: `_quorate() {
  local words
  # Without the full stop, 'read' would drop an empty last word.
  read -ra words <<<"\${COMP_LINE:0:COMP_POINT}."
  words[-1]=\${words[-1]%.}
  mapfile -t COMPREPLY < <(quorate complete -- "\${words[@]:1}" </dev/null 2>/dev/null)
  COMPREPLY=("\${COMPREPLY[@]#"\${words[-1]%"$2"}"}")
}
complete -o default -F _quorate quorate`,
  fish: `function _quorate
  set -l last (commandline -ct)
  quorate complete -- (commandline -opc)[2..] "$last" </dev/null 2>/dev/null; or __fish_complete_path "$last"
end
complete -c quorate -f -a '(_quorate)'`,
  zsh: `#compdef quorate
_quorate() {
  local -a found=(\${(f)"$(quorate complete -- "\${(@)words[2,CURRENT]}" </dev/null 2>/dev/null)"})
  (( $#found )) && compadd -a found || _files
}
if [[ $funcstack[1] == _quorate ]]; then _quorate; else compdef _quorate quorate; fi`,
}

/** Maximum number of keys to offer, since the store may hold a million. */
const keysMax = 5_000

/** The shell blocks after each press of Tab, so requests time out quickly and are not retried. */
const shortTimeouts = { responseTimeoutMs: 500, deadlineMs: 0 }

/** Excludes names such as `$(reboot)`, which a shell would execute. */
const shellSafeName = /^[\w./:@%+,-]+$/

/** The meaning of the words that precede the one being completed. */
interface CompletionContext {
  /** The innermost subcommand so far. */
  command: AnyCommand

  /** The option whose value comes next, if any. */
  pendingOption: Option | undefined

  hasArguments: boolean
  isHelp: boolean
}

export function addCompletionCommands(cli: Command, io: Io): void {
  cli
    .command('completion')
    .description('print a completion script for a shell')
    .addArgument(new Argument('<shell>').choices(['bash', 'fish', 'zsh'] as const))
    .action((shell) => io.out(scripts[shell]))

  cli
    .command('complete', { hidden: true })
    .argument('<words...>')
    .action(async (words) => {
      const prefix = words.at(-1) ?? ''
      const candidates = await listCandidates(cli, words.slice(0, -1), prefix)

      const matches = candidates.filter((candidate) => candidate.startsWith(prefix))
      if (matches.length === 0) throw new CliError(exitCodes.failure)

      for (const match of matches) await io.out(match)
    })
}

/** Returns candidates for the word at the cursor. The caller still has to filter them by `prefix`. */
async function listCandidates(
  cli: AnyCommand,
  precedingWords: readonly string[],
  prefix: string,
): Promise<readonly string[]> {
  // Everything after `--` belongs to the user's own command, as in `quorate lock run`.
  if (precedingWords.includes('--')) return []

  const { command, pendingOption, hasArguments, isHelp } = parseContext(cli, precedingWords)
  if (pendingOption !== undefined) return pendingOption.argChoices ?? []
  if (prefix.startsWith('-')) return listOptions(command)
  if (command.commands.length > 0 || isHelp) return listSubcommands(command, prefix)

  // We only complete the first argument, and leave file names to the shell.
  const [argument] = command.registeredArguments
  if (hasArguments || argument?.name() === 'file') return []
  if (argument?.argChoices !== undefined) return argument.argChoices

  const options = { ...parseClientOptions(precedingWords), ...shortTimeouts }
  const names = await fetchNames(command, options, prefix)
  return names.filter((name) => shellSafeName.test(name))
}

function parseContext(cli: AnyCommand, words: readonly string[]): CompletionContext {
  const context: CompletionContext = {
    command: cli,
    pendingOption: undefined,
    hasArguments: false,
    isHelp: false,
  }

  for (const word of words) {
    const subcommand = findCommand(context.command, word)

    if (context.pendingOption !== undefined) {
      // This word is the option's value.
      context.pendingOption = undefined
    } else if (word.startsWith('-')) {
      context.pendingOption = findOptionWithValue(context.command, word)
    } else if (subcommand === undefined) {
      context.hasArguments = true
    } else if (subcommand.name() === 'help') {
      context.isHelp = true
    } else {
      context.command = subcommand
    }
  }
  return context
}

function findOptionWithValue(command: AnyCommand, flag: string): Option | undefined {
  return command.options.find(({ short, long, required }) => required && (short === flag || long === flag))
}

function listOptions(command: AnyCommand): string[] {
  const options = command.createHelp().visibleOptions(command)
  return options.map(({ long }) => `${long}`)
}

function listSubcommands(command: AnyCommand, prefix: string): string[] {
  const subcommands = command.createHelp().visibleCommands(command)
  const names = subcommands.map((subcommand) => subcommand.name())
  if (names.some((name) => name.startsWith(prefix))) return names

  // Aliases are only a fallback, so that no command is offered twice.
  return subcommands.flatMap((subcommand) => subcommand.aliases())
}

/** Extracts connection options such as `--url` from the typed words, and ignores everything else. */
function parseClientOptions(words: readonly string[]): ClientOptions {
  const parser = createCli('complete', '').helpOption(false).allowUnknownOption().allowExcessArguments()
  addConnectionOptions(parser)

  return readNodeOptions(parser.parse(words.map(expandWord), { from: 'user' }))
}

/** Removes quotes, and expands `~/` and environment variables, which shells do not do during completion. */
function expandWord(word: string): string {
  return word
    .replace(/^~(?=\/)/, () => homedir())
    .replace(/["']/g, '')
    .replace(/\$\{?(\w+)\}?/g, (_, name: string) => process.env[name] ?? '')
}

/** Fetches the names of the locks, keys, jobs or settings that `command` can act on. */
async function fetchNames(command: AnyCommand, options: ClientOptions, prefix: string): Promise<string[]> {
  switch (command.parent?.name()) {
    case 'lock': {
      await using client = new LockClient(options)
      const locks = await collect(client.list(prefix))
      return locks.map(({ lock }) => lock)
    }

    case 'kv': {
      await using client = new StoreClient(options)
      const entries = await collect(client.list(prefix), keysMax)
      return entries.map(({ key }) => key)
    }

    case 'job': {
      await using client = new JobClient(options)
      const jobs = await collect(client.list(prefix))
      return jobs.map(({ name }) => name)
    }

    case 'config': {
      const client = new GroupClient(options)
      const allowStale = true
      const settings = await listSettings(client.nodes, prefix, allowStale).finally(() => client.close())
      return settings.map(({ name }) => name.replace(/\*$/, ''))
    }

    default:
      return []
  }
}
