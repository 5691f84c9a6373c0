// Forwards signals from `quorate lock run` to its command.
//
// Without a terminal, the command has its own process group. At a terminal, it shares the group of this
// process, and the terminal sends the signal of Ctrl-C to both.

import { type ChildProcess, spawn } from 'node:child_process'
import type { Writable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Io } from '@quorate/server/internal/command-line'
import { sameSignalMs } from '@quorate/server/internal/command-line'

/** How long to wait before checking whether the whole group has received a signal. */
const groupSignalMs = 100

/** Forwards signals until the returned object is disposed. */
export function forwardSignals(
  child: ChildProcess,
  { isStdinTerminal, ignoredSignals }: Pick<Io, 'isStdinTerminal' | 'ignoredSignals'>,
): Disposable {
  const group = isStdinTerminal ? new GroupWitness() : null
  const recent = new Set<NodeJS.Signals>()
  const handlers = new Map<NodeJS.Signals, () => void>()

  async function forward(signal: NodeJS.Signals): Promise<void> {
    if (recent.has(signal) || ignoredSignals.includes(signal)) return
    recent.add(signal)
    setTimeout(() => recent.delete(signal), sameSignalMs).unref()
    if (!(await group?.hasReceived(signal))) child.kill(signal)
  }

  for (const signal of ['SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const) {
    handlers.set(signal, () => void forward(signal))
  }
  for (const signal of ['SIGINT', 'SIGQUIT'] as const) {
    handlers.set(signal, () => void (group === null && forward(signal)))
  }
  if (group === null) {
    handlers.set('SIGCONT', () => void child.kill('SIGCONT'))
    // Even if stdin is no terminal, stdout or stderr may be one. Ctrl-Z then reaches only this process. The
    // command must pause, too, because this process cannot keep the lock alive while paused.
    handlers.set('SIGTSTP', () => {
      child.kill('SIGSTOP')
      process.kill(process.pid, 'SIGSTOP')
    })
  }
  for (const [signal, handle] of handlers) process.on(signal, handle)
  return {
    [Symbol.dispose]() {
      for (const [signal, handle] of handlers) process.off(signal, handle)
      group?.close()
    },
  }
}

interface Cat {
  readonly stdin: Writable
  /** Resolves when the process has ended, or could not be started. */
  readonly ended: Promise<void>
}

/**
 * Finds out whether a signal was sent to the whole process group, as timeout(1) and terminals do, or to this
 * process alone. Node.js does not say which. So a `cat` runs in the same group: only a signal to the whole
 * group ends it.
 */
class GroupWitness {
  #cat: Cat
  /** When each signal last ended a `cat`, on the clock of `performance.now()`. */
  readonly #endedMs = new Map<NodeJS.Signals, number>()
  #isClosed = false

  constructor() {
    this.#cat = this.#start()
  }

  /** Returns whether the whole group has received `signal`, which this process has just received. */
  async hasReceived(signal: NodeJS.Signals): Promise<boolean> {
    const cat = this.#cat
    // Node.js may report the end of a `cat` shortly before it reports the signal to this process.
    const sinceMs = performance.now() - groupSignalMs
    await sleep(groupSignalMs)
    // On a slow host, the signal may not have ended `cat` yet. So close the input of `cat`, and wait until it
    // exits: a pending signal ends `cat` before the end of its input does.
    this.#replace(cat)
    await cat.ended
    return (this.#endedMs.get(signal) ?? -Infinity) > sinceMs
  }

  close(): void {
    this.#isClosed = true
    this.#cat.stdin.end()
  }

  #start(): Cat {
    const child = spawn('cat', { env: { PATH: process.env['PATH'] }, stdio: ['pipe', 'ignore', 'ignore'] })
    const ended = new Promise<void>((resolve) => {
      child.on('exit', (_, signal) => {
        if (signal !== null) this.#endedMs.set(signal, performance.now())
        this.#replace(cat)
        resolve()
      })
      // If `cat` could not be started, the command may receive a signal twice. That is better than never.
      child.on('error', () => resolve())
    })
    const cat = { stdin: child.stdin, ended }
    // Writing fails if a signal has ended `cat`.
    cat.stdin.on('error', () => undefined)
    return cat
  }

  /** Ends a `cat`. Starts another one first, unless that has already happened. */
  #replace(cat: Cat): void {
    if (cat === this.#cat && !this.#isClosed) this.#cat = this.#start()
    cat.stdin.end()
  }
}
