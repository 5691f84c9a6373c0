// `quorate cluster`: creates a Corosync cluster, and adds and removes its hosts.

import { isIPv6 } from 'node:net'
import type { JoinTokenInfo } from '@quorate/client'
import { JobClient, ServiceError } from '@quorate/client'
import { pause } from '@quorate/client/base'
import type { Io } from '@quorate/server/internal/command-line'
import {
  CliError,
  type Command,
  InvalidArgumentError,
  plain,
  table,
  UsageError,
} from '@quorate/server/internal/command-line'
import { readGivenFile } from '@quorate/server/internal/command-line/nodes'
import {
  describeTolerance,
  findNode,
  forShell,
  noteInterruption,
  unlessAborted,
} from '@quorate/server/internal/commands'
import { addConnectionOptions, quorate, withClient } from '../connection.ts'
import { defaultPort } from '../port.ts'
import { describeAbsence } from './absent-services.ts'
import { ClusterClient } from './client.ts'
import { hostPaths, leavingMs, totemSettings } from './conf.ts'
import { readOwnClusterId } from './host.ts'
import { type JoinToken, parseToken } from './invitation.ts'
import { refreshNodeList } from './peers.ts'
import {
  createJoinToken,
  hostPattern,
  init,
  join,
  lookMs,
  repeatWhileWaiting,
  responseTimeoutMs,
  type SetUpResult,
  sayWaiting,
} from './set-up.ts'

const notes = `
These commands need root and the Debian package. It is safe to repeat one after an interruption. They never
touch a corosync.conf that they did not create. In a cluster of pcs or Proxmox, the voters follow the node
list automatically.`

const joinNotes = `
The host copies Corosync's configuration and key. It also copies /etc/quorate/job-users, unless you have
edited its own. A host with the name and the address of a dead one takes its place. Other users can see the
arguments of a command: on a shared host, leave out --token, and paste the token when asked.`

const removeNotes = `
The command drains the node, and waits for its jobs without a timeout. After Ctrl-C, the node stays drained
until "quorate node resume". The host then gives up its vote, and stops Quorate and Corosync. It deletes
Corosync's configuration and key, and keeps its data in /var/lib/quorate.removed-TIME. A host that is down
does all this at its next start. While the host votes in another running service, the command does nothing.`

const resumeNotes = `
A group that was restored from a backup runs no jobs, because the old one may still be running them. First
make sure that it is not. Jobs that have become due since the backup then follow their "missed" rule.`

/** Corosync's token timeout in milliseconds. A dead host blocks two others for 2.5 s, or else for 11 s. */
const tokenMs = { usual: totemSettings.token, patient: 5_000 }

const addressHelp = 'IP address of this host for Corosync; repeat it for a second network'

const collect = (address: string, earlier: readonly string[] = []): string[] => [
  ...earlier,
  address.toLowerCase(),
]

