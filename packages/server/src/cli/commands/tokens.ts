// The commands `token` and `page`, for `quorate` and for the CLI of every other service.

import type { IdentityInfo, Prefixes } from '@quorate/client'
import { ServiceError } from '@quorate/client'
import type { Nodes } from '@quorate/client/base'
import { connectAdmin } from '@quorate/client/internal'
import { generateToken, hashToken } from '../../access/tokens.ts'
import { duration } from '../command-line/duration.ts'
import {
  type AnyCommand,
  CliError,
  type Command,
  InvalidArgumentError,
  Option,
  table,
} from '../command-line/index.ts'
import type { Shell } from './shell.ts'

const createNotes = `
Prints the token once. The group keeps only its hash. A reader may read, a client may also change data, and an
operator may do everything. To replace a token without a gap, create a second one for the same name, and then
revoke the first one by its id.`

const prefixNotes = `

Without prefixes, the identity may use all names. With prefixes, it gets nothing of a kind that has none.`

export function tokenCommands(cli: Command, shell: Shell): void {
  const group = cli.command('token').description('create, list and revoke access tokens')

  const create = group
    .command('create')
    .description('create a token for an identity, and print it')
    .argument('<name>', 'name of the identity, such as that of an application or a person')
  addCredentialOptions(create, shell.prefixKinds)
  create
    .option('--json', 'print the token and its identity as JSON')
    .addHelpText('after', createNotes + (shell.prefixKinds.length > 0 ? prefixNotes : ''))
    .action((name, { json }, self) =>
      shell.withNodes(self, async (nodes) => {
        const token = generateToken()
        const input = {
          identity: name,
          sha256: hashToken(token),
          ...readCredentialOptions(self, shell.prefixKinds),
        }
        const created = await connectAdmin(nodes).submit.createToken(input)
        await shell.out(json ? JSON.stringify({ token, ...created }) : token)
      }),
    )

  group
    .command('ls')
    .description('list the identities with their tokens and client certificates')
    .option('--stale', 'list what the node last knew, even if it has no majority')
    .option('--json', 'print the identities as JSON')
    .action(({ json, stale }, self) =>
      shell.withNodes(self, async (nodes) => {
        const all = await connectAdmin(nodes).query.identities(undefined, { stale })
        if (json) await shell.out(JSON.stringify(all))
        else if (all.length > 0) await shell.out(formatIdentities(all))
        else shell.problem(`There are no tokens. Create one with "${cli.name()} token create"`)
      }),
    )

  group
    .command('revoke')
    .description('revoke all tokens and client certificates of an identity, at all nodes')
    .argument('<name>', 'name of the identity')
    .option('--id <id>', 'revoke only the token or certificate with this id')
    .option('--dry-run', 'only show what would be revoked')
    .action((name, { id, dryRun }, self) =>
      shell.withNodes(self, async (nodes) => {
        if (dryRun) {
          return shell.out(`Would revoke:\n${formatIdentities([await findRevoked(nodes, name, id)])}`)
        }
        await connectAdmin(nodes).submit.revoke({ identity: name, id }).catch(acceptRepetition)
        await shell.out(
          `Revoked ${id === undefined ? 'all credentials' : `the credential ${id}`} of '${name}'`,
        )
      }),
    )

  const page = cli
    .command('page')
    .description('print a link to the web page, with a token for one hour')
    .action((_, self) => shell.withNodes(self, (nodes) => printLink(nodes, shell)))

  for (const each of [...group.commands, page]) shell.addConnectionOptions(each)
}

/** Adds the options that say what a new token or certificate may do, and for how long. */
export function addCredentialOptions(command: AnyCommand, prefixKinds: readonly string[]): void {
  const roles = ['reader', 'client', 'operator', 'fencer']
  command.addOption(
    new Option('--role <role>', 'default: the identity exists, and keeps its permissions').choices(roles),
  )
  for (const kind of prefixKinds) {
    command.option(
      `--${kind} <prefix>`,
      `allow only ${kind} whose names start with PREFIX; repeat it for each prefix, or give '*' for all`,
      (prefix, others: string[] = []) => [...others, prefix],
    )
  }
  command.option('--expires <duration>', 'TTL, such as 12h or 90d', parseTtl)
}

/** Returns the options of `addCredentialOptions` as fields of a request. */
export function readCredentialOptions(command: AnyCommand, prefixKinds: readonly string[]): object {
  const given = prefixKinds.flatMap((kind) => {
    const list = command.getOptionValue(kind) as string[] | undefined
    return list === undefined ? [] : [[kind, list.map((prefix) => (prefix === '*' ? '' : prefix))]]
  })
  return {
    role: command.getOptionValue('role'),
    prefixes: given.length === 0 ? undefined : Object.fromEntries(given),
    ttlMs: command.getOptionValue('expires'),
  }
}

function parseTtl(text: string): number {
  const ms = duration(text)
  if (ms === 0) throw new InvalidArgumentError('It must be longer than 0s.')
  return ms
}

/** Returns an identity with only those credentials that `revoke` would revoke. */
async function findRevoked(nodes: Nodes, name: string, id: string | undefined): Promise<IdentityInfo> {
  const all = await connectAdmin(nodes).query.identities()
  const found = all.find((each) => each.name === name)
  if (found === undefined) {
    throw new CliError(3, `There is no identity '${name}'. Check the list of identities`)
  }
  const credentials = found.credentials.filter((each) => id === undefined || each.id === id)
  if (credentials.length === 0) throw new CliError(3, `'${name}' has no credential with the id '${id}'`)
  return { ...found, credentials }
}

function acceptRepetition(error: unknown): void {
  if (!(error instanceof ServiceError && error.code === 'not-found' && error.outcome === 'unknown')) {
    throw error
  }
}

async function printLink(nodes: Nodes, shell: Shell): Promise<void> {
  const token = generateToken()
  const { url, isLocal } = await connectAdmin(nodes).submit.createPageToken({ sha256: hashToken(token) })
  // The address that has worked for this CLI also works for a browser beside it, even through a proxy.
  const base = nodes.current.url.startsWith('unix:') ? url : nodes.current.url
  await shell.out(`${`${base}`.replace(/\/$/, '')}/#token=${token}`)
  if (isLocal) shell.problem('This node has no majority, so no other node accepts the link')
}

function formatIdentities(all: readonly IdentityInfo[]): string {
  const rows = all.flatMap(({ name, role, prefixes, credentials }) =>
    credentials.map(({ id, kind, createdAtMs, createdBy, expiresAtMs }) => [
      ...[name, id, kind, role, formatPrefixes(prefixes)],
      `${formatTime(createdAtMs)} by ${createdBy}`,
      expiresAtMs === null
        ? 'never'
        : `${formatTime(expiresAtMs)}${expiresAtMs <= Date.now() ? ' (expired)' : ''}`,
    ]),
  )
  return table([['NAME', 'ID', 'KIND', 'ROLE', 'PREFIXES', 'CREATED', 'EXPIRES'], ...rows])
}

const formatTime = (ms: number): string => `${new Date(ms).toISOString().slice(0, 16)}Z`

function formatPrefixes(prefixes: Prefixes | null): string {
  if (prefixes === null) return 'all'
  const kinds = Object.entries(prefixes).map(
    ([kind, list]) => `${kind} ${list.map((each) => each || '*').join(' ')}`,
  )
  return kinds.join(', ') || 'none'
}
