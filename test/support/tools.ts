// Runs the workspace's tools, such as the compiler and the linter.

import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { root } from './workspace.ts'

/** Returns the path of a program that the root's devDependencies install. */
export function tool(name: string): string {
  return join(root, 'node_modules/.bin', name)
}

export interface ProcessResult {
  /**
   * The exit code, the signal that ended the program, or an error code such as `ENOENT` if it could not
   * start.
   */
  readonly end: number | string
  readonly output: string
  readonly errors: string
}

/** Runs a program and waits for its end. Never rejects, whatever the exit code. */
export function outcomeOf(
  program: string,
  arguments_: readonly string[],
  folder = root,
): Promise<ProcessResult> {
  const env = { ...process.env, NO_COLOR: '1', FORCE_COLOR: '0', npm_config_update_notifier: 'false' }
  return new Promise((resolve) => {
    const options = { cwd: folder, env, maxBuffer: Number.POSITIVE_INFINITY }
    execFile(program, arguments_, options, (error, output, errors) => {
      resolve({ end: error?.signal ?? error?.code ?? 0, output, errors })
    })
  })
}

/**
 * Runs a program. Returns what it printed on stdout.
 *
 * @throws {Error} its exit code is not 0; the message contains the command and its whole output
 */
export async function run(program: string, arguments_: readonly string[], folder = root): Promise<string> {
  const { end, output, errors } = await outcomeOf(program, arguments_, folder)
  if (end === 0) return output
  const command = [program.replace(`${root}/`, ''), ...arguments_].join(' ')
  throw new Error(`${command} exited with ${end}:\n${output}${errors}`)
}
