// The `node` command, which drains a node for maintenance and resumes it. A node is drained once it has
// handed over its leadership and finished its effects, its work for the group, such as job runs.

import { hostname } from 'node:os'
import { type Drain, type DrainResponse, ServiceError, type Status } from '@quorate/client'
import { pause } from '@quorate/client/base'
import { findDependence } from '../../admin/members/remaining-voters.ts'
import { duration } from '../command-line/duration.ts'
import { exitCodes } from '../command-line/exit-codes.ts'
import { CliError, type Command, plain, UsageError } from '../command-line/index.ts'
import { listServices } from '../host/services.ts'
import { GroupClient } from './group-client.ts'
import { askOtherServices, askService } from './other-services.ts'
import {
  createProgressPrinter,
  type OutputOptions,
  readerPermissions,
  type Shell,
  warnOnInterrupt,
  withClient,
} from './shell.ts'

const drainHelp = (cliName: string): string => `
The node takes no new work, lets its running work finish, and hands its leadership over. It still votes
and serves clients, but /readyz fails. The drain survives restarts, until "${cliName} node resume".
Ctrl-C and --timeout cancel only the wait. At the end, the command warns if the group, or another service
on this host, could not work without the node.

Stopping or upgrading the service drains automatically, for up to 60 s. Use this command for longer work.`

const nodeHelp = 'node id or host name; default: the node on this host'

const pollIntervalMs = 500

/** Maximum number of effects to name in a progress line. */
const listedEffectsMax = 5

interface NodeRequest extends OutputOptions {
  /** A node id or host name, or `undefined` for the node on this host. */
  readonly target: string | undefined
}

interface DrainRequest extends NodeRequest {
  readonly timeoutMs: number
}

export function addNodeCommands(cli: Command, shell: Shell): void {
  const parent = cli.command('node').description('drain a node for maintenance, and resume it')

  parent
    .command('drain')
    .description('let a node finish its work and take no more; waits until it has')
    .argument('[node]', nodeHelp)
    .option(
      '--timeout <duration>',
      'fail if the node is still at work after this time; default: no limit',
      duration,
    )
    .option('--json', 'print one JSON object for each change')
    .addHelpText('after', drainHelp(shell.name))
    .action((target, { json, timeout: timeoutMs = Number.POSITIVE_INFINITY }, command) => {
      const drain = (client: GroupClient) => drainNode(client, { target, timeoutMs, json }, shell)
      return withClient(GroupClient, command, shell, drain, readerPermissions)
    })

  parent
    .command('resume')
    .description('let a drained node take work again')
    .argument('[node]', nodeHelp)
    .option('--json', 'print the response as JSON')
    .action((target, { json }, command) =>
      withClient(GroupClient, command, shell, (client) => resumeNode(client, { target, json }, shell)),
    )

  for (const command of parent.commands) shell.addConnectionOptions(command)

  // The Debian package runs this command before it stops the service: see quorate.prerm.
  parent
    .command('before-stop', { hidden: true })
    .description('warn if the group cannot work without the node on this host')
    .action(() => checkLocalNodeBeforeStop(shell))
}

async function drainNode(
  client: GroupClient,
  { target, timeoutMs, json }: DrainRequest,
  shell: Shell,
): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs
  const response = await client.admin.submit.drain({ node: await findNode(client, target) })
  const { node } = response

  using _notice = warnOnInterrupt(shell, `Node ${node} stays drained. ${formatUndoHint(node, shell)}`)
  await waitUntilDrained(client, response, { json, deadlineMs }, shell)

  // Maintenance on a host affects every service that runs there.
  const otherServices = await askOtherServices(client.nodes.current.url)
  warnIfNeededByGroup(await client.status(), node, shell)
  for (const { status } of otherServices) {
    if (status !== null) warnIfNeededByGroup(status, node, shell)
  }
}

