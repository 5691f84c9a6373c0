// The options that tell `quorate kv import` how to reach an etcd cluster, and what to copy from it.

import {
  type AnyCommand,
  InvalidArgumentError,
  Option,
  UsageError,
} from '@quorate/server/internal/command-line'
import {
  readBytesArgument,
  readFileArgument,
  rejectExposedSecret,
} from '@quorate/server/internal/command-line/nodes'
import { decodeText } from '../text.ts'

export interface EtcdOptions {
  readonly url: string

  /** The prefix of the keys to copy. An empty prefix selects all keys. */
  readonly prefix: string

  /** The identity that will own the imported leases. */
  readonly leaseOwner: string | undefined

  /** Whether to first delete the store's existing keys with the prefix. */
  readonly replace: boolean

  /** The contents of the TLS files, in PEM. */
  readonly tls: Readonly<Record<'ca' | 'cert' | 'key', string | undefined>>

  readonly user: { readonly name: string; readonly password: string } | null
}

/** Groups the options in the help, and thereby also marks them as requiring `--from-etcd`. */
const helpHeading = 'etcd:'

export function addEtcdOptions(command: AnyCommand): void {
  const options = [
    new Option('--from-etcd <url>', 'copy the keys and leases of this etcd, with their revisions').argParser(
      parseUrl,
    ),
    new Option('--etcd-prefix <prefix>', 'only keys that start with this'),
    new Option('--lease-owner <name>', "identity with which etcd's clients will renew their leases here"),
    new Option('--replace', "first delete the store's keys with the prefix, or all its keys"),
    new Option('--etcd-ca <file>', "certificate of the CA that signed etcd's certificate, in PEM"),
    new Option('--etcd-cert <file>', 'client certificate for etcd, in PEM'),
    new Option('--etcd-key <file>', 'private key of this certificate'),
    new Option('--etcd-user <name>', 'user of etcd'),
    new Option('--etcd-password-file <file>', 'file that contains the password of this user'),
  ]

  for (const option of options) command.addOption(option.helpGroup(helpHeading))
}

function parseUrl(text: string): string {
  if (/^https?:\/\/[^/]/.test(text) && URL.canParse(text)) return text
  throw new InvalidArgumentError('It must be a URL such as https://10.0.0.1:2379.')
}

/**
 * Validates the options and reads the files that they name. Returns `null` if `--from-etcd` was not given.
 *
 * @throws {UsageError} if an option requires another one that is missing, a file cannot be read, or the
 * password would be exposed
 */
export function readEtcdOptions(command: AnyCommand): EtcdOptions | null {
  const values = command.opts() as Readonly<Record<string, string | undefined>>

  const { fromEtcd: url, etcdPrefix: prefix = '', leaseOwner } = values
  if (url === undefined) {
    checkNoEtcdOptions(command)
    return null
  }

  const { etcdCa, etcdCert, etcdKey, etcdUser, etcdPasswordFile } = values
  if ((etcdCert === undefined) !== (etcdKey === undefined)) {
    throw new UsageError('--etcd-cert and --etcd-key must be given together.')
  }
  if ((etcdUser === undefined) !== (etcdPasswordFile === undefined)) {
    throw new UsageError('--etcd-user and --etcd-password-file must be given together.')
  }
  if (etcdUser !== undefined) rejectExposedSecret(command, 'The password for etcd', [url])

  const tls = {
    ca: readOptionalFile(etcdCa),
    cert: readOptionalFile(etcdCert),
    key: readOptionalFile(etcdKey),
  }
  const user = etcdUser === undefined ? null : { name: etcdUser, password: readPassword(etcdPasswordFile) }
  return { url, prefix, leaseOwner, replace: 'replace' in values, tls, user }
}

function checkNoEtcdOptions(command: AnyCommand): void {
  const values = command.opts()

  for (const option of command.options) {
    if (option.helpGroupHeading === helpHeading && option.attributeName() in values) {
      throw new UsageError(`${option.long} needs --from-etcd.`)
    }
  }
}

/** Reads a password file, without its final newline. */
function readPassword(path: string | undefined): string {
  if (path === undefined) return ''
  return decodeText(readBytesArgument(path), path).replace(/\r?\n$/, '')
}

function readOptionalFile(path: string | undefined): string | undefined {
  return path === undefined ? undefined : readFileArgument(path)
}
