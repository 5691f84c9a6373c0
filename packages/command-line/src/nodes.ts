// The options with which a program reaches the nodes of a service, and their environment variables.

import { accessSync, constants, readFileSync } from 'node:fs'
import { type AnyCommand, InvalidArgumentError, Option, readEnvironment, UsageError } from './index.ts'

interface GivenOptions {
  readonly url: readonly string[]
  readonly tokenFile?: string
  readonly token?: string
  readonly ca?: string
}

/** Returns the socket file that a node of this group opens, unless `--operator` names another one. */
export const defaultSocket = (group: string): string => `/run/${encodeURIComponent(group)}/operator`

/** Returns the address of the node on this host. Prefers its socket, which needs no token. */
export function findOwnNode(defaultPath: string, port: number): string {
  const socket = process.env['QUORATE_OPERATOR'] || defaultPath
  try {
    accessSync(socket, constants.W_OK)
    return `unix:${socket}`
  } catch {
    return `http://127.0.0.1:${port}`
  }
}

/** Turns the message of an answer with the status 401 into one for the shell. Its advice about HTTP is left out. */
export const explainUnauthorized = (message: string): string =>
  `${message.split('. ')[0]}. Give a valid token with --token-file or $QUORATE_TOKEN_FILE, or run this as root on a host of the group`

/** Adds the options with which a command finds the nodes. */
export function addNodeOptions(command: AnyCommand, defaultUrl: string): void {
  const own: readonly string[] = [defaultUrl]
  const options = [
    new Option('--url <url>', 'address of a node; repeat it for each node, the nearest first')
      .default(own, own.join(' '))
      .argParser((text, urls: readonly string[]) => [...(urls === own ? [] : urls), ...parseUrls(text)]),
    new Option('--token-file <file>', 'file that contains the access token'),
    new Option('--token <token>', 'the access token itself, which other users of this host can see'),
    new Option('--ca <file>', "certificate of the authority that signed the nodes' certificates, in PEM"),
  ]
  for (const option of options) command.addOption(readEnvironment(option).helpGroup('Connection:'))
}

/** The arguments of a client. */
export interface NodeOptions {
  readonly urls: readonly string[]
  readonly token: string | undefined
  /** Certificates in PEM. */
  readonly ca: string | undefined
}

/**
 * Returns the options of a client. The command line takes precedence over the environment.
 *
 * @throws {UsageError} a file cannot be read, or the token is not a single word
 */
export function readNodeOptions(command: AnyCommand): NodeOptions {
  const { url: urls, ca, token, tokenFile } = command.opts() as unknown as GivenOptions
  const isInFile = tokenFile !== undefined && command.getOptionValueSource('token') !== 'cli'
  const found = isInFile ? read(tokenFile).trim() : token
  if (found !== undefined && !/^[!-~]+$/.test(found))
    throw new UsageError(`The access token${isInFile ? ` in ${tokenFile}` : ''} must be a single word.`)
  return { urls, token: found, ca: ca === undefined ? undefined : read(ca) }
}

function parseUrls(text: string): readonly string[] {
  const urls = text.trim().split(/\s+/)
  for (const url of urls)
    if (!/^(https?:\/\/[^/]|unix:\/)/.test(url) || !URL.canParse(url))
      throw new InvalidArgumentError(
        'It must be a URL such as http://10.0.0.1:8090 or unix:/run/quorate/operator.',
      )
  return urls
}

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch (error) {
    throw new UsageError(`Cannot read ${path}: ${(error as Error).message}`)
  }
}
