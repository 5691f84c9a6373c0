// The command `tls`, for `quorate` and for the CLI of every other service.

import { createHash, generateKeyPairSync } from 'node:crypto'
import { type FileHandle, open, rm } from 'node:fs/promises'
import { basename } from 'node:path'
import type { EnabledTls } from '@quorate/client'
import { type Nodes, resultOf } from '@quorate/client/base'
import { connectAdmin } from '@quorate/client/internal'
import { type Command, UsageError } from '../command-line/index.ts'
import type { Shell } from './shell.ts'
import { addCredentialOptions, readCredentialOptions } from './tokens.ts'

const enableNotes = `
Each node certifies itself, renews its certificate, and listens on all addresses unless it has --host or --insecure.
This needs no restart. Applications on the same host can still use http://127.0.0.1. Running it again changes nothing.`

const disableNotes = `
Open connections continue. If the key of the CA has leaked, for example with a backup, run "tls disable" and
"tls enable" on a host of the group, and give all clients the new certificate. Tokens and client certificates stay valid.`

const clientNotes = `
Writes NAME.crt and NAME.key. The key is made here, and is never sent. The certificate stands for the identity until it
expires, or until "token revoke" revokes it.`

/** A node loads its library for certificates at the first use, which takes seconds on a busy host. */
const responseTimeoutMs = 30_000

export function tlsCommands(cli: Command, shell: Shell): void {
  const group = cli.command('tls').description('open the service to the network, with its own certificates')

  group
    .command('enable')
    .description('create a certificate authority, and let all nodes serve other hosts over TLS')
    .addHelpText('after', enableNotes)
    .action((_, self) =>
      shell.withNodes(self, async (nodes) => {
        const enabled = await connectAdmin(nodes).submit.enableTls(undefined, { responseTimeoutMs })
        await shell.out(describeEnabled(enabled, cli.name()))
      }),
    )

  group
    .command('ca')
    .description('print the certificate of the CA, with which clients check the nodes')
    .action((_, self) =>
      shell.withNodes(self, async (nodes) => {
        const ca: string = resultOf(await nodes.ask(() => ({ method: 'GET', path: '/tls/ca' })))
        await shell.out(ca.trimEnd())
      }),
    )

  const client = group
    .command('client')
    .description('issue a client certificate for an identity')
    .argument('<name>', 'name of the identity, such as that of an application')
  addCredentialOptions(client, shell.prefixKinds)
  client
    .option('--out <path>', 'write PATH.crt and PATH.key (default: the name)')
    .addHelpText('after', clientNotes)
    .action((name, { out = basename(name) }, self) =>
      shell.withNodes(self, async (nodes) => {
        await issue(nodes, name, readCredentialOptions(self, shell.prefixKinds), out)
        await shell.out(`Wrote ${out}.crt and ${out}.key. Use them with --cert and --key`)
      }),
    )

  group
    .command('disable')
    .description('delete the CA, and let all nodes listen as they did before "tls enable"')
    .addHelpText('after', disableNotes)
    .action((_, self) =>
      shell.withNodes(self, async (nodes) => {
        await connectAdmin(nodes).submit.disableTls()
        await shell.out('TLS is disabled. Only nodes with --host still serve other hosts')
      }),
    )

  for (const each of group.commands) shell.addConnectionOptions(each)
}

function describeEnabled({ ca, url, hasOwnCertificate }: EnabledTls, program: string): string {
  const enabled =
    url === null
      ? 'TLS is enabled. This node serves only its own host, because of its --host or --insecure.'
      : `TLS is enabled. This node listens on ${url}`
  if (hasOwnCertificate) return `${enabled}\nIt keeps the certificate of its --tls-cert.`
  const needed = `${enabled}\n\nClients need the certificate of the CA. "${program} tls ca" prints it.`
  if (url === null) return needed
  return `${needed} Or fetch and check it on the client:

  curl --insecure --output ca.pem ${url.replace(/\/$/, '')}/tls/ca
  echo '${createHash('sha256').update(ca).digest('hex')}  ca.pem' | sha256sum --check`
}

/** Creates the files first, so that the group gets no certificate that cannot be saved. */
async function issue(nodes: Nodes, name: string, fields: object, out: string): Promise<void> {
  await using keyFile = await NewFile.create(`${out}.key`, 0o600)
  await using certFile = await NewFile.create(`${out}.crt`, 0o644)
  const { publicKey, privateKey } = generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  })
  const input = { identity: name, publicKey, ...fields }
  const { cert } = await connectAdmin(nodes).submit.issueCertificate(input, { responseTimeoutMs })
  await keyFile.write(privateKey)
  await certFile.write(cert)
}

/** A file that did not exist before. It is deleted at the end of the block, unless it was written. */
class NewFile implements AsyncDisposable {
  readonly #path: string
  readonly #handle: FileHandle
  #isWritten = false

  private constructor(path: string, handle: FileHandle) {
    this.#path = path
    this.#handle = handle
  }

  static async create(path: string, mode: number): Promise<NewFile> {
    try {
      return new NewFile(path, await open(path, 'wx', mode))
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException
      const why = code === 'EEXIST' ? 'it exists already' : message
      throw new UsageError(`Cannot create ${path}: ${why}. Choose another name for the files with --out.`)
    }
  }

  async write(text: string): Promise<void> {
    await this.#handle.writeFile(text)
    this.#isWritten = true
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#handle.close()
    if (!this.#isWritten) await rm(this.#path)
  }
}
