// Defines the subcommands of `quorate cluster`, which create a Corosync cluster, and add and remove its
// hosts. This file parses the arguments and prints the results. The longer procedures are in set-up.ts and
// remove-host.ts.

import { isIPv6 } from 'node:net'
import { JobClient } from '@quorate/client'
import {
  type Command,
  InvalidArgumentError,
  type Io,
  UsageError,
} from '@quorate/server/internal/command-line'
import { readFileArgument } from '@quorate/server/internal/command-line/nodes'
import { findNode, toCliError, unlessAborted } from '@quorate/server/internal/commands'
import { addConnectionOptions, quorate, withClient } from '../connection.ts'
import { defaultPort } from '../port.ts'
import type { OutputOptions } from '../text.ts'
import { attachHost, serviceUser } from './attach.ts'
import { ClusterClient } from './client.ts'
import { hostPaths, totemSettings } from './conf.ts'
import { type JoinToken, parseToken, tokenIdPattern } from './invitation.ts'
import { describeVoters, formatSetUpResult, formatTokenTable, rethrowWithAdvice } from './output.ts'
import { refreshNodeList } from './peers.ts'
import { removeHost } from './remove-host.ts'
import { createJoinToken, hostPattern, initCluster, joinCluster, type SetUpResult } from './set-up.ts'

const notes = `
These commands need root and the Debian package. It is safe to repeat one after an interruption. They never
touch a corosync.conf that they did not create. In a cluster of pcs or Proxmox, the voters follow the node
list automatically.`

const joinNotes = `
The host copies Corosync's configuration and key. It also copies /etc/quorate/job-users, unless you have
edited its own. A host with the name and the address of a dead one takes its place. Other users can see the
arguments of a command: on a shared host, leave out --token, and paste the token when asked.`

const attachNotes = `
Run it on each host of a cluster that you, pcs or Proxmox set up, instead of "init" and "join". It writes
/etc/corosync/uidgid.d/quorate, and never restarts or confines Corosync. Removing the package undoes it.

With its access to Corosync, the user quorate can read and change all groups, and admit other users. Unless
Corosync runs in a sandbox, it can also become root. The command then needs --allow-root-access.`

const removeNotes = `
The command drains the node, and waits for its jobs without a timeout. After Ctrl-C, the node stays drained
until "quorate node resume". The host then gives up its vote, and stops Quorate and Corosync. It deletes
Corosync's configuration and key, and keeps its data in /var/lib/quorate.removed-TIME. A host that is down
does all this at its next start. While the host votes in another running service, the command does nothing.`

const resumeNotes = `
A group that was restored from a backup runs no jobs, because the old one may still be running them. First
make sure that it is not. Jobs that have become due since the backup then follow their "missed" rule.`

/** The token timeout with `--patient`. A dead host then blocks two others for 11 s rather than 2.5 s. */
const patientTokenMs = 5_000

const addressHelp = 'IP address of this host for Corosync; repeat it for a second network'
const noTokensAdvice = 'It has no join tokens'

export function addClusterCommands(cli: Command, io: Io): void {
  const cluster = cli
    .command('cluster')
    .description('create a cluster, and add and remove its hosts')
    .addHelpText('after', notes)

  addInitCommand(cluster, io)
  addJoinCommand(cluster, io)
  addAttachCommand(cluster, io)

  const token = cluster.command('token').description('create, list and revoke join tokens')
  addTokenCreateCommand(token, io)
  addTokenListCommand(token, io)
  addTokenRevokeCommand(token, io)

  addRefreshCommand(cluster, io)
  addRemoveCommand(cluster, io)
  addResumeCommand(cluster, io)
}

function addInitCommand(parent: Command, io: Io): void {
  parent
    .command('init')
    .description('create a cluster of this host, with TLS, and print the command for the next host')
    .option('--address <ip>', `${addressHelp}. Default: its only address`, appendAddress)
    .option('--patient', 'for virtual machines: wait 11 s instead of 2.5 s before a silent host is excluded')
    .option('--from-backup <file>', 'start with the data of a backup; - is the standard input')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', notes)
    .action(({ address: addresses = [], patient, fromBackup: backupPath, json }) => {
      const tokenMs = patient ? patientTokenMs : totemSettings.token
      return runSetUp(() => initCluster({ addresses, tokenMs, backupPath }, io), { json }, io)
    })
}

function addAttachCommand(parent: Command, io: Io): void {
  parent
    .command('attach')
    .description("admit the service to an existing cluster's Corosync on this host, and start it")
    .option('--allow-root-access', 'attach although the user of the service can become root through Corosync')
    .option('--no-start', 'only admit the user, and do not start the service')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', attachNotes)
    .action(async ({ json, ...options }) => {
      const warning = await attachHost(options)
      if (warning !== null) io.problem(warning)

      const message = 'Corosync admits the user quorate. To check this host, run "quorate doctor".'
      await io.out(json ? JSON.stringify({ user: serviceUser }) : message)
    })
}

