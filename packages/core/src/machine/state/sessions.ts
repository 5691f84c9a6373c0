// The members of the group and their sessions (docs/protocol/state.md). Both are added and removed only by
// VIEW entries, which record a change of membership in the log, so they are the same on every replica.
//
// A session ensures that a process's commands are applied in order and at most once. The process numbers its
// commands consecutively, and the session keeps each response until the process confirms that it has received
// it. A process is identified by its incarnation, a random number that it picks at startup.

import { freeze } from 'immer'
import type { CommandsBody, Index, ViewBody } from '../../model/entry.ts'
import { roleUnder } from '../../model/group.ts'
import {
  compareMembers,
  type Departed,
  type Incarnation,
  type LeaveReason,
  type Process,
  type Role,
} from '../../model/identity.ts'
import type { MachineLimits } from '../define/limits.ts'
import type { CommandResponse } from '../run/responses.ts'

/** A process that takes part in the group. */
export interface GroupMember extends Process {
  readonly role: Role
}

/**
 * The second argument of `onMembership`: the processes that joined and left the group. Each list is sorted by
 * node id, then by process id.
 *
 * ```ts
 * onMembership(state, { left }) {
 *   for (const { nodeid, reason } of left) {
 *     if (reason === 'left') state.workers.delete(nodeid)
 *     else state.missing.push(nodeid) // It may still be running, and could come back.
 *   }
 * }
 * ```
 */
export interface MembershipChange {
  readonly joined: readonly GroupMember[]

  /** Members that left. The `reason` is `left` even if a replica stopped because of an error. */
  readonly left: readonly Departed<GroupMember>[]

  /** All members after the change. */
  readonly members: readonly GroupMember[]
}

/**
 * Computes how a VIEW entry changes the membership. A process joins when an entry lists it in `participants`,
 * and remains a member until an entry no longer lists it in `members`.
 */
export function diffMembership(before: readonly GroupMember[], view: ViewBody): MembershipChange {
  const remaining = before.filter((member) => isInView(member, view)).map((member) => withRole(member, view))
  const left = before
    .filter((member) => !isInView(member, view))
    .map((member) => ({ ...member, reason: findLeaveReason(member, view) }))

  const knownIncarnations = new Set(remaining.map(({ incarnation }) => incarnation))
  const joined = view.participants
    .filter(({ incarnation }) => !knownIncarnations.has(incarnation))
    .map(({ nodeid, pid, incarnation, role }): GroupMember => ({ nodeid, pid, incarnation, role }))
    .sort(compareMembers)
  const members = [...remaining, ...joined].sort(compareMembers)

  // Freeze deeply, because the machine's hook and the group's state share these objects.
  return freeze({ joined, left, members }, true)
}

/** Returns the member with its current role, which changes when its node joins or leaves the voters. */
function withRole(member: GroupMember, { voters }: ViewBody): GroupMember {
  const role = roleUnder(voters, member.nodeid, member.role !== 'learner')
  return role === member.role ? member : { ...member, role }
}

/** Returns whether a process is in the view. An incarnation of 0 is unknown, and matches any other (R4.6). */
function isInView({ nodeid, pid, incarnation }: Process, view: ViewBody): boolean {
  return view.members.some(
    (member) =>
      member.nodeid === nodeid &&
      member.pid === pid &&
      (member.incarnation === incarnation || member.incarnation === 0),
  )
}

/**
 * Returns whether a process that is missing from the view is considered to have exited. This is the case if
 * its node is still reachable, as another process in the view proves (R10.6).
 */
function hasExited({ nodeid }: Process, { members }: ViewBody): boolean {
  return members.some((member) => member.nodeid === nodeid)
}

function findLeaveReason(member: Process, view: ViewBody): LeaveReason {
  const departure = view.left.find(({ incarnation }) => incarnation === member.incarnation)
  if (departure !== undefined) return departure.reason

  // `view.left` only lists the members that the coordinator saw leave (R4.9), so infer the reason.
  return hasExited(member, view) ? 'process-died' : 'node-lost'
}

/** The session of one process: its unconfirmed responses, and the number of its next command. */
export class Session {
  /** The session's owner. It is frozen because reducers receive it as `ctx.origin`. */
  readonly process: Process

  /** Index of the VIEW entry that opened the session. Together with the incarnation, it names the session. */
  readonly index: Index

  /** Cluster time of the first VIEW entry without the process; `null` while the process is in the view. */
  absentSinceMs: number | null = null

