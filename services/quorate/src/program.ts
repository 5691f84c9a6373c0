// The CLI `quorate`. Its commands are in their own files and folders.

import type { Io } from '@quorate/server/internal/command-line'
import { type AnyCommand, createCli, runWithIo } from '@quorate/server/internal/command-line'
import { addConventions, createShell, findCommand, operatorCommands } from '@quorate/server/internal/commands'
import { completionCommands } from './completion.ts'
import { quorate } from './connection.ts'
import { examples } from './examples.ts'
import { kvCommands } from './kv/commands.ts'
import { lockCommands } from './lock/commands.ts'
import { version } from './version.ts'

const notes = `
A duration is written like 250ms, 90s, 10m, 1h 30m or 7d. A bare number is seconds.
A size is written like 512KiB, 2GiB or 1.5GB.

Exit codes:
  0        success
  1        failure
  2        wrong arguments
  3        the key, job or identity does not exist, or nobody holds the lock
  4        the key does not meet --if-revision or --if-absent, or the job exists already
  128 + N  signal N killed the process. 141: the reader of the output closed the pipe`

const drainNotes = `
A run of a job that needs this node waits for it, for as long as the missedFor of its job. Applications
with handlers move to other nodes. "quorate job stop" stops a run that takes too long.`

/**
 * Returns the tree of commands. `serve`, `doctor`, `cluster` and `job` are complete only if `args` names
 * them.
 */
export async function createQuorate(args: readonly string[], io: Io): Promise<AnyCommand> {
  const cli = createCli('quorate', 'Jobs, locks, elections and settings on a Corosync cluster.').addHelpText(
    'after',
    notes,
  )
  // Load these commands only if they are needed. Loading them takes longer than running most other commands.
  if (args.includes('serve')) cli.addCommand((await import('./serve.ts')).serve)
  else cli.command('serve').description('run a node of the service')
  if (args.includes('doctor')) {
    ;(await import('./doctor/command.ts')).doctorCommand(cli, io)
  } else {
    cli
      .command('doctor')
      .description('check Corosync, the service, the clock, /dev/shm and the disk of this host')
  }
  if (args.includes('cluster')) (await import('./cluster/commands.ts')).clusterCommands(cli, io)
  else cli.command('cluster').description('create a cluster, and add and remove its hosts')
  lockCommands(cli, io)
  kvCommands(cli, io)
  if (args.includes('job')) (await import('./job/commands.ts')).jobCommands(cli, io)
  else cli.command('job').description('schedule commands, and see how they ran')
  operatorCommands(cli, createShell(quorate, io))
  findCommand(cli, 'node')?.commands[0]?.addHelpText('after', drainNotes)
  for (const name of ['replay', 'check']) {
    findCommand(cli, name)
      ?.option(
        '--machine <file>',
        'module that exports the machine: .js, .mjs, .ts or .mts; default: the machine of quorate serve',
      )
      .option('--export <name>', 'name of the exported machine, if the module has several')
  }
  completionCommands(cli, io)
  addConventions(cli, version)
  addExamples(cli)
  return cli
}

/** Runs the CLI. Returns its exit code. */
export async function run(args: readonly string[], io: Io): Promise<number> {
  return runWithIo(await createQuorate(args, io), args, io)
}

/** Adds the examples to the help of a command and its subcommands. */
function addExamples(command: AnyCommand, name: string = command.name()): void {
  const lines = examples[name] ?? []
  if (lines.length > 0) command.addHelpText('after', `\nExamples:\n  ${lines.join('\n  ')}`)
  for (const each of command.commands) addExamples(each, `${name} ${each.name()}`)
}
