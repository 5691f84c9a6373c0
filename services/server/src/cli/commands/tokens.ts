// The `token` command, which manages access tokens, and `page`, which prints a login link for the web page.
//
// An identity has a name, a role and, optionally, prefixes that restrict the names it may use. It
// authenticates with a credential, which is a token or a client certificate. New tokens are generated here,
// and the group stores only their hashes.

import { type IdentityInfo, type Prefixes, ServiceError } from '@quorate/client'
import type { Nodes } from '@quorate/client/base'
import { connectAdmin } from '@quorate/client/internal'
import { generateToken, hashToken } from '../../access/tokens.ts'
import { duration } from '../command-line/duration.ts'
import { exitCodes } from '../command-line/exit-codes.ts'
import {
  type AnyCommand,
  CliError,
  type Command,
  InvalidArgumentError,
  Option,
  table,
} from '../command-line/index.ts'
import type { Shell } from './shell.ts'

const createHelp = `
Prints the token once. The group keeps only its hash. A reader may read, a client may also change data, and an
operator may do everything. To replace a token without a gap, create a second one for the same name, and then
revoke the first one by its id.`

const prefixHelp = `

Without prefixes, the identity may use all names. With prefixes, it gets nothing of a kind that has none.`

export function addTokenCommands(cli: Command, shell: Shell): void {
  const parent = cli.command('token').description('create, list and revoke access tokens')

  addCreateCommand(parent, shell)
  addListCommand(parent, cli.name(), shell)
  addRevokeCommand(parent, shell)

  const pageCommand = cli
    .command('page')
    .description('print a link to the web page, with a token for one hour')
    .action((_, command) => shell.withNodes(command, (nodes) => printPageLink(nodes, shell)))

  for (const command of [...parent.commands, pageCommand]) shell.addConnectionOptions(command)
}

function addCreateCommand(parent: Command, shell: Shell): void {
  const subcommand = parent
    .command('create')
    .description('create a token for an identity, and print it')
    .argument('<name>', 'name of the identity, such as that of an application or a person')
  addCredentialOptions(subcommand, shell.prefixKinds)

  subcommand
    .option('--json', 'print the token and its identity as JSON')
    .addHelpText('after', shell.prefixKinds.length > 0 ? createHelp + prefixHelp : createHelp)
    .action((name, { json }, command) =>
      shell.withNodes(command, async (nodes) => {
        const token = generateToken()
        const input = {
          identity: name,
          sha256: hashToken(token),
          ...readCredentialOptions(command, shell.prefixKinds),
        }

        const created = await connectAdmin(nodes).submit.createToken(input)
        await shell.out(json ? JSON.stringify({ token, ...created }) : token)
      }),
    )
}

function addListCommand(parent: Command, cliName: string, shell: Shell): void {
  parent
    .command('ls')
    .description('list the identities with their tokens and client certificates')
    .option('--stale', 'list what the node last knew, even if it has no majority')
    .option('--json', 'print the identities as JSON')
    .action(({ json, stale }, command) =>
      shell.withNodes(command, async (nodes) => {
        const identities = await connectAdmin(nodes).query.identities(undefined, { stale })

        if (json) {
          await shell.out(JSON.stringify(identities))
        } else if (identities.length > 0) {
          await shell.out(formatIdentities(identities))
        } else {
          shell.problem(`There are no tokens. Create one with "${cliName} token create"`)
        }
      }),
    )
}

function addRevokeCommand(parent: Command, shell: Shell): void {
  parent
    .command('revoke')
    .description('revoke all tokens and client certificates of an identity, at all nodes')
    .argument('<name>', 'name of the identity')
    .option('--id <id>', 'revoke only the token or certificate with this id')
    .option('--dry-run', 'only show what would be revoked')
    .action((name, { id, dryRun }, command) =>
      shell.withNodes(command, async (nodes) => {
        if (dryRun) {
          const identity = await previewRevocation(nodes, name, id)
          await shell.out(`Would revoke:\n${formatIdentities([identity])}`)
          return
        }

        await connectAdmin(nodes).submit.revoke({ identity: name, id }).catch(ignoreAlreadyRevoked)

        const revoked = id === undefined ? 'all credentials' : `the credential ${id}`
        await shell.out(`Revoked ${revoked} of '${name}'`)
      }),
    )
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
      (prefix, previous: string[] = []) => [...previous, prefix],
    )
  }

  if (prefixKinds.length > 0) {
    command.option(
      '--allow-longer-names',
      "accept a prefix that ends in a letter or digit: 'app' admits 'apple'",
    )
  }

  command.option('--expires <duration>', 'TTL, such as 12h or 90d', parseTtl)
}

