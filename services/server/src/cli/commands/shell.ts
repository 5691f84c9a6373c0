// The context in which CLI commands run. A `Shell` combines the description of a service with the process's
// input, output and signals. The helpers in this file connect a command to the nodes, keep the user informed
// while it waits, and turn service errors into messages and exit codes.

import { once } from 'node:events'
import { type ClientOptions, type Permissions, ServiceError } from '@quorate/client'
import type { Nodes } from '@quorate/client/base'
import { listNodeProblems, longWaitMs } from '@quorate/client/internal'
import type { Machine } from '@quorate/core'
import type { Stored } from '@quorate/core/ports'
import { formatExplanation } from '@quorate/util'
import { exitCodes } from '../command-line/exit-codes.ts'
import { type AnyCommand, CliError, plain } from '../command-line/index.ts'
import type { Io } from '../command-line/io.ts'
import {
  addNodeOptions,
  explainUnauthorized,
  explainUnavailable,
  findOwnNode,
  readNodeOptions,
  shortMessageOf,
} from '../command-line/nodes.ts'
import { findServiceProblem, unresponsive } from '../host/unit-state.ts'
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

  /** Advice to print when no node responds. */
  readonly startHint: string

  /** Returns the machine with which `command` replays stored data. */
  loadMachine(command: AnyCommand, stored: Stored): Promise<LoadedMachine>

  /** Names the running effects for which a drain waits. Default: their keys. */
  readonly nameEffects?: (keys: readonly string[]) => readonly string[]
}

export interface LoadedMachine {
  readonly machine: Machine

  /** The tools from the machine's copy of `@quorate/core`, if that may differ from the CLI's copy. */
  readonly tools?: typeof import('@quorate/core/internal/tools')
}

/** Everything that a command needs from the CLI that it belongs to. */
export interface Shell extends ServiceInfo, Io {
  /** Adds `--url` and the credential options to a command. */
  addConnectionOptions(command: AnyCommand): void

  /** Calls `use` with the nodes selected by the command's options. See {@link withClient}. */
  withNodes(command: AnyCommand, use: (nodes: Nodes) => Promise<void>): Promise<void>
}

