// Restarts an installed service and waits for the outcome. We follow the startup by polling the unit's state
// and the status line that the node sends to systemd (see notify-systemd.ts).

import { pause } from '@quorate/client/base'
import { plain } from '../../command-line/index.ts'
import { execute } from '../../host/execute.ts'
import { readLastError, readUnit } from '../../host/unit-state.ts'
import { announceWait, type Shell, withoutRepeats } from '../shell.ts'

export type StartOutcome =
  | { readonly state: 'ready' }
  /** The group is new, and will start once the missing nodes are running too. */
  | { readonly state: 'bootstrap'; readonly missing: readonly number[] }
  /** The node is running but cannot take part in the group. */
  | { readonly state: 'blocked'; readonly reason: string }
  | { readonly state: 'failed'; readonly reason: string }

/** Well below the unit's `RestartSec`. */
const pollIntervalMs = 200

/** A node that makes no progress toward a majority for this long needs the operator's help. */
const defaultBlockedAfterMs = 60_000

/** How long a startup may take before its status is printed. */
const quietPeriodMs = 5_000

const bootstrapStatus = /^not primary \(bootstrap, missing nodes: (.*?)\)/
const progressStatus = /^(replaying|catching up|migrating|restoring)/

/** A startup whose outcome is not known yet. */
type PendingStart = { readonly state: 'queued' } | { readonly state: 'starting'; readonly statusLine: string }

/** Restarts the service, and waits for the outcome. */
export async function restartService(shell: Shell): Promise<StartOutcome> {
  await stopService(shell)
  return startService(shell)
}

export async function stopService(shell: Shell): Promise<void> {
  using _notice = announceWait(shell, () => 'the old process to finish its work')
  await execute('systemctl', 'stop', `${shell.name}.service`)
}

/**
 * Starts the stopped service, and waits for the outcome. There is no timeout while the node replays its log or
 * catches up, because systemd itself fails a startup that makes no progress.
 */
export async function startService(
  shell: Shell,
  blockedAfterMs = defaultBlockedAfterMs,
): Promise<StartOutcome> {
  const startedMs = Date.now()
  await requestStart(shell)
  return waitForOutcome(startedMs, blockedAfterMs, shell)
}

/** Asks systemd to start the service, without waiting for it. */
export async function requestStart({ name }: Shell): Promise<void> {
  // `reset-failed` also zeroes NRestarts, so any other value from now on means that this startup failed.
  await execute('systemctl', 'reset-failed', `${name}.service`)
  await execute('systemctl', 'start', '--no-block', `${name}.service`)
}

async function waitForOutcome(
  startedMs: number,
  blockedAfterMs: number,
  { name, signal, problem }: Shell,
): Promise<StartOutcome> {
  const printProgress = withoutRepeats(problem)
  let lastProgressMs = performance.now()

  for (;;) {
    signal.throwIfAborted()

    const start = readStartState(name, startedMs)
    if (start.state !== 'queued' && start.state !== 'starting') return start

    if (start.state === 'starting') {
      const { statusLine } = start
      if (statusLine === '' || progressStatus.test(statusLine)) {
        lastProgressMs = performance.now()
      } else if (performance.now() - lastProgressMs > blockedAfterMs) {
        return { state: 'blocked', reason: statusLine }
      }

      if (Date.now() - startedMs > quietPeriodMs) {
        printProgress(plain(`Waiting for the node: ${statusLine || 'starting'}`))
      }
    }

    await pause(pollIntervalMs, { signal })
  }
}

function readStartState(name: string, startedMs: number): StartOutcome | PendingStart {
  const { ActiveState, SubState, NRestarts, Job, StatusText: statusLine = '' } = readUnit(name) ?? {}
  const hasRestarted = NRestarts !== '0'
  if (ActiveState === 'active' && !hasRestarted) return { state: 'ready' }

  // If the unit's state could not be read, keep waiting just as for a job that has not run yet.
  const isJobWaiting = ActiveState !== 'activating' && Boolean(Job)
  if (isJobWaiting || ActiveState === undefined) return { state: 'queued' }

  if (!SubState?.startsWith('start') || hasRestarted) {
    return { state: 'failed', reason: readLastError(name, startedMs) || 'The process has ended' }
  }

  const missing = bootstrapStatus.exec(statusLine)?.[1]
  if (missing !== undefined) return { state: 'bootstrap', missing: missing.split(', ').map(Number) }

  return { state: 'starting', statusLine }
}
