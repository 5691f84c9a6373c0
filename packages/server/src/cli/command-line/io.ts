// Connects the commands of a CLI to the streams and signals of its process.

import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { addAbortSignal } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { readIgnoredSignals } from './ignored-signals.ts'
import { closedPipeCode, openStdout, plain, print } from './text.ts'

/** Input, output and signals of the CLI. Tests provide substitutes. */
export interface Io {
  /** Prints a line of the result. Resolves when the output can take the next line. */
  out(line: string): Promise<void>
  /** Prints stored data exactly as it is. Only a terminal gets a line feed that the data lacks at its end. */
  write(data: string | Uint8Array): Promise<void>
  /** Reads the standard input to its end. */
  input(): Promise<Uint8Array>
  /** Asks the person at the terminal. Returns the first line of the input, or '' at the end of the input. */
  ask(question: string): Promise<string>
  /** Prints a line to stderr: an error, a warning or a notice. */
  problem(line: string): void
  /**
   * Shows the progress of long work. Each message replaces the previous one, and an empty one clears the
   * display. `undefined` without a terminal.
   */
  readonly progress: ((text: string) => void) | undefined
  /** True if stdin is a terminal. Ctrl-C then reaches all programs in the foreground, not only this one. */
  readonly isStdinTerminal: boolean
  /** Signals that the process was started to ignore, such as SIGHUP under nohup. */
  readonly ignoredSignals: readonly NodeJS.Signals[]
  /**
   * Fires when a signal asks the process to end, or when its output cannot be written. `reason` is the name
   * of the signal. If the output failed, it is `SIGPIPE`.
   */
  readonly signal: AbortSignal
}

/**
 * Time in which a signal counts only once. timeout(1) and npm may send it to this process, and again to its
 * group.
 */
export const sameSignalMs = 500

interface ProcessIo {
  readonly io: Io
  /** From now on, signals fire `io.signal` instead of killing the process. */
  catchSignals(): void
  /** Sets the exit code, unless the output has failed. */
  setExitCode(code: number): void
}

/** Returns the `Io` of this process. Call this once, at the start. */
export function openProcessIo(): ProcessIo {
  const stdout = openStdout()
  const { stderr } = process
  const ending = new AbortController()
  const { signal } = ending
  /** Exit code if the output could not be written. */
  let unwritten: number | undefined
  stdout.on('error', ({ code, message }: NodeJS.ErrnoException) => {
    if (unwritten !== undefined) return
    // A reader that has closed the pipe, such as `head`, needs no message.
    unwritten = code === 'EPIPE' ? closedPipeCode : 1
    if (unwritten === 1) stderr.write(`The output could not be written: ${message}\n`)
    // The error may arrive after the command has ended.
    process.exitCode = unwritten
    ending.abort('SIGPIPE')
  })
  // Continue without stderr: a process that holds a lock must still release it.
  stderr.on('error', () => {})
  const ignoredSignals = readIgnoredSignals()
  let signalledMs = Number.NEGATIVE_INFINITY
  function catchSignals(): void {
    for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const) {
      process.on(name, () => {
        if (ignoredSignals.includes(name) || performance.now() - signalledMs < sameSignalMs) return
        signalledMs = performance.now()
        // A second Ctrl-C ends the process immediately, unless the command has its own handler.
        if (signal.aborted && name === 'SIGINT' && process.listenerCount(name) === 1) process.exit(128 + 2)
        ending.abort(name)
      })
    }
  }

  async function write(data: string | Uint8Array): Promise<void> {
    signal.throwIfAborted()
    if (!print(stdout, data)) await once(stdout, 'drain', { signal }).catch(() => signal.throwIfAborted())
  }

  const io: Io = {
    out: (line) => write(`${line}\n`),
    write,
    async input() {
      try {
        return await buffer(addAbortSignal(signal, process.stdin))
      } catch (error) {
        signal.throwIfAborted()
        throw error
      }
    },
    async ask(question) {
      stderr.write(question)
      const lines = createInterface({ input: process.stdin, signal })
      try {
        for await (const line of lines) return line
        return ''
      } finally {
        lines.close() // Otherwise, this process would wait for further lines.
      }
    },
    problem: (line) => print(stderr, `${line}\n`),
    progress: stderr.isTTY ? (text) => stderr.write(`\r\x1b[K${plain(text)}`) : undefined,
    isStdinTerminal: process.stdin.isTTY === true,
    ignoredSignals,
    signal,
  }
  const setExitCode = (code: number): void => {
    process.exitCode = unwritten ?? code
  }
  return { io, catchSignals, setExitCode }
}
