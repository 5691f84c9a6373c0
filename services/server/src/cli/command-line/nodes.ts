// The connection options of a CLI: which nodes to contact, and with which credentials.
//
// A node can be reached over HTTP, with a token or a client certificate, or through its operator socket. This
// is a Unix socket that needs no credentials, because only root and the service's user can open it.

import { createPrivateKey, X509Certificate } from 'node:crypto'
import { accessSync, constants, readFileSync, statSync } from 'node:fs'
import type { ClientOptions, ServiceError, TlsOptions } from '@quorate/client'
import { isExposedUrl, listNodeProblems } from '@quorate/client/internal'
import {
  type AnyCommand,
  InvalidArgumentError,
  Option,
  readEnvironment,
  splitList,
  UsageError,
} from './index.ts'

interface ParsedOptions {
  readonly url: readonly string[]
  readonly tokenFile?: string
  readonly token?: string
  readonly allowTokenOverHttp?: boolean
  readonly ca?: string
  readonly cert?: string
  readonly key?: string
}

const rootUid = 0

/** One or more printable ASCII characters other than a space. */
const tokenPattern = /^[!-~]+$/

/** Returns the path of a group's operator socket when `--operator` is not given. */
export function defaultSocket(group: string): string {
  return `/run/${encodeURIComponent(group)}/operator`
}

/**
 * Returns the URL of the node on this host, preferring its operator socket.
 *
 * While a node is down, any local user can bind its port. Users who are expected to use the socket therefore
 * never fall back to the port. That applies to anyone who sets `QUORATE_OPERATOR` and, if the group has a
 * data directory in /var/lib, to root and the directory's owner.
 */
export function findOwnNode(group: string, port: number): string {
  const configuredSocket = process.env['QUORATE_OPERATOR']
  const socket = configuredSocket || defaultSocket(group)

  if (isLocalOperator(group) || configuredSocket || isWritable(socket)) return `unix:${socket}`
  return `http://127.0.0.1:${port}`
}

function isLocalOperator(group: string): boolean {
  const dataDirectory = statSync(`/var/lib/${encodeURIComponent(group)}`, { throwIfNoEntry: false })
  if (dataDirectory === undefined) return false

  const uid = process.geteuid?.()
  return uid === rootUid || uid === dataDirectory.uid
}

function isWritable(path: string): boolean {
  try {
    accessSync(path, constants.W_OK)
    return true
  } catch {
    return false
  }
}

/** Returns an error's message without the parts that matter only to somebody who speaks HTTP. */
export function shortMessageOf({ message, details }: ServiceError): string {
  const { shortMessage } = details
  return typeof shortMessage === 'string' ? shortMessage : message
}

/** Adds advice for CLI users to the message of a 401 response. */
export function explainUnauthorized(error: ServiceError): string {
  return `${shortMessageOf(error)}. Give a valid token with --token-file or $QUORATE_TOKEN_FILE, or run this as root on a host of the group`
}

/**
 * Adds advice for CLI users to the message of an `unavailable` error.
 *
 * @param advice sentences to append if no node could be reached
 */
export function explainUnavailable(error: ServiceError, ...advice: readonly string[]): string {
  const { message, outcome, cause } = error
  if (outcome === 'unknown') {
    return `${message}. If this command changes something, the change may have been applied`
  }

  // If there is a cause, a node responded and has already explained the problem.
  if (cause !== undefined) return message

  if (listNodeProblems(error).some(({ kind }) => kind === 'untrusted')) {
    return `${message}. Give the certificate of the CA with --ca. The command "tls ca" prints it on a host of the group`
  }
  return [message, 'Name the nodes with --url or $QUORATE_URL', ...advice].join('. ')
}

/** Adds the connection options to a command. Each of them can also be set in the environment. */
export function addNodeOptions(command: AnyCommand, defaultUrl: string): void {
  const defaultUrls: readonly string[] = [defaultUrl]

  function collectUrls(text: string, previous: readonly string[]): readonly string[] {
    // For the first `--url`, commander passes the default as `previous`. Replace it instead of extending it.
    if (previous === defaultUrls) return parseUrls(text)
    return [...previous, ...parseUrls(text)]
  }

  const options = [
    new Option('--url <url>', 'address of a node; repeat it for each node, the nearest first')
      .default(defaultUrls, defaultUrl)
      .argParser(collectUrls),
    new Option('--token-file <file>', 'file that contains the access token'),
    new Option('--token <token>', 'the access token itself, which other users of this host can see'),
    new Option(
      '--allow-token-over-http',
      'send the token to other hosts without TLS, where the network can read it',
    ),
    new Option('--ca <file>', "certificate of the CA that signed the nodes' certificates, in PEM"),
    new Option('--cert <file>', 'client certificate in PEM, instead of an access token'),
    new Option('--key <file>', 'private key of the client certificate'),
  ]
  for (const option of options) command.addOption(readEnvironment(option).helpGroup('Connection:'))
}

/** The client options that a command line determines. */
export type NodeOptions = Pick<
  ClientOptions,
  'urls' | 'token' | 'allowTokenOverHttp' | 'reloadTls' | 'webSocket' | keyof TlsOptions
>

/**
 * Converts a command's connection options into client options. The command line takes precedence over the
 * environment. The client rereads the credential files before it gives up, so a token or certificate can be
 * rotated while a command runs.
 *
 * @throws {UsageError} if the URLs mix sockets with HTTP, a file cannot be read, the token is not a single
 * word or would be exposed, or the key does not match the certificate
 */
