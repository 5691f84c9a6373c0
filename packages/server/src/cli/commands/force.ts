// The `force` command, the last resort for a group that has permanently lost its majority.
//
// The command sends an order, which says how the group should continue, through the local node's operator
// socket. The node performs the safety checks, and may reject the order and suggest a different one.

import { pathToFileURL } from 'node:url'
import type { ForcedGroup } from '@quorate/client'
import { failureOf, Node, NoResponse } from '@quorate/client/internal'
import type { ForceOrder } from '@quorate/core'
import { exitCodes } from '../command-line/exit-codes.ts'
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
import { warnAboutBlockedServices } from './other-services.ts'
import { announceWait, type OutputOptions, type Shell } from './shell.ts'
import { prepareAdminCall } from './single-calls.ts'

const forceHelp = (cliName: string): string => `
CONFIRMED CHANGES CAN BE LOST if only the missing nodes have them, or if the node in --log-of lacks them.
First try to start the missing nodes, or to restore the network to them. If they are lost for good, make
sure that they cannot continue as a separate group. Then run this command on one of the other nodes.
Never run it on a host that was removed from the group: if it returns, its old data replaces the group's.
For the same reason, if the missing nodes do continue without the forced host, empty that host's data
directory before it returns.

The node first asks the missing nodes. It stops if one has a majority, or responds but cannot be verified.
It names those that it could not ask: their silence proves nothing.

If all voters run, but some started without their data, first check that their data directories are mounted.
If the data is lost for good, run "${cliName} force --yes" on a node that still has data.

If the group was forced separately on several nodes, each side keeps its data, and "${cliName} status" reports
this when they meet. Choose one: on a node of that side, name this node with --log-of, and add --yes.

With the policy majority, --voters names the nodes that remain. While the group works, use "${cliName} members"
instead: it changes the voters, and loses nothing.

With the policy votequorum, first see whether "${cliName} status" advises something safer. Give only --missing:
a missing node then votes again when it returns. A node that --voters omits loses its vote for good.

Each service has its own group. The command names the others on this host that still do not work.`

/** Allows for the node waiting 5 s for the missing nodes, and then 10 s for the group to continue. */
const responseTimeoutMs = 25_000

/** The input of the `force` operation. */
type Order = ForceOrder & { readonly split?: boolean | undefined; readonly yes?: boolean | undefined }

interface ForceOptions extends Order, OutputOptions {
  /** Path of the operator socket. */
  readonly operator: string
}

interface Rejection {
  readonly message: string

  /** The order that the node suggests instead. */
  readonly order?: Order
}

export function addForceCommand(cli: Command, shell: Shell): void {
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
    .addHelpText('after', forceHelp(shell.name))
    .action((options) => force(options, shell))
}

async function force(options: ForceOptions, shell: Shell): Promise<void> {
  const { missing, voters, logOf, split, yes, operator: socketPath, json } = options
  if (missing === undefined && voters === undefined && logOf === undefined && !yes) {
    throw new UsageError('Name the lost nodes with --missing. If all nodes run but data is lost, give --yes.')
  }

  using _notice = announceWait(shell, () => 'the remaining nodes to carry out the order')
  const result = await sendOrder(socketPath, { missing, voters, logOf, split, yes }, shell)

  for (const warning of result.warnings) shell.problem(plain(`Warning: ${warning}`))
  await shell.out(json ? JSON.stringify(result) : describeResult(result, shell))
  await warnAboutBlockedServices(`unix:${socketPath}`, shell)
}

/** Sends an order in a single attempt, without retries or failover. */
async function sendOrder(socketPath: string, order: Order, shell: Shell): Promise<ForcedGroup> {
  const { signal } = shell
  const node = new Node(`unix:${pathToFileURL(socketPath).pathname}`)
  const call = prepareAdminCall('commands', 'force', order)

  const response = await node.attempt({ ...call.request, responseTimeoutMs, signal })
  node.close()
  signal.throwIfAborted()

  if (response instanceof NoResponse) {
    throw new Error(
      `No node responds at ${socketPath}: ${response.message}. Run this as root on a host of the group. Nodes of --dev cannot be forced`,
    )
  }

  const rejection = failureOf(response)
  if (rejection !== null) {
    throw new CliError(exitCodes.failure, describeRejection(rejection, socketPath, shell))
  }

  return call.read(response)
}

function describeResult({ primary, members, voters }: ForcedGroup, { name }: Shell): string {
  const voterList = voters.nodeids.join(', ')
  if (!primary) {
    return `The voters are now ${voterList}, but the group cannot commit yet. See "${name} status"`
  }

  const memberList = members.map(({ nodeid }) => nodeid).join(', ')
  return `The group continues. Present nodes: ${memberList}; voters: ${voterList}`
}

function describeRejection({ message, order }: Rejection, socketPath: string, shell: Shell): string {
  if (order === undefined) return plain(message)
  return `${message}:\n  ${formatCommandLine(order, socketPath, shell)}`
}

/** Formats a suggested order as a command that the operator can paste into a terminal. */
function formatCommandLine(order: Order, socketPath: string, { name, group }: Shell): string {
  const { missing = [], voters = [], logOf, yes } = order
  const words = [name, 'force']

  if (missing.length > 0) words.push('--missing', missing.join(','))
  if (voters.length > 0) words.push('--voters', voters.join(','))
  if (typeof logOf === 'number') words.push('--log-of', `${logOf}`)
  if (socketPath !== defaultSocket(group)) words.push('--operator', socketPath)
  if (yes) words.push('--yes')

  return quote(words)
}
