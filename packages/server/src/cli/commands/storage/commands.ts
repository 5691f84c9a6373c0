// The commands for the storage of a stopped replica: inspect, log, replay, check and restore. Also `backup`,
// which reads such a data directory or asks a running group.

import { isatty } from 'node:tty'
import { type Command, nodeids, Option, UsageError, wholeNumber } from '../../command-line/index.ts'
import type { Shell } from '../shell.ts'

export const loadStorageActions = (): Promise<typeof import('./actions.ts')> => import('./actions.ts')

const archiveOption = [
  '--archive <k>',
  'read an old state that the replica has archived, instead of the current one; 1 is the oldest',
  wholeNumber({ min: 1 }),
] as const

const backupNotes = `
The backup contains every change that was confirmed before this command started. The group works on meanwhile.
Run the command as root on a host of the group, or give it the access token of an operator.`

const checkNotes = `
Run it with a new build before an upgrade, for example in CI. It needs no Corosync, and exits with 1 if a
node would not start, or the group would not switch to the new version. The backup of a running group has
only the state. To find changed reducers, too, use one of "backup --storage", which also has the log.`

export function backupCommand(cli: Command, shell: Shell): void {
  const command = cli
    .command('backup')
    .description('write a backup of the running group')
    .argument('<file>', 'the new file; - is the standard output')
    .option('--json', 'print one JSON object')
    .optionsGroup('Without a running group:')
    .option('--storage <dir>', 'read the storage of a stopped node, or another backup')
    .option('--to <n>', 'last entry of its log', wholeNumber())
    .option(...archiveOption)
    .addHelpText('after', backupNotes)
    .action(async (file, { storage, ...options }, self) => {
      if (storage === undefined && (options.to ?? options.archive) !== undefined) {
        throw new UsageError(
          '--to and --archive need --storage: a running group gives only its current state.',
        )
      }
      if (storage !== undefined && self.getOptionValueSource('url') === 'cli') {
        throw new UsageError('Give either --url for a running group, or --storage for a stopped node.')
      }
      if (file === '-' && options.json) {
        throw new UsageError('--json needs a file, because - prints the backup.')
      }
      if (file === '-' && isatty(1)) throw new UsageError('A backup is binary. Redirect it, or name a file.')
      const { backUpGroup, backUpStorage } = await loadStorageActions()
      await (storage === undefined
        ? backUpGroup(self, file, options, shell)
        : backUpStorage(storage, file, options, shell))
    })
  shell.addConnectionOptions(command)
}

export function storageCommands(cli: Command, shell: Shell): void {
  const reading = (name: string, description: string) =>
    cli
      .command(name)
      .description(description)
      .argument('<dir>', 'storage of a replica, or a backup')
      .option('--json', 'print one JSON object on each line')
      .option(...archiveOption)

  reading('inspect', 'show what the storage contains').action(async (dir, options) =>
    (await loadStorageActions()).inspect(dir, options, shell),
  )

  reading('log', 'print the log, one line for each entry')
    .option('--from <n>', 'first entry', wholeNumber())
    .option('--to <n>', 'last entry', wholeNumber())
    .action(async (dir, options) => {
      const { from = 0, to = Number.POSITIVE_INFINITY } = options
      if (from > to) throw new UsageError(`--from ${from} is after --to ${to}.`)
      await (await loadStorageActions()).printLog(dir, options, shell)
    })

  reading('replay', 'print the state after an entry of the log')
    .option(
      '--to <n>',
      'last entry; default: the last one that the replica knew to be committed',
      wholeNumber(),
    )
    .action(async (dir, options, self) => (await loadStorageActions()).replay(self, dir, options, shell))

  reading('check', 'test that this build can open, replay and migrate the data; changes nothing')
    .addHelpText('after', checkNotes)
    .action(async (dir, options, self) => (await loadStorageActions()).check(self, dir, options, shell))

  cli
    .command('restore')
    .description('make a data directory for a new group')
    .argument('<file>', 'the backup; - is the standard input')
    .argument('<dir>', 'the new storage')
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
    .action(async (file, dir, { node: nodeid, ...options }) =>
      (await loadStorageActions()).restoreBackup(file, dir, { nodeid, ...options }, shell),
    )
}
