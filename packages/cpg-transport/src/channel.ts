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

/** Keeps this process in a group. If the daemon dies, the channel joins again. */
export class CpgChannel implements Channel {
  readonly messageBytesMax: number
  readonly sendTo?: (member: Member, bytes: Uint8Array) => void
  readonly #listener: TransportListener
  readonly #direct: DirectListener | undefined
  readonly #memberships: Reconnector<Membership>
  /** Events that arrived before the user had the channel; `undefined` once they were delivered. */
  #pending: (TransportEvent | DirectEvent)[] | undefined = []
  #self: Member | undefined
  /** Whether `send` has returned false since the last `drain`. */
  #rejected = false
  #closed = false

  private constructor(
    group: string,
    options: MembershipOptions,
    listener: TransportListener,
    direct?: DirectListener,
  ) {
    this.messageBytesMax = options.messageBytesMax
    this.#listener = listener
    this.#direct = direct
    if (direct !== undefined) this.sendTo = (member, bytes) => this.#sendTo(member, bytes)
    this.#memberships = new Reconnector<Membership>({
      connect: (ended) =>
        Membership.open(options, {
          joined: (self) => this.#joined(self),
          event: (event) => this.#emit(event),
          ended,
        }),
      resume: (membership) => membership.join(group),
      down: (error) => this.#emit({ type: 'down', error }),
      up: () => {
        // The new membership has an empty queue, so the user can send again.
        if (this.#rejected) this.#emit({ type: 'drain' })
      },
    })
  }

  /** Joins a group. Events are delivered only after the promise has resolved. */
  static async join(
    group: string,
    options: MembershipOptions,
    listener: TransportListener,
    direct?: DirectListener,
  ): Promise<CpgChannel> {
    const channel = new CpgChannel(group, options, listener, direct)
    await channel.#memberships.open()
    setImmediate(() => channel.#release())
    return channel
  }

  get self(): Member {
    return this.#self as Member
  }

  send(bytes: Uint8Array): boolean {
    if (this.#memberships.closed) throw new CorosyncError('CLOSED', 'send', 'The channel was closed.')
    checkMessage(bytes, this.messageBytesMax)
    const accepted = this.#memberships.current?.send(bytes) ?? false
    if (!accepted) this.#rejected = true
    return accepted
  }

  async consumers(): Promise<readonly Consumer[]> {
    return this.#memberships.current?.consumers() ?? []
  }

  async close(): Promise<void> {
    await this.#memberships.close()
    this.#closed = true
  }

  #sendTo(member: Member, bytes: Uint8Array): void {
    checkMember(member)
    checkMessage(bytes, this.messageBytesMax)
    this.#memberships.current?.sendTo(member, bytes)
  }

  #joined(self: Member): void {
    const again = this.#self !== undefined
    this.#self = self
    if (again) this.#emit({ type: 'up', self })
  }

  #release(): void {
    const pending = this.#pending ?? []
    this.#pending = undefined
    for (const event of pending) this.#emit(event)
  }

  #emit(event: TransportEvent | DirectEvent): void {
    if (this.#closed) return
    // `drain` invites the user to send, but a closing channel accepts no messages.
    if (event.type === 'drain' && this.#memberships.closed) return
    if (this.#pending !== undefined) {
      this.#pending.push(event)
      return
    }
    if (event.type === 'drain') this.#rejected = false
    if (event.type === 'direct' || event.type === 'connections') callHandler(this.#direct, event)
    else callHandler(this.#listener, event)
  }
}
