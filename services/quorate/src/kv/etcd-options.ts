// The options with which `quorate kv import` reaches an etcd.

import { readFileSync } from 'node:fs'
import {
  type AnyCommand,
  InvalidArgumentError,
  Option,
  UsageError,
} from '@quorate/server/internal/command-line'

const heading = 'etcd:'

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
  for (const option of options) command.addOption(option.helpGroup(heading))
}

function parseUrl(text: string): string {
  if (/^https?:\/\/[^/]/.test(text) && URL.canParse(text)) return text
  throw new InvalidArgumentError('It must be a URL such as https://10.0.0.1:2379.')
}

export interface EtcdOptions {
  readonly url: string
  readonly prefix: string
  readonly leaseOwner: string | undefined
  readonly replaces: boolean
  /** In PEM. */
  readonly tls: { readonly [Name in 'ca' | 'cert' | 'key']: string | undefined }
  readonly user: { readonly name: string; readonly password: string } | null
}

/**
 * Returns `null` without `--from-etcd`.
 *
 * @throws {UsageError} an option lacks its partner, or a file cannot be read
 */
export function readEtcdOptions(command: AnyCommand): EtcdOptions | null {
  const given = command.opts() as Readonly<Record<string, string | undefined>>
  const {
    fromEtcd: url,
    etcdPrefix: prefix = '',
    etcdCa,
    etcdCert,
    etcdKey,
    etcdUser,
    etcdPasswordFile,
  } = given
  if (url === undefined) {
    const stray = command.options.find(
      (each) => each.helpGroupHeading === heading && each.attributeName() in given,
    )
    if (stray !== undefined) throw new UsageError(`${stray.long} needs --from-etcd.`)
    return null
  }
  if ((etcdCert === undefined) !== (etcdKey === undefined)) {
    throw new UsageError('--etcd-cert and --etcd-key must be given together.')
  }
  if ((etcdUser === undefined) !== (etcdPasswordFile === undefined)) {
    throw new UsageError('--etcd-user and --etcd-password-file must be given together.')
  }
  const [ca, cert, key, password = ''] = [etcdCa, etcdCert, etcdKey, etcdPasswordFile].map(readOption)
  const user = etcdUser === undefined ? null : { name: etcdUser, password: password.replace(/\r?\n$/, '') }
  return {
    url,
    prefix,
    leaseOwner: given['leaseOwner'],
    replaces: 'replace' in given,
    tls: { ca, cert, key },
    user,
  }
}

function readOption(path: string | undefined): string | undefined {
  try {
    return path === undefined ? undefined : readFileSync(path, 'utf8')
  } catch (error) {
    throw new UsageError(`Cannot read ${path}: ${(error as Error).message}`)
  }
}
