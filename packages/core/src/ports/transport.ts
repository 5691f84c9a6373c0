// The transport port: the interface to a totally ordered group multicast. It promises no more than Corosync's
// process groups (CPG) provide, so an application that relies only on these guarantees works with every
// implementation (docs/internals/corosync.md).
//
// A process joins a group through its node's *daemon*, and receives a stream of messages and *views*, which
// list the group's members. It *delivers* a message when that message appears in its stream. Messages are
// ordered within a *ring*, a set of nodes that can reach each other.
//
// A *membership* is one process's stay in the group, from its join until it leaves or loses its daemon. Some
// transports also offer a *direct channel*, which carries unordered messages between two members and bypasses
// the ring.

import type { Departed, Member, RingId } from '../model/identity.ts'
import type { VoteLock } from './vote-lock.ts'

export type { Departed, LeaveReason, Member, RingId } from '../model/identity.ts'

/**
 * The members of the group from this point of the stream until the next view.
 *
 * A view is delivered whenever the list of members changes and at every new ring, **even if the members are
 * the same as before**. Messages may have been missed between two rings.
 */
export interface View {
  readonly type: 'view'

  /** All members, including this one, sorted by node id and pid. */
  readonly members: readonly Member[]

  /** Members of the previous view missing from this one, and why. A membership's first view has none. */
  readonly left: readonly Departed[]

  /** The current ring. While a new ring is forming, views still name the old one. */
  readonly ring: RingId

  /** Nodes of `ring` in ascending order, including those without a member. */
  readonly nodeids: readonly number[]

  /**
   * The reason for this view:
   *
   * - `'membership'`: a process joined, left or died, or a ring change started.
   * - `'ring'`: a new ring has formed.
   */
  readonly cause: 'membership' | 'ring'

  /**
   * Whether `ring` has a quorum, according to the quorum service. `null` while the ring is changing, and
   * while the service has not responded. Its response follows as a {@link QuorumChange}.
   */
  readonly quorate: boolean | null
}

/** A multicast message, delivered in the order that all members share. */
export interface Delivery {
  readonly type: 'message'
  readonly from: Member

  /**
   * The receiver owns these bytes. The underlying `buffer` may contain other messages, so copy the bytes
   * before you transfer the buffer to a worker.
   */
  readonly bytes: Uint8Array
}

/**
 * The quorum service has decided whether `ring` has a quorum. This is not a new view, and not ordered with
 * messages. With a qdevice, the decision can change while the ring lasts, and differ between its nodes.
 */
export interface QuorumChange {
  readonly type: 'quorum'
  readonly ring: RingId
  readonly quorate: boolean
}

/** Signals that `send`, which returned `false` earlier, accepts messages again. */
export interface Drain {
  readonly type: 'drain'
}

/**
 * The membership ended without a call to `close`, because the local daemon died or expelled this process.
 * Messages that were accepted but not yet delivered may or may not have reached the other members.
 *
 * The channel rejoins automatically, as a **new membership** that starts with {@link Up} and a view. Until it
 * succeeds, `down` is repeated only if the reason changes.
 */
export interface Down {
  readonly type: 'down'
  readonly error: Error
}

/** A new membership has started after `down`. `self` may have changed. The first view is the next event. */
export interface Up {
  readonly type: 'up'
  readonly self: Member
}

/** An event of a channel. */
export type TransportEvent = View | Delivery | QuorumChange | Drain | Down | Up

/**
 * Receives the events of one channel, one after the other. An error thrown here becomes an uncaught
 * exception, and the stream continues.
 */
export type TransportListener = (event: TransportEvent) => void

/** A message that another member sent to this one with {@link Channel.sendTo}. */
export interface DirectDelivery {
  readonly type: 'direct'

  /** The sender, as authenticated by the transport. */
  readonly from: Member

  /** The receiver owns these bytes, as in a {@link Delivery}. */
  readonly bytes: Uint8Array
}

/** A direct connection has opened or closed. A membership starts without connections. */
export interface Connections {
  readonly type: 'connections'