export function clusterCommands(cli: Command, io: Io): void {
  const group = cli
    .command('cluster')
    .description('create a cluster, and add and remove its hosts')
    .addHelpText('after', notes)

  const report = async (json: boolean | undefined, work: () => Promise<SetUpResult>): Promise<void> => {
    const outcome = await unlessAborted(io.signal, work).catch((error) =>
      Promise.reject(forShell(error, quorate)),
    )
    await io.out(json ? JSON.stringify(outcome) : describeOutcome(outcome))
  }

  group
    .command('init')
    .description('create a cluster of this host, with TLS, and print the command for the next host')
    .option('--address <ip>', `${addressHelp}. Default: its only address`, collect)
    .option('--patient', 'for virtual machines: wait 11 s instead of 2.5 s before a silent host is excluded')
    .option('--from-backup <file>', 'start with the data of a backup; - is the standard input')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', notes)
    .action(({ address: addresses = [], patient, fromBackup: backup, json }) =>
      report(json, () => init({ addresses, tokenMs: tokenMs[patient ? 'patient' : 'usual'], backup }, io)),
    )

  group
    .command('join')
    .description('add this host to a cluster, and print the command for the next host')
    .argument('<host>', `the host that has printed the token, as HOST or HOST:PORT`, parseHost)
    .option('--token <token>', 'join token from "cluster init", "cluster join" or "cluster token create"')
    .option('--address <ip>', `${addressHelp}. Default: those from which it reaches the others`, collect)
    .option('--ca <file>', 'certificate of your own CA, if the host has a --tls-cert')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', joinNotes)
    .action((url, { token: given, address: addresses = [], ca, json }) =>
      report(json, async () => {
        const token = readToken(given ?? (await io.ask('Join token: ')))
        return join({ url, token, addresses, ca: ca === undefined ? ca : readGivenFile(ca) }, io)
      }),
    )

  const tokens = group.command('token').description('create, list and revoke join tokens')

  tokens
    .command('create')
    .description('print a command with which one more host can join')
    .option('--json', 'print the result as JSON')
    .action(({ json }) => report(json, () => createJoinToken(io)))

  addConnectionOptions(
    tokens
      .command('ls')
      .description('list the valid join tokens of all hosts')
      .option('--json', 'print the tokens as JSON')
      .action(({ json }, self) =>
        withClient(ClusterClient, self, io, async (client) => {
          const all = await client.cluster.query.tokens().catch(adviseUnmanaged)
          if (json) await io.out(JSON.stringify(all))
          else if (all.length > 0) await io.out(formatTokens(all))
          else io.problem('There are no valid join tokens')
        }),
      ),
  )

  addConnectionOptions(
    tokens
      .command('revoke')
      .description('revoke a join token of any host; a host that has joined with it stays')
      .argument('<id>', 'id from "cluster token ls"', parseTokenId)
      .action((id, _, self) =>
        withClient(ClusterClient, self, io, async (client) => {
          await client.cluster.submit.revokeToken({ id }).catch(adviseUnmanaged)
          await io.out(`Revoked the join token ${id}`)
        }),
      ),
  )

  // systemd runs this command before Corosync starts: see quorate-refresh.service.
  group
    .command('refresh', { hidden: true })
    .description('fetch the changes of the node list that this host has missed')
    .action(async () => io.out(`Responses of other hosts: ${await refreshNodeList(hostPaths, io.signal)}`))

  addConnectionOptions(
    group
      .command('remove')
      .description('take a host out of the cluster; it may be down')
      .argument('<node>', 'node id or host name')
      .option('--kill-jobs', 'do not wait for its jobs. Those that still run when it stops are killed')
      .option('--json', 'print the result as JSON')
      .addHelpText('after', removeNotes)
      .action((given, { killJobs = false, json }, self) =>
        withClient(ClusterClient, self, io, async (client) => {
          const node = await findNode(client, given)
          const { voters } = await remove(client, node, killJobs, io)
          await io.out(
            json ? JSON.stringify({ node, voters }) : `Node ${node} is removed. ${describeVoters(voters)}`,
          )
        }),
      ),
  )

  addConnectionOptions(
    group
      .command('resume')
      .description('let a group that was restored from a backup run jobs')
      .option('--json', 'print the result as JSON')
      .addHelpText('after', resumeNotes)
      .action(({ json }, self) =>
        withClient(JobClient, self, io, async (client) => {
          const resumed = await client.resumeRestored()
          const text = resumed ? 'The group now runs jobs' : 'Nothing to resume: the jobs were not on hold'
          await io.out(json ? JSON.stringify({ resumed }) : text)
        }),
      ),
  )
}

function parseHost(text: string): URL {
  const host = isIPv6(text) ? `[${text}]` : text
  const url = `https://${/:\d+$/.test(host) ? host : `${host}:${defaultPort}`}`
  if (hostPattern.test(text) && URL.canParse(url)) return new URL(url)
  throw new InvalidArgumentError('It must be an address such as 10.0.0.1 or 10.0.0.1:8090.')
}

/** @throws {UsageError} its message does not show the text, which may be another secret */
function readToken(text: string): JoinToken {
  const token = parseToken(text.trim())
  if (token !== null) return token
  throw new UsageError(
    'This is no complete join token. "quorate cluster token create" prints one on a host of the cluster.',
  )
}

function parseTokenId(text: string): string {
  if (/^[0-9a-f]{12}$/.test(text)) return text
  throw new InvalidArgumentError('It must be an id from "quorate cluster token ls": 12 hexadecimal digits.')
}

