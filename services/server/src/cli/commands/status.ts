// The `status` command, which shows the group as one node sees it: a one-line summary, a table of nodes, and
// any problems. A node counts as silent if its reports are not reaching the node that we asked.

import type { NodeReport, Status } from '@quorate/client'
import { formatRoughDuration, type Nodes } from '@quorate/client/base'
import { askMajority, connectAdmin } from '@quorate/client/internal'
import { exitCodes } from '../command-line/exit-codes.ts'
import { CliError, type Command, plain, table } from '../command-line/index.ts'
import type { Shell } from './shell.ts'
import { describeUpgrade, formatVersion, isRollingOut } from './upgrade.ts'

const bytesPerMib = 2 ** 20
const metricColumns = ['APPLIED', 'COMMITS/S', 'P99', 'MEMORY', 'STARTED']

export function addStatusCommand(cli: Command, shell: Shell): void {
  const command = cli
    .command('status')
    .description('show whether the group works, its load, and what needs attention')

  addStatusAction(command, shell, (status) => formatLoad(status, shell))
}

/**
 * Makes a command print the group's status and fail if the group is unhealthy.
 *
 * @param formatDetails formats the section between the summary and the problems
 */
export function addStatusAction(
  command: Command,
  shell: Shell,
  formatDetails: (status: Status) => string,
): void {
  command.option('--json', 'print the whole status as JSON').action(({ json }) =>
    shell.withNodes(command, async (nodes) => {
      const status = await fetchStatus(nodes, shell)
      await shell.out(json ? JSON.stringify(status) : formatReport(status, formatDetails(status)))

      if (!status.standing.ok) throw new CliError(exitCodes.failure)
    }),
  )

  shell.addConnectionOptions(command)
}

/** Returns the status of the first node to respond, unless it lacks a majority and another node has one. */
async function fetchStatus(nodes: Nodes, { problem }: Shell): Promise<Status> {
  const firstStatus = await connectAdmin(nodes).query.status()
  if (firstStatus.quorum) return firstStatus

  const majority = await askMajority(nodes)
  if (majority === null) return firstStatus

  const { status } = majority
  problem(
    `Node ${firstStatus.node} is not part of the majority, so this is the status of node ${status.node}`,
  )
  return status
}

function formatReport({ standing, group, node, problems }: Status, details: string): string {
  const summary = plain(`${standing.message}. (Group ${group}, as node ${node} sees it)`)
  const sections = [summary, details]

  const isCoveredBySummary = problems.length === 1 && problems[0]?.isCritical
  if (problems.length > 0 && !isCoveredBySummary) {
    const items = problems.map(({ message, hint }) => `- ${plain(message)}.\n  ${plain(hint)}.`)
    sections.push(['Problems:', ...items].join('\n'))
  }

  return sections.join('\n\n')
}

/** Formats the table of nodes. During a rollout, it also shows their versions and the upgrade's state. */
function formatLoad(status: Status, shell: Shell): string {
  const showsVersions = isRollingOut(status)

  const header = ['NODE', 'STATE', ...metricColumns]
  if (showsVersions) header.push('VERSION')

  const rows = status.nodes.map((report) => {
    const row = [`${report.node}`, formatNodeState(report, status), ...formatMetrics(report)]
    if (showsVersions) row.push(formatVersion(report))
    return row
  })

  const nodeTable = table([header, ...rows])
  return showsVersions ? `${nodeTable}\n\n${describeUpgrade(status, shell)}` : nodeTable
}

function formatMetrics(report: NodeReport): string[] {
  // A silent node's last report is out of date.
  if (report.state === 'silent') return metricColumns.map(() => '-')

  return [
    `${report.applied}`,
    `${report.commitsPerSecond}`,
    report.latencyMs === null ? '-' : `${report.latencyMs.p99.toFixed(1)} ms`,
    `${Math.round(report.memoryBytes / bytesPerMib)} MiB`,
    new Date(report.startedMs).toISOString(),
  ]
}

const availabilityLabels: Readonly<Record<NodeReport['availability'], string>> = {
  serving: 'ready',
  agreeing: 'agreeing',
  'catching-up': 'catching-up',
  blocked: 'no-quorum',
  halted: 'halted',
  down: 'corosync-down',
  stopped: 'stopped',
  silent: 'silent',
}

export function formatNodeState(
  { state, availability, heardMs, drain }: NodeReport,
  { quorum }: Pick<Status, 'quorum'>,
): string {
  // From outside the majority, a dead node looks the same as one that is carrying on without us.
  if (state === 'silent' && !quorum) return 'unknown'

  // A node of release 0.2.0 responds without the availability.
  let label = availabilityLabels[availability] ?? state
  if (state === 'silent' && heardMs !== null) label += ` for ${formatRoughDuration(heardMs)}`
  if (drain === null) return label

  const hasWorkLeft = drain.effects.length > 0 || drain.isLeading
  return hasWorkLeft ? `${label}, draining` : `${label}, drained`
}
