// Runs the hook of `quorate kv follow --exec`: a shell command that tells an application about changed files.

import { type ChildProcess, spawn } from 'node:child_process'
import { addAbortListener, once } from 'node:events'
import { formatDuration } from '@quorate/client/base'
import type { Io } from '@quorate/server/internal/command-line'
import { announceWait } from '@quorate/server/internal/commands'

const firstRetryDelayMs = 1_000
const retryDelayMsMax = 60_000

export class Hook {
  readonly #command: string
  readonly #timeoutMs: number
  readonly #io: Io
  #retryDelayMs: number | null = null

  constructor(command: string, timeoutMs: number, io: Io) {
    this.#command = command
    this.#timeoutMs = timeoutMs
    this.#io = io
  }

  /**
   * How long the caller should wait before retrying, or `null` unless the last run failed. It doubles with
   * each consecutive failure.
   */
  get retryDelayMs(): number | null {
    return this.#retryDelayMs
  }

  /** Runs the command once, reports any failure, and returns whether it succeeded. */
  async run(): Promise<boolean> {
    const failure = await this.#execute()
    if (failure === null) {
      this.#retryDelayMs = null
      return true
    }

    const nextDelayMs = this.#retryDelayMs === null ? firstRetryDelayMs : 2 * this.#retryDelayMs
    this.#retryDelayMs = Math.min(nextDelayMs, retryDelayMsMax)
    this.#io.problem(
      `The command has failed (${failure}). It runs again in ${formatDuration(this.#retryDelayMs)}`,
    )
    return false
  }

  /** Returns a description of how the command failed, or `null` if it succeeded. */
  async #execute(): Promise<string | null> {
    const { signal } = this.#io
    signal.throwIfAborted()
    const child = this.#spawn()

    let wasKilledByTimeout = false
    const timer = setTimeout(() => {
      wasKilledByTimeout = this.#killProcessGroup(child, 'SIGKILL')
    }, this.#timeoutMs)

    using _abortListener = addAbortListener(signal, () => this.#killProcessGroup(child, 'SIGTERM'))
    using _notice = announceWait(this.#io, () => 'the command. No file changes until it ends')
    const [exitCode, exitSignal] = await once(child, 'exit', { signal }).finally(() => clearTimeout(timer))

    if (exitCode === 0) return null
    if (wasKilledByTimeout) return `killed after ${formatDuration(this.#timeoutMs)}: see --exec-timeout`
    return exitSignal ?? `exit code ${exitCode}`
  }

  #spawn(): ChildProcess {
    // The command has no use for the access token.
    const { QUORATE_TOKEN: _token, ...env } = process.env

    // `detached` gives it a separate process group, so that its children can be killed along with it.
    return spawn('sh', ['-c', this.#command], {
      env,
      stdio: ['ignore', 'inherit', 'inherit'],
      detached: true,
    })
  }

  /** Returns whether the signal could be sent. */
  #killProcessGroup(child: ChildProcess, signalName: NodeJS.Signals): boolean {
    try {
      return process.kill(-(child.pid as number), signalName)
    } catch (error) {
      this.#io.problem(`The command (pid ${child.pid}) cannot be stopped: ${(error as Error).message}`)
      return false
    }
  }
}
