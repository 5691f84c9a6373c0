// Connects CLI commands to the nodes of `quorate serve`, using the helpers that all service CLIs share.

import type { ClientOptions, Permissions } from '@quorate/client'
import { type AnyCommand, CliError, type Io } from '@quorate/server/internal/command-line'
import { addNodeOptions, defaultSocket, findOwnNode } from '@quorate/server/internal/command-line/nodes'
import {
  type Closable,
  createShell,
  type ServiceInfo,
  withClient as withAnyClient,
} from '@quorate/server/internal/commands'
import { exitCodes, hasErrorCode } from './errors.ts'
import { defaultPort } from './port.ts'

/** The Unix socket on which a node from the Debian package serves operators. */
export const operatorSocket: string = defaultSocket('quorate')

/** Describes this service to the shared operator commands, such as `status` and `backup`. */
export const quorate: ServiceInfo = {
  name: 'quorate',
  group: 'quorate',
  port: defaultPort,
  prefixKinds: ['keys', 'locks', 'jobs'],
  startHint: '"quorate doctor" checks this host, and "quorate serve --dev" starts three nodes for a trial',

  async loadMachine(command, stored) {
    const { chooseMachine } = await import('./storage/machine.ts')
    return chooseMachine(command.opts(), stored)
  },

  nameEffects(keys) {
    return keys.map((key) => key.replace(/^jobs\//, '')).filter((name) => !isEnclosingRun(name))
  },
}

/**
 * Returns whether an effect, named by its key within the jobs service, is the job run that started this
 * process. A command must not wait for that run, because it would be waiting for itself.
 */
export function isEnclosingRun(effectKey: string): boolean {
  const { QUORATE_RUN: run, QUORATE_JOB: job } = process.env
  return run !== undefined && effectKey === `run ${run} of ${job}`
}

/** Adds the options that tell a command how to reach the nodes, such as `--url`. */
export function addConnectionOptions(command: AnyCommand): void {
  addNodeOptions(command, findOwnNode('quorate', defaultPort))
}

/**
 * Creates a client from the command's connection options, passes it to `use`, and closes it afterwards.
 * Errors from the service are turned into exit codes.
 *
 * @param failoverPermissions the permissions that a long-running command needs in order to fail over to
 * another node
 */
export function withClient<Client extends Closable>(
  clientClass: new (options: ClientOptions) => Client,
  command: AnyCommand,
  io: Io,
  use: (client: Client) => Promise<void>,
  failoverPermissions?: Permissions,
): Promise<void> {
  const useWithExitCodes = (client: Client) => use(client).catch(rethrowWithExitCode)
  return withAnyClient(clientClass, command, createShell(quorate, io), useWithExitCodes, failoverPermissions)
}

/** Assigns exit codes to the errors that are specific to locks and keys. */
function rethrowWithExitCode(error: unknown): never {
  if (hasErrorCode(error, 'no-lock')) throw new CliError(exitCodes.notFound, error.message)
  if (hasErrorCode(error, 'not-holder')) throw new CliError(exitCodes.conflict, error.message)

  if (hasErrorCode(error, 'revision-mismatch')) {
    // Replace the service's message, which suggests HTTP headers that are of no use in a shell.
    const { revision } = error.details
    const message = revision === null ? 'The key does not exist' : `The key has revision ${revision}`
    throw new CliError(exitCodes.conflict, message)
  }

  throw error
}

/** Collects items into an array, and stops reading once it has `limit` of them. */
export async function collect<T>(
  items: AsyncIterable<T>,
  limit: number = Number.POSITIVE_INFINITY,
): Promise<T[]> {
  const collected: T[] = []

  for await (const item of items) {
    collected.push(item)
    if (collected.length >= limit) break
  }
  return collected
}
