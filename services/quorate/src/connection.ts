// Connects the commands to the nodes: the connection options, their environment variables, and error messages.

import { once } from 'node:events'
import { type LockClientOptions, type Permissions, ServiceError } from '@quorate/client'
import { longWaitMs } from '@quorate/client/base'
import { type AnyCommand, CliError, plain } from '@quorate/server/command-line'
import {
  addNodeOptions,
  defaultSocket,
  explainUnauthorized,
  explainUnavailable,
  findOwnNode,
  readNodeOptions,
} from '@quorate/server/command-line/nodes'
import { Failover } from './failover.ts'
import type { Io } from './io.ts'
import { findServiceProblem } from './service-unit.ts'

/** Socket file that a node of the Debian package opens. */
export const operatorSocket: string = defaultSocket('quorate')

export const defaultPort = 8090

/** Adds the options with which a command finds the nodes. */
export const addConnectionOptions = (command: AnyCommand): void =>
  addNodeOptions(command, findOwnNode('quorate', defaultPort))

/** A person waits, so a command gives up soon if no node responds. But it survives the death of another host. */
const timeouts = { deadlineMs: 1_000, outageDeadlineMs: 60_000 }

/** How long a client may take to close its sessions after a signal, in milliseconds. */
const closeMs = 2_000

/**
 * Closes a client at the end of a block. After a signal, does not wait for long, because a person waits for the
 * terminal. Any session that remains open expires automatically.
 */
export const closing = (client: Closable, { signal }: Io): AsyncDisposable => ({
  async [Symbol.asyncDispose]() {
    const stop = new AbortController()
    const hurry = (): void => void setTimeout(() => stop.abort(), closeMs).unref()
    if (signal.aborted) hurry()
    else signal.addEventListener('abort', hurry)
    await client.close(stop.signal)
  },
})

interface Closable {
  close(signal: AbortSignal): Promise<void>
}

/** Returns the result of `work`, or throws the reason of `signal` as soon as it fires. */
export async function unlessAborted<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
  signal.throwIfAborted()
  const aborted = once(signal, 'abort').then(() => Promise.reject(signal.reason))
  try {
    return await Promise.race([work(), aborted])
  } catch (error) {
    // The work may have noticed the signal first, and thrown its own error.
    signal.throwIfAborted()
    throw error
  }
}

/** Says what a command waits for, unless the block ends within five seconds. */
export function announceWait(
  { problem }: Pick<Io, 'problem'>,
  describe: () => string | Promise<string>,
): Disposable {
  let isWaiting = true
  const timer = setTimeout(async () => {
    const what = await describe()
    if (isWaiting) problem(plain(`Waiting for ${what}`))
  }, longWaitMs)
  return {
    [Symbol.dispose]() {
      isWaiting = false
      clearTimeout(timer)
    },
  }
}

/** Returns a function that prints a line, unless it repeats the last one. */
export function withoutRepeats(print: (line: string) => void): (line: string) => void {
  let last = ''
  return (line) => {
    if (line !== last) print(plain(line))
    last = line
  }
}

/**
 * Calls `use` with a client, and closes the client afterwards.
 *
 * @param needs the permissions of a command that runs for long. If it starts on the operator's socket, it then continues
 * through the other nodes while this host's node is down
 * @throws {CliError} the service rejects a request, or no node responds
 * @throws the reason of `io.signal`, if it fires before `use` ends
 */
export async function withClient<Client extends Closable>(
  create: new (options: LockClientOptions) => Client,
  command: AnyCommand,
  io: Io,
  use: (client: Client) => Promise<void>,
  needs?: Permissions,
): Promise<void> {
  const connection = readNodeOptions(command)
  await using failover = await Failover.start(connection, needs, io)
  const messages = { warn: io.problem, onWait: withoutRepeats(io.problem) }
  const client = new create({ ...connection, ...timeouts, ...messages, fallbacks: failover?.fallbacks })
  await using _ = closing(client, io)
  try {
    await unlessAborted(io.signal, () => use(client))
  } catch (error) {
    throw forShell(error)
  }
}

/** Gives the error of a service its exit code, and a hint about what to do. Returns other errors unchanged. */
export const forShell = (error: unknown): unknown =>
  error instanceof ServiceError ? new CliError(exitCodeOf(error), explain(error)) : error

/** Returns the first `max` items of a list. */
export async function collect<T>(
  items: AsyncIterable<T>,
  max: number = Number.POSITIVE_INFINITY,
): Promise<T[]> {
  const found: T[] = []
  for await (const item of items) if (found.push(item) >= max) break
  return found
}

const exitCodes: Readonly<Record<string, number>> = {
  'bad-request': 2,
  'not-found': 3,
  'no-lock': 3,
  'revision-mismatch': 4,
}

const exitCodeOf = ({ code }: ServiceError): number => exitCodes[code] ?? 1

const howToStartNodes =
  '"quorate doctor" checks this host, and "quorate serve --dev" starts three nodes for a trial'

/** Returns the message of an error, with a hint about what to do. */
export function explain(error: ServiceError): string {
  const { code, message, details } = error
  // The service's own message suggests HTTP headers, which do not help in a shell.
  if (code === 'revision-mismatch')
    return details['revision'] === null
      ? 'The key does not exist'
      : `The key has revision ${details['revision']}`
  if (code === 'unauthorized') return explainUnauthorized(message)
  // The message can start with the location of the wrong value. Shorten `body/retries` to `retries`. For a key in the
  // URL, the location is literally `params/*`: omit it.
  if (code === 'bad-request') return message.replace(/^(params|querystring|body)\/(\* )?/, '')
  if (code !== 'unavailable') return message
  const isOwnNode =
    error.outcome !== 'unknown' && message.includes(`${findOwnNode('quorate', defaultPort)}: connect`)
  const problem = isOwnNode ? findServiceProblem() : null
  return problem === null ? explainUnavailable(error, howToStartNodes) : `${problem.message}. ${problem.hint}`
}