  /** Number of the first command whose response the process has not confirmed. */
  lowest: number

  /** Responses to the commands from `lowest` on. */
  readonly responses: CommandResponse[]

  constructor(process: Process, index: Index, lowest = 1, responses: readonly CommandResponse[] = []) {
    this.process = Object.freeze(process)
    this.index = index
    this.lowest = lowest
    this.responses = [...responses]
  }

  /** Number of the command to be applied next. */
  get next(): number {
    return this.lowest + this.responses.length
  }

  /** Drops the responses to commands below `lowest`. Does nothing if an earlier call had a higher number. */
  confirm(lowest: number): void {
    if (lowest <= this.lowest) return

    this.responses.splice(0, lowest - this.lowest)
    this.lowest = lowest
  }

  /**
   * Returns the range [from, to) of an entry's command numbers that must be applied now (R10.5). It excludes
   * commands already applied or beyond `openCommandsMax`, and is empty if an earlier command is missing.
   */
  dueRange(
    { first, count, lowest }: Pick<CommandsBody, 'first' | 'count' | 'lowest'>,
    openCommandsMax: number,
  ): { readonly from: number; readonly to: number } {
    const lowestUnconfirmed = Math.max(lowest, this.lowest)
    const from = Math.max(this.next, lowestUnconfirmed)
    const to = Math.min(first + count, lowestUnconfirmed + openCommandsMax)

    const hasGap = first > from
    if (hasGap || to <= from) return { from, to: from }
    return { from, to }
  }

  /**
   * Returns `'completed'` if the session holds the command's response, `'ignored'` if the response was
   * already confirmed, and `'passed-over'` if the command was not applied and must be sent again (R10.5).
   */
  statusOf(number: number): 'ignored' | 'completed' | 'passed-over' {
    if (number < this.lowest) return 'ignored'
    return number < this.next ? 'completed' : 'passed-over'
  }

  /** Returns the response to a command whose status is `'completed'`. */
  responseTo(number: number): CommandResponse {
    return this.responses[number - this.lowest]
  }

  /** Appends the responses to the commands from `next` on. */
  add(responses: readonly CommandResponse[]): void {
    for (const response of responses) this.responses.push(response)
  }
}

export class SessionTable {
  readonly #byIncarnation = new Map<Incarnation, Session>()

  constructor(sessions: Iterable<Session> = []) {
    for (const session of sessions) this.#byIncarnation.set(session.process.incarnation, session)
  }

  get(incarnation: Incarnation): Session | undefined {
    return this.#byIncarnation.get(incarnation)
  }

  all(): readonly Session[] {
    return [...this.#byIncarnation.values()]
  }

  /**
   * Expires and opens sessions for a VIEW entry. Expiry comes first, so that a participant that returns too
   * late gets a new session immediately (R10.6).
   */
  applyView(index: Index, view: ViewBody, nowMs: number, limits: MachineLimits): void {
    for (const session of this.all()) this.#updateOrExpire(session, view, nowMs, limits.sessionTimeoutMs)

    for (const { nodeid, pid, incarnation } of view.participants) {
      if (!this.#byIncarnation.has(incarnation)) {
        this.#byIncarnation.set(incarnation, new Session({ nodeid, pid, incarnation }, index))
      }
    }

    this.#evictLongestAbsent(limits.sessionsMax)
  }

  #updateOrExpire(session: Session, view: ViewBody, nowMs: number, timeoutMs: number): void {
    const { process, absentSinceMs } = session
    const hasTimedOut = absentSinceMs !== null && nowMs - absentSinceMs > timeoutMs
    const isPresent = isInView(process, view)

    if (hasTimedOut || (!isPresent && hasExited(process, view))) {
      this.#byIncarnation.delete(process.incarnation)
    } else if (isPresent) {
      session.absentSinceMs = null
    } else {
      // The whole node is missing, so the process may still be running and return before the timeout.
      session.absentSinceMs ??= nowMs
    }
  }

  #evictLongestAbsent(sessionsMax: number): void {
    const excess = this.#byIncarnation.size - sessionsMax
    if (excess <= 0) return

    const absent = this.all().filter(({ absentSinceMs }) => absentSinceMs !== null)
    absent.sort((a, b) => (a.absentSinceMs ?? 0) - (b.absentSinceMs ?? 0) || a.index - b.index)

    for (const { process } of absent.slice(0, excess)) this.#byIncarnation.delete(process.incarnation)
  }
}
