// Helpers for waiting on conditions and child processes. `ended` and `collectOutput` wait indefinitely, so
// wrap them in `within` if you need a timeout.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

/**
 * Default timeout for waits that are expected to succeed. It is generous because on a busy host, Corosync can
 * take a minute over something that normally takes a second.
 */
export const hangLimitMs = 300_000

const defaultPollIntervalMs = 20

export interface Wait<T> {
  /** Completes the timeout message "Waited 300 ms for …". */
  readonly what: string

  /** `hangLimitMs` by default. */
  readonly timeoutMs?: number

  /** Time between polls; 20 by default. */
  readonly intervalMs?: number

  /** Polls once. Returns the result, or `undefined` to keep waiting. If it throws, so does `waitFor`. */
  readonly look: () => T | undefined | Promise<T | undefined>

  /** Describes the last observed state for the error message. Only called on timeout. */
  readonly seen: () => string
}

/**
 * Polls until `look` returns a value, and resolves with that value.
 *
 * @throws {Error} if that does not happen within `timeoutMs`
 */
export async function waitFor<T>(wait: Wait<T>): Promise<T> {
  const { what, timeoutMs = hangLimitMs, intervalMs = defaultPollIntervalMs, look, seen } = wait
  const deadlineMs = performance.now() + timeoutMs

  for (;;) {
    const result = await look()
    if (result !== undefined) return result
    if (performance.now() >= deadlineMs) throw new Error(`Waited ${timeoutMs} ms for ${what}.\n${seen()}`)

    await sleep(intervalMs)
  }
}

/**
 * Adds a timeout to `promise`.
 *
 * @throws {Error} if it is still pending after `timeoutMs`
 */
export async function within<T>(
  promise: Promise<T>,
  what: string,
  timeoutMs: number = hangLimitMs,
): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`Waited ${timeoutMs} ms for ${what}.`)), timeoutMs)
  })

  return Promise.race([promise, timeout]).finally(() => clearTimeout(timer))
}

/** The output and exit status of a finished process. */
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

/** Resolves when the process exits, or immediately if it already has. */
export async function ended(child: ChildProcess): Promise<void> {
  if (isAlive(child)) await once(child, 'exit')
}

/** Lets this process exit while the child still runs. The child must then exit on its own. */
export function detach(child: ChildProcess): void {
  child.unref()
  for (const stream of child.stdio) {
    if (stream instanceof Socket) stream.unref()
  }
}

/**
 * Waits for a process to exit, and returns everything that it wrote.
 *
 * @throws {Error} if the process could not be started
 */
export async function collectOutput(child: ChildProcess): Promise<Output> {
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
