// The warnings that a replica reports with its event `warning`.

import { inspect } from 'node:util'
import type { ResetSetting } from '../../machine/define/settings/schema.ts'
import type { SlowCall } from '../../machine/run/pacer.ts'
import type { Index } from '../../model/entry.ts'
import type { Consumer } from '../../ports/transport.ts'
import type { Notice } from '../../protocol/output.ts'

/** Something that an operator should look at. The replica continues. */
export type Warning =
  | Exclude<Notice, { readonly notice: 'adopted' | 'left' | 'obstacle' | 'catching-up' | 'restored' }>
  /** With the policy `votequorum`, this replica has closed although other voters may wait for it (R5.44). */
  | { readonly notice: 'hand-over-failed' }
  | VotersDiffer
  | VoteHeld
  | SlowConsumer
  | SlowFunction
  | SilentDisk
  | MachineFailed
  | LeadingFailed
  | SettingReset
  | SignalIgnored

/**
 * `openReplica` waits, because another replica holds this node's vote. `replica.on` cannot report this
 * warning, because the replica is not open yet. Subscribe to the diagnostics channel `quorate:warning`
 * instead. Without subscribers there, the warning becomes a process warning.
 */
export interface VoteHeld {
  readonly notice: 'vote-held'
  /** The lock that the other replica holds. */
  readonly lock: string
}

/**
 * A function of the machine threw an error, and no caller waits for its result. Its changes were undone on
 * every replica. A cron timer fires again at its next time. Any other timer has ended, and `done` of an
 * effect is not called again. While the trial of a migration fails, the group stays at its version.
 */
export interface MachineFailed {
  readonly notice: 'machine-failed'
  /** The function that failed: a timer's function, `done` of an effect, `onMembership`, or `migrate`. */
  readonly phase: 'timers' | 'effects' | 'membership' | 'migration'
  /** Name of the function or effect. If a cron expression cannot be used, this is the key of its timer. */
  readonly name: string
  /** Index of the entry at which the function ran; for `migrate`, index of the last applied entry. */
  readonly index: Index
  readonly error: unknown
  /** Explains what happened and what to do. */
  readonly text: string
}

/**
 * A function given to `replica.whileLeading` threw an error, so this replica no longer leads. One second
 * later, another replica leads, or this one again if there is no other.
 */
export interface LeadingFailed {
  readonly notice: 'leading-failed'
  readonly error: unknown
  readonly text: string
}

/**
 * An effect's handler, or a function given to `replica.whileLeading`, still runs five seconds after its
 * signal has fired. The group no longer waits for it, so the same work may start again, even in this process.
 */
export interface SignalIgnored {
  readonly notice: 'signal-ignored'
  /** Key of the effect; `null` for `whileLeading`. */
  readonly key: string | null
  readonly text: string
}

/**
 * Writes are in flight, and none has finished for `forMs`. After a write has finished, this can be reported
 * again.
 */
export interface SilentDisk {
  readonly notice: 'silent-disk'
  readonly forMs: number
  /** Explains what happened and what to do. */
  readonly text: string
}

/**
 * Another process of this node leaves more and more messages unread, which the daemon keeps in RAM without a
 * limit. After the process has caught up, this can be reported again.
 */
export interface SlowConsumer extends Consumer {
  readonly notice: 'slow-consumer'
  /** Explains what happened and what to do. */
  readonly text: string
}

/**
 * A function of the machine has blocked the event loop for a second or more. Each is reported at most once a
 * minute.
 */
export interface SlowFunction extends SlowCall {
  readonly notice: 'slow-function'
  /** Index of the entry at which the function ran. */
  readonly index: Index
  /** Explains what happened and what to do. */
  readonly text: string
}

/** The group's voters differed from the configured ones when this replica first took part (R3.4, R3.5). */
export interface VotersDiffer {
  readonly notice: 'voters-differ'
  /** The group's voters. */
  readonly voters: readonly number[]
  /** The option `voters`, or the nodes of the cluster's configuration when the replica was opened. */
  readonly configured: readonly number[]
}

/**
 * The group has switched to a version that does not accept the value of a setting. The setting now has its
 * default.
 */
export interface SettingReset extends ResetSetting {
  readonly notice: 'setting-reset'
  readonly text: string
}

export function describeReset(reset: ResetSetting): SettingReset {
  const { name, before, value, reason } = reset
  const text = `The setting ${name} has returned to its default ${inspect(value)}, because the new version rejects ${inspect(before)}: ${reason}. Set another value if the default does not fit`
  return { notice: 'setting-reset', ...reset, text }
}