function addJoinCommand(parent: Command, io: Io): void {
  parent
    .command('join')
    .description('add this host to a cluster, and print the command for the next host')
    .argument('<host>', 'the host that has printed the token, as HOST or HOST:PORT', parseHost)
    .option('--token <token>', 'join token from "cluster init", "cluster join" or "cluster token create"')
    .option(
      '--address <ip>',
      `${addressHelp}. Default: those from which it reaches the others`,
      appendAddress,
    )
    .option('--ca <file>', 'certificate of your own CA, if the host has a --tls-cert')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', joinNotes)
    .action((url, { token: tokenArgument, address: addresses = [], ca: caPath, json }) => {
      const join = async (): Promise<SetUpResult> => {
        const token = requireValidToken(tokenArgument ?? (await io.ask('Join token: ')))
        const ca = caPath === undefined ? undefined : readFileArgument(caPath)
        return joinCluster({ url, token, addresses, ca }, io)
      }

      return runSetUp(join, { json }, io)
    })
}

function addTokenCreateCommand(parent: Command, io: Io): void {
  parent
    .command('create')
    .description('print a command with which one more host can join')
    .option('--json', 'print the result as JSON')
    .action(({ json }) => runSetUp(() => createJoinToken(io), { json }, io))
}

function addTokenListCommand(parent: Command, io: Io): void {
  const command = parent
    .command('ls')
    .description('list the valid join tokens of all hosts')
    .option('--json', 'print the tokens as JSON')
    .action(({ json }, self) =>
      withClient(ClusterClient, self, io, async (client) => {
        const tokens = await client.cluster.query
          .tokens()
          .catch((error) => rethrowWithAdvice(error, noTokensAdvice))

        if (json) {
          await io.out(JSON.stringify(tokens))
        } else if (tokens.length > 0) {
          await io.out(formatTokenTable(tokens))
        } else {
          io.problem('There are no valid join tokens')
        }
      }),
    )

  addConnectionOptions(command)
}

function addTokenRevokeCommand(parent: Command, io: Io): void {
  const command = parent
    .command('revoke')
    .description('revoke a join token of any host; a host that has joined with it stays')
    .argument('<id>', 'id from "cluster token ls"', parseTokenId)
    .action((id, _, self) =>
      withClient(ClusterClient, self, io, async (client) => {
        await client.cluster.submit
          .revokeToken({ id })
          .catch((error) => rethrowWithAdvice(error, noTokensAdvice))
        await io.out(`Revoked the join token ${id}`)
      }),
    )

  addConnectionOptions(command)
}

/** Adds the hidden command that systemd runs before Corosync starts (see quorate-refresh.service). */
function addRefreshCommand(parent: Command, io: Io): void {
  parent
    .command('refresh', { hidden: true })
    .description('fetch the changes of the node list that this host has missed')
    .action(async () => {
      const responseCount = await refreshNodeList(hostPaths, io.signal)
      return io.out(`Responses of other hosts: ${responseCount}`)
    })
}

function addRemoveCommand(parent: Command, io: Io): void {
  const command = parent
    .command('remove')
    .description('take a host out of the cluster; it may be down')
    .argument('<node>', 'node id or host name')
    .option('--kill-jobs', 'do not wait for its jobs. Those that still run when it stops are killed')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', removeNotes)
    .action((idOrName, { killJobs = false, json }, self) =>
      withClient(ClusterClient, self, io, async (client) => {
        const node = await findNode(client, idOrName)
        const { voters } = await removeHost(client, { nodeid: node, killJobs }, io)

        await io.out(
          json ? JSON.stringify({ node, voters }) : `Node ${node} is removed. ${describeVoters(voters)}`,
        )
      }),
    )

  addConnectionOptions(command)
}

function addResumeCommand(parent: Command, io: Io): void {
  const command = parent
    .command('resume')
    .description('let a group that was restored from a backup run jobs')
    .option('--json', 'print the result as JSON')
    .addHelpText('after', resumeNotes)
    .action(({ json }, self) =>
      withClient(JobClient, self, io, async (client) => {
        const resumed = await client.resumeRestored()

        const message = resumed ? 'The group now runs jobs' : 'Nothing to resume: the jobs were not on hold'
        await io.out(json ? JSON.stringify({ resumed }) : message)
      }),
    )

  addConnectionOptions(command)
}

/** Runs one of the procedures in set-up.ts, and prints its result. */
async function runSetUp(setUp: () => Promise<SetUpResult>, { json }: OutputOptions, io: Io): Promise<void> {
  const result = await unlessAborted(io.signal, setUp).catch((error) =>
    Promise.reject(toCliError(error, quorate)),
  )
  await io.out(json ? JSON.stringify(result) : formatSetUpResult(result))
}

function appendAddress(address: string, addresses: readonly string[] = []): string[] {
  return [...addresses, address.toLowerCase()]
}

/** Parses `HOST` or `HOST:PORT` into a node's URL. */
function parseHost(text: string): URL {
  const host = isIPv6(text) ? `[${text}]` : text
  const hasPort = /:\d+$/.test(host)
  const url = hasPort ? `https://${host}` : `https://${host}:${defaultPort}`

  if (!hostPattern.test(text) || !URL.canParse(url)) {
    throw new InvalidArgumentError('It must be an address such as 10.0.0.1 or 10.0.0.1:8090.')
  }
  return new URL(url)
}

function requireValidToken(text: string): JoinToken {
  const token = parseToken(text.trim())
  if (token !== null) return token

  // Do not echo the input, because the user may have pasted a different secret.
  throw new UsageError(
    'This is not a complete join token. "quorate cluster token create" prints one on a host of the cluster.',
  )
}

function parseTokenId(text: string): string {
  if (tokenIdPattern.test(text)) return text
  throw new InvalidArgumentError('It must be an id from "quorate cluster token ls": 12 hexadecimal digits.')
}
