// `quorate completion`: lets a shell complete commands, options, and the names of locks, keys, jobs and
// settings.
//
// The scripts are our own, because those of libraries such as @bomb.sh/tab have two faults. They keep the
// shell from completing file names. And they evaluate the names of locks, keys and jobs as shell code,
// although other users choose these names.

import { homedir } from 'node:os'
import { type ClientOptions, JobClient, LockClient, StoreClient } from '@quorate/client'
import type { Io } from '@quorate/server/internal/command-line'
import {
  type AnyCommand,
  Argument,
  CliError,
  type Command,
  createCli,
  type Option,
} from '@quorate/server/internal/command-line'
import { readNodeOptions } from '@quorate/server/internal/command-line/nodes'
import { findCommand, GroupClient, listSettings } from '@quorate/server/internal/commands'
import { addConnectionOptions, collect } from './connection.ts'

/**
 * Each script passes the words up to the cursor to `quorate complete`. Without candidates, the shell offers
 * files.
 *
 * Bash splits `COMP_WORDS` not only at spaces, but also at `@`, `=` and `:`. So its script splits the typed
 * line itself, at spaces. Of a word such as `ann@h`, Bash replaces only the last part, `@h` (`$2`). So the
 * script cuts `ann` off the start of each candidate.
 *
 * Zsh can load its script in two ways. With `source`, the script only has to register the function
 * `_quorate`. But if the Debian package has installed the script, zsh runs it as the function `_quorate` at
 * the first press of Tab, and expects candidates.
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

export function completionCommands(cli: Command, io: Io): void {
  cli
    .command('completion')
    .description('print a completion script for a shell')
    .addArgument(new Argument('<shell>').choices(['bash', 'fish', 'zsh'] as const))
    .action((shell) => io.out(scripts[shell]))
  cli
    .command('complete', { hidden: true })
    .argument('<words...>')
    .action(async (words) => {
      const found = await candidates(cli, words)
      const fitting = found.filter((each) => each.startsWith(words.at(-1) ?? ''))
      if (fitting.length === 0) throw new CliError(1)
      for (const each of fitting) await io.out(each)
    })
}

/** Returns candidates for the last word. Some may not start with the letters that were typed. */
async function candidates(cli: AnyCommand, words: readonly string[]): Promise<readonly string[]> {
  const before = words.slice(0, -1)
  const last = words.at(-1) ?? ''
  let command = cli
  let given = 0
  let isHelp = false
  /** The option whose value comes next. */
  let option: Option | undefined
  for (const word of before) {
    // The words after `--` belong to the command to run.
    if (word === '--') return []
    const next = findCommand(command, word)
    if (option !== undefined) option = undefined
    else if (word.startsWith('-')) {
      option = command.options.find((each) => [each.short, each.long].includes(word) && each.required)
    } else if (next === undefined) given += 1
    else if (next.name() === 'help') isHelp = true
    else command = next
  }
  if (option !== undefined) return option.argChoices ?? []
  const help = command.createHelp()
  if (last.startsWith('-')) return help.visibleOptions(command).map(({ long }) => `${long}`)
  if (command.commands.length > 0 || isHelp) {
    const visible = help.visibleCommands(command)
    const names = visible.map((each) => each.name())
    // Offer aliases only if no name fits, so that each command appears once.
    return names.some((name) => name.startsWith(last)) ? names : visible.flatMap((each) => each.aliases())
  }
  const [argument] = command.registeredArguments
  if (given > 0) return []
  // The shell completes the names of files.
  if (argument?.name() === 'file') return []
  return argument?.argChoices ?? (await namesFor(command, typedOptions(before), last))
}

/** Returns the client options among the typed words. */
function typedOptions(words: readonly string[]): ClientOptions {
  const command = createCli('complete', '').helpOption(false).allowUnknownOption().allowExcessArguments()
  addConnectionOptions(command)
  return readNodeOptions(command.parse(words.map(expand), { from: 'user' }))
}

/** Removes quotes, and expands `~/` and environment variables. Shells do not do this for completions. */
const expand = (word: string): string =>
  word
    .replace(/^~(?=\/)/, () => homedir())
    .replace(/["']/g, '')
    .replace(/\$\{?(\w+)\}?/g, (_, name: string) => process.env[name] ?? '')

/** The store may have a million keys. */
const keysMax = 5_000

/**
 * Returns the locks, keys, jobs or settings that start with `prefix`, or nothing for commands that need no
 * such names.
 */
async function namesFor({ parent }: AnyCommand, options: ClientOptions, prefix: string): Promise<string[]> {
  const names: string[] = []
  // The shell waits for this response after each press of Tab.
  const hasty = { ...options, responseTimeoutMs: 500, deadlineMs: 0 }
  if (parent?.name() === 'lock') {
    await using client = new LockClient(hasty)
    for await (const { lock } of client.list(prefix)) names.push(lock)
  }
  if (parent?.name() === 'kv') {
    await using client = new StoreClient(hasty)
    for (const { key } of await collect(client.list(prefix), keysMax)) names.push(key)
  }
  if (parent?.name() === 'job') {
    await using client = new JobClient(hasty)
    for await (const { name } of client.list(prefix)) names.push(name)
  }
  if (parent?.name() === 'config') {
    const client = new GroupClient(hasty)
    const settings = await listSettings(client.nodes, prefix, true).finally(() => client.close())
    names.push(...settings.map(({ name }) => name.replace(/\*$/, '')))
  }
  // Leave out names such as `$(reboot)`, which a shell would execute.
  return names.filter((name) => /^[\w./:@%+,-]+$/.test(name))
}
