// Assembles the `quorate` CLI from its subcommands, which are defined in their own files and folders.

import {
  type AnyCommand,
  type Command,
  createCli,
  type Io,
  runWithIo,
} from '@quorate/server/internal/command-line'
import { addConventions, createShell, findCommand, operatorCommands } from '@quorate/server/internal/commands'
import { addCompletionCommands } from './completion.ts'
import { quorate } from './connection.ts'
import { examples } from './examples.ts'
import { addKvCommands } from './kv/commands.ts'
import { addLockCommands } from './lock/commands.ts'
import { version } from './version.ts'

const notes = `
A duration is written like 250ms, 90s, 10m, 1h 30m or 7d. A bare number is seconds.
A size is written like 512KiB, 2GiB or 1.5GB.

Exit codes:
  0        success
  1        failure
  2        wrong arguments
  3        the key, job or identity does not exist, or nobody holds the lock
  4        --if-revision, --if-absent or --if-token is not met, or the job exists already
  128 + N  signal N killed the process. 141: the reader of the output closed the pipe`

const drainNotes = `
A run of a job that needs this node waits for it, for as long as the missedFor of its job. Applications
with handlers move to other nodes. "quorate job stop" stops a run that takes too long.`

/** Runs the CLI, and returns its exit code. */
export async function run(args: readonly string[], io: Io): Promise<number> {
  const cli = await createQuorate(args, io)
  return runWithIo(cli, args, io)
}

/**
 * Builds the command tree, in the order in which the help lists it.
 *
 * Loading `serve`, `doctor`, `cluster` or `job` takes longer than running most other commands, so each of
 * them is only loaded if `args` mentions it. Otherwise, a placeholder represents it in the help.
 */
export async function createQuorate(args: readonly string[], io: Io): Promise<AnyCommand> {
  const cli = createCli('quorate', 'Jobs, locks, elections and settings on a Corosync cluster.')
  cli.addHelpText('after', notes)

  if (args.includes('serve')) {
    const { serve } = await import('./serve.ts')
    cli.addCommand(serve)
  } else {
    addPlaceholder(cli, 'serve', 'run a node of the service')
  }

  if (args.includes('doctor')) {
    const { addDoctorCommand } = await import('./doctor/command.ts')
    addDoctorCommand(cli, io)
  } else {
    addPlaceholder(
      cli,
      'doctor',
      'check Corosync, the service, the clock, /dev/shm and the disk of this host',
    )
  }

  if (args.includes('cluster')) {
    const { addClusterCommands } = await import('./cluster/commands.ts')
    addClusterCommands(cli, io)
  } else {
    addPlaceholder(cli, 'cluster', 'create a cluster, and add and remove its hosts')
  }

  addLockCommands(cli, io)
  addKvCommands(cli, io)

  if (args.includes('job')) {
    const { addJobCommands } = await import('./job/commands.ts')
    addJobCommands(cli, io)
  } else {
    addPlaceholder(cli, 'job', 'schedule commands, and see how they ran')
  }

  addOperatorCommands(cli, io)
  addCompletionCommands(cli, io)
  addConventions(cli, version)
  addExamples(cli)
  return cli
}

function addPlaceholder(cli: Command, name: string, description: string): void {
  cli.command(name).description(description)
}

/** Adds the commands that every service's CLI has, and extends a few of them for `quorate`. */
function addOperatorCommands(cli: Command, io: Io): void {
  operatorCommands(cli, createShell(quorate, io))

  const drainCommand = findCommand(cli, 'node')?.commands[0]
  drainCommand?.addHelpText('after', drainNotes)

  for (const name of ['replay', 'check']) {
    findCommand(cli, name)
      ?.option(
        '--machine <file>',
        'module that exports the machine: .js, .mjs, .ts or .mts; default: the machine of quorate serve',
      )
      .option('--export <name>', 'name of the exported machine, if the module has several')
  }
}

/** Adds the examples to the help of a command and all its subcommands. */
function addExamples(command: AnyCommand, fullName: string = command.name()): void {
  const lines = examples[fullName] ?? []
  if (lines.length > 0) command.addHelpText('after', `\nExamples:\n  ${lines.join('\n  ')}`)

  for (const subcommand of command.commands) {
    addExamples(subcommand, `${fullName} ${subcommand.name()}`)
  }
}
