// The members of the group, and their sessions (docs/protocol/sessions.md). Only VIEW entries add and remove
// them, so they are the same on every replica. A session ensures that the commands of one process are applied
// in order, and each only once.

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
 *     else state.missing.push(nodeid) // It may still run, and return.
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
 * A process becomes a member when a VIEW entry lists it in `participants`. It stays a member until it is
 * missing from the `members` of a VIEW entry.
 */
export function membershipChange(before: readonly GroupMember[], view: ViewBody): MembershipChange {
  const stay = before.filter((member) => isInView(member, view)).map((member) => withRole(member, view))
  const left = before
    .filter((member) => !isInView(member, view))
    .map((member) => ({ ...member, reason: leaveReason(member, view) }))
  const known = new Set(stay.map(({ incarnation }) => incarnation))
  const joined = view.participants
    .filter(({ incarnation }) => !known.has(incarnation))
    .map(({ nodeid, pid, incarnation, role }): GroupMember => ({ nodeid, pid, incarnation, role }))
  const members = [...stay, ...joined].sort(compareMembers)
  // Frozen, because the machine and the state of the group share these objects.
  return freeze({ joined: joined.sort(compareMembers), left, members }, true)
}

/** Returns the member with its role under the view's voters, which may have changed. */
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
 * Returns whether a process that is missing from the view counts as ended. It does if the view contains
 * another process of its node (R10.6).
 */
const hasEnded = ({ nodeid }: Process, { members }: ViewBody): boolean =>
  members.some((member) => member.nodeid === nodeid)

/** `view.left` has only those members that the coordinator saw leave (R4.9). */
function leaveReason(member: Process, view: ViewBody): LeaveReason {
  const known = view.left.find(({ incarnation }) => incarnation === member.incarnation)
  return known?.reason ?? (hasEnded(member, view) ? 'process-died' : 'node-lost')
}

/** The session of one process: its unconfirmed responses, and the number of its next command. */
export class Session {
  /** Frozen, because reducers get it as `ctx.origin`. */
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
   * Returns the numbers of the commands to apply now (R10.5), `to` excluded. There are none if an earlier
   * command is missing.
   */
  due(
    { first, count, lowest }: Pick<CommandsBody, 'first' | 'count' | 'lowest'>,
    openCommandsMax: number,
  ): { readonly from: number; readonly to: number } {
    const lowestThen = Math.max(lowest, this.lowest)
    const from = Math.max(this.next, lowestThen)
    const to = Math.min(first + count, lowestThen + openCommandsMax)
    return first <= from && from < to ? { from, to } : { from, to: from }
  }

  /**
   * `'ignored'`: the response was confirmed already. `'passed-over'`: the command was not applied, and must
   * be sent again (R10.5).
   */
  statusOf(number: number): 'ignored' | 'completed' | 'passed-over' {
    if (number < this.lowest) return 'ignored'
    return number < this.next ? 'completed' : 'passed-over'
  }

  respond(number: number): CommandResponse {
    return this.responses[number - this.lowest]
  }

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
   * Ends sessions, and then opens new ones. So a participant whose session ends gets a new one immediately
   * (R10.6).
   */
  applyView(index: Index, view: ViewBody, nowMs: number, limits: MachineLimits): void {
    for (const session of this.all()) this.#update(session, view, nowMs, limits.sessionTimeoutMs)
    for (const { nodeid, pid, incarnation } of view.participants) {
      if (!this.#byIncarnation.has(incarnation)) {
        this.#byIncarnation.set(incarnation, new Session({ nodeid, pid, incarnation }, index))
      }
    }
    this.#endLongestAbsent(limits.sessionsMax)
  }

  #update(session: Session, view: ViewBody, nowMs: number, timeoutMs: number): void {
    const { process, absentSinceMs } = session
    const isOverdue = absentSinceMs !== null && nowMs - absentSinceMs > timeoutMs
    const isPresent = isInView(process, view)
    // If the whole node is missing, the process may still return. So its session is kept until the timeout.
    if (isOverdue || (!isPresent && hasEnded(process, view))) this.#byIncarnation.delete(process.incarnation)
    else session.absentSinceMs = isPresent ? null : (absentSinceMs ?? nowMs)
  }

  #endLongestAbsent(sessionsMax: number): void {
    const excess = this.#byIncarnation.size - sessionsMax
    if (excess <= 0) return
    const absent = this.all().filter(({ absentSinceMs }) => absentSinceMs !== null)
    const longestFirst = absent.sort(
      (a, b) => (a.absentSinceMs ?? 0) - (b.absentSinceMs ?? 0) || a.index - b.index,
    )
    for (const { process } of longestFirst.slice(0, excess)) this.#byIncarnation.delete(process.incarnation)
  }
}
