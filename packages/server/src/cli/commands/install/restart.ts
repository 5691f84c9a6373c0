// Restarts an installed service, and follows the state that its node reports to systemd.

import { pause } from '@quorate/client/base'
import { plain } from '../../command-line/index.ts'
import { execute } from '../../host/execute.ts'
import { readLastError, readUnit } from '../../host/unit-state.ts'
import { announceWait, type Shell, withoutRepeats } from '../shell.ts'

export type Start =
  | { readonly state: 'ready' }
  /** The group is new, and starts when these nodes run, too. */
  | { readonly state: 'bootstrap'; readonly missing: readonly number[] }
  /** The node runs, but cannot take part in the group. */
  | { readonly state: 'blocked'; readonly reason: string }
  | { readonly state: 'failed'; readonly reason: string }

/** Pause between two looks at the unit, in milliseconds. It is well below the unit's `RestartSec`. */
const lookMs = 200

/** A node that stays without a majority for this long needs the operator. In milliseconds. */
const blockedMs = 60_000

/** Waits as long as the node replays its log or catches up. systemd fails a start that makes no progress. */
export async function restartService(shell: Shell): Promise<Start> {
  const { name, signal } = shell
  {
    using _ = announceWait(shell, () => 'the old process to finish its work')
    await execute('systemctl', 'stop', `${name}.service`)
  }
  const startedMs = Date.now()
  // This also sets NRestarts to 0.
  await execute('systemctl', 'reset-failed', `${name}.service`)
  await execute('systemctl', 'start', '--no-block', `${name}.service`)
  const say = withoutRepeats(shell.problem)
  for (let progressMs = performance.now(); ; await pause(lookMs, { signal })) {
    signal.throwIfAborted()
    const { ActiveState: state, SubState: step, NRestarts, StatusText: text = '', Job } = readUnit(name) ?? {}
    if (state === 'active' && NRestarts === '0') return { state: 'ready' }
    const isQueued = state !== 'activating' && Boolean(Job)
    if (isQueued || state === undefined) continue
    if (!step?.startsWith('start') || NRestarts !== '0') {
      return { state: 'failed', reason: readLastError(name, startedMs) || 'The process has ended' }
    }
    const missing = /^not primary \(bootstrap, missing nodes: (.*?)\)/.exec(text)?.[1]
    if (missing !== undefined) return { state: 'bootstrap', missing: missing.split(', ').map(Number) }
    if (text === '' || /^(replaying|catching up|migrating|restoring)/.test(text)) {
      progressMs = performance.now()
    } else if (performance.now() - progressMs > blockedMs) return { state: 'blocked', reason: text }
    if (Date.now() - startedMs > 5_000) say(plain(`Waiting for the node: ${text || 'starting'}`))
  }
}
