// The interface between the event loop (loop.ts) and its owner, which is either the replica's runtime or the
// simulator. The ports are what the loop needs from the outside world, and the listener receives what it has
// to report.

import type { ResetSetting } from '../../machine/define/settings/schema.ts'
import type { MachineFailure } from '../../machine/run/machine-failure.ts'
import type { SlowCall } from '../../machine/run/pacer.ts'
import type { CommandOutcome } from '../../machine/run/responses.ts'
import type { LargeCollection } from '../../machine/run/state-check.ts'
import type { Index } from '../../model/entry.ts'
import type { Member } from '../../model/identity.ts'
import type { Clock } from '../../ports/clock.ts'
import type { Notice, StopOutput } from '../../protocol/output.ts'
import type { IntactFault } from '../../wire/message-bytes.ts'
import type { Message } from '../../wire/messages.ts'
import type { LoopStorage } from './loop-storage.ts'

export interface LoopPorts {
  readonly clock: Clock

  /** `null` if the replica keeps everything in memory. */
  readonly storage: LoopStorage | null

  /** Sends a message to the group, as `Channel.send` does. */
  send(bytes: Uint8Array): boolean

  /** Sends a message on the direct channel, as `Channel.sendTo` does. */
  sendTo?(member: Member, bytes: Uint8Array): void

  /**
   * Asks the owner to call `flush` once no more events or inputs are waiting.
   *
   * @param isUrgent true if other replicas may be waiting for this one
   */
  wake(isUrgent: boolean): void

  /**
   * Asks the owner to call `resume` after one turn of the event loop, and to hold back transport events while
   * `isPaused` is true. Required if the clock has a stopwatch, because only then can the loop pause.
   */
  paused?(): void
}

/**
 * Work that cannot pause: a migration or its trial run, or restoring a donor's snapshot, which builds the
 * indexes of all tables.
 */
export type BlockingWork = 'migration' | 'restore'

/** Why a loop stopped itself: the protocol or the machine cannot continue, or the disk has failed. */
export type StopReason = StopOutput['reason'] | 'machine' | 'storage'

/** Callbacks to the owner of the loop. Inputs that a callback adds are processed after it returns. */
export interface LoopListener {
  /** These requests were sent, and numbered consecutively from `first`. Later callbacks use those numbers. */
  numbered(first: number, requests: readonly number[]): void

  /**
   * Commands submitted by this replica have completed.
   *
   * @param costsMs for each outcome, how long its reducer took here, or `undefined` if it did not run
   */
  outcomes(outcomes: readonly CommandOutcome[], costsMs: readonly (number | undefined)[]): void

  /** The group closed the session of these commands, so it is unknown whether they were applied. */
  expired(numbers: readonly number[]): void

  /** The replica is halted (R13.9), so these requests will never be sent. */
  rejectedCommands?(requests: readonly number[]): void

  /** The replica has halted. These commands may still be applied, but their outcomes must be ignored. */
  abandonedCommands?(numbers: readonly number[]): void

  /** The replica is halted, so these reads must fail. */
  rejectedReads?(reads: readonly number[]): void

  /** These reads can now be served from the current state. */
  readable(reads: readonly number[]): void

  /** The stored entries up to `index` were replayed. Their events were already emitted before the restart. */
  replayed(index: Index): void

  /** The machine emitted these events while applying the entry at `index`. */
  emitted(index: Index, events: readonly unknown[]): void

  /** One of the machine's functions threw an error at this entry, and its changes were undone. */
  machineFailed(index: Index, failure: MachineFailure): void

  /** An effect with this name has failed for good in the entry that was just applied. */
  effectFailed?(name: string): void

  /** A new machine version rejected the values of these settings, so they have their defaults again. */
  settingsReset?(settings: readonly ResetSetting[]): void

  /** One of the machine's functions blocked the event loop for too long. */
  slow?(index: Index, call: SlowCall): void

  /** The entry that was just applied has changed a large collection outside of a table. */
  largeCollection?(collection: LargeCollection): void

  /** The state has advanced to `index`, either by applying entries or by restoring a snapshot. */
  applied(index: Index): void

  /** Called before work that cannot be interrupted and whose duration grows with the size of the state. */
  busy(work: BlockingWork): void

  /** A message was decoded, and goes to the engine next. */
  decoded?(from: Member, message: Message): void

  /** A message with a correct checksum was dropped, because this build cannot decode it. */
  undecodable?(from: Member, fault: IntactFault): void

  notice(notice: Notice): void

  stopped(reason: StopReason, cause: Error): void
}
