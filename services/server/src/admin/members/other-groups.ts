// Lets the services in a cluster announce their voters to each other, so that no host is removed while one of
// them still needs its vote.
//
// Each service forms its own replicated group, but they all send their announcements on one shared Corosync
// channel. A host therefore also learns about services that it does not run.
//
// Corosync identifies a channel's members by node id and process id. Two containers on a host can have the
// same process id, in which case the second cannot join. It then reports a problem and keeps retrying.

import { parseJson } from '@quorate/client/internal'
import { CorosyncError } from '@quorate/cmap-config'
import type { Member, Replica, Transport } from '@quorate/core'
import type { Channel, Delivery, TransportEvent } from '@quorate/core/ports'
import { z } from 'zod'
import { cliName } from '../../service/cli-name.ts'
import type { FoundProblem, OtherGroup } from '../../service/reports.ts'

const channelName = 'quorate:groups'

/** Announcements are repeated because a message can be missed when two rings merge. */
const announceIntervalMs = 5_000

/** Any new field needs a default, because the services in a cluster run different builds. */
const announcementSchema = z.object({
  group: z.string(),
  cli: z.string(),
  policy: z.string(),
  voters: z.array(z.int()),
})

export class OtherGroups {
  readonly #replica: Replica
  readonly #ownGroup: string

  /** Each member's latest announcement, or `null` until its first. Empty while Corosync is down. */
  #announcements = new Map<string, OtherGroup | null>()

  /** Set from a successful join until `close`. */
  #channel: Channel | undefined

  /** Set while a retry of the join is in flight. */
  #pendingJoin: Promise<void> | undefined

  #hasPidConflict = false
  #timer: NodeJS.Timeout | undefined
  #unsubscribe: (() => void) | undefined

  constructor(replica: Replica, ownGroup: string) {
    this.#replica = replica
    this.#ownGroup = ownGroup
  }

  /**
   * Starts to announce this group's voters and to listen for those of other groups.
   *
   * @throws {Error} if `Transport.join` fails for any reason other than a process id conflict
   */
  async join(transport: Transport): Promise<void> {
    await this.#tryToJoin(transport)

    this.#timer = setInterval(() => this.#tick(transport), announceIntervalMs).unref()
    this.#unsubscribe = this.#replica.on('voters', () => this.#announce())
  }

  /** Lists one item per reachable node of another group, or `null` until each member has announced itself. */
  list(): readonly OtherGroup[] | null {
    const received = [...this.#announcements.values()].filter((announcement) => announcement !== null)
    if (received.length === 0 || received.length < this.#announcements.size) return null

    return received.filter(({ group }) => group !== this.#ownGroup)
  }

  *findProblems(): Iterable<FoundProblem> {
    if (!this.#hasPidConflict) return

    yield {
      code: 'voters-unprotected',
      message: `Another service on this host has the same process id, ${this.#replica.status.self.pid}, so this node cannot tell the others which hosts it needs. Nothing protects its voters from being removed from the cluster`,
      hint: "Give the containers the host's process ids, for example with docker run --pid=host",
    }
  }

  async close(): Promise<void> {
    clearInterval(this.#timer)

    // A join in flight may still open a channel, which has to be closed too.
    await this.#pendingJoin

    const channel = this.#channel
    this.#channel = undefined
    this.#unsubscribe?.()
    await channel?.close()
  }

  #tick(transport: Transport): void {
    if (this.#channel !== undefined) {
      this.#announce()
      return
    }

    this.#pendingJoin ??= this.#tryToJoin(transport)
      .catch(() => {
        // Whatever made this retry fail, the problem remains in the status and the next tick tries again.
      })
      .finally(() => {
        this.#pendingJoin = undefined
      })
  }

  async #tryToJoin(transport: Transport): Promise<void> {
    try {
      this.#channel = await transport.join(channelName, (event) => this.#handleEvent(event))
    } catch (error) {
      if (!isPidConflict(error)) throw error
      this.#hasPidConflict = true
    }
  }

  #announce(): void {
    // While the voters are changing, the group needs both the old and the new ones.
    const { nodeids, next = [], policy } = this.#replica.status.voters
    const voters = [...new Set([...nodeids, ...next])]

    const announcement = { group: this.#ownGroup, cli: cliName(), policy, voters }
    this.#channel?.send(Buffer.from(JSON.stringify(announcement)))
  }

  #handleEvent(event: TransportEvent): void {
    if (event.type === 'down') {
      this.#announcements.clear()

      // After Corosync restarts, the conflicting process may rejoin first. The channel retries automatically.
      this.#hasPidConflict = isPidConflict(event.error)
    } else if (event.type === 'view') {
      this.#hasPidConflict = false
      this.#updateMembers(event.members)
      this.#announce()
    } else if (event.type === 'message') {
      this.#receive(event)
    }
  }

  #updateMembers(members: readonly Member[]): void {
    const previous = this.#announcements
    const keys = members.map(toMemberKey)
    this.#announcements = new Map(keys.map((key) => [key, previous.get(key) ?? null]))
  }

  #receive({ from, bytes }: Delivery): void {
    const parsed = announcementSchema.safeParse(parseJson(new TextDecoder().decode(bytes)))
    const key = toMemberKey(from)

    if (parsed.success && this.#announcements.has(key)) {
      this.#announcements.set(key, { node: from.nodeid, ...parsed.data })
    }
  }
}

function isPidConflict(error: unknown): boolean {
  return error instanceof CorosyncError && error.code === 'CS_ERR_EXIST'
}

function toMemberKey({ nodeid, pid }: Member): string {
  return `${nodeid}/${pid}`
}
