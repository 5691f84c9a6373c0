// The payloads of a replica's `warning` event, which are told apart by their `notice` field. Some come
// straight from the protocol engine, and the rest are declared here. `describeWarning` turns any of them into
// a message for the operator.

import { inspect } from 'node:util'
import type { ResetSetting } from '../../machine/define/settings/schema.ts'
import type { SlowCall } from '../../machine/run/pacer.ts'
import type { Index } from '../../model/entry.ts'
import type { Consumer } from '../../ports/transport.ts'
import type { Notice } from '../../protocol/output.ts'
import type { UnreadableMember } from '../members/unreadable.ts'

/** Something that needs an operator's attention. The replica keeps running. */
export type Warning =
  | Exclude<
      Notice,
      { readonly notice: 'adopted' | 'left' | 'obstacle' | 'catching-up' | 'restored' | 'halt-ended' }
    >
  /** With the `votequorum` policy, this replica closed though other voters may still wait for it (R5.44). */
  | { readonly notice: 'hand-over-failed' }
  /** This build cannot decode a member's messages (R4.1). Reported once while that process is in the view. */
  | ({ readonly notice: 'unreadable' } & UnreadableMember)
  | VotersDiffer
  | VoteHeld
  | SlowConsumer
  | SlowFunction
  | SlowCollection
  | SilentDisk
  | MachineFailed
  | LeadingFailed
  | SettingReset
  | SignalIgnored

export type WarningOf<Kind extends Warning['notice']> = Extract<Warning, { readonly notice: Kind }>

/**
 * `openReplica` is waiting because another replica holds this node's vote. Since the replica is not open yet,
 * `replica.on` cannot report this warning. It is published on the diagnostics channel `quorate:warning`, or
 * becomes a process warning if that channel has no subscribers.
 */
export interface VoteHeld {
  readonly notice: 'vote-held'

  /** The lock that the other replica holds. */
  readonly lock: string
}

/**
 * One of the machine's functions threw an error, and there is no caller to receive it. Its changes were
 * undone on every replica. The next step depends on the function:
 *
 * - A cron timer fires again at its next time, but any other timer is gone.
 * - An effect's `done` function is not called again.
 * - As long as the trial run of a migration fails, the group stays at its current version.
 */
export interface MachineFailed {
  readonly notice: 'machine-failed'

  /** The function that failed: a timer's function, an effect's `done`, `onMembership`, or `migrate`. */
  readonly phase: 'timers' | 'effects' | 'membership' | 'migration'

  /** The name of the function or effect or, for an unusable cron expression, the key of its timer. */
  readonly name: string

  /** The entry at which the function ran or, for `migrate`, the last applied entry. */
  readonly index: Index

  readonly error: unknown

  /** Explains what happened and what to do. */
  readonly text: string
}

/**
 * A function passed to `replica.whileLeading` threw an error, so this replica no longer leads. After one
 * second, another replica takes over, or this one leads again if there is no other.
 */
export interface LeadingFailed {
  readonly notice: 'leading-failed'
  readonly error: unknown
  readonly text: string
}

/**
 * An effect's handler, or a function passed to `replica.whileLeading`, is still running five seconds after
 * its signal fired. The group no longer waits for it, so the same work may start again, even in this process.
 */
export interface SignalIgnored {
  readonly notice: 'signal-ignored'

  /** The effect's key, or `null` for `whileLeading`. */
  readonly key: string | null

  readonly text: string
}

/** Writes are in flight, but none has finished for `forMs` milliseconds. Reported once per stall. */
export interface SilentDisk {
  readonly notice: 'silent-disk'
  readonly forMs: number

  /** Explains what happened and what to do. */
  readonly text: string
}

/**
 * Another process on this node has a growing backlog of unread messages, which the daemon keeps in memory
 * without any limit. The process can be reported again after it has caught up.
 */
export interface SlowConsumer extends Consumer {
  readonly notice: 'slow-consumer'

  /** Explains what happened and what to do. */
  readonly text: string
}

/**
 * One of the machine's functions blocked the event loop for a second or more. Each function is reported at
 * most once a minute.
 */
export interface SlowFunction extends SlowCall {
  readonly notice: 'slow-function'

  /** The entry at which the function ran. */
  readonly index: Index

  /** Explains what happened and what to do. */
  readonly text: string
}

/**
 * A Map, Set, array or plain object with more than 1,000 entries has changed. Each change copies all of them,
 * which a `Table` avoids. A replica reports each field of the state only once.
 */
export interface SlowCollection {
  readonly notice: 'slow-collection'

  /** The collection's location, such as `state.orders`. */
  readonly path: string

  /** The number of its entries. */
  readonly size: number

  /** Explains what happened and what to do. */
  readonly text: string
}

/** The group's voters differed from the configured ones when this replica first took part (R3.4, R3.5). */
export interface VotersDiffer {
  readonly notice: 'voters-differ'

  /** The group's actual voters. */
  readonly voters: readonly number[]

  /** The `voters` option or, without it, the cluster's configured nodes when the replica was opened. */
  readonly configured: readonly number[]
}

/** A setting was reset to its default, because the group switched to a version that rejects its value. */
export interface SettingReset extends ResetSetting {
  readonly notice: 'setting-reset'
  readonly text: string
}

export function settingResetWarning(reset: ResetSetting): SettingReset {
  const { name, before, value, reason } = reset
  const text =
    `The setting ${name} was reset to its default ${inspect(value)}, ` +
    `because the new version rejects ${inspect(before)}: ${reason}. ` +
    'Set another value if the default is not suitable'

  return { notice: 'setting-reset', ...reset, text }
}
