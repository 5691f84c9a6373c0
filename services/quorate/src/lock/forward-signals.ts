// Forwards signals from `quorate lock run` to the command that it runs, so that the command receives each
// signal once.
//
// Without a terminal, the command has its own process group, and only receives the signals that we forward.
// At a terminal, it shares our process group. A signal that is sent to the whole group, such as that of
// Ctrl-C, then reaches the command directly, and must not be forwarded as well.

import { type ChildProcess, spawn } from 'node:child_process'
import type { Writable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Io, sameSignalMs } from '@quorate/server/internal/command-line'

const generalSignals = ['SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'] as const

/** The signals that a terminal sends to its whole foreground process group. */
const keyboardSignals = ['SIGINT', 'SIGQUIT'] as const

/** How far apart a signal's arrivals here and elsewhere in the process group may be. */
const deliveryWindowMs = 100

/** Forwards signals until the returned object is disposed. */
export function forwardSignals(
  child: ChildProcess,
  { isStdinTerminal, ignoredSignals }: Pick<Io, 'isStdinTerminal' | 'ignoredSignals'>,
): Disposable {
  const detector = isStdinTerminal ? new GroupSignalDetector() : null
  const recentSignals = new Set<NodeJS.Signals>()

  async function forward(signal: NodeJS.Signals): Promise<void> {
    if (recentSignals.has(signal) || ignoredSignals.includes(signal)) return

    // timeout(1) and npm may send a signal both to this process and to its group, which counts as one signal.
    recentSignals.add(signal)
    setTimeout(() => recentSignals.delete(signal), sameSignalMs).unref()

    const hasReachedChild = await detector?.detect(signal)
    if (!hasReachedChild) child.kill(signal)
  }

  const handlers = new Map<NodeJS.Signals, () => void>()
  for (const signal of generalSignals) handlers.set(signal, () => void forward(signal))

  if (isStdinTerminal) {
    // The command receives these directly. The empty handler only keeps them from killing this process.
    for (const signal of keyboardSignals) handlers.set(signal, () => {})
  } else {
    for (const signal of keyboardSignals) handlers.set(signal, () => void forward(signal))
    handlers.set('SIGCONT', () => void child.kill('SIGCONT'))
    handlers.set('SIGTSTP', () => suspendTogether(child))
  }

  for (const [signal, handler] of handlers) process.on(signal, handler)
  return {
    [Symbol.dispose]() {
      for (const [signal, handler] of handlers) process.off(signal, handler)
      detector?.close()
    },
  }
}

/**
 * Handles Ctrl-Z, which reaches only this process if stdout or stderr is a terminal but stdin is not. The
 * command has to be suspended too, because a suspended process cannot keep the lock alive.
 */
function suspendTogether(child: ChildProcess): void {
  child.kill('SIGSTOP')
  process.kill(process.pid, 'SIGSTOP')
}

/** An idle `cat` in our process group, which exits when it is killed or its input is closed. */
interface Canary {
  readonly stdin: Writable

  /** Resolves when the process has exited, or failed to start. */
  readonly exited: Promise<void>
}

/**
 * Finds out whether a signal was sent to the whole process group, as timeout(1) and terminals do, or to this
 * process alone. Node.js does not tell us, so we keep a canary in the group, which only a signal to the whole
 * group kills. Each test uses up the canary and starts a new one.
 */
class GroupSignalDetector {
  #canary: Canary
  #isClosed = false

  /** When each signal last killed a canary, according to `performance.now()`. */
  readonly #killedAtMs = new Map<NodeJS.Signals, number>()

  constructor() {
    this.#canary = this.#startCanary()
  }

  /** Tests whether `signal`, which this process has just received, was sent to the whole group. */
  async detect(signal: NodeJS.Signals): Promise<boolean> {
    const canary = this.#canary

    // Node.js may report the canary's death just before our own signal, so the window extends into the past.
    const windowStartMs = performance.now() - deliveryWindowMs
    await sleep(deliveryWindowMs)

    // On a slow host, the signal may not have taken effect yet. Closing the canary's input forces a decision,
    // because a pending signal kills it before it sees the end of its input.
    this.#retire(canary)
    await canary.exited

    const killedAtMs = this.#killedAtMs.get(signal)
    return killedAtMs !== undefined && killedAtMs > windowStartMs
  }

  close(): void {
    this.#isClosed = true
    this.#canary.stdin.end()
  }

  #startCanary(): Canary {
    const cat = spawn('cat', { env: { PATH: process.env['PATH'] }, stdio: ['pipe', 'ignore', 'ignore'] })

    const exited = new Promise<void>((resolve) => {
      cat.on('exit', (_code, signal) => {
        if (signal !== null) this.#killedAtMs.set(signal, performance.now())
        this.#retire(canary)
        resolve()
      })

      // Without a canary, the command may receive a signal twice, which is better than not at all.
      cat.on('error', () => resolve())
    })

    // The pipe breaks when a signal kills the canary.
    cat.stdin.on('error', () => {})

    const canary = { stdin: cat.stdin, exited }
    return canary
  }

  /** Lets a canary exit. If it is still the current one, its successor starts first, to leave no gap. */
  #retire(canary: Canary): void {
    if (canary === this.#canary && !this.#isClosed) this.#canary = this.#startCanary()
    canary.stdin.end()
  }
}
