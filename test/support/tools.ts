// Runs the workspace's tools, such as the compiler and the linter.

import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { root } from './workspace.ts'

/** Returns the path of a binary from the devDependencies of the root or of scripts/tools. */
export function tool(name: string): string {
  return join(root, 'node_modules/.bin', name)
}

export interface ProcessResult {
  /**
   * The exit code, the signal that killed the process, or an error code such as `ENOENT` if it could not
   * start.
   */
  readonly end: number | string

  readonly output: string
  readonly errors: string
}

/** Runs a binary and waits for it to exit. Never rejects, whatever the exit code. */
export function outcomeOf(binary: string, args: readonly string[], folder = root): Promise<ProcessResult> {
  const env = { ...process.env, NO_COLOR: '1', FORCE_COLOR: '0', npm_config_update_notifier: 'false' }

  return new Promise((resolve) => {
    const options = { cwd: folder, env, maxBuffer: Number.POSITIVE_INFINITY }
    execFile(binary, args, options, (error, output, errors) => {
      resolve({ end: error?.signal ?? error?.code ?? 0, output, errors })
    })
  })
}

/**
 * Runs a binary and returns its stdout.
 *
 * @throws {Error} if its exit code is not 0; the message contains the command and its whole output
 */
export async function run(binary: string, args: readonly string[], folder = root): Promise<string> {
  const { end, output, errors } = await outcomeOf(binary, args, folder)
  if (end === 0) return output

  const command = [binary.replace(`${root}/`, ''), ...args].join(' ')
  throw new Error(`${command} exited with ${end}:\n${output}${errors}`)
}
