// Connects the commands of `quorate` to its nodes.

import { type ClientOptions, type Permissions, ServiceError } from '@quorate/client'
import { type AnyCommand, CliError, type Io } from '@quorate/server/internal/command-line'
import { addNodeOptions, defaultSocket, findOwnNode } from '@quorate/server/internal/command-line/nodes'
import {
  type Closable,
  createShell,
  type ServiceInfo,
  withClient as withAnyClient,
} from '@quorate/server/internal/commands'
import { defaultPort } from './port.ts'

/** Socket file that a node of the Debian package opens. */
export const operatorSocket: string = defaultSocket('quorate')

export const quorate: ServiceInfo = {
  name: 'quorate',
  group: 'quorate',
  port: defaultPort,
  prefixKinds: ['keys', 'locks', 'jobs'],
  startHint: '"quorate doctor" checks this host, and "quorate serve --dev" starts three nodes for a trial',
  loadMachine: async (command, stored) =>
    (await import('./storage/machine.ts')).chooseMachine(command.opts(), stored),
  nameEffects: (keys) => keys.filter((key) => !namesOwnRun(key)).map((key) => key.replace(/^jobs\//, '')),
}

/**
 * Returns whether a string names the run of a job that has started this command. It would wait for itself.
 */
export function namesOwnRun(text: string): boolean {
  const { QUORATE_RUN: run, QUORATE_JOB: job } = process.env
  return run !== undefined && text.includes(`run ${run} of ${job}`)
}

/** Adds the options with which a command finds the nodes. */
export const addConnectionOptions = (command: AnyCommand): void =>
  addNodeOptions(command, findOwnNode('quorate', defaultPort))

/** Like the `withClient` of all services, with the exit codes for locks and keys. */
export const withClient = <Client extends Closable>(
  create: new (options: ClientOptions) => Client,
  command: AnyCommand,
  io: Io,
  use: (client: Client) => Promise<void>,
  needs?: Permissions,
): Promise<void> =>
  withAnyClient(create, command, createShell(quorate, io), (client) => use(client).catch(addExitCode), needs)

function addExitCode(error: unknown): never {
  if (!(error instanceof ServiceError)) throw error
  if (error.code === 'no-lock') throw new CliError(3, error.message)
  if (error.code !== 'revision-mismatch') throw error
  // The service's own message suggests HTTP headers, which do not help in a shell.
  const { revision } = error.details
  throw new CliError(4, revision === null ? 'The key does not exist' : `The key has revision ${revision}`)
}

/** Returns the first `max` items of a list. */
export async function collect<T>(
  items: AsyncIterable<T>,
  max: number = Number.POSITIVE_INFINITY,
): Promise<T[]> {
  const found: T[] = []
  for await (const item of items) if (found.push(item) >= max) break
  return found
}
