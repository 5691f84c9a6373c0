// Turns Corosync's membership notifications into the views that a transport reports (transport.ts). Corosync
// describes the membership in three separate streams: CPG's confchg lists the processes in the group, its
// totem confchg announces a new ring of nodes, and the quorum service says whether a ring is quorate.
// `ViewMerger` remembers the latest report of each kind, and produces a view whenever the group or the ring
// changes. The quorum service has its own connection and can be ahead of CPG or behind it, so its reports are
// matched by ring id. See "Membership" in docs/internals/corosync.md for Corosync's behaviour, and
// protocol/round/view.ts for how a replica reacts to a view.

import { compareMembers, sameMember, sameRing } from '../model/identity.ts'
import type { Departed, Member, QuorumChange, RingId, View } from './transport.ts'

/** A change of a group's members, as CPG's confchg reports it. */
export interface GroupChange {
  /** All members after the change, in any order. */
  readonly members: readonly Member[]

  /** Processes that joined. One process can be both in `joined` and in `left`. */
  readonly joined: readonly Member[]

  readonly left: readonly Departed[]

  /** True if whole nodes joined or left, which means that a new ring is forming. */
  readonly ringChanging: boolean
}

/** A new ring, as CPG's totem confchg reports it. It follows the group changes of that ring. */
export interface RingChange {
  readonly ring: RingId
  readonly nodeids: readonly number[]
}

/** The quorum service's verdict on one ring. It can arrive before or after that ring's {@link RingChange}. */
export interface RingQuorum {
  readonly ring: RingId
  readonly quorate: boolean
}

/**
 * Merges the reports that Corosync sends to one member of a group. Create a new merger each time the member
 * joins the group. Each method returns the event to deliver, or `undefined` if there is none.
 */
export class ViewMerger {
  readonly #self: Member

  // The latest report from each of the three streams.
  #members: readonly Member[] = []
  #ring: RingChange | undefined
  #quorum: RingQuorum | undefined

  #lastViewMembers: readonly Member[] = []
  #hasDeliveredView = false

  /**
   * Members that CPG still lists although their node is not in the ring, and that are therefore omitted from
   * views. Up to Corosync 3.1.10, this can happen if a node dies while a ring is forming. We look for ghosts
   * only on a new ring and on our own join, because at any other time a node that is missing from the ring
   * may be about to join it.
   */
  #ghosts: readonly Member[] = []

  /** True while a new ring is forming, during which the old ring's quorum no longer applies. */
  #ringChanging = false

  constructor(self: Member) {
    this.#self = self
  }

  /** Returns a view of the new members, unless the first view is still waiting for another report. */
  groupChanged({ members, joined, left, ringChanging }: GroupChange): View | undefined {
    // Copy only the identity, because CPG's entries also have a `reason`, which does not belong in a view.
    this.#members = members.map(({ nodeid, pid }) => ({ nodeid, pid })).sort(compareMembers)

    // A member stops being a ghost once CPG reports that it has joined or left.
    this.#ghosts = this.#ghosts.filter((ghost) => !includes([...joined, ...left], ghost))
    if (ringChanging) this.#ringChanging = true

    return this.#hasDeliveredView ? this.#nextView('membership', left) : this.#tryFirstView()
  }

  /**
   * Returns a view even if the members are unchanged, because messages may have been missed between the two
   * rings. Returns `undefined` if Corosync merely repeats the current ring, as it may when it greets a new
   * connection. The id alone does not identify a repeat, because a greeting can combine the id of a forming
   * ring with the nodes of the old one (F7).
   */
  ringChanged({ ring, nodeids }: RingChange): View | undefined {
    const change = { ring, nodeids: nodeids.toSorted((a, b) => a - b) }
    if (this.#ring !== undefined && isSameChange(change, this.#ring)) return undefined

    this.#ring = change
    this.#ringChanging = false
    this.#updateGhosts()

    return this.#hasDeliveredView ? this.#nextView('ring') : this.#tryFirstView()
  }

  /**
   * Returns an event if the verdict changes what is known about the current ring. A verdict on a ring that
   * CPG has not announced yet is kept, and reported as part of that ring's view.
   */
  quorumReported(quorum: RingQuorum): QuorumChange | undefined {
    const before = this.#quorate()
    this.#quorum = quorum
    const quorate = this.#quorate()

    if (!this.#hasDeliveredView || quorate === null || quorate === before) return undefined
    return { type: 'quorum', ring: quorum.ring, quorate }
  }

  /** The first view needs both our own join and the ring, which arrive in either order. */
  #tryFirstView(): View | undefined {
    if (this.#ring === undefined || !includes(this.#members, this.#self)) return undefined

    this.#hasDeliveredView = true
    this.#updateGhosts()
    return this.#nextView('membership')
  }

  #updateGhosts(): void {
    this.#ghosts = this.#members.filter(({ nodeid }) => !this.#ring?.nodeids.includes(nodeid))
  }

  /**
   * Builds a view from the latest reports, and remembers its members for comparison with the next one.
   *
   * @param reported the departures that CPG reported, with their reasons. A process that disappears without
   * being listed here, such as a new ghost, gets the reason `node-lost`.
   */
  #nextView(cause: View['cause'], reported: readonly Departed[] = []): View | undefined {
    if (this.#ring === undefined) return undefined

    const members = this.#members.filter((member) => !includes(this.#ghosts, member))
    const left = this.#lastViewMembers
      .filter((member) => !includes(members, member))
      .map((member): Departed => {
        const departure = reported.find((other) => sameMember(other, member))
        return { ...member, reason: departure?.reason ?? 'node-lost' }
      })

    this.#lastViewMembers = members
    return { type: 'view', members, left, ...this.#ring, cause, quorate: this.#quorate() }
  }

  /** Whether the current ring is quorate, or `null` if there is no applicable verdict. */
  #quorate(): boolean | null {
    if (this.#quorum === undefined || this.#ring === undefined || this.#ringChanging) return null
    return sameRing(this.#quorum.ring, this.#ring.ring) ? this.#quorum.quorate : null
  }
}

function isSameChange(a: RingChange, b: RingChange): boolean {
  return sameRing(a.ring, b.ring) && a.nodeids.join() === b.nodeids.join()
}

function includes(members: readonly Member[], member: Member): boolean {
  return members.some((other) => sameMember(other, member))
}
