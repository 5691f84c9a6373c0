// Finds processes that a test run has started and not ended, by an environment variable that they inherit. A
// search for children would miss processes whose parent has died. A search for a process group would miss
// processes that have begun a session of their own.
//
// The search also finds clusters that were not closed, because a process runs in each of their network
// namespaces.

import { randomUUID } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

/** Environment variable with the mark of the run. A run within a run appends its own mark. */
const variable = 'QUORATE_TEST_RUN'

export interface RunningProcess {
  readonly pid: number
  readonly command: string
}

function read(pid: string, file: 'environ' | 'cmdline'): string[] {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8').split('\0')
  } catch {
    return [] // The process has ended, or belongs to another user.
  }
}

/** Marks the processes that this process starts from now on. Returns the mark. */
export function markProcesses(): string {
  const mark = `${process.env[variable] ?? ''}/${process.pid}-${Date.now()}`
  process.env[variable] = mark
  return mark
}

/**
 * Returns a mark for a part of a run, and the environment that gives it to a process. Such a process also has
 * `mark`.
 */
export function markPart(mark: string): { readonly mark: string; readonly env: NodeJS.ProcessEnv } {
  // A slash would make the part look like a run within this run (hooks.mjs).
  const partMark = `${mark}-${randomUUID()}`
  return { mark: partMark, env: { ...process.env, [variable]: partMark } }
}

/** Returns the running processes with this mark, except for this process. Empty on systems without /proc. */
export function markedProcesses(mark: string): RunningProcess[] {
  if (!existsSync('/proc/self/environ')) return []
  return readdirSync('/proc')
    .filter((pid) => read(pid, 'environ').some((entry) => entry.startsWith(`${variable}=${mark}`)))
    .map((pid) => ({ pid: Number(pid), command: read(pid, 'cmdline').join(' ').trim() }))
    .filter(({ pid, command }) => pid !== process.pid && command !== '')
}

/** Waits until no process with this mark is left, at most `limitMs`. Returns the processes that remain. */
export async function untilEnded(mark: string, limitMs: number): Promise<RunningProcess[]> {
  const endMs = performance.now() + limitMs
  for (;;) {
    const running = markedProcesses(mark)
    if (running.length === 0 || performance.now() > endMs) return running
    await sleep(100)
  }
}

/**
 * Ends all processes with this mark: SIGTERM first, so that they can clean up, and SIGKILL after `graceMs`.
 */
export async function endProcesses(mark: string, graceMs = 10_000): Promise<void> {
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    for (const { pid } of markedProcesses(mark)) send(pid, signal)
    await untilEnded(mark, graceMs)
  }
}

function send(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}
