// `quorate lock run`: runs a command while this process holds the lock.

import type { ChildProcess } from 'node:child_process'
import { constants } from 'node:os'
import { type ClientOptions, type Lock, LockClient, ServiceError } from '@quorate/client'
import { describeApplication } from '@quorate/client/base'
import { type Lease, LeasedProcessError, spawnLeased } from '@quorate/lease/process'
import type { Io } from '@quorate/server/internal/command-line'
import { CliError } from '@quorate/server/internal/command-line'
import { closing, explain, Failover, unlessAborted, withoutRepeats } from '@quorate/server/internal/commands'
import { quorate } from '../connection.ts'
import { forwardSignals } from './forward-signals.ts'
import { type AcquireOptions, listOuterTokens, waitForLock } from './wait-for-lock.ts'

/** Exit codes if the command did not run, or lost its lock. 124 to 127 are those of timeout(1). */
const codes = { lost: 123, timeout: 124, failed: 125, notRunnable: 126, notFound: 127 }

export interface RunOptions extends AcquireOptions {
  /** Whether the command inherits `QUORATE_TOKEN`. */
  readonly passesToken: boolean
}

/**
 * @throws {CliError} the command has failed, lost its lock or did not run. The error has the exit code, and
 * no message, because all messages were printed
 * @throws the reason of `signal`, if it fires while the process waits for the lock
 */
export async function runCommand(
  command: readonly string[],
  { passesToken, ...options }: RunOptions,
  connection: ClientOptions,
  { problem, signal, isStdinTerminal, ...others }: Io,
): Promise<void> {
  // The command writes to the same terminal or log, so our messages start with the name of this process.
  const io = { ...others, signal, isStdinTerminal, problem: (line: string) => problem(`quorate: ${line}`) }
  let code: number
  try {
    await using failover = await Failover.start(
      connection,
      { role: 'client', prefixes: { locks: [options.name] } },
      io,
    )
    // The client's default deadline is longer than that of other commands. Scripts often do not repeat
    // `lock run`. While the command runs, nobody waits for the session's renewals. Under cron, each line
    // would become a mail.
    let reportWait = withoutRepeats(io.problem)
    const messages = { warn: io.problem, onWait: (line: string) => reportWait(line) }
    const client = new LockClient({ ...connection, ...messages, fallbacks: failover?.fallbacks })
    await using _ = closing(client, io)
    const acquire = { ...options, application: describeApplication(command[0]) }
    const { lock, session } = await unlessAborted(signal, () => waitForLock(client, acquire, io))
    // A signal that has arrived by now ends this process. Later ones go to the command.
    signal.throwIfAborted()
    reportWait = () => {}
    code = await runUnder(lock, command, { name: options.name, graceMs: session.graceMs, passesToken }, io)
  } catch (error) {
    if (signal.aborted && error === signal.reason) throw error
    const [exitCode, message] = describe(error)
    io.problem(message)
    code = exitCode
  }
  if (code !== 0) throw new CliError(code)
}

async function runUnder(
  lock: Lock,
  command: readonly string[],
  { name, graceMs, passesToken }: Pick<RunOptions, 'name' | 'passesToken'> & { readonly graceMs: number },
  io: Io,
): Promise<number> {
  const { signal } = lock
  const printLoss = (): void =>
    io.problem(`The lock '${name}' is lost, so the command is being stopped. ${signal.reason.message}`)
  signal.addEventListener('abort', printLoss)
  const { QUORATE_TOKEN: _token, ...withoutToken } = process.env
  const env = {
    ...(passesToken ? process.env : withoutToken),
    QUORATE_LOCK_NAME: name,
    QUORATE_LOCK_TOKEN: `${lock.token}`,
    QUORATE_OUTER_LOCK_TOKENS: listOuterTokens().join(),
  }
  const detached = !io.isStdinTerminal
  const [file = '', ...args] = detached ? command : ignoring(io.ignoredSignals, command)
  let ended: Promise<unknown> | undefined
  const lease: Lease = {
    signal,
    expiresAtNs: () => lock.expiresAtNs(),
    waitUntil(promise) {
      ended = promise
    },
  }
  try {
    const child = spawnLeased(file, args, {
      lease,
      killAfterMs: graceMs,
      detached,
      env,
      stdio: 'inherit',
    })
    // While signals are forwarded, a second Ctrl-C does not end this process. Its end would kill the command,
    // or processes that the command has started, during their cleanup.
    using _ = forwardSignals(child, io)
    const code = await exitCodeOf(child, lock, io)
    // If a signal has ended the command, processes that it started may still be cleaning up, and need the
    // lock.
    if (!lock.signal.aborted) await ended
    return lock.signal.aborted ? codes.lost : code
  } finally {
    signal.removeEventListener('abort', printLoss)
  }
}

/**
 * Returns a command that ignores these signals. A command that shares the terminal receives its signals
 * directly, and Node.js does not let children inherit ignored signals.
 */
function ignoring(signals: readonly NodeJS.Signals[], command: readonly string[]): readonly string[] {
  const numbers = signals.map((name) => constants.signals[name]).join(' ')
  return numbers === '' ? command : ['sh', '-c', `trap '' ${numbers}; exec "$@"`, 'quorate', ...command]
}

/**
 * Returns the exit code of a command. Does not wait for a command that has lost its lock and cannot be
 * killed.
 */
async function exitCodeOf(child: ChildProcess, { signal }: Lock, io: Io): Promise<number> {
  try {
    return await new Promise((resolve, reject) => {
      child.on('exit', (code, by) => resolve(code ?? 128 + constants.signals[by as NodeJS.Signals]))
      child.on('error', (error: NodeJS.ErrnoException) => {
        if (error.syscall?.startsWith('spawn')) return reject(error)
        const target = io.isStdinTerminal ? child.pid : `-${child.pid}`
        io.problem(`The command runs as another user. To kill it: sudo kill -KILL -- ${target}`)
        if (signal.aborted) resolve(codes.lost)
      })
    })
  } finally {
    child.unref()
  }
}

function describe(error: unknown): [exitCode: number, message: string] {
  if (error instanceof ServiceError) {
    return [error.code === 'timeout' ? codes.timeout : codes.failed, explain(error, quorate)]
  }
  if (error instanceof LeasedProcessError) return [codes.failed, error.message]
  const { code, syscall = '', path } = error as NodeJS.ErrnoException
  if (!syscall.startsWith('spawn')) throw error
  return code === 'ENOENT'
    ? [codes.notFound, `Command not found: ${path}`]
    : [codes.notRunnable, `Cannot execute ${path}: ${code}`]
}
