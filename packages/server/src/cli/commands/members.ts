// The command `members`: lists the nodes of the group, and changes which of them vote.

import type { NodeReport, Status, VotersResponse } from '@quorate/client'
import { pause } from '@quorate/client/base'
import { type Command, plain, table, UsageError } from '../command-line/index.ts'
import { GroupClient, type VotersRequest } from './group-client.ts'
import { findNode } from './node.ts'
import { type Shell, withClient } from './shell.ts'
import { showStatus, stateText } from './status.ts'
import { formatVersion } from './upgrade.ts'

const notes = `
Up to five nodes of corosync.conf become voters automatically. The others are standbys, which have all data
but no vote. These commands override that choice: a removed voter stays a standby until you add it. The
group keeps working during a change, loses nothing, and needs no restart. It is safe to repeat a command
after an interruption. To add and remove hosts, see "quorate cluster". A group with the policy votequorum
keeps its voters: see docs/operations/pacemaker.md.`

/** Pause between two looks at nodes that catch up, in milliseconds. */
const lookMs = 500

export function membersCommands(cli: Command, shell: Shell): void {
  const group = cli
    .command('members')
    .description('list the nodes of the group, and change its voters')
    .addHelpText('after', notes)

  showStatus(
    group.command('ls', { isDefault: true }).description('list the nodes (the default)'),
    shell,
    listText,
  )

  const changeCommand = (name: string, description: string) =>
    group
      .command(name)
      .description(description)
      .option('--dry-run', 'only check the change, and show it')
      .option('--json', 'print one JSON object for each step')
      .addHelpText('after', notes)

  changeCommand('add', 'let standbys vote; waits until they have caught up')
    .argument('<node...>', 'node ids or host names')
    .action((add, options, self) =>
      withClient(GroupClient, self, shell, (client) =>
        change(client, { add, remove: [], ...options }, shell),
      ),
    )

  changeCommand('remove', 'take the vote from nodes, which may be down')
    .argument('<node...>', 'node ids or host names')
    .action((remove, options, self) =>
      withClient(GroupClient, self, shell, (client) =>
        change(client, { add: [], remove, ...options }, shell),
      ),
    )

  changeCommand('replace', "give a voter's place to a standby, in one change")
    .argument('<old-node>', 'node id or host name of the voter, which may be down')
    .argument('<new-node>', 'node id or host name of the standby')
    .action((old, added, options, self) =>
      withClient(GroupClient, self, shell, (client) =>
        change(client, { add: [added], remove: [old], ...options }, shell),
      ),
    )

  for (const each of group.commands.slice(1)) shell.addConnectionOptions(each)
}

interface Order {
  /** Node ids or host names. */
  readonly add: readonly string[]
  readonly remove: readonly string[]
  readonly dryRun?: boolean
  readonly json?: boolean
}

/** Changes the voters, and prints the progress. */
async function change(client: GroupClient, order: Order, shell: Shell): Promise<void> {
  const { dryRun = false, json = false } = order
  const request = {
    add: await findAll(client, order.add),
    remove: await findAll(client, order.remove),
    dryRun,
  }
  let printed = ''
  const print = async (response: VotersResponse, text: string): Promise<void> => {
    const line = json ? JSON.stringify(response) : plain(text)
    if (line !== printed) await shell.out(line)
    printed = line
  }
  await checkReplaced(client, request)
  let response = await client.changeVoters(request)
  while (!response.isDone && !dryRun) {
    const { nodes } = await client.status()
    const waiting = nodes.filter(({ node }) => response.waitingFor.includes(node))
    if (waiting.length > 0) await print(response, waiting.map(progressText).join('. '))
    await pause(lookMs, { signal: shell.signal })
    shell.signal.throwIfAborted()
    // The node's log has an audit of each request, so a long transfer is followed in the status.
    const isBusy = waiting.some(({ state }) => state === 'catching-up')
    if (!isBusy) response = await client.changeVoters(request)
  }
  await print(response, resultText(response))
}

async function findAll(client: GroupClient, given: readonly string[]): Promise<number[]> {
  const nodeids: number[] = []
  for (const each of given) nodeids.push(await findNode(client, each))
  return nodeids
}

/** Rejects the replacement of a node that does not vote: a wrong number would only add the new node. */
async function checkReplaced(
  client: GroupClient,
  { add: [added], remove: [old] }: VotersRequest,
): Promise<void> {
  if (added === undefined || old === undefined) return
  const { to: voters } = await client.changeVoters({ add: [], remove: [], dryRun: true })
  if (!voters.includes(old) && !voters.includes(added)) {
    throw new UsageError(
      `Node ${old} is not a voter, so it cannot be replaced. The voters are ${list(voters)}.`,
    )
  }
}

const list = (nodeids: readonly number[]): string => nodeids.join(', ')

const progressText = ({ node, problems: [problem] }: NodeReport): string =>
  `Waiting for node ${node}${problem?.isCritical ? `: ${problem.message}` : ''}`

function resultText({ from, to, waitingFor, isDone }: VotersResponse): string {
  if (list(from) === list(to)) return `Nothing to change: the voters are ${list(to)}`
  if (isDone) return `The voters are now ${list(to)} (before: ${list(from)}). ${describeTolerance(to)}`
  const wait = waitingFor.length === 0 ? '' : `, after node ${waitingFor.join(' and ')} has caught up`
  return `The voters would change from ${list(from)} to ${list(to)}${wait}. ${describeTolerance(to)}`
}

export function describeTolerance({ length }: readonly number[]): string {
  const spare = Math.floor((length - 1) / 2)
  return spare === 0
    ? 'The group stops if any voter fails'
    : `The group survives the loss of ${spare} of them`
}

function listText({ nodes, leader, voters, quorum }: Status): string {
  const head = ['NODE', 'HOST', 'ROLE', 'STATE', 'REACHES', 'VERSION', 'URL']
  const rows = nodes.map((node) => [
    `${node.node}`,
    node.name ?? '-',
    node.node === leader ? `${node.role}, leader` : node.role,
    stateText(node, { quorum }),
    node.state === 'silent' ? '-' : node.reaches.join(' '),
    node.version ?? formatVersion(node),
    node.url ?? '-',
  ])
  const { nodeids, next } = voters
  const changing = next === null ? '' : `The voters are changing from ${list(nodeids)} to ${list(next)}\n\n`
  return `${changing}${table([head, ...rows])}`
}
