// The services of a cluster tell each other their voters, so that no host is removed while one of them needs
// its vote. They share one process group for this. It thus also works on a host that does not run the other
// service.

import { parseJson } from '@quorate/client/internal'
import { CorosyncError } from '@quorate/cmap-config'
import type { Member, Replica, Transport } from '@quorate/core'
import type { Channel, TransportEvent } from '@quorate/core/ports'
import { z } from 'zod'
import { cliName } from '../../service/cli-name.ts'
import type { FoundProblem, OtherGroup } from '../../service/reports.ts'

const processGroup = 'quorate:groups'

/** A message may be missed when two rings merge, so each is repeated at this interval. In milliseconds. */
const repeatMs = 5_000

/** Give each new field a default, because the services of a cluster have different builds. */
const announcement = z.object({
  group: z.string(),
  cli: z.string(),
  policy: z.string(),
  voters: z.array(z.int()),
})

const isTaken = (error: unknown): boolean => error instanceof CorosyncError && error.code === 'CS_ERR_EXIST'

const formatMember = ({ nodeid, pid }: Member): string => `${nodeid}/${pid}`

export class OtherGroups {
  readonly #replica: Replica
  readonly #group: string
  /** The last announcement of each member, or `null` before its first. Empty while Corosync is down. */
  #members = new Map<string, OtherGroup | null>()
  #channel: Channel | undefined
  /** True while Corosync rejects this process, because a member on this host has its process id. */
  #isExcluded = false
  /** A further attempt to join, while it runs. */
  #joining: Promise<unknown> | undefined
  #timer: NodeJS.Timeout | undefined
  #unsubscribe: (() => void) | undefined

  constructor(replica: Replica, group: string) {
    this.#replica = replica
    this.#group = group
  }

  /**
   * Starts to announce the voters of this group. If Corosync takes this process for another member, it keeps
   * trying.
   *
   * @throws {Error} as `Transport.join`
   */
  async join(transport: Transport): Promise<void> {
    await this.#tryToJoin(transport)
    this.#timer = setInterval(() => {
      if (this.#channel !== undefined) return this.#announce()
      // The problem stays reported, whatever makes this attempt fail.
      this.#joining ??= this.#tryToJoin(transport)
        .catch(() => {})
        .finally(() => (this.#joining = undefined))
    }, repeatMs).unref()
    this.#unsubscribe = this.#replica.on('voters', this.#announce)
  }

  async #tryToJoin(transport: Transport): Promise<void> {
    try {
      this.#channel = await transport.join(processGroup, this.#receive)
    } catch (error) {
      if (!isTaken(error)) throw error
      this.#isExcluded = true
    }
  }

  *findProblems(): Iterable<FoundProblem> {
    if (!this.#isExcluded) return
    yield {
      code: 'voters-unprotected',
      message: `Another service on this host has the same process id, ${this.#replica.status.self.pid}, so this node cannot tell the others which hosts it needs. Nothing protects its voters from being removed from the cluster`,
      hint: "Give the containers the host's process ids, for example with docker run --pid=host",
    }
  }

  /** Returns one item for each reachable node of another group; `null` until all have reported. */
  list(): readonly OtherGroup[] | null {
    const heard = [...this.#members.values()].filter((each) => each !== null)
    if (heard.length === 0 || heard.length < this.#members.size) return null
    return heard.filter(({ group }) => group !== this.#group)
  }

  async close(): Promise<void> {
    clearInterval(this.#timer)
    await this.#joining
    const channel = this.#channel
    this.#channel = undefined
    this.#unsubscribe?.()
    await channel?.close()
  }

  readonly #announce = (): void => {
    const { nodeids, next, policy } = this.#replica.status.voters
    const voters = [...new Set([...nodeids, ...(next ?? [])])]
    this.#channel?.send(Buffer.from(JSON.stringify({ group: this.#group, cli: cliName(), policy, voters })))
  }

  readonly #receive = (event: TransportEvent): void => {
    if (event.type === 'down') {
      this.#members.clear()
      // After a restart of Corosync, the other process may have joined first. The channel keeps trying.
      this.#isExcluded = isTaken(event.error)
    } else if (event.type === 'view') {
      this.#isExcluded = false
      const members = event.members.map(formatMember)
      this.#members = new Map(members.map((member) => [member, this.#members.get(member) ?? null]))
      this.#announce()
    } else if (event.type === 'message') {
      const { data } = announcement.safeParse(parseJson(new TextDecoder().decode(event.bytes)))
      const member = formatMember(event.from)
      if (data !== undefined && this.#members.has(member)) {
        this.#members.set(member, { node: event.from.nodeid, ...data })
      }
    }
  }
}
