// Declares `recover` and `reset`, the two commands that change the data directory of a stopped node.
// `recover` continues the group from this node's data, and `reset` gives that data up.
//
// With `--storage`, a command changes the directory itself (directory.ts). Without it, the command acts on the
// installed service: it stops the unit, runs itself with `--storage` as the unit's user, and starts the unit
// again (unit.ts).

import { type Command, nodeids, UsageError } from '../../command-line/index.ts'
import type { Shell } from '../shell.ts'
import { recoverDirectory, recoverService } from './recover.ts'
import { resetDirectory, resetService } from './reset.ts'

const recoverHelp = (cli: string): string => `
CONFIRMED CHANGES ARE LOST if only the other nodes have them. So first try to start the missing nodes, to restore
the network to them, or to mount their data directories. If they are lost for good, keep them off, and run this
command as root on ONE of the remaining hosts. Never run it on a host that was removed from the group.

The command restarts the service, and the group continues from this node's data. With the policy majority, this
node becomes the only voter. Every other node with the old data goes out of service as soon as it meets this one,
but keeps its data. After "${cli} reset" with --yes there, the node gets its vote back.

The command first asks the running node, and changes nothing if the group works here or elsewhere, if a node that
responds cannot be verified, or if a present node has more data. It names the hosts that it could not ask, because
their silence proves nothing. Without --yes, it only shows what it would do, and exits with 1.

Each service has its own group. The command names the others on this host that still do not work.`

const resetHelp = (cli: string): string => `
Run it as root. The command stops the service, moves its data into a folder old-TIME in its data directory, and
starts it again. The node then fetches the group's data, as soon as it reaches the group. Nothing is deleted:
"${cli} inspect" and "${cli} backup --storage" can read the old folder, until you remove it.

Without --yes, it only says what is at stake, and exits with 1. After a recovery, it compares the two sides. Reset
one voter at a time, and wait until it is ready, because the group needs a majority that has its data. Never reset
the only voter, which would start an empty group: restore a backup instead.`

export function addRecoveryCommands(cli: Command, shell: Shell): void {
  cli
    .command('recover')
    .description("continue the group from this node's data, if a majority is lost for good")
    .option('--yes', 'accept the loss of changes that only the other nodes have')
    .option(
      '--voters <nodes>',
      'with votequorum: the new voters, such as 1,2; default: the same as before',
      nodeids,
    )
    .option(
      '--unchecked',
      'do not ask the running node. If the group works elsewhere, it goes out of service',
    )
    .option('--storage <dir>', 'only change the data directory of a stopped node; needs --unchecked')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', recoverHelp(shell.name))
    .action(({ storage, ...options }) => {
      if (storage === undefined) return recoverService(options, shell)
      if (!options.unchecked) {
        throw new UsageError(
          'A stopped node cannot tell whether the group works elsewhere. Make sure that it does not, and add --unchecked.',
        )
      }

      return recoverDirectory(storage, options, shell)
    })

  cli
    .command('reset')
    .description("set this node's data aside, so that it fetches the group's")
    .option('--yes', 'confirm that the group can do without the data of this node')
    .option('--storage <dir>', 'only change the data directory of a stopped node')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', resetHelp(shell.name))
    .action(({ storage, ...options }) =>
      storage === undefined ? resetService(options, shell) : resetDirectory(storage, options, shell),
    )
}
