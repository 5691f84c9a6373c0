// Waits for other processes. `ended` and `output` have no timeout, but `within` can add one.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

/**
 * Timeout in ms of waits that should succeed. It is this long because Corosync on a busy host can take a
 * minute for something that normally takes a second.
 */
export const hangLimitMs = 300_000

export interface Wait<T> {
  /** Follows "Waited 300 ms for" in the error message. */
  readonly what: string
  /** `hangLimitMs` by default. */
  readonly timeoutMs?: number
  /** Pause in ms between two calls of `look`; 20 by default. */
  readonly intervalMs?: number
  /** Returns the result, or `undefined` to continue. An error ends the wait. */
  readonly look: () => T | undefined | Promise<T | undefined>
  /** Describes what `look` has seen last. Called only when the time is up. */
  readonly seen: () => string
}

/** @throws {Error} `look` has returned no value within `timeoutMs` */
export async function waitFor<T>(wait: Wait<T>): Promise<T> {
  const { what, timeoutMs = hangLimitMs, intervalMs = 20, look, seen } = wait
  const deadline = performance.now() + timeoutMs
  for (;;) {
    const found = await look()
    if (found !== undefined) return found
    if (performance.now() >= deadline) throw new Error(`Waited ${timeoutMs} ms for ${what}.\n${seen()}`)
    await sleep(intervalMs)
  }
}

/** @throws {Error} `promise` is still pending after `timeoutMs` */
export async function within<T>(
  promise: Promise<T>,
  what: string,
  timeoutMs: number = hangLimitMs,
): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const limit = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`Waited ${timeoutMs} ms for ${what}.`)), timeoutMs)
  })
  return Promise.race([promise, limit]).finally(() => clearTimeout(timer))
}

export interface Output {
  readonly stdout: string
  readonly stderr: string
  /** The exit code, or `null` if a signal killed the process. */
  readonly code: number | null
  readonly signal: NodeJS.Signals | null
}

/** Returns true until the process has exited, even while it is paused (SIGSTOP). */
export function isAlive(child: ChildProcess): boolean {
  return child.pid !== undefined && child.exitCode === null && child.signalCode === null
}

export async function ended(child: ChildProcess): Promise<void> {
  if (isAlive(child)) await once(child, 'exit')
}

/** Lets this process exit while the child still runs. The child must then exit on its own. */
export function detach(child: ChildProcess): void {
  child.unref()
  for (const stream of child.stdio) if (stream instanceof Socket) stream.unref()
}

/**
 * Waits for the end of a process, and returns everything that it wrote.
 *
 * @throws {Error} the process could not be started
 */
export async function output(child: ChildProcess): Promise<Output> {
  const stdout: Buffer[] = []
  const stderr: Buffer[] = []
  child.stdout?.on('data', (chunk: Buffer) => stdout.push(chunk))
  child.stderr?.on('data', (chunk: Buffer) => stderr.push(chunk))
  await once(child, 'close')
  return {
    stdout: Buffer.concat(stdout).toString(),
    stderr: Buffer.concat(stderr).toString(),
    code: child.exitCode,
    signal: child.signalCode,
  }
}
