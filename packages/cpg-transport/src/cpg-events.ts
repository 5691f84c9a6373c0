// The events that a `Cpg` connection (cpg.ts) reports, under the names that libcpg gives them. A "confchg"
// (configuration change) means that processes have joined or left the group. A "totem confchg" means that
// there is a new ring, which is the set of nodes that can currently reach each other.

import type { Member } from '@quorate/core'
import type { GroupChange, LeaveReason, RingId } from '@quorate/core/ports'

/** The names of `cpg_reason_t`, indexed by their numeric value. */
export const reasons = ['UNDEFINED', 'JOIN', 'LEAVE', 'NODEDOWN', 'NODEUP', 'PROCDOWN'] as const

/**
 * Why a process appears in a `CpgConfchg`:
 *
 * - `JOIN`: it called cpg_join.
 * - `LEAVE`: it called cpg_leave.
 * - `NODEDOWN`: its node left the ring.
 * - `NODEUP`: its node joined the ring. When two rings merge, each side reports the other's processes with
 *   this reason.
 * - `PROCDOWN`: it exited, or closed its connection without cpg_leave.
 * - `UNDEFINED`: no reason is given, which is the case for every process in `members`.
 */
export type CpgReason = (typeof reasons)[number]

/** A process in one of the lists of a `CpgConfchg`. */
export interface CpgAddress extends Member {
  readonly reason: CpgReason
}

/** A change in a group's membership (`cpg_confchg_fn_t`). */
export interface CpgConfchg {
  readonly group: string

  /** All members after the change, in the daemon's order. */
  readonly members: readonly CpgAddress[]

  /** The processes that left, in no particular order. A process can be in both `left` and `joined`. */
  readonly left: readonly CpgAddress[]

  readonly joined: readonly CpgAddress[]
}

/** A new ring (`cpg_totem_confchg_fn_t`). It is reported after the `CpgConfchg`s of the same ring change. */
export interface CpgTotemConfchg {
  readonly ring: RingId

  /** All nodes in the ring, whether or not they run a member of the group. */
  readonly nodeids: readonly number[]
}

/** A message (`cpg_deliver_fn_t`). All members receive the group's messages in the same order. */
export interface CpgMessage {
  readonly group: string
  readonly from: Member

  /** A copy of the payload, which the handler may keep or modify. */
  readonly bytes: Uint8Array
}

/** Handlers for the events of a connection. They may call its methods, even `close`, but not `dispatch`. */
export interface CpgHandlers {
  deliver?(message: CpgMessage): void
  confchg?(change: CpgConfchg): void
  totemConfchg?(change: CpgTotemConfchg): void

  /** Called when the daemon dies. Events that were not yet dispatched are lost, and all later calls fail. */
  down?(error: Error): void
}

/** Converts a confchg into the form that `ViewMerger` expects. */
export function toGroupChange({ members, joined, left }: CpgConfchg): GroupChange {
  const ringChanging = joined.some(isCausedByRingChange) || left.some(isCausedByRingChange)
  const departed = left.map(({ nodeid, pid, reason }) => ({ nodeid, pid, reason: toLeaveReason(reason) }))

  return { members, joined, left: departed, ringChanging }
}

function isCausedByRingChange({ reason }: CpgAddress): boolean {
  return reason === 'NODEDOWN' || reason === 'NODEUP'
}

function toLeaveReason(reason: CpgReason): LeaveReason {
  if (reason === 'LEAVE') return 'left'
  if (reason === 'PROCDOWN') return 'process-died'
  return 'node-lost'
}
