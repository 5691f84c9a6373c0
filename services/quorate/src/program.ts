// The CLI `quorate`. Its commands are in their own files and folders.

import { constants } from 'node:os'
import { type AnyCommand, createCli, runCli } from '@quorate/server/command-line'
import { accessCommands, addConventions, statusCommand } from '@quorate/server/commands'
import { shellOf } from './access.ts'
import { completionCommands } from './completion.ts'
import { eventsCommand } from './events.ts'
import { examples } from './examples.ts'
import { fencedCommand } from './fenced.ts'
import { forceCommand } from './force.ts'
import type { Io } from './io.ts'
import { kvCommands } from './kv/commands.ts'
import { lockCommands } from './lock/commands.ts'
import { membersCommands } from './members.ts'
import { nodeCommands } from './node.ts'
import { backupCommand, storageCommands } from './storage/commands.ts'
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

/** Returns the tree of commands. `serve`, `doctor`, `cluster` and `job` are complete only if `args` names them. */
export async function createQuorate(args: readonly string[], io: Io): Promise<AnyCommand> {
  const cli = createCli('quorate', 'Jobs, locks, elections and settings on a Corosync cluster.').addHelpText(
    'after',
    notes,
  )
  // Load these commands only if they are needed. Loading them takes longer than running most other commands.
  if (args.includes('serve')) cli.addCommand((await import('./serve.ts')).serve)
  else cli.command('serve').description('run a node of the service')
  statusCommand(cli, shellOf(io))
  eventsCommand(cli, io)
  if (args.includes('doctor')) (await import('./doctor/command.ts')).doctorCommand(cli, io)
  else
    cli
      .command('doctor')
      .description('check Corosync, the service, the clock, /dev/shm and the disk of this host')
  if (args.includes('cluster')) (await import('./cluster/commands.ts')).clusterCommands(cli, io)
  else cli.command('cluster').description('create a cluster, and add and remove its hosts')
  membersCommands(cli, io)
  nodeCommands(cli, io)
  lockCommands(cli, io)
  kvCommands(cli, io)
  if (args.includes('job')) (await import('./job/commands.ts')).jobCommands(cli, io)
  else cli.command('job').description('schedule commands, and see how they ran')
  accessCommands(cli, shellOf(io))
  completionCommands(cli, io)
  fencedCommand(cli, io)
  forceCommand(cli, io)
  backupCommand(cli, io)
  cli.commandsGroup('Commands for the storage of a stopped node:')
  storageCommands(cli, io)
  cli.commandsGroup('Commands:')
  addConventions(cli, version)
  addExamples(cli)
  return cli
}

/** Runs the CLI. Returns its exit code. */
export async function run(args: readonly string[], io: Io): Promise<number> {
  const cli = await createQuorate(args, io)
  try {
    // `serve` ignores `io.signal`. If a signal arrived while `serve` was being loaded, the node must not start.
    io.signal.throwIfAborted()
    return await runCli(cli, args, {
      // Ignore errors: main.ts reports output that cannot be written.
      out: (text) => void io.out(text.trimEnd()).catch(() => undefined),
      err: (text) => io.problem(text.trimEnd()),
    })
  } catch (error) {
    if (!io.signal.aborted || error !== io.signal.reason) throw error
    return 128 + constants.signals[io.signal.reason as NodeJS.Signals]
  }
}

/** Adds the examples to the help of a command and its subcommands. */
function addExamples(command: AnyCommand, name: string = command.name()): void {
  const lines = examples[name] ?? []
  if (lines.length > 0) command.addHelpText('after', `\nExamples:\n  ${lines.join('\n  ')}`)
  for (const each of command.commands) addExamples(each, `${name} ${each.name()}`)
}