const formatTokens = (all: readonly JoinTokenInfo[]): string =>
  table([
    ['ID', 'CREATED ON', 'EXPIRES', 'USED BY'],
    ...all.map(({ id, inviter, expiresAtMs, isUsed, node }) => [
      id,
      `node ${inviter}`,
      new Date(expiresAtMs).toISOString(),
      node !== null ? `node ${node}` : isUsed ? 'a host that has not joined' : '-',
    ]),
  ])

/** @param advice what to do in a cluster that `quorate cluster` does not manage */
function adviseUnmanaged(error: unknown, advice = 'It has no join tokens'): never {
  if (!(error instanceof ServiceError && error.code === 'unmanaged-cluster')) throw error
  throw new CliError(1, plain(`${error.message}. ${advice}`))
}

/**
 * Removes a node, and waits until its host has left. The group completes this even without this command.
 *
 * @throws {CliError} a host that was reachable has not left
 */
async function remove(client: ClusterClient, nodeid: number, killJobs: boolean, io: Io) {
  const before = await client.status()
  const wasPresent = before.nodes.some(({ node, state }) => node === nodeid && state !== 'silent')
  const submit = () =>
    client.cluster.submit.remove({ node: nodeid, killJobs }, { responseTimeoutMs, signal: io.signal })
  const advice = 'Run "quorate members remove", and then delete the host from the node list yourself'
  using _ = noteInterruption(
    io,
    `Node ${nodeid} may stay drained. Repeat this command, or keep a node that is still listed with: quorate node resume ${nodeid}`,
  )
  const removal = await repeatWhileWaiting(submit, io).catch((error) => adviseUnmanaged(error, advice))
  // The others give up on a host after this time, and drop it from their lists.
  const endMs = wasPresent ? performance.now() + leavingMs - 2 * lookMs : Number.POSITIVE_INFINITY
  for (const say = sayWaiting(io); ; await pause(lookMs, { signal: io.signal })) {
    io.signal.throwIfAborted()
    const step = await findRemovalStep(client, nodeid, before.node === nodeid, io)
    if (step === null) return removal
    if (performance.now() > endMs) {
      throw new CliError(
        1,
        `Node ${nodeid} has lost its vote, but its host has not confirmed that it has left. There, see "journalctl --unit='quorate*'"`,
      )
    }
    say(step)
  }
}

/**
 * Returns what a removal still waits for; `null` if it is complete.
 *
 * @param isOwn whether the client talks to the removed node
 */
async function findRemovalStep(
  client: ClusterClient,
  nodeid: number,
  isOwn: boolean,
  io: Io,
): Promise<string | null> {
  const leaving = `node ${nodeid} to stop, and to archive its data`
  const status = await client.status().catch((error) => {
    if (isOwn && error instanceof ServiceError && error.code === 'unavailable') return null
    throw error
  })
  if (status === null) {
    if (client.nodes.current.url.startsWith('unix:')) return readOwnClusterId() === null ? null : leaving
    io.problem(`Node ${nodeid} has stopped, so it cannot confirm that its host has archived its data`)
    return null
  }
  const failure = status.problems.find(({ code, node }) => code === 'leave-failed' && node === nodeid)
  if (failure !== undefined) throw new CliError(1, plain(`${failure.message}. ${failure.hint}`))
  const lister = status.nodes.find(({ state, nodeList }) => state !== 'silent' && nodeList?.includes(nodeid))
  if (lister === undefined) return null
  return status.ring?.nodeids.includes(nodeid) ? leaving : `node ${lister.node} to reload its node list`
}

const describeVoters = (voters: readonly number[]): string =>
  voters.length === 0
    ? 'It was the last one'
    : `The voters are ${voters.join(', ')}. ${describeTolerance(voters)}`

function describeOutcome({ node, voters, absentServices, address, token, id }: SetUpResult): string {
  const role = voters.includes(node) ? 'voter' : 'standby'
  const others = absentServices?.map(describeAbsence) ?? [
    {
      message: 'The other services of the cluster have not reported',
      hint: 'Check them with "quorate doctor"',
    },
  ]
  const warnings = others.map(({ message, hint }) => `\n\n${plain(`${message}. ${hint}.`)}`)
  return `This host is node ${node}, a ${role}. ${describeVoters(voters)}.${warnings.join('')}

To add a host, install Quorate there, and run this command within an hour. It works for one host:

  quorate cluster join ${plain(address)} --token ${token}

If you add no further host, revoke the token: quorate cluster token revoke ${plain(id)}`
}
