// Tracks the members of the view whose messages arrive intact, but cannot be decoded by this build (R4.1).
//
// The protocol never sees such messages, so it takes their senders for missing. They are running, however,
// and may even be confirming commands as a majority, so the usual advice for missing voters would lose data.
// This file only changes what the replica reports, and no decision of the protocol depends on it.

import { type Ballot, sameBallot } from '../../model/ballot.ts'
import { unite } from '../../model/group.ts'
import { type Member, sameMember } from '../../model/identity.ts'
import type { Obstacle } from '../../protocol/output.ts'
import type { IntactFault, UnreadableCause } from '../../wire/message-bytes.ts'
import { formatOf } from '../../wire/message-formats.ts'
import type { Message } from '../../wire/messages.ts'

/** A process whose messages have a correct checksum, but cannot be decoded. It probably runs another build. */
export interface UnreadableMember extends Member {
  readonly cause: UnreadableCause
}

interface UnreadableOptions {
  /** Returns the other members of the view. */
  others(): readonly Member[]

  /** Returns the ballot of the epoch that this replica has accepted, if any. */
  installedBallot(): Ballot | undefined

  /** Called once for each process, for as long as it stays in the view. */
  onFirst(member: UnreadableMember): void

  /** Called when a member has become unreadable, or readable again. */
  onChange(): void
}

interface Sender extends Member {
  /** The kinds of which the last message was unreadable. A kind is one byte, which bounds this map. */
  readonly causesByKind: Map<number, UnreadableCause>
}

/** These obstacles have their own evidence, which holds whatever the unreadable members would have said. */
const independentReasons = new Set<Obstacle['reason']>(['replaced', 'broken-order', 'two-votes', 'version'])

export class UnreadableMembers {
  readonly #options: UnreadableOptions

  /** A sender stays here after it has become readable, so that it cannot cause another warning. */
  #senders: Sender[] = []

  constructor(options: UnreadableOptions) {
    this.#options = options
  }

  /** The members that are currently unreadable, sorted by node id. */
  list(): UnreadableMember[] {
    const members = this.#senders.flatMap(({ nodeid, pid, causesByKind }) => {
      const [cause] = causesByKind.values()
      return cause === undefined ? [] : [{ nodeid, pid, cause }]
    })
    return members.sort((a, b) => a.nodeid - b.nodeid)
  }

  recordUnreadable(from: Member, { kind, cause }: IntactFault): void {
    // The direct channel can still deliver a message after its sender has left the view.
    if (!this.#options.others().some((member) => sameMember(member, from))) return

    const { nodeid, pid } = from
    let sender = this.#find(from)
    if (sender === undefined) {
      sender = { nodeid, pid, causesByKind: new Map() }
      this.#senders.push(sender)
      this.#options.onFirst({ nodeid, pid, cause })
    }

    const wasReadable = sender.causesByKind.size === 0
    sender.causesByKind.set(kind, cause)
    if (wasReadable) this.#options.onChange()
  }

  /**
   * One readable message does not make its sender readable, because two builds may share most formats, and
   * differ only in those of a round. It takes a readable message of each kind that failed, or one which shows
   * that the sender takes part in our epoch.
   */
  recordReadable(from: Member, message: Message): void {
    if (this.#senders.length === 0) return

    const causesByKind = this.#find(from)?.causesByKind
    if (causesByKind === undefined || causesByKind.size === 0) return

    if (isSentInEpoch(message, this.#options.installedBallot())) {
      causesByKind.clear()
    } else {
      causesByKind.delete(formatOf(message.type).kind)
    }
    if (causesByKind.size === 0) this.#options.onChange()
  }

  /** Forgets the processes that have left. A process in both lists is a new one with the same pid. */
  handleView(members: readonly Member[], left: readonly Member[]): void {
    this.#senders = this.#senders.filter((sender) => {
      const isSender = (member: Member): boolean => sameMember(member, sender)
      return members.some(isSender) && !left.some(isSender)
    })
  }

  /**
   * Returns the obstacle to report in place of the one that the protocol has found.
   *
   * @param found `null` if the replica is blocked without knowing why
   */
  explain(found: Obstacle | null): Obstacle | null {
    const members = this.list()
    if (members.length === 0) return found
    if (found !== null && independentReasons.has(found.reason)) return found

    const present = this.#options.others().map(({ nodeid }) => nodeid)
    const missing = found !== null && 'missing' in found ? found.missing : []

    return {
      reason: 'unreadable',
      nodeids: unite(members.map(({ nodeid }) => nodeid)),
      causes: [...new Set(members.map(({ cause }) => cause))],
      absent: missing.filter((nodeid) => !present.includes(nodeid)),
    }
  }

  #find(member: Member): Sender | undefined {
    return this.#senders.find((sender) => sameMember(sender, member))
  }
}

/** The messages of a round name the ballot too, but their sender may have been unable to read the INSTALL. */
function isSentInEpoch(message: Message, installed: Ballot | undefined): boolean {
  if (installed === undefined || 'voters' in message) return false
  return 'ballot' in message && sameBallot(message.ballot, installed)
}
