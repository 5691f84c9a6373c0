// The `Channel` that `cpgTransport().join` returns. A `Membership` (membership.ts) does the actual sending
// and receiving, but does not survive the death of the Corosync daemon. The channel bridges such outages: it
// emits `down`, keeps trying to join with a new membership, and emits `up` once it has succeeded.

import type { Member } from '@quorate/core'
import {
  type Channel,
  type Consumer,
  checkMember,
  checkMessage,
  type DirectEvent,
  type DirectListener,
  type TransportEvent,
  type TransportListener,
} from '@quorate/core/ports'
import { CorosyncError, callHandler, Reconnector } from '@quorate/corosync-ffi'
import { Membership, type MembershipOptions } from './membership.ts'

type ChannelEvent = TransportEvent | DirectEvent

export class CpgChannel implements Channel {
  readonly messageBytesMax: number

  /** Defined only if the caller asked for the direct channel by passing a listener for it. */
  readonly sendTo?: (member: Member, bytes: Uint8Array) => void

  readonly #listener: TransportListener
  readonly #directListener: DirectListener | undefined
  readonly #reconnector: Reconnector<Membership>

  /** `undefined` only until the first join, which finishes before the caller gets the channel. */
  #self: Member | undefined

  /** Events that are held back until the caller of `join` has the channel, and `undefined` from then on. */
  #earlyEvents: ChannelEvent[] | undefined = []

  /** True if `send` has returned false since the last `drain` event. */
  #needsDrain = false

  /** True once `close` has finished. Events are still delivered while it is in progress. */
  #isClosed = false

  private constructor(
    group: string,
    options: MembershipOptions,
    listener: TransportListener,
    directListener?: DirectListener,
  ) {
    this.messageBytesMax = options.messageBytesMax
    this.#listener = listener
    this.#directListener = directListener
    if (directListener !== undefined) this.sendTo = (member, bytes) => this.#sendTo(member, bytes)

    this.#reconnector = new Reconnector<Membership>({
      connect: (ended) => this.#openMembership(options, ended),
      resume: (membership) => membership.join(group),
      down: (error) => this.#emit({ type: 'down', error }),
      up: () => {
        // The new membership starts with an empty queue, so a blocked sender can continue.
        if (this.#needsDrain) this.#emit({ type: 'drain' })
      },
    })
  }

  /** Joins a group. No event is delivered until after the returned promise has resolved. */
  static async join(
    group: string,
    options: MembershipOptions,
    listener: TransportListener,
    directListener?: DirectListener,
  ): Promise<CpgChannel> {
    const channel = new CpgChannel(group, options, listener, directListener)
    await channel.#reconnector.open()

    setImmediate(() => channel.#emitEarlyEvents())
    return channel
  }

  get self(): Member {
    return this.#self as Member
  }

  send(bytes: Uint8Array): boolean {
    if (this.#reconnector.closed) throw new CorosyncError('CLOSED', 'send', 'The channel was closed.')
    checkMessage(bytes, this.messageBytesMax)

    const wasAccepted = this.#reconnector.current?.send(bytes) ?? false
    if (!wasAccepted) this.#needsDrain = true
    return wasAccepted
  }

  async consumers(): Promise<readonly Consumer[]> {
    return this.#reconnector.current?.consumers() ?? []
  }

  async close(): Promise<void> {
    await this.#reconnector.close()
    this.#isClosed = true
  }

  #sendTo(member: Member, bytes: Uint8Array): void {
    checkMember(member)
    checkMessage(bytes, this.messageBytesMax)

    this.#reconnector.current?.sendTo(member, bytes)
  }

  #openMembership(options: MembershipOptions, ended: (error: Error) => void): Promise<Membership> {
    return Membership.open(options, {
      joined: (self) => this.#handleJoin(self),
      event: (event) => this.#emit(event),
      ended,
    })
  }

  #handleJoin(self: Member): void {
    const isRejoin = this.#self !== undefined
    this.#self = self
    if (isRejoin) this.#emit({ type: 'up', self })
  }

  #emitEarlyEvents(): void {
    const events = this.#earlyEvents ?? []
    this.#earlyEvents = undefined

    for (const event of events) this.#emit(event)
  }

  #emit(event: ChannelEvent): void {
    if (this.#isClosed) return

    // `drain` invites the listener to send, but a channel that is closing accepts no more messages.
    if (event.type === 'drain' && this.#reconnector.closed) return

    if (this.#earlyEvents !== undefined) {
      this.#earlyEvents.push(event)
      return
    }

    if (event.type === 'drain') this.#needsDrain = false

    if (event.type === 'direct' || event.type === 'connections') {
      callHandler(this.#directListener, event)
    } else {
      callHandler(this.#listener, event)
    }
  }
}