  /** The other members to which a connection is open now. */
  readonly members: readonly Member[]
}

/** An event of the direct channel. It has no order relative to the group's events. */
export type DirectEvent = DirectDelivery | Connections

/** Receives the direct channel's events. Never called while another listener of the same `Channel` runs. */
export type DirectListener = (event: DirectEvent) => void

/**
 * Another client of this node's daemon, in any group, and its backlog of unread messages. A backlog may be
 * momentary, so it is up to the caller to decide whether the consumer is slow.
 */
export interface Consumer {
  readonly pid: number

  /** Name of its binary, as the daemon knows it. */
  readonly name: string

  /** Number of messages that the daemon keeps for it in RAM. */
  readonly queued: number
}

/** Connects a process to a group. After a failure of the local daemon, it joins again as a new membership. */
export interface Channel {
  /** This process, as the others see it. Only `up` changes it. */
  readonly self: Member

  /** Size of the largest message that `send` accepts, in bytes. */
  readonly messageBytesMax: number

  /**
   * Multicasts a message to the group, including the sender.
   *
   * Returns `true` if the message was accepted. The caller may then reuse `bytes`. Returns `false` if the
   * queue is full or the membership is down. A `drain` follows when there is room. If nothing is queued and
   * the membership is up, a message of any allowed size is accepted.
   *
   * @throws {QuorateError} `BadOption`: `bytes` is not a Uint8Array
   * @throws {RangeError} the message is longer than `messageBytesMax`
   * @throws {Error} the channel was closed
   */
  send(bytes: Uint8Array): boolean

  /**
   * Sends a message of at most `messageBytesMax` bytes to one other member, bypassing the ring. The method is
   * present if the transport has a direct channel, and `join` was given a listener for it. The caller must
   * not change `bytes` afterwards.
   *
   * Delivery is best effort: messages may be lost, delayed, duplicated or reordered, but never damaged. The
   * transport drops the message if it has no connection to `member`. Its queue for each member is bounded.
   *
   * @throws {QuorateError} `BadOption`: an argument has a wrong type
   * @throws {RangeError} the message is too long
   */
  sendTo?(member: Member, bytes: Uint8Array): void

  /**
   * Returns the other processes of this node that have unread messages in the daemon. Closing the channel
   * rejects the promise. A transport whose daemon does not keep unread messages omits this method.
   *
   * @throws {Error} the daemon cannot respond
   */
  consumers?(): Promise<readonly Consumer[]>

  /**
   * Sends the queued messages, leaves the group and releases all resources, after which no more events are
   * delivered. Closing takes a bounded time even if the daemon hangs. A second call waits for the first.
   */
  close(): Promise<void>
}

/** How long this node takes to notice that another one is lost, and to continue without it. */
export interface FailureDetection {
  /** The worst case in milliseconds, according to the current configuration of this node. */
  readonly ms: number

  /** Stops tracking the configuration. Takes a bounded time even if the daemon hangs. */
  close(): Promise<void>
}

