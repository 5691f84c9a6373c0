// Implements `quorate lock run`, which acquires a lock, runs a command, and releases the lock when the
// command exits.
//
// The command must not keep running without the lock. It is therefore started with `spawnLeased`, which ties
// it to a lease and stops it when that lease is lost or about to expire.

import type { ChildProcess } from 'node:child_process'
import { constants } from 'node:os'
import { type ClientOptions, type Lock, LockClient, type Permissions, ServiceError } from '@quorate/client'
import { describeApplication } from '@quorate/client/base'
import { type Lease, LeasedProcessError, spawnLeased } from '@quorate/lease/process'
import { CliError, type Io } from '@quorate/server/internal/command-line'
import { closing, explain, Failover, unlessAborted, withoutRepeats } from '@quorate/server/internal/commands'
import { quorate } from '../connection.ts'
import { forwardSignals } from './forward-signals.ts'
import { type AcquiredLock, type AcquireOptions, listOuterTokens, waitForLock } from './wait-for-lock.ts'

/** Exit codes for a command that did not run, or lost its lock. The codes 124 to 127 match timeout(1). */
const runExitCodes = { lost: 123, timeout: 124, failed: 125, notRunnable: 126, notFound: 127 }

/** Like a shell, we report a command that was killed by signal N as 128 + N. */
const signalExitCodeBase = 128

export interface RunOptions extends AcquireOptions {
  /** Whether the command inherits the access token in `QUORATE_TOKEN`. */
  readonly passToken: boolean
}

/**
 * Runs a command while holding a lock.
 *
 * @throws {CliError} if the command failed, lost its lock or did not run. The error only carries the exit
 * code, because any message has already been printed
 * @throws the reason of the abort signal, if it fires while we are waiting for the lock
 */
export async function runWithLock(
  command: readonly string[],
  options: RunOptions,
  connection: ClientOptions,
  processIo: Io,
): Promise<void> {
  // The command writes to the same terminal or log, so we mark our own messages.
  const io: Io = { ...processIo, problem: (line) => processIo.problem(`quorate: ${line}`) }

  let exitCode: number
  try {
    exitCode = await acquireAndRun(command, options, connection, io)
  } catch (error) {
    const isInterrupted = io.signal.aborted && error === io.signal.reason
    if (isInterrupted) throw error

    const failure = classifyFailure(error)
    if (failure === null) throw error

    io.problem(failure.message)
    exitCode = failure.exitCode
  }

  if (exitCode !== 0) throw new CliError(exitCode)
}

async function acquireAndRun(
  command: readonly string[],
  options: RunOptions,
  connection: ClientOptions,
  io: Io,
): Promise<number> {
  const permissions: Permissions = { role: 'client', prefixes: { locks: [options.name] } }
  await using failover = await Failover.start(connection, permissions, io)

  // Slow requests are only reported until the command starts. After that, nobody is waiting for the session's
  // renewals, and under cron each line would turn into a mail.
  let hasCommandStarted = false
  const reportWait = withoutRepeats(io.problem)
  const onWait = (line: string): void => {
    if (!hasCommandStarted) reportWait(line)
  }

  // Unlike `withClient`, this keeps the client's longer default deadline, because scripts rarely retry
  // `lock run`.
  const client = new LockClient({ ...connection, warn: io.problem, onWait, fallbacks: failover?.fallbacks })
  await using _closer = closing(client, io)

  const acquireOptions = { ...options, application: describeApplication(command[0]) }
  const acquired = await unlessAborted(io.signal, () => waitForLock(client, acquireOptions, io))

  // A signal that has arrived by now stops this process. Any later signal is forwarded to the command.
  io.signal.throwIfAborted()
  hasCommandStarted = true
  return await superviseCommand(command, acquired, options, io)
}

