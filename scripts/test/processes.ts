// Finds the processes that a test run left behind, by a *mark* that they inherit in an environment variable.
// Searching for children would miss orphans, and searching for a process group would miss processes that
// started a new session.
//
// The search also finds unclosed clusters, because a process runs in each of their network namespaces.

import { randomUUID } from 'node:crypto'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'

/** Environment variable with the mark of the run. A run within a run appends its own mark. */
const markVariable = 'QUORATE_TEST_RUN'

const pollIntervalMs = 100

export interface RunningProcess {
  readonly pid: number
  readonly command: string
}

function readProcFile(pid: string, file: 'environ' | 'cmdline'): string[] {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8').split('\0')
  } catch {
    return [] // The process has exited, or belongs to another user.
  }
}

/** Marks the processes that this process starts from now on. Returns the mark. */
export function markProcesses(): string {
  const mark = `${process.env[markVariable] ?? ''}/${process.pid}-${Date.now()}`
  process.env[markVariable] = mark
  return mark
}

/** Returns a mark for part of a run, and the environment that sets it. Such a process also has `mark`. */
export function markPart(mark: string): { readonly mark: string; readonly env: NodeJS.ProcessEnv } {
  // A slash would make the part look like a run within this run (hooks.mjs).
  const partMark = `${mark}-${randomUUID()}`
  return { mark: partMark, env: { ...process.env, [markVariable]: partMark } }
}

/** Returns the running processes with this mark, except for this process. Empty on systems without /proc. */
export function markedProcesses(mark: string): RunningProcess[] {
  if (!existsSync('/proc/self/environ')) return []

  return readdirSync('/proc')
    .filter((pid) =>
      readProcFile(pid, 'environ').some((entry) => entry.startsWith(`${markVariable}=${mark}`)),
    )
    .map((pid) => ({ pid: Number(pid), command: readProcFile(pid, 'cmdline').join(' ').trim() }))
    .filter(({ pid, command }) => pid !== process.pid && command !== '')
}

/** Waits until no process with this mark is left, at most `limitMs`. Returns the processes that remain. */
export async function waitForExit(mark: string, limitMs: number): Promise<RunningProcess[]> {
  const deadlineMs = performance.now() + limitMs

  for (;;) {
    const running = markedProcesses(mark)
    if (running.length === 0 || performance.now() > deadlineMs) return running
    await sleep(pollIntervalMs)
  }
}

/** Kills all processes with this mark: SIGTERM first, so they can clean up, and SIGKILL after `graceMs`. */
export async function killProcesses(mark: string, graceMs = 10_000): Promise<void> {
  for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
    for (const { pid } of markedProcesses(mark)) killIfAlive(pid, signal)
    await waitForExit(mark, graceMs)
  }
}

function killIfAlive(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}
