// Declares the commands that work offline on a data directory or a backup: `inspect`, `log`, `replay`,
// `check` and `restore`. It also declares `backup`, which can read from a running group as well. actions.ts
// implements them.

import { isatty } from 'node:tty'
import {
  type AnyCommand,
  type Command,
  nodeids,
  notDash,
  Option,
  UsageError,
  wholeNumber,
} from '../../command-line/index.ts'
import type { Shell } from '../shell.ts'

const stdoutFd = 1

interface BackupOptions {
  readonly json?: true
  readonly storage?: string
  readonly to?: number
  readonly archive?: number
}

/** Loads the implementations on demand, because importing them would slow down every other command. */
export function loadStorageActions(): Promise<typeof import('./actions.ts')> {
  return import('./actions.ts')
}

const archiveHelp =
  'read an old state that the replica has archived, instead of the current one; 1 is the oldest'

const backupHelp = `
The backup contains every change that was confirmed before this command started. The group works on meanwhile.
Run the command as root on a host of the group, or give it the access token of an operator.`

const checkHelp = `
Run it with a new build before an upgrade, for example in CI. It needs no Corosync, and exits with 1 if a
node would not start, or the group would not switch to the new version. The backup of a running group has
only the state. To find changed reducers, too, use one of "backup --storage", which also has the log.`

export function addBackupCommand(cli: Command, shell: Shell): void {
  const subcommand = cli
    .command('backup')
    .description('write a backup of the running group')
    .argument('<file>', 'the new file; - is the standard output')
    .option('--json', 'print one JSON object')
    .optionsGroup('Without a running group:')
    .option('--storage <dir>', 'read the storage of a stopped node, or another backup')
    .option('--to <n>', 'last entry of its log', wholeNumber())
    .option('--archive <k>', archiveHelp, wholeNumber({ min: 1 }))
    .addHelpText('after', backupHelp)
    .action(async (file, options, command) => {
      checkBackupOptions(command, file, options)

      const actions = await loadStorageActions()
      if (options.storage === undefined) {
        await actions.backUpGroup(command, file, options, shell)
      } else {
        await actions.backUpStorage(options.storage, file, options, shell)
      }
    })

  shell.addConnectionOptions(subcommand)
}

function checkBackupOptions(
  command: AnyCommand,
  file: string,
  { storage, to, archive, json }: BackupOptions,
): void {
  if (storage === undefined && (to !== undefined || archive !== undefined)) {
    throw new UsageError('--to and --archive need --storage: a running group gives only its current state.')
  }
  if (storage !== undefined && command.getOptionValueSource('url') === 'cli') {
    throw new UsageError('Give either --url for a running group, or --storage for a stopped node.')
  }

  if (file === '-') {
    if (json) throw new UsageError('--json needs a file, because - prints the backup.')
    if (isatty(stdoutFd)) throw new UsageError('A backup is binary. Redirect it, or name a file.')
  }
}

export function addStorageCommands(cli: Command, shell: Shell): void {
  addReadCommand(cli, 'inspect')
    .description('show what the storage contains')
    .action(async (dir, options) => {
      const actions = await loadStorageActions()
      await actions.inspect(dir, options, shell)
    })

  addReadCommand(cli, 'log')
    .description('print the log, one line for each entry')
    .option('--from <n>', 'first entry', wholeNumber())
    .option('--to <n>', 'last entry', wholeNumber())
    .action(async (dir, options) => {
      const { from = 0, to = Number.POSITIVE_INFINITY } = options
      if (from > to) throw new UsageError(`--from ${from} is after --to ${to}.`)

      const actions = await loadStorageActions()
      await actions.printLog(dir, options, shell)
    })

  addReadCommand(cli, 'replay')
    .description('print the state after an entry of the log')
    .option(
      '--to <n>',
      'last entry; default: the last one that the replica knew to be committed',
      wholeNumber(),
    )
    .action(async (dir, options, command) => {
      const actions = await loadStorageActions()
      await actions.replay(command, dir, options, shell)
    })

  addReadCommand(cli, 'check')
    .description('test that this build can open, replay and migrate the data; changes nothing')
    .addHelpText('after', checkHelp)
    .action(async (dir, options, command) => {
      const actions = await loadStorageActions()
      await actions.check(command, dir, options, shell)
    })

  addRestoreCommand(cli, shell)
}

/** Adds a command with the argument and options that all read-only storage commands share. */
function addReadCommand(cli: Command, name: string) {
  return cli
    .command(name)
    .argument('<dir>', 'storage of a replica, or a backup')
    .option('--json', 'print one JSON object on each line')
    .option('--archive <k>', archiveHelp, wholeNumber({ min: 1 }))
}

function addRestoreCommand(cli: Command, shell: Shell): void {
  cli
    .command('restore')
    .description('make a data directory for a new group')
    .argument('<file>', 'the backup; - is the standard input')
    .argument('<dir>', 'the new storage', notDash)
    .option('--json', 'print one JSON object')
    .option(
      '--node <id>',
      'node that gets the storage; default: this host in corosync.conf, or the node that the backup came from',
      wholeNumber({ min: 1 }),
    )
    .option(
      '--voters <list>',
      'voters, such as 1,2,3; default: the node list of corosync.conf, or those of the backup',
      nodeids,
    )
    .addOption(
      new Option(
        '--policy <policy>',
        'what decides whether there is a quorum; default: that of the backup',
      ).choices(['majority', 'votequorum'] as const),
    )
    .option('--group <name>', 'name of the group; default: that of the backup')
    .action(async (file, dir, { node: nodeid, ...options }) => {
      const actions = await loadStorageActions()
      await actions.restoreBackup(file, dir, { nodeid, ...options }, shell)
    })
}