async function resumeNode(client: GroupClient, { target, json }: NodeRequest, shell: Shell): Promise<void> {
  const response = await client.admin.submit.resume({ node: await findNode(client, target) })

  const outcome = response.drain === null ? 'is resumed' : 'is stopping, and takes work after its next start'
  await shell.out(json ? JSON.stringify(response) : `Node ${response.node} ${outcome}`)
}

async function checkLocalNodeBeforeStop(shell: Shell): Promise<void> {
  const service = listServices().find(({ name }) => name === shell.name)
  const status = service === undefined ? null : (await askService(service)).status
  if (status === null) {
    throw new CliError(exitCodes.failure, 'The node does not respond, so its group may need it')
  }

  warnIfNeededByGroup(status, status.node, shell)
}

function warnIfNeededByGroup(status: Status, nodeid: number, shell: Shell): void {
  const dependence = findDependence(status, nodeid)
  if (dependence !== null) shell.problem(plain(`Warning: ${dependence.message}`))
}

/**
 * Resolves a node id or host name to a node id. The default is the node with this host's name. Defaulting to
 * the node that responds would be unsafe, because that node may be on any host.
 *
 * @throws {UsageError} unless exactly one node has the host name
 */
export async function findNode(client: GroupClient, idOrHost: string | undefined): Promise<number> {
  if (idOrHost !== undefined && /^[1-9]\d*$/.test(idOrHost)) return Number(idOrHost)

  const { nodes } = await client.status()
  const host = idOrHost ?? hostname()
  const [match, ...otherMatches] = nodes.filter(({ name }) => name === host)
  if (match !== undefined && otherMatches.length === 0) return match.node

  const choices = nodes.map(({ node, name }) => (name === null ? `${node}` : `${node} (${name})`))
  const problem = match === undefined ? 'No node runs' : 'Several nodes run'
  throw new UsageError(
    plain(`${problem} on the host '${host}'. Name one of the nodes ${choices.join(', ')}.`),
  )
}

/**
 * Polls a draining node and prints its remaining work until there is none.
 *
 * @throws {CliError} if the deadline passes, or somebody resumes the node
 */
async function waitUntilDrained(
  client: GroupClient,
  initialResponse: DrainResponse,
  { json, deadlineMs }: OutputOptions & { readonly deadlineMs: number },
  shell: Shell,
): Promise<void> {
  const { node } = initialResponse
  const printProgress = createProgressPrinter(shell, { json })
  let response = initialResponse

  for (;;) {
    const { drain } = response
    if (drain?.until !== 'resume') {
      throw new CliError(exitCodes.failure, `Node ${node} was resumed before it was drained`)
    }

    const work = describeRemainingWork(drain, shell)
    if (work === '') break

    await printProgress(response, `Node ${node} is draining. Waiting for ${work}`)
    if (performance.now() >= deadlineMs) {
      throw new CliError(
        exitCodes.failure,
        `Node ${node} is still at work, and continues to drain. Wait, or stop that work`,
      )
    }

    await pause(Math.min(pollIntervalMs, deadlineMs - performance.now()), { signal: shell.signal })
    shell.signal.throwIfAborted()

    response = await client.admin.query.getDrain({ node }).catch((error) => {
      // The group has already recorded the drain, so an outage only prolongs the wait.
      if (error instanceof ServiceError && error.code === 'unavailable') return response
      throw error
    })
  }

  await printProgress(response, `Node ${node} is drained. ${formatUndoHint(node, shell)}`)
}

/** Describes what a draining node still has to finish. Returns '' if it is drained. */
function describeRemainingWork({ effects, isLeading }: Drain, { nameEffects }: Shell): string {
  const names = nameEffects?.(effects) ?? effects

  const items = names.slice(0, listedEffectsMax)
  if (names.length > listedEffectsMax) items.push(`${names.length - listedEffectsMax} more`)
  if (isLeading) items.push('the handover of its leadership')

  return items.join(', ')
}

function formatUndoHint(nodeid: number, { name }: Shell): string {
  return `To undo this: ${name} node resume ${nodeid}`
}