/**
 * A totally ordered group multicast, through which replicas reach each other.
 *
 * A ring puts its messages and views into one sequence, and normally every member delivers all of it. When
 * the ring breaks, however, a member may skip the parts that never reached it, which is called a *gap*. For
 * example, if A, B and C share a ring that orders m1 to m3, and A is then cut off, they might deliver:
 *
 * ```text
 * A:  m1  m2  m3  view of the new ring {A}
 * B:  m1      m3  view of the new ring {B, C}
 * C:  m1          view of the new ring {B, C}
 * ```
 *
 * An implementation guarantees the following for each membership:
 *
 * 1. **Order.** If two members deliver the same two messages in one ring, they deliver them in the same
 *    order. Messages of one sender are delivered in the order of sending.
 * 2. **Self-delivery.** A member delivers its own accepted messages exactly once while its membership lasts.
 *    This proves nothing about others: a member that is cut off continues to deliver its own messages.
 * 3. **No duplicates.** A message is delivered at most once per membership. It arrives complete and
 *    unchanged unless a gap splices the fragments of two messages together. Add a checksum to detect that, as
 *    replicas do.
 * 4. **Gaps.** Apart from what it misses in a merge (5), each member delivers the ring's whole sequence up to
 *    its own first gap, and may deliver some of the rest. No event marks a gap, and **two members can have
 *    different gaps even if they stay together,** as B and C do. The safety of replicas depends on three
 *    limits:
 *    - A gap occurs only when the ring breaks, so a view with the cause `'ring'` follows unless the
 *      membership ends.
 *    - A gap never hides a member's own messages. The member delivers all of its messages that the ring
 *      ordered, before any view of the ring change.
 *    - Once a member has received a message or view that follows a gap, whatever it sends is ordered only in
 *      a later ring. If B replies to m3, for example, no member delivers the reply before that ring's view.
 * 5. **Merge.** A member that was not in a sender's previous ring may silently miss the sender's first
 *    messages in the new ring, as A may miss B's when it returns. Once it has delivered one of them, only a
 *    gap can make it miss another. The views do not show every merge, because a ring can break before its
 *    members receive a view of it.
 * 6. **Views.**
 *    - A member's first event is a view that includes it, and it delivers only messages that are ordered
 *      after this view.
 *    - A member that has left, died or been cut off is absent from the next view onwards.
 *    - If a gap hides the view of a join or leave, the list of members is wrong until the next ring's view,
 *      and may lack the sender of a message.
 *    - The reason `'node-lost'` is reported only when the ring is over, so no message follows until the next
 *      ring's view.
 * 7. **Late order.** A message that is accepted in one view can be ordered in a later one. It is then
 *    delivered to the members of that view. A sender that cares about the view must name it in the message.
 * 8. **One view per message.** A message is delivered within one view, even if it is so long that it travels
 *    in fragments. If a view arrives between its fragments, the sender starts over.
 *
 * Such long messages, which on Corosync means about a megabyte or more, are an exception to (1) and (4). If a
 * gap hides the interrupting view from a member, that member may deliver the sender's first attempt instead
 * of the second. It then delivers the message earlier than the others do, and may even be the only member
 * that delivers it.
 */
export interface Transport {
  /**
   * `'process'` if all nodes live in this process, and `'cluster'` if they are the hosts of a real cluster.
   * That affects only the defaults of `openReplica`: on a cluster, a voter needs `storage` or `inMemory`.
   */
  readonly reach?: 'process' | 'cluster'

  /**
   * Returns the id of this node. Replicas need it before `join`, to lock the vote of the node.
   *
   * @throws {Error} the daemon cannot be reached
   */
  nodeid(): Promise<number>

  /** Ensures that only one replica of each node votes in a group. Default: an operating system lock. */
  readonly voteLock?: VoteLock

  /**
   * Joins a group. Events start with the first view, after the promise is fulfilled. A process can join a
   * group only once at a time.
   *
   * @param group 1 to 127 bytes of UTF-8 without NUL.
   * @param direct requests the direct channel, if the transport has one: see {@link Channel.sendTo}
   * @throws {QuorateError} `BadOption`: an argument is not valid (see `checkJoin`)
   * @throws {Error} the daemon cannot be reached, or died during the join
   */
  join(group: string, listener: TransportListener, direct?: DirectListener): Promise<Channel>

  /**
   * Returns the ids of all configured nodes in ascending order, running or not. The list is empty if
   * the configuration has none. Other nodes may have a different configuration for a while. A transport
   * without a configuration omits this method.
   *
   * @throws {Error} the configuration cannot be read
   */
  configuredNodes?(): Promise<readonly number[]>

  /**
   * Tracks this node's failure detection time, on which the TTL of leases depends, and calls `changed`
   * whenever it changes. If a transport omits this method, replicas assume less than three seconds.
   *
   * @throws {Error} the configuration cannot be read
   */
  trackFailureDetection?(changed: () => void): Promise<FailureDetection>
}
