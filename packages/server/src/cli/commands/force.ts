// The command `force`: lets a group continue without nodes that are lost for good. It uses the operator
// socket of a node.

import { pathToFileURL } from 'node:url'
import type { ForcedGroup } from '@quorate/client'
import { failureOf, Node, NoResponse } from '@quorate/client/internal'
import type { ForceOrder } from '@quorate/core'
import {
  CliError,
  type Command,
  nodeids,
  Option,
  plain,
  readEnvironment,
  UsageError,
  wholeNumber,
} from '../command-line/index.ts'
import { defaultSocket } from '../command-line/nodes.ts'
import { quote } from '../command-line/shell-words.ts'
import { noteBlockedServices } from './other-services.ts'
import { announceWait, type Shell } from './shell.ts'
import { prepareAdminCall } from './single-calls.ts'

const notes = (cli: string): string => `
CONFIRMED CHANGES CAN BE LOST if only the missing nodes have them, or if the node in --log-of lacks them.
First try to start the missing nodes, or to restore the network to them. If they are lost for good, make
sure that they cannot continue as a separate group. Then run this command on one of the other nodes.
Never run it on a host that was removed from the group: if it returns, its old data replaces the group's.
For the same reason, if the missing nodes do continue without the forced host, empty that host's data
directory before it returns.

The node first asks the missing nodes. It stops if one has a majority, or responds but cannot be verified.
It names those that it could not ask: their silence proves nothing.

If all voters run, but some started without their data, first check that their data directories are mounted.
If the data is lost for good, run "${cli} force --yes" on a node that still has data.

If the group was forced separately on several nodes, each side keeps its data, and "${cli} status" reports
this when they meet. Choose one: on a node of that side, name this node with --log-of, and add --yes.

With the policy majority, --voters names the nodes that remain. While the group works, use "${cli} members"
instead: it changes the voters, and loses nothing.

With the policy votequorum, first see whether "${cli} status" advises something safer. Give only --missing:
a missing node then votes again when it returns. A node that --voters omits loses its vote for good.

Each service has its own group. The command names the others on this host that still do not work.`

export function forceCommand(cli: Command, shell: Shell): void {
  cli
    .command('force')
    .description('continue without a majority that is lost for good')
    .option('--missing <nodes>', 'all nodes that are lost, such as 2,3', nodeids)
    .option(
      '--voters <nodes>',
      'nodes that vote from now on, such as 1; default: the same as before',
      nodeids,
    )
    .option('--log-of <node>', 'node whose log to use, if the logs differ', wholeNumber({ min: 1 }))
    .option('--split', 'do not ask the missing nodes. If they have a majority, there are then two groups')
    .option(
      '--yes',
      'accept lost data, or confirm an order to a group that works, or one that chooses a side or drops a voter with votequorum',
    )
    .option('--json', 'print the response of the node as JSON')
    .addOption(
      readEnvironment(
        new Option('--operator <path>', 'socket file that the node has opened with --operator'),
      ).default(defaultSocket(shell.group)),
    )
    .addHelpText('after', notes(shell.name))
    .action(async ({ missing, voters, logOf, split, yes, operator, json: asJson }) => {
      if (missing === undefined && voters === undefined && logOf === undefined && !yes) {
        throw new UsageError(
          'Name the lost nodes with --missing. If all nodes run but data is lost, give --yes.',
        )
      }

      using _ = announceWait(shell, () => 'the remaining nodes to carry out the order')
      const response = await send(operator, { missing, voters, logOf, split, yes }, shell)
      for (const warning of response.warnings) shell.problem(plain(`Warning: ${warning}`))
      await shell.out(asJson ? JSON.stringify(response) : describe(response, shell))
      await noteBlockedServices(`unix:${operator}`, shell)
    })
}

function describe({ primary, members, voters }: ForcedGroup, { name }: Shell): string {
  const voting = voters.nodeids.join(', ')
  return primary
    ? `The group continues. Present nodes: ${members.map(({ nodeid }) => nodeid).join(', ')}; voters: ${voting}`
    : `The voters are now ${voting}, but the group cannot commit yet. See "${name} status"`
}

/** The input of the operation `force`. */
type Order = ForceOrder & { readonly split?: boolean | undefined; readonly yes?: boolean | undefined }

/**
 * Time to wait for the response. The node may first wait 5 s for the missing nodes, and 10 s for the group to
 * continue.
 */
const responseTimeoutMs = 25_000

async function send(path: string, order: Order, shell: Shell): Promise<ForcedGroup> {
  const { signal } = shell
  const node = new Node(`unix:${pathToFileURL(path).pathname}`)
  const { request, read } = prepareAdminCall('commands', 'force', order)
  const response = await node.attempt({ ...request, responseTimeoutMs, signal })
  node.close()
  signal.throwIfAborted()
  if (response instanceof NoResponse) {
    throw new Error(
      `No node responds at ${path}: ${response.message}. Run this as root on a host of the group. Nodes of --dev cannot be forced`,
    )
  }
  const failure = failureOf(response)
  if (failure !== null) throw new CliError(1, explain(failure, path, shell))
  return read(response)
}

interface Failure {
  readonly message: string
  /** The order that the node suggests instead. */
  readonly order?: Order
}

/** Returns the message of a failure, with the command that the node at `path` suggests instead. */
const explain = ({ message, order }: Failure, path: string, { name, group }: Shell): string =>
  order === undefined
    ? plain(message)
    : `${message}:\n  ${quote([name, 'force', ...optionsOf(order, path === defaultSocket(group) ? '' : path)])}`

function optionsOf({ missing = [], voters = [], logOf, yes }: Order, operator: string): string[] {
  const options = {
    missing: missing.join(),
    voters: voters.join(),
    'log-of': `${logOf ?? ''}`,
    operator,
  }
  const words = Object.entries(options).flatMap(([name, value]) => (value === '' ? [] : [`--${name}`, value]))
  return yes ? [...words, '--yes'] : words
}
