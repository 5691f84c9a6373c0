// Runs system administration tools such as systemctl and corosync-cmapctl.

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { exitCodes } from '../command-line/exit-codes.ts'
import { CliError } from '../command-line/index.ts'

/** Replaces the inherited PATH, which lacks Corosync's tools after `su` without `-`. */
const systemPath = '/usr/sbin:/usr/bin:/sbin:/bin'

/**
 * Runs a tool without a shell and returns its stdout.
 *
 * @throws {CliError} if the tool fails. The message includes its stderr.
 */
export async function execute(tool: string, ...args: string[]): Promise<string> {
  const env = { ...process.env, PATH: systemPath }

  try {
    const { stdout } = await promisify(execFile)(tool, args, { env })
    return stdout
  } catch (error) {
    throw new CliError(exitCodes.failure, (error as Error).message.trim())
  }
}
