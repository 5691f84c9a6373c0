// Connects the commands to the nodes: the connection options, their environment variables, and error
// messages.

import { once } from 'node:events'
import { type ClientOptions, type Permissions, ServiceError } from '@quorate/client'
import type { Nodes } from '@quorate/client/base'
import { longWaitMs } from '@quorate/client/internal'
import type { Machine } from '@quorate/core'
import type { Stored } from '@quorate/core/ports'
import { type AnyCommand, CliError, plain } from '../command-line/index.ts'
import type { Io } from '../command-line/io.ts'
import {
  addNodeOptions,
  explainUnauthorized,
  explainUnavailable,
  findOwnNode,
  readNodeOptions,
} from '../command-line/nodes.ts'
import { findServiceProblem } from '../host/unit-state.ts'
import { Failover } from './failover.ts'
import { GroupClient } from './group-client.ts'

/** The facts about a service that the shared commands need. */
export interface ServiceInfo {
  /** Name of the CLI, and of the systemd unit. */
  readonly name: string
  /** Default group of a node. */
  readonly group: string
  /** Default port of a node. */
  readonly port: number
  /** Kinds of names to which an identity can be restricted, such as `keys`. Each becomes an option. */
  readonly prefixKinds: readonly string[]
  /** Advice for the case that no node responds. */
  readonly startHint: string
  /** Returns the machine with which `command` replays stored data. */
  loadMachine(command: AnyCommand, stored: Stored): Promise<LoadedMachine>
  /** Names the running effects for which a drain waits. Default: their keys. */
  readonly nameEffects?: (keys: readonly string[]) => readonly string[]
}

export interface LoadedMachine {
  readonly machine: Machine
  /** The tools of the machine's own copy of `@quorate/core`, if that may be another one. */
  readonly tools?: typeof import('@quorate/core/internal/tools')
}

/** The CLI that has the commands. */
export interface Shell extends ServiceInfo, Io {
  /** Adds the options with which a command finds the nodes. */
  addConnectionOptions(command: AnyCommand): void
  /** Calls `use` with the nodes that the options of `command` name, and explains their errors. */
  withNodes(command: AnyCommand, use: (nodes: Nodes) => Promise<void>): Promise<void>
}

export function createShell(service: ServiceInfo, io: Io): Shell {
  const shell: Shell = {
    ...service,
    ...io,
    addConnectionOptions: (command) => addNodeOptions(command, findOwnNode(service.group, service.port)),
    withNodes: (command, use) => withClient(GroupClient, command, shell, ({ nodes }) => use(nodes)),
  }
  return shell
}

/**
 * A person waits, so a command gives up soon if no node responds. But it survives the death of another host.
 */
const timeouts = { deadlineMs: 1_000, outageDeadlineMs: 60_000 }

/** How long a client may take to close its sessions after a signal, in milliseconds. */
const closeMs = 2_000

/**
 * Closes a client at the end of a block. After a signal, does not wait for long, because a person waits for
 * the terminal. Any session that remains open expires automatically.
 */
export const closing = (client: Closable, { signal }: Io): AsyncDisposable => ({
  async [Symbol.asyncDispose]() {
    const stop = new AbortController()
    const hurry = (): void => void setTimeout(() => stop.abort(), closeMs).unref()
    if (signal.aborted) hurry()
    else signal.addEventListener('abort', hurry)
    await client.close({ signal: stop.signal })
  },
})

export interface Closable {
  close(options: { readonly signal: AbortSignal }): Promise<void>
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

/** Says what remains in effect, if a signal interrupts the block. */
export function noteInterruption({ signal, problem }: Io, note: string): Disposable {
  const say = (): void => problem(note)
  signal.addEventListener('abort', say)
  return { [Symbol.dispose]: () => signal.removeEventListener('abort', say) }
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
 * @param needs the permissions of a command that runs for long. If it starts on the operator's socket, it
 * then continues through the other nodes while this host's node is down
 * @throws {CliError} the service rejects a request, or no node responds
 * @throws the reason of `shell.signal`, if it fires before `use` ends
 */
export async function withClient<Client extends Closable>(
  create: new (options: ClientOptions & { warn(line: string): void }) => Client,
  command: AnyCommand,
  shell: Shell,
  use: (client: Client) => Promise<void>,
  needs?: Permissions,
): Promise<void> {
  const connection = readNodeOptions(command)
  await using failover = await Failover.start(connection, needs, shell)
  const messages = { warn: shell.problem, onWait: withoutRepeats(shell.problem) }
  const client = new create({ ...connection, ...timeouts, ...messages, fallbacks: failover?.fallbacks })
  await using _ = closing(client, shell)
  try {
    await unlessAborted(shell.signal, () => use(client))
  } catch (error) {
    throw forShell(error, shell)
  }
}

/**
 * Gives the error of a service its exit code, and a hint about what to do. Returns other errors unchanged.
 */
export const forShell = (error: unknown, service: ServiceInfo): unknown =>
  error instanceof ServiceError ? new CliError(exitCodeOf(error), explain(error, service)) : error

const exitCodes: Readonly<Record<string, number>> = {
  'bad-request': 2,
  'not-found': 3,
}

const exitCodeOf = ({ code }: ServiceError): number => exitCodes[code] ?? 1

/** Returns the message of an error, with a hint about what to do. */
export function explain(error: ServiceError, { name, group, port, startHint }: ServiceInfo): string {
  const { code, message } = error
  if (code === 'unauthorized') return explainUnauthorized(message)
  // The message can start with the location of the wrong value. Shorten `body/retries` to `retries`. For a
  // key in the URL, the location is literally `params/*`: omit it.
  if (code === 'bad-request') return message.replace(/^(params|querystring|body)\/(\* )?/, '')
  if (code !== 'unavailable') return message
  const isOwnNode = error.outcome !== 'unknown' && message.includes(`${findOwnNode(group, port)}: connect`)
  const problem = isOwnNode ? findServiceProblem(name) : null
  return problem === null ? explainUnavailable(error, startHint) : `${problem.message}. ${problem.hint}`
}
