// Lets root run a command as a less trusted user.
//
// That user can take over the child process, for example with a debugger. The child therefore gets nothing of
// root's: no terminal, environment, supplementary groups, working directory or open files. Its output is
// untrusted text.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import type { Readable } from 'node:stream'
import { exitCodes } from '../command-line/exit-codes.ts'
import { CliError, plain } from '../command-line/index.ts'
import { execute } from './execute.ts'

/** Only the end of a longer output is kept. */
const outputLengthMax = 64 * 1024

interface RunOptions {
  readonly user: string

  /** The child's whole environment. */
  readonly env: Readonly<Record<string, string>>

  /** Kills the child. */
  readonly signal: AbortSignal
}

/**
 * Runs a command without a shell, and returns its stdout.
 *
 * @throws {CliError} if the command fails. The message is its stderr, without control characters.
 * @throws the signal's reason
 */
export async function runAsUser(
  command: string,
  args: readonly string[],
  { user, env, signal }: RunOptions,
): Promise<string> {
  const uid = Number(await execute('id', '--user', '--', user))
  const gid = Number(await execute('id', '--group', '--', user))
  signal.throwIfAborted()

  // `detached` starts a new session, and setting the user also drops the supplementary groups.
  const child = spawn(command, args, { uid, gid, env, cwd: '/', detached: true, stdio: listPipes() })
  const readStdout = collect(child.stdout as Readable)
  const readStderr = collect(child.stderr as Readable)

  try {
    const [code, signalName] = await once(child, 'close', { signal })
    if (code === 0) return readStdout()

    const reason =
      readStderr().trim().replaceAll('\n', ' ') || `${command} has failed with ${signalName ?? code}`
    throw new CliError(exitCodes.failure, plain(reason))
  } catch (error) {
    signal.throwIfAborted()
    throw error
  } finally {
    child.kill('SIGKILL')
    for (const pipe of child.stdio) pipe?.destroy()
  }
}

/**
 * Puts a pipe in the place of every open file descriptor but stdin. Otherwise the child would inherit those
 * that root's shell has opened, as a script does with `exec 200>FILE`.
 */
function listPipes(): ('pipe' | 'ignore')[] {
  const open = readdirSync('/proc/self/fd').map(Number)
  return Array.from({ length: Math.max(...open) + 1 }, (_, fd) =>
    fd > 0 && open.includes(fd) ? 'pipe' : 'ignore',
  )
}

function collect(stream: Readable): () => string {
  let output = ''
  stream.setEncoding('utf8').on('data', (data: string) => {
    output = (output + data).slice(-outputLengthMax)
  })

  return () => output
}
