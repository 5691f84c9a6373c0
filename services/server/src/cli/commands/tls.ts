// The `tls` command, which manages the group's built-in CA and issues client certificates.

import { createHash, generateKeyPairSync } from 'node:crypto'
import { type FileHandle, open, rm } from 'node:fs/promises'
import { basename } from 'node:path'
import type { EnabledTls } from '@quorate/client'
import { type Nodes, resultOf } from '@quorate/client/base'
import { connectAdmin } from '@quorate/client/internal'
import { type Command, notDash, UsageError } from '../command-line/index.ts'
import type { Shell } from './shell.ts'
import { addCredentialOptions, readCredentialOptions } from './tokens.ts'

const enableHelp = `
Each node certifies itself, renews its certificate, and listens on all addresses unless it has --host or --insecure.
This needs no restart. Applications on the same host can still use http://127.0.0.1. Running it again changes nothing.`

const disableHelp = `
Open connections continue. If the key of the CA has leaked, for example with a backup, run "tls disable" and
"tls enable" on a host of the group, and give all clients the new certificate. Tokens and client certificates stay valid.`

const clientHelp = `
Writes NAME.crt and NAME.key. The key is made here, and is never sent. The certificate stands for the identity until it
expires, or until "token revoke" revokes it.`

/** A node loads its certificate library on first use, which takes seconds on a busy host. */
const responseTimeoutMs = 30_000

const keyFileMode = 0o600
const certFileMode = 0o644

export function addTlsCommands(cli: Command, shell: Shell): void {
  const parent = cli.command('tls').description('open the service to the network, with its own certificates')

  addEnableCommand(parent, cli.name(), shell)
  addCaCommand(parent, shell)
  addClientCommand(parent, shell)
  addDisableCommand(parent, shell)

  for (const command of parent.commands) shell.addConnectionOptions(command)
}

function addEnableCommand(parent: Command, cliName: string, shell: Shell): void {
  parent
    .command('enable')
    .description('create a certificate authority, and let all nodes serve other hosts over TLS')
    .addHelpText('after', enableHelp)
    .action((_, command) =>
      shell.withNodes(command, async (nodes) => {
        const enabled = await connectAdmin(nodes).submit.enableTls(undefined, { responseTimeoutMs })
        await shell.out(describeEnabled(enabled, cliName))
      }),
    )
}

function addCaCommand(parent: Command, shell: Shell): void {
  parent
    .command('ca')
    .description('print the certificate of the CA, with which clients check the nodes')
    .action((_, command) =>
      shell.withNodes(command, async (nodes) => {
        const response = await nodes.ask(() => ({ method: 'GET', path: '/tls/ca' }))
        const ca: string = resultOf(response)
        await shell.out(ca.trimEnd())
      }),
    )
}

function addClientCommand(parent: Command, shell: Shell): void {
  const subcommand = parent
    .command('client')
    .description('issue a client certificate for an identity')
    .argument('<name>', 'name of the identity, such as that of an application')
  addCredentialOptions(subcommand, shell.prefixKinds)

  subcommand
    .option('--out <path>', 'write PATH.crt and PATH.key (default: the name)', notDash)
    .addHelpText('after', clientHelp)
    .action((name, { out = basename(name) }, command) =>
      shell.withNodes(command, async (nodes) => {
        await issueCertificate(nodes, name, readCredentialOptions(command, shell.prefixKinds), out)
        await shell.out(`Wrote ${out}.crt and ${out}.key. Use them with --cert and --key`)
      }),
    )
}

function addDisableCommand(parent: Command, shell: Shell): void {
  parent
    .command('disable')
    .description('delete the CA, and let all nodes listen as they did before "tls enable"')
    .addHelpText('after', disableHelp)
    .action((_, command) =>
      shell.withNodes(command, async (nodes) => {
        await connectAdmin(nodes).submit.disableTls()
        await shell.out('TLS is disabled. Only nodes with --host still serve other hosts')
      }),
    )
}

function describeEnabled({ ca, url, hasOwnCertificate }: EnabledTls, cliName: string): string {
  const summary =
    url === null
      ? 'TLS is enabled. This node serves only its own host, because of its --host or --insecure.'
      : `TLS is enabled. This node listens on ${url}`
  if (hasOwnCertificate) return `${summary}\nIt keeps the certificate of its --tls-cert.`

  const caHint = `Clients need the certificate of the CA. "${cliName} tls ca" prints it.`
  if (url === null) return `${summary}\n\n${caHint}`

  const baseUrl = url.replace(/\/$/, '')
  const checksum = createHash('sha256').update(ca).digest('hex')
  return `${summary}\n\n${caHint} Or fetch and check it on the client:

  curl --insecure --output ca.pem ${baseUrl}/tls/ca
  echo '${checksum}  ca.pem' | sha256sum --check`
}

/** Generates a key pair, has the group certify the public key, and saves the private key and certificate. */
async function issueCertificate(
  nodes: Nodes,
  identity: string,
  credentialOptions: object,
  basePath: string,
): Promise<void> {
  // Create the files first, so that the group does not issue a certificate that we cannot save.
  await using keyFile = await ReservedFile.create(`${basePath}.key`, keyFileMode)
  await using certFile = await ReservedFile.create(`${basePath}.crt`, certFileMode)

  const { publicKey, privateKey } = generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  })
  const input = { identity, publicKey, ...credentialOptions }
  const { cert } = await connectAdmin(nodes).submit.issueCertificate(input, { responseTimeoutMs })

  await keyFile.write(privateKey)
  await certFile.write(cert)
}

/** A newly created, empty file. Disposing of it deletes it again unless it has been written. */
class ReservedFile implements AsyncDisposable {
  readonly #path: string
  readonly #handle: FileHandle
  #isWritten = false

  private constructor(path: string, handle: FileHandle) {
    this.#path = path
    this.#handle = handle
  }

  static async create(path: string, mode: number): Promise<ReservedFile> {
    try {
      return new ReservedFile(path, await open(path, 'wx', mode))
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException
      const reason = code === 'EEXIST' ? 'it exists already' : message
      throw new UsageError(`Cannot create ${path}: ${reason}. Choose another name for the files with --out.`)
    }
  }

  async write(text: string): Promise<void> {
    await this.#handle.writeFile(text)
    await this.#handle.sync()
    this.#isWritten = true
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using _handle = this.#handle
    if (!this.#isWritten) await rm(this.#path)
  }
}
