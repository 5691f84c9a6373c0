// The options with which a CLI reaches the nodes of a service, and their environment variables.

import { createPrivateKey, X509Certificate } from 'node:crypto'
import { accessSync, constants, readFileSync, statSync } from 'node:fs'
import type { ClientOptions, TlsOptions } from '@quorate/client'
import { type AnyCommand, InvalidArgumentError, Option, readEnvironment, UsageError } from './index.ts'

interface GivenOptions {
  readonly url: readonly string[]
  readonly tokenFile?: string
  readonly token?: string
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
}

/** Returns the socket file that a node of this group opens, unless `--operator` names another one. */
export const defaultSocket = (group: string): string => `/run/${encodeURIComponent(group)}/operator`

/**
 * Returns the address of the node on this host. Prefers its socket, which needs no token.
 *
 * While a node is down, any local user can take its port. So a user who is meant to use the socket never
 * falls back to the port: one who has named the socket, and root or the owner if the group has a data
 * directory in /var/lib.
 */
export function findOwnNode(group: string, port: number): string {
  const named = process.env['QUORATE_OPERATOR']
  const socket = named || defaultSocket(group)
  const data = statSync(`/var/lib/${encodeURIComponent(group)}`, { throwIfNoEntry: false })
  const isOperator = data !== undefined && [0, data.uid].includes(process.geteuid?.() ?? -1)
  return named || isOperator || mayWrite(socket) ? `unix:${socket}` : `http://127.0.0.1:${port}`
}

function mayWrite(path: string): boolean {
  try {
    accessSync(path, constants.W_OK)
    return true
  } catch {
    return false
  }
}

/**
 * Turns the message of a response with the status 401 into one for the shell. Its advice about HTTP is left
 * out.
 */
export const explainUnauthorized = (message: string): string =>
  `${message.split('. ')[0]}. Give a valid token with --token-file or $QUORATE_TOKEN_FILE, or run this as root on a host of the group`

/**
 * Adds advice for the shell to the message of a client's error `unavailable`.
 *
 * @param advice further sentences for the case that no node was found
 */
export function explainUnavailable(
  { message, outcome, cause }: Error & { readonly outcome?: string | undefined },
  ...advice: readonly string[]
): string {
  if (outcome === 'unknown') {
    return `${message}. If this command changes something, the change may have been applied`
  }
  // A node has said why it cannot serve the request.
  if (cause !== undefined) return message
  if (/self.signed certificate|unable to (verify|get)/.test(message)) {
    return `${message}. Give the certificate of the CA with --ca. The command "tls ca" prints it on a host of the group`
  }
  return [message, 'Name the nodes with --url or $QUORATE_URL', ...advice].join('. ')
}

/** Adds the options with which a command finds the nodes. */
export function addNodeOptions(command: AnyCommand, defaultUrl: string): void {
  const own: readonly string[] = [defaultUrl]
  const options = [
    new Option('--url <url>', 'address of a node; repeat it for each node, the nearest first')
      .default(own, own.join(' '))
      .argParser((text, urls: readonly string[]) => [...(urls === own ? [] : urls), ...parseUrls(text)]),
    new Option('--token-file <file>', 'file that contains the access token'),
    new Option('--token <token>', 'the access token itself, which other users of this host can see'),
    new Option('--ca <file>', "certificate of the CA that signed the nodes' certificates, in PEM"),
    new Option('--cert <file>', 'client certificate in PEM, instead of an access token'),
    new Option('--key <file>', 'private key of the client certificate'),
  ]
  for (const option of options) command.addOption(readEnvironment(option).helpGroup('Connection:'))
}

/** The arguments of a client. */
export type NodeOptions = Pick<ClientOptions, 'urls' | 'token' | 'reloadTls' | 'webSocket' | keyof TlsOptions>

/**
 * Returns the options of a client. The command line takes precedence over the environment. The client reads
 * the files again before it gives up, so a token or certificate can be replaced while a command runs.
 *
 * @throws {UsageError} a file cannot be read, the token is not a single word, or the key is not that of the
 * certificate
 */
export function readNodeOptions(command: AnyCommand): NodeOptions {
  const { url: urls, ca, cert, key, token, tokenFile } = command.opts() as unknown as GivenOptions
  if (new Set(urls.map((url) => url.startsWith('unix:'))).size > 1) {
    throw new UsageError(
      `--url must not mix the operator's socket with HTTP (got ${urls.join(' ')}). Give only one kind.`,
    )
  }
  const isInFile = tokenFile !== undefined && command.getOptionValueSource('token') !== 'cli'
  const readToken = (): string | undefined => {
    const found = isInFile ? readGivenFile(tokenFile).trim() : token
    if (found !== undefined && !/^[!-~]+$/.test(found)) {
      throw new UsageError(`The access token${isInFile ? ` in ${tokenFile}` : ''} must be a single word.`)
    }
    return found
  }
  const readTls = (): TlsOptions => ({
    ca: ca === undefined ? undefined : readGivenFile(ca),
    ...readPair(cert, key),
  })
  const readValidTls = (): TlsOptions => {
    const tls = readTls()
    if (tls.ca !== undefined) new X509Certificate(tls.ca)
    return tls
  }
  const firstToken = readToken()
  return {
    urls,
    token: isInFile ? () => readAgain([tokenFile], readToken) ?? firstToken : firstToken,
    ...readTls(),
    reloadTls: () => readAgain([ca, cert, key], readValidTls) ?? {},
    // A command makes too few calls to gain from a WebSocket.
    webSocket: false,
  }
}

function readAgain<Value>(paths: readonly (string | undefined)[], read: () => Value): Value | undefined {
  try {
    // A pipe or a terminal can be read only once.
    return paths.every((path) => path === undefined || statSync(path, { bigint: true }).isFile())
      ? read()
      : undefined
  } catch {
    // A file may be missing or incomplete while it is being replaced. The client then reports its original
    // failure.
    return undefined
  }
}

function readPair(cert: string | undefined, key: string | undefined): Pick<NodeOptions, 'cert' | 'key'> {
  if (cert === undefined && key === undefined) return {}
  if (cert === undefined || key === undefined) {
    throw new UsageError('--cert and --key must be given together.')
  }
  const pair = { cert: readGivenFile(cert), key: readGivenFile(key) }
  try {
    if (new X509Certificate(pair.cert).checkPrivateKey(createPrivateKey(pair.key))) return pair
    throw new Error('the key belongs to another certificate')
  } catch (error) {
    throw new UsageError(`Cannot use certificate ${cert} with key ${key}: ${(error as Error).message}`)
  }
}

function parseUrls(text: string): readonly string[] {
  const urls = text.trim().split(/\s+/)
  for (const url of urls) {
    if (!/^(https?:\/\/[^/]|unix:\/)/.test(url) || !URL.canParse(url)) {
      throw new InvalidArgumentError(
        'It must be a URL such as http://10.0.0.1:8090 or unix:/run/quorate/operator.',
      )
    }
  }
  return urls
}

/** Returns the text of a file that an option names. @throws {UsageError} it cannot be read */
export function readGivenFile(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    throw new UsageError(`Cannot read ${path}: ${(error as Error).message}`)
  }
}