export interface OutputOptions {
  /** Print JSON instead of human-readable text. */
  readonly json?: boolean | undefined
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
 * A user is waiting, so give up quickly if no node responds at all. Wait longer during an outage, so that a
 * command survives the failure of another host.
 */
const retryDeadlines = { deadlineMs: 1_000, outageDeadlineMs: 60_000 }

/** How long a client may take to close its sessions after a signal. */
const closeTimeoutMs = 2_000

/** The failover permissions for a command that only reads. */
export const readerPermissions: Permissions = { role: 'reader', prefixes: null }

export interface Closable {
  close(options: { readonly signal: AbortSignal }): Promise<void>
}

/**
 * Closes a client at the end of an `await using` block. After a signal, the wait is cut short because the
 * user wants the terminal back. Any session that remains open expires automatically.
 */
export function closing(client: Closable, { signal }: Io): AsyncDisposable {
  return {
    async [Symbol.asyncDispose]() {
      const timeout = new AbortController()
      const startTimeout = (): void => {
        setTimeout(() => timeout.abort(), closeTimeoutMs).unref()
      }

      if (signal.aborted) {
        startTimeout()
      } else {
        signal.addEventListener('abort', startTimeout)
      }

      await client.close({ signal: timeout.signal })
    },
  }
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

/** Tells the user what the command is waiting for if a `using` block takes more than five seconds. */
export function announceWait(
  { problem }: Pick<Io, 'problem'>,
  describe: () => string | Promise<string>,
): Disposable {
  let isWaiting = true
  const timer = setTimeout(async () => {
    const subject = await describe()

    // The block may have finished while `describe` was running.
    if (isWaiting) problem(plain(`Waiting for ${subject}`))
  }, longWaitMs)

  return {
    [Symbol.dispose]() {
      isWaiting = false
      clearTimeout(timer)
    },
  }
}

/** Prints `notice` if a signal interrupts a `using` block. Use it to tell the user what remains in effect. */
export function warnOnInterrupt({ signal, problem }: Io, notice: string): Disposable {
  const printNotice = (): void => problem(notice)

  signal.addEventListener('abort', printNotice)
  return { [Symbol.dispose]: () => signal.removeEventListener('abort', printNotice) }
}

/** Wraps `print` so that it sanitizes lines and skips consecutive duplicates. */
export function withoutRepeats(print: (line: string) => void): (line: string) => void {
  let lastLine = ''

  return (line) => {
    if (line !== lastLine) print(plain(line))
    lastLine = line
  }
}

/**
 * Returns a function with which a polling command prints its progress: the response itself with `--json`, and
 * its description otherwise. Consecutive duplicates are skipped.
 */
export function createProgressPrinter(
  io: Io,
  { json }: OutputOptions,
): (response: object, description: string) => Promise<void> {
  let lastLine = ''

  return async (response, description) => {
    const line = json ? JSON.stringify(response) : plain(description)
    if (line !== lastLine) await io.out(line)
    lastLine = line
  }
}

/**
 * Creates a client from the command's connection options, calls `use` with it, and closes it afterwards.
 *
 * @param failoverPermissions lets a long-running command that starts on the operator socket continue through
 * the other nodes, with these permissions, while the local node is down
 * @throws {CliError} if the service rejects a request, or no node responds
 * @throws the reason of `shell.signal`, if it fires before `use` finishes
 */
export async function withClient<Client extends Closable>(
  clientClass: new (options: ClientOptions & { warn(line: string): void }) => Client,
  command: AnyCommand,
  shell: Shell,
  use: (client: Client) => Promise<void>,
  failoverPermissions?: Permissions,
): Promise<void> {
  const connection = readNodeOptions(command)
  await using failover = await Failover.start(connection, failoverPermissions, shell)

  const client = new clientClass({
    ...connection,
    ...retryDeadlines,
    warn: shell.problem,
    onWait: withoutRepeats(shell.problem),
    fallbacks: failover?.fallbacks,
  })
  await using _closing = closing(client, shell)

  try {
    await unlessAborted(shell.signal, () => use(client))
  } catch (error) {
    throw toCliError(error, shell)
  }
}

/** Converts a `ServiceError` into a `CliError` with an exit code and a hint. Other errors pass through. */
export function toCliError(error: unknown, service: ServiceInfo): unknown {
  if (!(error instanceof ServiceError)) return error
  return new CliError(chooseExitCode(error), explain(error, service))
}

function chooseExitCode({ code }: ServiceError): number {
  if (code === 'bad-request' || code === 'open-prefix') return exitCodes.usage
  if (code === 'not-found') return exitCodes.notFound
  return exitCodes.failure
}

/** Rewrites an error's message for CLI users, adding a hint where there is one. */
export function explain(error: ServiceError, service: ServiceInfo): string {
  switch (error.code) {
    case 'unauthorized':
      return explainUnauthorized(error)
    case 'bad-request':
      return shortMessageOf(error)
    case 'unavailable':
      return explainOutage(error, service)
    default:
      return error.message
  }
}

function explainOutage(error: ServiceError, { name, group, port, startHint }: ServiceInfo): string {
  const ownNode = findOwnNode(group, port)
  const ownFailure = listNodeProblems(error).find(({ url }) => url === ownNode)?.kind

  // If we could not even connect to the local node, systemd may know why.
  if (error.outcome !== 'unknown' && ownFailure === 'unreachable') {
    const problem = findServiceProblem(name)
    if (problem !== null) return formatExplanation(problem)
  }

  // The operator's socket has accepted the connection, so there is a node, and starting one would not help.
  if (ownNode.startsWith('unix:') && ownFailure === 'timeout') {
    const failure = error.outcome === 'unknown' ? explainUnavailable(error) : error.message
    return `${failure}. ${formatExplanation(unresponsive(name))}`
  }

  return explainUnavailable(error, startHint)
}