export function readNodeOptions(command: AnyCommand): NodeOptions {
  const options = command.opts() as unknown as ParsedOptions
  rejectMixedUrls(options.url)

  const token = readTokenOption(command, options)
  if (token !== undefined) rejectExposedSecret(command, 'The access token', options.url)

  return {
    urls: options.url,
    token,
    allowTokenOverHttp: options.allowTokenOverHttp,
    ...readTlsFiles(options),
    reloadTls: () => rereadTlsFiles(options) ?? {},
    // A command makes too few calls to benefit from a WebSocket.
    webSocket: false,
  }
}

/**
 * Checks the URLs to which a command with the connection options is about to send a secret.
 *
 * @param secret the subject of the error message
 * @throws {UsageError} if the secret would cross the network in clear text, and the user has not allowed that
 */
export function rejectExposedSecret(command: AnyCommand, secret: string, urls: readonly string[]): void {
  const { allowTokenOverHttp } = command.opts() as unknown as ParsedOptions
  const exposedUrl = urls.map((url) => new URL(url)).find(isExposedUrl)
  if (exposedUrl === undefined || allowTokenOverHttp) return

  throw new UsageError(
    `${secret} would cross the network in clear text to ${exposedUrl.origin}. Use an https: URL. If the server has no TLS ` +
      'and you trust the network, add --allow-token-over-http or set QUORATE_ALLOW_TOKEN_OVER_HTTP=1.',
  )
}

function rejectMixedUrls(urls: readonly string[]): void {
  const socketCount = urls.filter((url) => url.startsWith('unix:')).length
  if (socketCount > 0 && socketCount < urls.length) {
    throw new UsageError(
      `--url must not mix the operator's socket with HTTP (got ${urls.join(' ')}). Give only one kind.`,
    )
  }
}

/** Returns the token itself or, if it comes from a file, a function that reads its current value. */
function readTokenOption(command: AnyCommand, { token, tokenFile }: ParsedOptions): NodeOptions['token'] {
  if (tokenFile !== undefined && command.getOptionValueSource('token') !== 'cli') {
    const initialToken = readTokenFile(tokenFile)
    return () => tryReread([tokenFile], () => readTokenFile(tokenFile)) ?? initialToken
  }

  if (token !== undefined && !tokenPattern.test(token)) {
    throw new UsageError('The access token must be a single word.')
  }
  return token
}

function readTokenFile(path: string): string {
  const token = readFileArgument(path).trim()
  if (!tokenPattern.test(token)) throw new UsageError(`The access token in ${path} must be a single word.`)

  return token
}

function readTlsFiles({ ca, cert, key }: ParsedOptions): TlsOptions {
  return {
    ca: ca === undefined ? undefined : readFileArgument(ca),
    ...readClientCertificate(cert, key),
  }
}

function rereadTlsFiles(options: ParsedOptions): TlsOptions | undefined {
  return tryReread([options.ca, options.cert, options.key], () => {
    const tls = readTlsFiles(options)

    // The constructor throws if the certificate is malformed or only partly written.
    if (tls.ca !== undefined) new X509Certificate(tls.ca)
    return tls
  })
}

/** Returns the result of `read`, or `undefined` if it fails or the files cannot be read a second time. */
function tryReread<Value>(paths: readonly (string | undefined)[], read: () => Value): Value | undefined {
  try {
    // A pipe or a terminal can be read only once.
    const areRegularFiles = paths.every((path) => path === undefined || statSync(path).isFile())
    return areRegularFiles ? read() : undefined
  } catch {
    // A file may be missing or incomplete while being replaced. The client then reports its original failure.
    return undefined
  }
}

function readClientCertificate(
  cert: string | undefined,
  key: string | undefined,
): Pick<NodeOptions, 'cert' | 'key'> {
  if (cert === undefined && key === undefined) return {}
  if (cert === undefined || key === undefined) {
    throw new UsageError('--cert and --key must be given together.')
  }

  const pair = { cert: readFileArgument(cert), key: readFileArgument(key) }
  try {
    if (new X509Certificate(pair.cert).checkPrivateKey(createPrivateKey(pair.key))) return pair
    throw new Error('the key belongs to another certificate')
  } catch (error) {
    throw new UsageError(`Cannot use certificate ${cert} with key ${key}: ${(error as Error).message}`)
  }
}

function parseUrls(text: string): readonly string[] {
  const urls = splitList(text)

  for (const url of urls) {
    if (!/^(https?:\/\/[^/]|unix:\/)/.test(url) || !URL.canParse(url)) {
      throw new InvalidArgumentError(
        'It must be a URL such as https://10.0.0.1:8090 or unix:/run/quorate/operator.',
      )
    }
  }

  return urls
}

/**
 * Reads a token or a PEM file that the user named in an option. It need not be valid UTF-8, because OpenSSL
 * writes other bytes between the blocks of a PEM file.
 *
 * @throws {UsageError} if the file cannot be read
 */
export function readFileArgument(path: string): string {
  return new TextDecoder().decode(readBytesArgument(path))
}

/** @throws {UsageError} if the file cannot be read */
export function readBytesArgument(path: string): Uint8Array {
  try {
    return readFileSync(path)
  } catch (error) {
    throw new UsageError(`Cannot read ${path}: ${(error as Error).message}`)
  }
}
