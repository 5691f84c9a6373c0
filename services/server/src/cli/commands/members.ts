// The `members` command, which lists the group's nodes and changes which of them vote. Voters count toward
// the majority, whereas standbys only replicate the data.

import type { NodeReport, Status, VotersResponse } from '@quorate/client'
import { pause } from '@quorate/client/base'
import { type AnyCommand, type Command, table, UsageError } from '../command-line/index.ts'
import { GroupClient, type VotersRequest } from './group-client.ts'
import { findNode } from './node.ts'
import { createProgressPrinter, type OutputOptions, type Shell, withClient } from './shell.ts'
import { addStatusAction, formatNodeState } from './status.ts'
import { formatVersion } from './upgrade.ts'

const membersHelp = `
Up to five nodes of corosync.conf become voters automatically. The others are standbys, which have all data
but no vote. These commands override that choice: a removed voter stays a standby until you add it. The
group keeps working during a change, loses nothing, and needs no restart. It is safe to repeat a command
after an interruption. To add and remove hosts, see "quorate cluster". A group with the policy votequorum
keeps its voters: see docs/operate/two-hosts.md.`

const pollIntervalMs = 500

/** A change as given on the command line, where each node is an id or a host name. */
interface VoterChange extends OutputOptions {
  readonly add: readonly string[]
  readonly remove: readonly string[]
  readonly dryRun?: boolean
}

export function addMembersCommands(cli: Command, shell: Shell): void {
  const parent = cli
    .command('members')
    .description('list the nodes of the group, and change its voters')
    .addHelpText('after', membersHelp)

  const listCommand = parent.command('ls', { isDefault: true }).description('list the nodes (the default)')
  addStatusAction(listCommand, shell, formatMembers)

  const runChange = (command: AnyCommand, change: VoterChange): Promise<void> =>
    withClient(GroupClient, command, shell, (client) => changeVoters(client, change, shell))

  addChangeCommand(parent, 'add', shell)
    .description('let standbys vote; waits until they have caught up')
    .argument('<node...>', 'node ids or host names')
    .action((nodes, options, command) => runChange(command, { add: nodes, remove: [], ...options }))

  addChangeCommand(parent, 'remove', shell)
    .description('take the vote from nodes, which may be down')
    .argument('<node...>', 'node ids or host names')
    .action((nodes, options, command) => runChange(command, { add: [], remove: nodes, ...options }))

  addChangeCommand(parent, 'replace', shell)
    .description("give a voter's place to a standby, in one change")
    .argument('<old-node>', 'node id or host name of the voter, which may be down')
    .argument('<new-node>', 'node id or host name of the standby')
    .action((oldNode, newNode, options, command) =>
      runChange(command, { add: [newNode], remove: [oldNode], ...options }),
    )
}

/** Adds a subcommand with the options that all voter changes share. */
function addChangeCommand(parent: Command, name: string, shell: Shell) {
  const command = parent
    .command(name)
    .option('--dry-run', 'only check the change, and show it')
    .option('--json', 'print one JSON object for each step')
    .addHelpText('after', membersHelp)

  shell.addConnectionOptions(command)
  return command
}

/** Repeats the request until the change is complete, and prints the progress along the way. */
async function changeVoters(client: GroupClient, change: VoterChange, shell: Shell): Promise<void> {
  const request = {
    add: await findNodes(client, change.add),
    remove: await findNodes(client, change.remove),
    dryRun: change.dryRun ?? false,
  }
  await checkReplacement(client, request)

  const printProgress = createProgressPrinter(shell, change)
  let response = await client.changeVoters(request)

  while (!response.isDone && !request.dryRun) {
    const { nodes } = await client.status()
    const pendingNodes = nodes.filter(({ node }) => response.waitingFor.includes(node))
    if (pendingNodes.length > 0) await printProgress(response, pendingNodes.map(describeWait).join('. '))

    await pause(pollIntervalMs, { signal: shell.signal })
    shell.signal.throwIfAborted()

    // Every request adds an audit line to the node's log, so poll only the status during a state transfer.
    const isTransferring = pendingNodes.some(({ state }) => state === 'catching-up')
    if (!isTransferring) response = await client.changeVoters(request)
  }

  await printProgress(response, describeResult(response))
}

async function findNodes(client: GroupClient, idsOrHosts: readonly string[]): Promise<number[]> {
  const nodeids: number[] = []
  for (const idOrHost of idsOrHosts) nodeids.push(await findNode(client, idOrHost))
  return nodeids
}

/** Rejects replacing a node that is not a voter. Otherwise, a mistyped id would simply add the new node. */
async function checkReplacement(client: GroupClient, request: VotersRequest): Promise<void> {
  const [newNode] = request.add
  const [oldNode] = request.remove
  if (newNode === undefined || oldNode === undefined) return

  const { to: voters } = await client.changeVoters({ add: [], remove: [], dryRun: true })

  // If the new node already votes, the operator may be repeating a replacement that has completed.
  if (!voters.includes(oldNode) && !voters.includes(newNode)) {
    throw new UsageError(
      `Node ${oldNode} is not a voter, so it cannot be replaced. The voters are ${voters.join(', ')}.`,
    )
  }
}

function describeWait({ node, problems }: NodeReport): string {
  const [problem] = problems
  if (problem?.isCritical) return `Waiting for node ${node}: ${problem.message}`
  return `Waiting for node ${node}`
}

function describeResult({ from, to, waitingFor, isDone }: VotersResponse): string {
  const oldVoters = from.join(', ')
  const newVoters = to.join(', ')
  if (oldVoters === newVoters) return `Nothing to change: the voters are ${newVoters}`
  if (isDone) return `The voters are now ${newVoters} (before: ${oldVoters}). ${describeTolerance(to)}`

  const condition = waitingFor.length === 0 ? '' : `, after node ${waitingFor.join(' and ')} has caught up`
  return `The voters would change from ${oldVoters} to ${newVoters}${condition}. ${describeTolerance(to)}`
}

/** Says how many of these voters can fail without costing the group its majority. */
export function describeTolerance(voters: readonly number[]): string {
  const toleratedFailures = Math.floor((voters.length - 1) / 2)
  if (toleratedFailures === 0) return 'The group stops if any voter fails'
  return `The group survives the loss of ${toleratedFailures} of them`
}

function formatMembers({ nodes, leader, voters, quorum }: Status): string {
  const header = ['NODE', 'HOST', 'ROLE', 'STATE', 'REACHES', 'VERSION', 'URL']
  const rows = nodes.map((report) => [
    `${report.node}`,
    report.name ?? '-',
    report.node === leader ? `${report.role}, leader` : report.role,
    formatNodeState(report, { quorum }),
    report.state === 'silent' ? '-' : report.reaches.join(' '),
    report.version ?? formatVersion(report),
    report.url ?? '-',
  ])
  const members = table([header, ...rows])

  if (voters.next === null) return members
  return `The voters are changing from ${voters.nodeids.join(', ')} to ${voters.next.join(', ')}\n\n${members}`
}
