// The command `status`: the group as one of its nodes sees it.

import type { NodeReport, Status } from '@quorate/client'
import type { Nodes } from '@quorate/client/base'
import { askMajority, connectAdmin } from '@quorate/client/internal'
import { CliError, type Command, plain, table } from '../command-line/index.ts'
import type { Shell } from './shell.ts'
import { describeUpgrade, formatVersion, isRollingOut } from './upgrade.ts'

export function statusCommand(cli: Command, shell: Shell): void {
  showStatus(
    cli.command('status').description('show whether the group works, its load, and what needs attention'),
    shell,
    (status) => loadText(status, shell),
  )
}

/** Lets a command print the group's status, and fail if something is wrong with the group. */
export function showStatus(command: Command, shell: Shell, textOf: (status: Status) => string): void {
  shell.addConnectionOptions(
    command.option('--json', 'print the whole status as JSON').action(({ json }, self) =>
      shell.withNodes(self, async (nodes) => {
        const status = await askAll(nodes, shell)
        const parts = [standingText(status), textOf(status), ...problemsText(status)]
        await shell.out(json ? JSON.stringify(status) : parts.join('\n\n'))
        if (!status.standing.ok) throw new CliError(1)
      }),
    ),
  )
}

/**
 * Returns the status of the first node. If that has no majority, prefers the status of another node that has
 * one.
 */
async function askAll(nodes: Nodes, { problem }: Shell): Promise<Status> {
  const first = await connectAdmin(nodes).query.status()
  const better = first.quorum ? null : await askMajority(nodes)
  if (better === null) return first
  const { status } = better
  problem(`Node ${first.node} is not part of the majority, so this is the status of node ${status.node}`)
  return status
}

function loadText(status: Status, shell: Shell): string {
  const head = ['NODE', 'STATE', 'APPLIED', 'COMMITS/S', 'P99', 'MEMORY', 'STARTED']
  const rows = status.nodes.map((node) => [`${node.node}`, stateText(node, status), ...valuesOf(node)])
  if (!isRollingOut(status)) return table([head, ...rows])
  const versions = ['VERSION', ...status.nodes.map(formatVersion)]
  const withVersions = [head, ...rows].map((row, place) => [...row, versions[place] as string])
  return `${table(withVersions)}\n\n${describeUpgrade(status, shell)}`
}

function valuesOf(node: NodeReport): string[] {
  // The last report of a silent node is no longer true.
  if (node.state === 'silent') return ['-', '-', '-', '-', '-']
  return [
    `${node.applied}`,
    `${node.commitsPerSecond}`,
    node.latencyMs === null ? '-' : `${node.latencyMs.p99.toFixed(1)} ms`,
    `${Math.round(node.memoryBytes / 2 ** 20)} MiB`,
    new Date(node.startedMs).toISOString(),
  ]
}

const standingText = ({ standing, group, node }: Status): string =>
  plain(`${standing.message}. (Group ${group}, as node ${node} sees it)`)

/** Lists the problems, unless the first line has said everything. */
function problemsText({ problems }: Status): string[] {
  if (problems.length <= (problems[0]?.isCritical ? 1 : 0)) return []
  const items = problems.map(({ message, hint }) => `- ${plain(message)}.\n  ${plain(hint)}.`)
  return [['Problems:', ...items].join('\n')]
}

export function stateText({ state, heardMs, drain }: NodeReport, { quorum }: Pick<Status, 'quorum'>): string {
  // A node without a majority cannot tell a dead node from one that works without it.
  if (state === 'silent' && !quorum) return 'unknown'
  const text = state === 'silent' && heardMs !== null ? `silent for ${Math.round(heardMs / 1000)} s` : state
  if (drain === null) return text
  return `${text}, ${drain.effects.length > 0 || drain.isLeading ? 'draining' : 'drained'}`
}
