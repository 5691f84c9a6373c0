// Merges three streams of Corosync into the views of the transport port: changes of a group (CPG's confchg), new rings
// (CPG's totem confchg), and the quorum service's notifications. See "Membership" in docs/corosync.md.

import { compareMembers, sameMember, sameRing } from '../model/identity.ts'
import type { Departed, Member, QuorumChange, RingId, View } from './transport.ts'

/** A change of a group's members, as CPG's confchg reports it. */
export interface GroupChange {
  /** All members after the change, in any order. */
  readonly members: readonly Member[]
  /** Processes that joined. One process can be both in `joined` and in `left`. */
  readonly joined: readonly Member[]
  readonly left: readonly Departed[]
  /** True if whole nodes came or went: a new ring is forming. */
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
 * Merges the reports that Corosync sends to one member of a group. Each time this member joins the group, it needs a
 * new merger. Each method returns the event to deliver now, or `undefined` for none.
 */
export class ViewMerger {
  readonly #self: Member
  #members: readonly Member[] = []
  #ring: RingChange | undefined
  #quorum: RingQuorum | undefined
  /** Members of the last view that was delivered. */
  #viewed: readonly Member[] = []
  /** True once the first view was delivered. */
  #begun = false
  /**
   * Members that CPG lists although their node is not in the ring. Up to Corosync 3.1.10, this can happen if a node
   * dies while a ring forms. Ghosts are looked for only at a new ring and at our own join. At other times, a node that
   * is missing from the ring may be about to join it.
   */
  #ghosts: readonly Member[] = []
  /** True while the ring is changing. The old ring's quorum does not count then. */
  #ringChanging = false

  constructor(self: Member) {
    this.#self = self
  }

  groupChanged({ members, joined, left, ringChanging }: GroupChange): View | undefined {
    this.#members = members.map(({ nodeid, pid }) => ({ nodeid, pid })).sort(compareMembers)
    this.#ghosts = this.#ghosts.filter((ghost) => !includes([...joined, ...left], ghost))
    if (ringChanging) this.#ringChanging = true
    return this.#begun ? this.#view('membership', left) : this.#firstView()
  }

  /**
   * Returns a view even if the members are the same, because messages may have been missed between the two rings.
   * Returns `undefined` if Corosync repeats the current ring. It may do so when any process joins any group.
   */
  ringChanged({ ring, nodeids }: RingChange): View | undefined {
    if (this.#ring !== undefined && sameRing(ring, this.#ring.ring)) return undefined
    this.#ring = { ring, nodeids: nodeids.toSorted((a, b) => a - b) }
    this.#ringChanging = false
    this.#findGhosts()
    return this.#begun ? this.#view('ring') : this.#firstView()
  }

  /**
   * Returns an event if the verdict changes what is known about the current ring. A verdict on a later ring becomes
   * part of that ring's view.
   */
  quorumReported(quorum: RingQuorum): QuorumChange | undefined {
    const before = this.#quorate()
    this.#quorum = quorum
    const quorate = this.#quorate()
    if (!this.#begun || quorate === null || quorate === before) return undefined
    return { type: 'quorum', ring: quorum.ring, quorate }
  }

  /** The first view needs both our own join and the ring, which arrive in either order. */
  #firstView(): View | undefined {
    if (this.#ring === undefined || !includes(this.#members, this.#self)) return undefined
    this.#begun = true
    this.#findGhosts()
    return this.#view('membership')
  }

  #findGhosts(): void {
    this.#ghosts = this.#members.filter(({ nodeid }) => !this.#ring?.nodeids.includes(nodeid))
  }

  /**
   * @param reported why processes have left. For a process that is not listed, such as a new ghost, the reason is
   * `node-lost`.
   */
  #view(cause: View['cause'], reported: readonly Departed[] = []): View | undefined {
    if (this.#ring === undefined) return undefined
    const members = this.#members.filter((member) => !includes(this.#ghosts, member))
    const left = this.#viewed
      .filter((member) => !includes(members, member))
      .map((member): Departed => {
        const known = reported.find((each) => sameMember(each, member))
        return { ...member, reason: known?.reason ?? 'node-lost' }
      })
    this.#viewed = members
    return { type: 'view', members, left, ...this.#ring, cause, quorate: this.#quorate() }
  }

  #quorate(): boolean | null {
    if (this.#quorum === undefined || this.#ring === undefined || this.#ringChanging) return null
    return sameRing(this.#quorum.ring, this.#ring.ring) ? this.#quorum.quorate : null
  }
}

function includes(members: readonly Member[], member: Member): boolean {
  return members.some((each) => sameMember(each, member))
}