/** Starts the command, and returns the exit code once the lock can be released. */
async function superviseCommand(
  command: readonly string[],
  { lock, session }: AcquiredLock,
  options: RunOptions,
  io: Io,
): Promise<number> {
  const reportLoss = (): void => {
    const { message } = lock.signal.reason
    io.problem(`The lock '${options.name}' is lost, so the command is being stopped. ${message}`)
  }
  lock.signal.addEventListener('abort', reportLoss)

  // Through `waitUntil`, `spawnLeased` hands us a promise that resolves when its processes no longer need the
  // lease.
  let processesExited: Promise<unknown> | undefined
  const lease: Lease = {
    signal: lock.signal,
    expiresAtNs: () => lock.expiresAtNs(),
    waitUntil(promise) {
      processesExited = promise
    },
  }

  const env = buildEnvironment(lock, options)
  const detached = !io.isStdinTerminal
  const [file = '', ...args] = detached ? command : wrapToIgnoreSignals(command, io.ignoredSignals)

  try {
    const child = spawnLeased(file, args, {
      lease,
      killAfterMs: session.graceMs,
      detached,
      env,
      stdio: 'inherit',
    })

    // While signals are being forwarded, not even a second Ctrl-C stops this process. That matters because
    // our exit would kill the command and its children in the middle of their cleanup.
    using _forwarding = forwardSignals(child, io)
    const exitCode = await waitForExit(child, lock, io)

    // If a signal killed the command, its children may still be cleaning up, for which they need the lock.
    if (!lock.signal.aborted) await processesExited
    return lock.signal.aborted ? runExitCodes.lost : exitCode
  } finally {
    lock.signal.removeEventListener('abort', reportLoss)
  }
}

function buildEnvironment(lock: Lock, { name, passToken }: RunOptions): NodeJS.ProcessEnv {
  const { QUORATE_TOKEN: _accessToken, ...withoutAccessToken } = process.env
  const inherited = passToken ? process.env : withoutAccessToken

  return {
    ...inherited,
    QUORATE_LOCK_NAME: name,
    QUORATE_LOCK_TOKEN: `${lock.token}`,
    QUORATE_OUTER_LOCK_TOKENS: listOuterTokens().join(),
  }
}

/**
 * Wraps a command in a shell that ignores the given signals. A command that shares our terminal receives its
 * signals directly, and Node.js does not let a child inherit the ones that we ignore.
 */
function wrapToIgnoreSignals(
  command: readonly string[],
  signals: readonly NodeJS.Signals[],
): readonly string[] {
  if (signals.length === 0) return command

  const numbers = signals.map((name) => constants.signals[name]).join(' ')
  return ['sh', '-c', `trap '' ${numbers}; exec "$@"`, 'quorate', ...command]
}

/** Returns the command's exit code. It gives up on a command that has lost its lock and cannot be killed. */
async function waitForExit(child: ChildProcess, lock: Lock, io: Io): Promise<number> {
  try {
    return await new Promise((resolve, reject) => {
      child.on('exit', (code, signalName) => {
        resolve(code ?? signalExitCodeBase + constants.signals[signalName as NodeJS.Signals])
      })

      child.on('error', (error) => {
        if (isSpawnError(error)) return reject(error)

        // Any other error means that we could not signal it. A negative pid addresses its process group.
        const target = io.isStdinTerminal ? child.pid : `-${child.pid}`
        io.problem(`The command runs as another user. To kill it: sudo kill -KILL -- ${target}`)
        if (lock.signal.aborted) resolve(runExitCodes.lost)
      })
    })
  } finally {
    // A command that could not be killed must not keep this process alive.
    child.unref()
  }
}

/** Returns the exit code and message for an expected error, or `null` for any other. */
function classifyFailure(error: unknown): { exitCode: number; message: string } | null {
  if (error instanceof ServiceError) {
    const exitCode = error.code === 'timeout' ? runExitCodes.timeout : runExitCodes.failed
    return { exitCode, message: explain(error, quorate) }
  }

  if (error instanceof LeasedProcessError) return { exitCode: runExitCodes.failed, message: error.message }
  if (!isSpawnError(error)) return null

  const { code, path } = error
  if (code === 'ENOENT') return { exitCode: runExitCodes.notFound, message: `Command not found: ${path}` }
  return { exitCode: runExitCodes.notRunnable, message: `Cannot execute ${path}: ${code}` }
}

function isSpawnError(error: unknown): error is NodeJS.ErrnoException {
  const { syscall = '' } = error as NodeJS.ErrnoException
  return syscall.startsWith('spawn')
}