/** Converts the options from {@link addCredentialOptions} into request fields. */
export function readCredentialOptions(command: AnyCommand, prefixKinds: readonly string[]): object {
  const prefixesByKind = new Map<string, string[]>()

  for (const kind of prefixKinds) {
    const values = command.getOptionValue(kind) as string[] | undefined
    if (values === undefined) continue

    // On the command line, `*` stands for the empty prefix, which matches every name.
    const prefixes = values.map((value) => (value === '*' ? '' : value))
    prefixesByKind.set(kind, prefixes)
  }

  return {
    role: command.getOptionValue('role'),
    prefixes: prefixesByKind.size === 0 ? undefined : Object.fromEntries(prefixesByKind),
    ttlMs: command.getOptionValue('expires'),
    // Nodes of 0.2.0 reject this field even if it is `undefined`.
    ...(command.getOptionValue('allowLongerNames') === true && { allowLongerNames: true }),
  }
}

function parseTtl(text: string): number {
  const ttlMs = duration(text)
  if (ttlMs === 0) throw new InvalidArgumentError('It must be longer than 0s.')
  return ttlMs
}

/** Returns the identity with only the credentials that would be revoked. */
async function previewRevocation(nodes: Nodes, name: string, id: string | undefined): Promise<IdentityInfo> {
  const identities = await connectAdmin(nodes).query.identities()
  const identity = identities.find((candidate) => candidate.name === name)
  if (identity === undefined) {
    throw new CliError(exitCodes.notFound, `There is no identity '${name}'. Check the list of identities`)
  }

  const credentials = identity.credentials.filter((credential) => id === undefined || credential.id === id)
  if (credentials.length === 0) {
    throw new CliError(exitCodes.notFound, `'${name}' has no credential with the id '${id}'`)
  }

  return { ...identity, credentials }
}

/** If the response to a revocation is lost, the retry finds nothing to revoke. That counts as success. */
function ignoreAlreadyRevoked(error: unknown): void {
  const isGoneAfterRetry =
    error instanceof ServiceError && error.code === 'not-found' && error.outcome === 'unknown'
  if (!isGoneAfterRetry) throw error
}

async function printPageLink(nodes: Nodes, shell: Shell): Promise<void> {
  const token = generateToken()
  const { url, isLocal } = await connectAdmin(nodes).submit.createPageToken({ sha256: hashToken(token) })

  // Prefer the HTTP URL that worked for this CLI. It also suits a browser on this host, even through a proxy.
  const pageUrl = nodes.current.url.startsWith('unix:') ? String(url) : nodes.current.url
  await shell.out(`${pageUrl.replace(/\/$/, '')}/#token=${token}`)

  if (isLocal) shell.problem('This node has no majority, so no other node accepts the link')
}

/** Formats a table with one row per credential. */
function formatIdentities(identities: readonly IdentityInfo[]): string {
  const header = ['NAME', 'ID', 'KIND', 'ROLE', 'PREFIXES', 'CREATED', 'EXPIRES']
  const rows = identities.flatMap(({ name, role, prefixes, credentials }) =>
    credentials.map(({ id, kind, createdAtMs, createdBy, expiresAtMs }) => [
      name,
      id,
      kind,
      role,
      formatPrefixes(prefixes),
      `${formatTime(createdAtMs)} by ${createdBy}`,
      formatExpiry(expiresAtMs),
    ]),
  )

  return table([header, ...rows])
}

function formatExpiry(expiresAtMs: number | null): string {
  if (expiresAtMs === null) return 'never'

  const time = formatTime(expiresAtMs)
  return expiresAtMs <= Date.now() ? `${time} (expired)` : time
}

function formatTime(timeMs: number): string {
  const toTheMinute = new Date(timeMs).toISOString().slice(0, 'YYYY-MM-DDThh:mm'.length)
  return `${toTheMinute}Z`
}

function formatPrefixes(prefixesByKind: Prefixes | null): string {
  if (prefixesByKind === null) return 'all'

  const descriptions = Object.entries(prefixesByKind).map(
    ([kind, prefixes]) => `${kind} ${prefixes.map((prefix) => prefix || '*').join(' ')}`,
  )
  return descriptions.join(', ') || 'none'
}
