// The `fenced` command, which tells the local node that another node has been fenced, that is, forcibly
// switched off. Under the `votequorum` policy, this report lets the survivor of a two-node group continue
// alone (see docs/operate/two-hosts.md).

import { type FencingOutcome, ServiceError } from '@quorate/client'
import { pause } from '@quorate/client/base'
import { exitCodes } from '../command-line/exit-codes.ts'
import {
  CliError,
  type Command,
  InvalidArgumentError,
  Option,
  plain,
  UsageError,
} from '../command-line/index.ts'
import { type HostService, listServices } from '../host/services.ts'
import { GroupClient } from './group-client.ts'
import { findNode } from './node.ts'
import { warnAboutBlockedServices } from './other-services.ts'
import { type OutputOptions, type Shell, toCliError, unlessAborted, withClient } from './shell.ts'

const fencedHelp = `
Only for a group with the policy votequorum. Run it on the surviving host, once the other one was switched
off or reset, or its service has failed. IF THE SERVICE STILL RUNS THERE, CONFIRMED CHANGES CAN BE LOST.
An alert agent of Pacemaker can run this command automatically: see docs/operate/two-hosts.md. A service that
stops cleanly hands over, and needs no report.

The command fails if the group still cannot commit after the report, and says what to do. With --at, as an
alert runs it, that is only a warning, unless the fenced node may have newer data.`

const embeddedHint = 'To reach a node that is embedded in an application, set $QUORATE_OPERATOR to its socket'

/** How long to wait for Corosync to exclude the fenced node, which takes 7 s by default. */
const exclusionTimeoutMs = 60_000

const retryIntervalMs = 500

/** Allows for the 60 s that the node may spend waiting for the group to continue. */
const responseTimeoutMs = 70_000

interface FencingReport extends OutputOptions {
  /** The fenced node's id or host name. */
  readonly target: string

  readonly atMs: number

  /**
   * True if `--at` was given, as a Pacemaker alert does. A group that stays blocked is then only a warning.
   */
  readonly isAlert: boolean
}

/** A service that `--all` reports to. */
interface Recipient extends Omit<HostService, 'cli'> {
  /** The prefix of its output lines. Defaults to the service's name. */
  readonly label?: string
}

export function addFencedCommand(cli: Command, shell: Shell): void {
  const subcommand = cli
    .command('fenced')
    .description('report that a node was switched off, so that the other of two nodes continues')
    .argument('<node>', 'node id or host name')
    .option('--at <time>', 'time of the fencing, in seconds since 1970; default: now', parseUnixTime)
    .addOption(
      new Option(
        '--all',
        'report to all installed services and to the node in $QUORATE_OPERATOR, because the whole host was switched off',
      ).conflicts('json'),
    )
    .option('--json', 'print the response as JSON')
    .addHelpText('after', fencedHelp)
    .action((target, { at, all, json }, command) => {
      const report = { target, atMs: at ?? Date.now(), isAlert: at !== undefined, json }

      if (all) {
        if (command.getOptionValueSource('url') === 'cli') {
          throw new UsageError('--all cannot be used with --url.')
        }
        return unlessAborted(shell.signal, () => reportToAllGroups(report, shell))
      }

      return withClient(GroupClient, command, shell, async (client) => {
        await reportToGroup(client, report, shell)
        await warnAboutBlockedServices(client.nodes.current.url, shell)
      })
    })

  shell.addConnectionOptions(subcommand)
}

async function reportToGroup(client: GroupClient, report: FencingReport, shell: Shell): Promise<void> {
  const node = await findNode(client, report.target)
  const outcome = await submitWhenExcluded(client, { node, atMs: report.atMs }, shell)

  if (outcome.obstacle === null) {
    await shell.out(report.json ? JSON.stringify({ node, ...outcome }) : describeSuccess(node, outcome))
    return
  }

  if (report.json) await shell.out(JSON.stringify({ node, ...outcome }))

  const message = plain(`The report does not let the group continue. ${outcome.obstacle}`)
  if (!report.isAlert) throw new CliError(exitCodes.failure, message)
  shell.problem(message)
}

