// One daemon's knowledge of the process groups: the members of each group across the cluster, and the local
// processes that *listen* to it. Every change to a group's members is reported to its listeners immediately.

import { compareMembers, type LeaveReason, type Member, sameMember } from '../model/identity.ts'
import type { GroupChange } from '../ports/view-merger.ts'

/** The members of each group, by group name. */
export type Memberships = Map<string, readonly Member[]>

export interface GroupListener {
  groupChanged(change: GroupChange): void
}

export class GroupRegistry<Listener extends GroupListener> {
  readonly #members: Memberships = new Map()
  readonly #listeners = new Map<string, Set<Listener>>()

  /** Returns the names of all groups that have members. */
  names(): Iterable<string> {
    return this.#members.keys()
  }

  membersOf(group: string): readonly Member[] {
    return this.#members.get(group) ?? []
  }

  membersOnNode(nodeid: number): Memberships {
    const isOnNode = (member: Member): boolean => member.nodeid === nodeid
    return new Map([...this.#members].map(([group, members]) => [group, members.filter(isOnNode)]))
  }

  /** Adds the processes that are not members yet, and returns whether there were any. */
  addMembers(
    group: string,
    processes: readonly Member[],
    { ringChanging }: Pick<GroupChange, 'ringChanging'>,
  ): boolean {
    const current = this.membersOf(group)
    const joined = processes.filter((process) => !current.some((member) => sameMember(member, process)))
    if (joined.length === 0) return false

    const members = [...current, ...joined].sort(compareMembers)
    this.#applyChange(group, { members, joined, left: [], ringChanging })
    return true
  }

  /** Removes the members that match `isGone`, and returns whether there were any. */
  removeMembers(group: string, isGone: (member: Member) => boolean, reason: LeaveReason): boolean {
    const current = this.membersOf(group)
    const left = current.filter(isGone).map((member) => ({ ...member, reason }))
    if (left.length === 0) return false

    const members = current.filter((member) => !isGone(member))
    this.#applyChange(group, { members, joined: [], left, ringChanging: reason === 'node-lost' })
    return true
  }

  listenersOf(group: string): Iterable<Listener> {
    return this.#listeners.get(group) ?? []
  }

  addListener(group: string, listener: Listener): void {
    const listeners = this.#listeners.get(group) ?? new Set()
    listeners.add(listener)
    this.#listeners.set(group, listeners)
  }

  removeListener(group: string, listener: Listener): void {
    const listeners = this.#listeners.get(group)
    listeners?.delete(listener)
    if (listeners?.size === 0) this.#listeners.delete(group)
  }

  /** Forgets everything, without notifying the listeners. */
  clear(): void {
    this.#listeners.clear()
    this.#members.clear()
  }

  #applyChange(group: string, change: GroupChange): void {
    if (change.members.length === 0) this.#members.delete(group)
    else this.#members.set(group, change.members)

    for (const listener of this.listenersOf(group)) listener.groupChanged(change)
  }
}
