// Connects CLI commands to the process's standard streams and signals.

import { once } from 'node:events'
import { addAbortSignal, type Writable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { isatty } from 'node:tty'
import { exitCodeForSignal, exitCodes } from './exit-codes.ts'
import { consumeIgnoredSignals } from './ignored-signals.ts'
import { closedPipeCode, openStdout, plain, print } from './text.ts'

/** Input, output and signals of the CLI. Tests provide substitutes. */
export interface Io {
  /** Prints a line of the result. Resolves when the output can take the next line. */
  out(line: string): Promise<void>

  /** Prints stored data verbatim, except on a terminal, where it is sanitized and ends with a newline. */
  write(data: string | Uint8Array): Promise<void>

  /** Reads all of stdin. */
  input(): Promise<Uint8Array>

  /** Prompts the user and returns the next line of input, or '' if there is no more input. */
  ask(question: string): Promise<string>

  /** Prints a line to stderr: an error, a warning or a notice. */
  problem(line: string): void

  /**
   * Shows the progress of a long operation. Each message replaces the previous one, and an empty one clears
   * the display. `undefined` without a terminal.
   */
  readonly progress: ((text: string) => void) | undefined

  /** True if stdin is a terminal. Ctrl-C then reaches every foreground process, not just this one. */
  readonly isStdinTerminal: boolean

  /** Signals that the parent process wants ignored, such as SIGHUP under nohup. */
  readonly ignoredSignals: readonly NodeJS.Signals[]

  /**
   * Fires when a signal asks the process to stop, or when its output cannot be written. `reason` is the name
   * of the signal. If the output failed, it is `SIGPIPE`.
   */
  readonly signal: AbortSignal
}

/**
 * Signals that arrive within this window count as one, because timeout(1) and npm may signal both this
 * process and its process group.
 */
export const sameSignalMs = 500

const stopSignals = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const

const stdinFd = 0

/** Moves a terminal's cursor to the start of the line and erases the line. */
const clearLine = '\r\x1b[K'

interface ProcessIo {
  readonly io: Io

  /** From now on, signals fire `io.signal` instead of killing the process. */
  catchSignals(): void

  /** Sets the exit code, unless a write error on stdout has already determined it. */
  setExitCode(code: number): void
}

/** Creates this process's `Io`. Call this once, at startup. */
export function openProcessIo(): ProcessIo {
  const stdout = openStdout()
  const stop = new AbortController()

  let writeErrorExitCode: number | undefined
  stdout.on('error', (error) => {
    if (writeErrorExitCode !== undefined) return
    writeErrorExitCode = reportWriteError(error)

    // Do not leave this to `setExitCode`, because the command may already have finished.
    process.exitCode = writeErrorExitCode
    stop.abort('SIGPIPE')
  })

  // Carry on if stderr fails: a process that holds a lock must still release it.
  process.stderr.on('error', () => {})

  const io = createIo(stdout, stop.signal)
  return {
    io,
    catchSignals: () => abortOnSignals(stop, io.ignoredSignals),
    setExitCode(code) {
      process.exitCode = writeErrorExitCode ?? code
    },
  }
}

/** Reports a failed write to stdout, and returns the exit code for it. */
function reportWriteError({ code, message }: NodeJS.ErrnoException): number {
  // It is normal for a reader such as `head` to close the pipe, so that needs no message.
  if (code === 'EPIPE') return closedPipeCode

  process.stderr.write(`The output could not be written: ${message}\n`)
  return exitCodes.failure
}

function abortOnSignals(stop: AbortController, ignoredSignals: readonly NodeJS.Signals[]): void {
  let lastSignalMs = Number.NEGATIVE_INFINITY

  for (const name of stopSignals) {
    process.on(name, () => {
      if (ignoredSignals.includes(name) || performance.now() - lastSignalMs < sameSignalMs) return
      lastSignalMs = performance.now()

      // A second Ctrl-C exits immediately, unless the command has installed its own handler.
      const isOnlyHandler = process.listenerCount(name) === 1
      if (name === 'SIGINT' && stop.signal.aborted && isOnlyHandler) process.exit(exitCodeForSignal(name))

      stop.abort(name)
    })
  }
}

function createIo(stdout: Writable, signal: AbortSignal): Io {
  const { stderr } = process

  return {
    out: (line) => writeWithBackpressure(stdout, `${line}\n`, signal),
    write: (data) => writeWithBackpressure(stdout, data, signal),
    input: () => readStdin(signal),
    ask: (question) => promptUser(question, signal),
    problem: (line) => print(stderr, `${line}\n`),
    progress: stderr.isTTY ? (text) => stderr.write(`${clearLine}${plain(text)}`) : undefined,
    // `process.stdin` would create a stream, which most commands never need.
    isStdinTerminal: isatty(stdinFd),
    ignoredSignals: consumeIgnoredSignals(),
    signal,
  }
}

async function writeWithBackpressure(
  stream: Writable,
  data: string | Uint8Array,
  signal: AbortSignal,
): Promise<void> {
  signal.throwIfAborted()

  const canWriteMore = print(stream, data)
  if (!canWriteMore) await once(stream, 'drain', { signal }).catch(() => signal.throwIfAborted())
}

async function readStdin(signal: AbortSignal): Promise<Uint8Array> {
  try {
    return await buffer(addAbortSignal(signal, process.stdin))
  } catch (error) {
    // Callers expect the signal's reason rather than the stream's `AbortError`.
    signal.throwIfAborted()
    throw error
  }
}

async function promptUser(question: string, signal: AbortSignal): Promise<string> {
  // Few commands ask anything, so the others should not pay for this module.
  const { createInterface } = await import('node:readline')
  process.stderr.write(question)

  const lines = createInterface({ input: process.stdin, signal })
  try {
    for await (const line of lines) return line
    return ''
  } finally {
    // An open interface would keep the process waiting for more input.
    lines.close()
  }
}
