// The commands for the storage of a stopped replica: inspect, log, replay, backup and restore.

import { type Command, nodeids, Option, UsageError, wholeNumber } from '@quorate/command-line'
import type { Io } from '../io.ts'

const loadTools = () => import('./actions.ts')

export function storageCommands(program: Command, io: Io): void {
  const reading = (name: string, description: string) =>
    program
      .command(name)
      .description(description)
      .argument('<dir>', 'storage of a replica, or a backup')
      .option('--json', 'print one JSON object on each line')
      .option(
        '--archive <k>',
        'read an old state that the replica has archived, instead of the present one; 1 is the oldest',
        wholeNumber({ min: 1 }),
      )
  const lastEntry = ['--to <n>', 'last entry', wholeNumber()] as const

  reading('inspect', 'show what the storage contains').action(async (dir, options) =>
    (await loadTools()).inspect(dir, options, io),
  )

  reading('log', 'print the log, one line for each entry')
    .option('--from <n>', 'first entry', wholeNumber())
    .option(...lastEntry)
    .action(async (dir, options) => {
      const { from = 0, to = Number.POSITIVE_INFINITY } = options
      if (from > to) throw new UsageError(`--from ${from} is after --to ${to}.`)
      await (await loadTools()).printLog(dir, options, io)
    })

  reading('replay', 'print the state after an entry of the log')
    .option(
      '--machine <file>',
      'module that exports the machine: .js, .mjs, .ts or .mts; default: the machine of quorate serve',
    )
    .option('--export <name>', 'name of the exported machine, if the module has several')
    .option(
      '--to <n>',
      'last entry; default: the last one that the replica knew to be committed',
      wholeNumber(),
    )
    .action(async (dir, options) => (await loadTools()).replay(dir, options, io))

  reading('backup', 'write the state and the log to a new file')
    .argument('<file>', 'the new file')
    .option(...lastEntry)
    .action(async (dir, file, options) => (await loadTools()).backup(dir, file, options, io))

  program
    .command('restore')
    .description('make a storage for a new group')
    .argument('<file>', 'the backup')
    .argument('<dir>', 'the new storage', notEmpty)
    .option('--json', 'print one JSON object')
    .option(
      '--node <id>',
      'node that gets the storage; default: the node of the backup',
      wholeNumber({ min: 1 }),
    )
    .option('--voters <list>', 'voters, such as 1,2,3; default: those of the backup', nodeids)
    .addOption(
      new Option(
        '--policy <policy>',
        'what decides whether there is a quorum; default: that of the backup',
      ).choices(['majority', 'votequorum'] as const),
    )
    .option('--group <name>', 'name of the group; default: that of the backup')
    .action(async (file, dir, { node: nodeid, ...options }) =>
      (await loadTools()).restoreBackup(file, dir, { nodeid, ...options }, io),
    )
}

function notEmpty(text: string): string {
  if (text === '') throw new UsageError('An argument is empty. Is a shell variable unset?')
  return text
}
