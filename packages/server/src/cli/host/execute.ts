// Runs the administration tools of a host.

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { CliError } from '../command-line/index.ts'

/**
 * Returns the output of a command.
 *
 * @throws {CliError} it has failed; the message contains what it has printed
 */
export async function execute(program: string, ...args: string[]): Promise<string> {
  // `su` without `-` gives root a PATH that lacks Corosync's tools.
  const env = { ...process.env, PATH: '/usr/sbin:/usr/bin:/sbin:/bin' }
  try {
    return (await promisify(execFile)(program, args, { env })).stdout
  } catch (error) {
    throw new CliError(1, (error as Error).message.trim())
  }
}
