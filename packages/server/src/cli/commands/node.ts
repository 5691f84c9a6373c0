// The command `node`: takes a node out of work for maintenance, and back in.

import { hostname } from 'node:os'
import { type Drain, type DrainResponse, ServiceError, type Status } from '@quorate/client'
import { pause } from '@quorate/client/base'
import { findDependence } from '../../admin/members/remaining-voters.ts'
import { duration } from '../command-line/duration.ts'
import { CliError, type Command, plain, UsageError } from '../command-line/index.ts'
import { listServices } from '../host/services.ts'
import { GroupClient } from './group-client.ts'
import { askOtherServices, askService } from './other-services.ts'
import { noteInterruption, type Shell, withClient } from './shell.ts'

const drainNotes = (cli: string): string => `
The node takes no new work, lets its running work finish, and hands its leadership over. It still votes
and serves clients, but /readyz fails. The drain survives restarts, until "${cli} node resume".
Ctrl-C and --timeout cancel only the wait. At the end, the command warns if the group, or another service
on this host, could not work without the node.

Stopping or upgrading the service drains automatically, for up to 60 s. Use this command for longer work.`

const nodeHelp = 'node id or host name; default: the node on this host'

/** Pause between two looks at a draining node, in milliseconds. */
const lookMs = 500
/** Maximum number of effects that one line names. */
const namedMax = 5

export function nodeCommands(cli: Command, shell: Shell): void {
  const group = cli.command('node').description('drain a node for maintenance, and resume it')

  group
    .command('drain')
    .description('let a node finish its work and take no more; waits until it has')
    .argument('[node]', nodeHelp)
    .option(
      '--timeout <duration>',
      'fail if the node is still at work after this time; default: no limit',
      duration,
    )
    .option('--json', 'print one JSON object for each change')
    .addHelpText('after', drainNotes(shell.name))
    .action((given, { json = false, timeout: timeoutMs = Number.POSITIVE_INFINITY }, self) =>
      withClient(
        GroupClient,
        self,
        shell,
        async (client) => {
          const endMs = performance.now() + timeoutMs
          const first = await client.admin.submit.drain({ node: await findNode(client, given) })
          using _ = noteInterruption(
            shell,
            `Node ${first.node} stays drained. To undo this: ${shell.name} node resume ${first.node}`,
          )
          await followDrain(client, first, { json, endMs }, shell)
          const others = await askOtherServices(client.nodes.current.url)
          for (const status of [await client.status(), ...others.map((each) => each.status)]) {
            if (status !== null) warnBeforeStop(status, first.node, shell)
          }
        },
        { role: 'reader', prefixes: null },
      ),
    )

  group
    .command('resume')
    .description('let a drained node take work again')
    .argument('[node]', nodeHelp)
    .option('--json', 'print the response as JSON')
    .action((given, { json }, self) =>
      withClient(GroupClient, self, shell, async (client) => {
        const response = await client.admin.submit.resume({ node: await findNode(client, given) })
        const outcome =
          response.drain === null ? 'is resumed' : 'is stopping, and takes work after its next start'
        await shell.out(json ? JSON.stringify(response) : `Node ${response.node} ${outcome}`)
      }),
    )

  for (const each of group.commands) shell.addConnectionOptions(each)

  // The Debian package runs this command before it stops the service: see quorate.prerm.
  group
    .command('before-stop', { hidden: true })
    .description('warn if the group cannot work without the node on this host')
    .action(async () => {
      const own = listServices().find(({ name }) => name === shell.name)
      const status = own && (await askService(own)).status
      if (!status) throw new CliError(1, 'The node does not respond, so its group may need it')
      warnBeforeStop(status, status.node, shell)
    })
}

function warnBeforeStop(status: Status, nodeid: number, shell: Shell): void {
  const dependence = findDependence(status, nodeid)
  if (dependence !== null) shell.problem(plain(`Warning: ${dependence.message}`))
}

/**
 * Returns the id of the node that the operator means. The node that responds is no safe default, because it
 * may be on any host.
 *
 * @throws {UsageError} no node has this host name, or several have it
 */
export async function findNode(client: GroupClient, given: string | undefined): Promise<number> {
  if (given !== undefined && /^[1-9]\d*$/.test(given)) return Number(given)
  const { nodes } = await client.status()
  const host = given ?? hostname()
  const [found, other] = nodes.filter(({ name }) => name === host)
  if (found !== undefined && other === undefined) return found.node
  const choices = nodes.map(({ node, name }) => (name === null ? `${node}` : `${node} (${name})`))
  const problem = found === undefined ? 'No node runs' : 'Several nodes run'
  throw new UsageError(
    plain(`${problem} on the host '${host}'. Name one of the nodes ${choices.join(', ')}.`),
  )
}

/**
 * Prints what the node still does, until it is drained.
 *
 * @throws {CliError} the time is over, or it was resumed
 */
async function followDrain(
  client: GroupClient,
  first: DrainResponse,
  { json, endMs }: { readonly json: boolean; readonly endMs: number },
  shell: Shell,
): Promise<void> {
  const { node } = first
  let printed = ''
  for (let response = first; ; ) {
    const { drain } = response
    if (drain?.until !== 'resume') throw new CliError(1, `Node ${node} was resumed before it was drained`)
    const work = describeWork(drain, shell)
    const text =
      work === ''
        ? `Node ${node} is drained. To undo this: ${shell.name} node resume ${node}`
        : `Node ${node} is draining. Waiting for ${work}`
    const line = json ? JSON.stringify(response) : plain(text)
    if (line !== printed) await shell.out(line)
    printed = line
    if (work === '') return
    if (performance.now() >= endMs) {
      throw new CliError(1, `Node ${node} is still at work, and continues to drain. Wait, or stop that work`)
    }
    await pause(Math.min(lookMs, endMs - performance.now()), { signal: shell.signal })
    shell.signal.throwIfAborted()
    // The drain is recorded, so an outage of the group only prolongs the wait.
    response = await client.admin.query.getDrain({ node }).catch((error) => {
      if (error instanceof ServiceError && error.code === 'unavailable') return response
      throw error
    })
  }
}

/** Names the work of a draining node; empty if there is none. */
function describeWork({ effects: all, isLeading }: Drain, { nameEffects }: Shell): string {
  const effects = nameEffects?.(all) ?? all
  const named = effects.slice(0, namedMax)
  const more = effects.length > namedMax ? [`${effects.length - namedMax} more`] : []
  return [...named, ...more, ...(isLeading ? ['the handover of its leadership'] : [])].join(', ')
}
