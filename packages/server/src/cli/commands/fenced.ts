// The command `fenced`: tells the node on this host that another one was switched off. See
// docs/operations/pacemaker.md.

import { type FencingOutcome, ServiceError } from '@quorate/client'
import { pause } from '@quorate/client/base'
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
import { noteBlockedServices } from './other-services.ts'
import { forShell, type Shell, unlessAborted, withClient } from './shell.ts'

const notes = `
Only for a group with the policy votequorum. Run it on the surviving host, once the other one was switched
off or reset, or its service has failed. IF THE SERVICE STILL RUNS THERE, CONFIRMED CHANGES CAN BE LOST.
An alert agent of Pacemaker can run this command automatically: see docs/operations/pacemaker.md. A service that
stops cleanly hands over, and needs no report.

The command fails if the group still cannot commit after the report, and says what to do. With --at, as an
alert runs it, that is only a warning, unless the fenced node may have newer data.`

/** Fencing can be faster than Corosync, which excludes a dead node after 7 s by default. */
const exclusionMsMax = 60_000
const retryMs = 500
/** The node waits up to 10 s for the group to continue. */
const responseTimeoutMs = 20_000

export function fencedCommand(cli: Command, shell: Shell): void {
  const command = cli
    .command('fenced')
    .description('report that a node was switched off, so that the other of two nodes continues')
    .argument('<node>', 'node id or host name')
    .option('--at <time>', 'time of the fencing, in seconds since 1970; default: now', parseTime)
    .addOption(
      new Option(
        '--all',
        'report to all installed services and to the node in $QUORATE_OPERATOR, because the whole host was switched off',
      ).conflicts('json'),
    )
    .option('--json', 'print the response as JSON')
    .addHelpText('after', notes)
    .action((given, { at, all, json }, self) => {
      const fencing = { given, atMs: at ?? Date.now(), isAlert: at !== undefined, json }
      if (!all) {
        return withClient(GroupClient, self, shell, async (client) => {
          await reportTo(client, fencing, shell)
          await noteBlockedServices(client.nodes.current.url, shell)
        })
      }
      if (self.getOptionValueSource('url') === 'cli') throw new UsageError('--all cannot be used with --url.')
      return unlessAborted(shell.signal, () => reportToAll(fencing, shell))
    })
  shell.addConnectionOptions(command)
}

interface Fencing {
  /** Node id or host name. */
  readonly given: string
  readonly atMs: number
  readonly isAlert: boolean
  readonly json: boolean | undefined
}

async function reportTo(
  client: GroupClient,
  { given, atMs, isAlert, json }: Fencing,
  shell: Shell,
): Promise<void> {
  const node = await findNode(client, given)
  const outcome = await report(client, { node, atMs }, shell)
  if (json) await shell.out(JSON.stringify({ node, ...outcome }))
  else if (outcome.obstacle === null) await shell.out(describeSuccess(node, outcome))
  if (outcome.obstacle === null) return
  const text = plain(`The report does not let the group continue. ${outcome.obstacle}`)
  if (!isAlert) throw new CliError(1, text)
  shell.problem(text)
}

/** The reports are concurrent, so that a service that fails or waits delays no other. */
async function reportToAll(fencing: Fencing, host: Shell): Promise<void> {
  const services = listReceivers(host)
  if (services.length === 0) {
    throw new CliError(1, `No service is installed on this host. ${embeddedHint}, or leave out --all`)
  }
  const reached: string[] = []
  const reports = services.map(async ({ name, group, url, label = name }): Promise<boolean> => {
    const shell: Shell = {
      ...host,
      name,
      group,
      out: (line) => host.out(`${label}: ${line}`),
      problem: (line) => host.problem(`${label}: ${line}`),
    }
    await using client = new GroupClient({ urls: [url], webSocket: false })
    try {
      const status = await client.status()
      reached.push(status.group)
      if (status.voters.policy === 'votequorum') await reportTo(client, fencing, shell)
      else await shell.out('The group has the policy majority, and needs no report')
      return true
    } catch (error) {
      shell.problem(plain((forShell(error, shell) as Error).message))
      return false
    }
  })
  const outcomes = await Promise.all(reports)
  await host.out(`Groups reached: ${reached.sort().join(', ') || 'none'}. ${embeddedHint}`)
  if (outcomes.includes(false)) throw new CliError(1)
}

const embeddedHint = 'To reach a node that is embedded in an application, set $QUORATE_OPERATOR to its socket'

/**
 * Returns the installed services, and the node in `QUORATE_OPERATOR`. No unit tells us about an embedded
 * node.
 */
function listReceivers({ name, group }: Shell): (HostService & { readonly label?: string })[] {
  const services = listServices()
  const socket = process.env['QUORATE_OPERATOR']
  const url = `unix:${socket}`
  if (!socket || services.some((each) => each.url === url)) return services
  return [...services, { name, group, url, label: socket }]
}

const describeSuccess = (node: number, { wasWorking }: FencingOutcome): string =>
  wasWorking
    ? `The group already works without node ${node}, so it needs no report`
    : `Node ${node} counts as fenced, and the group continues`

function parseTime(text: string): number {
  if (/^[1-9]\d{0,9}(\.\d+)?$/.test(text)) return Math.floor(Number(text) * 1000)
  throw new InvalidArgumentError('It must be the seconds since 1970, as "date +%s" prints them.')
}

async function report(
  { admin }: GroupClient,
  body: { node: number; atMs: number },
  shell: Shell,
): Promise<FencingOutcome> {
  const endMs = performance.now() + exclusionMsMax
  for (let attempt = 1; ; attempt++) {
    try {
      return await admin.submit.reportFenced(body, { responseTimeoutMs })
    } catch (error) {
      if (!(error instanceof ServiceError && error.code === 'in-view') || performance.now() > endMs) {
        throw error
      }
    }
    if (attempt === 1) shell.problem(`Waiting for Corosync to exclude node ${body.node} ...`)
    await pause(retryMs, { signal: shell.signal })
    shell.signal.throwIfAborted()
  }
}