/** Submits a report. Fencing can outrun Corosync, so this retries while the node is still in the view. */
async function submitWhenExcluded(
  { admin }: GroupClient,
  input: { node: number; atMs: number },
  shell: Shell,
): Promise<FencingOutcome> {
  const deadlineMs = performance.now() + exclusionTimeoutMs

  for (let attempt = 1; ; attempt++) {
    try {
      return await admin.submit.reportFenced(input, { responseTimeoutMs })
    } catch (error) {
      const isStillInView = error instanceof ServiceError && error.code === 'in-view'
      if (!isStillInView || performance.now() > deadlineMs) throw error
    }

    if (attempt === 1) shell.problem(`Waiting for Corosync to exclude node ${input.node} ...`)
    await pause(retryIntervalMs, { signal: shell.signal })
    shell.signal.throwIfAborted()
  }
}

async function reportToAllGroups(report: FencingReport, shell: Shell): Promise<void> {
  const recipients = listRecipients(shell)
  if (recipients.length === 0) {
    throw new CliError(
      exitCodes.failure,
      `No service is installed on this host. ${embeddedHint}, or leave out --all`,
    )
  }

  // Report concurrently, so that a slow or failing service does not delay the others.
  const deliveries = await Promise.all(
    recipients.map((recipient) =>
      deliverReport(recipient.url, report, createRecipientShell(recipient, shell)),
    ),
  )

  const reachedGroups = deliveries
    .map(({ group }) => group)
    .filter((group) => group !== null)
    .sort()
  await shell.out(`Groups reached: ${reachedGroups.join(', ') || 'none'}. ${embeddedHint}`)
  if (deliveries.some(({ hasFailed }) => hasFailed)) throw new CliError(exitCodes.failure)
}

interface Delivery {
  /** The group that responded, or `null` if the service could not be reached. */
  readonly group: string | null

  readonly hasFailed: boolean
}

/** Reports to one service if its policy calls for it. Prints errors instead of throwing them. */
async function deliverReport(url: string, report: FencingReport, shell: Shell): Promise<Delivery> {
  await using client = new GroupClient({ urls: [url], webSocket: false })
  let group: string | null = null

  try {
    const status = await client.status()
    group = status.group

    if (status.voters.policy === 'votequorum') {
      await reportToGroup(client, report, shell)
    } else {
      await shell.out('The group has the policy majority, and needs no report')
    }
    return { group, hasFailed: false }
  } catch (error) {
    const { message } = toCliError(error, shell) as Error
    shell.problem(plain(message))
    return { group, hasFailed: true }
  }
}

/** Lists the installed services, plus the node at `QUORATE_OPERATOR`: an embedded node has no unit. */
function listRecipients({ name, group }: Shell): Recipient[] {
  const services = listServices()
  const socket = process.env['QUORATE_OPERATOR']
  if (!socket) return services

  const url = `unix:${socket}`
  const isListed = services.some((service) => service.url === url)
  return isListed ? services : [...services, { name, group, url, label: socket }]
}

function createRecipientShell({ name, group, label = name }: Recipient, shell: Shell): Shell {
  return {
    ...shell,
    name,
    group,
    out: (line) => shell.out(`${label}: ${line}`),
    problem: (line) => shell.problem(`${label}: ${line}`),
  }
}

function describeSuccess(node: number, { wasWorking }: FencingOutcome): string {
  if (wasWorking) return `The group already works without node ${node}, so it needs no report`
  return `Node ${node} counts as fenced, and the group continues`
}

/** Parses a Unix time in seconds, and returns it in milliseconds. */
function parseUnixTime(text: string): number {
  if (/^[1-9]\d{0,9}(\.\d+)?$/.test(text)) return Math.floor(Number(text) * 1000)
  throw new InvalidArgumentError('It must be the seconds since 1970, as "date +%s" prints them.')
}
