// The services of a cluster tell each other their voters, so that no host is removed while one of them needs its vote.
// They share one process group for this. It thus also works on a host that does not run the other service.

import { parseJson } from '@quorate/client/internal'
import type { Member, Replica, Transport } from '@quorate/core'
import type { Channel, TransportEvent } from '@quorate/core/ports'
import { z } from 'zod'
import { cliName } from '../../service/cli-name.ts'
import type { OtherGroup } from '../../service/reports.ts'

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

const formatMember = ({ nodeid, pid }: Member): string => `${nodeid}/${pid}`

export class OtherGroups {
  readonly #replica: Replica
  readonly #group: string
  /** The last announcement of each member, or `null` before its first. Empty while Corosync is down. */
  #members = new Map<string, OtherGroup | null>()
  #channel: Channel | undefined
  #timer: NodeJS.Timeout | undefined
  #unsubscribe: (() => void) | undefined

  constructor(replica: Replica, group: string) {
    this.#replica = replica
    this.#group = group
  }

  /** Starts to announce the voters of this group. @throws {Error} as `Transport.join` */
  async join(transport: Transport): Promise<void> {
    this.#channel = await transport.join(processGroup, this.#receive)
    this.#timer = setInterval(this.#announce, repeatMs).unref()
    this.#unsubscribe = this.#replica.on('voters', this.#announce)
  }

  /** Returns one item for each reachable node of another group; `null` until all have reported. */
  list(): readonly OtherGroup[] | null {
    const heard = [...this.#members.values()].filter((each) => each !== null)
    if (heard.length === 0 || heard.length < this.#members.size) return null
    return heard.filter(({ group }) => group !== this.#group)
  }

  async close(): Promise<void> {
    const channel = this.#channel
    this.#channel = undefined
    clearInterval(this.#timer)
    this.#unsubscribe?.()
    await channel?.close()
  }

  readonly #announce = (): void => {
    const { nodeids, next, policy } = this.#replica.status.voters
    const voters = [...new Set([...nodeids, ...(next ?? [])])]
    this.#channel?.send(Buffer.from(JSON.stringify({ group: this.#group, cli: cliName(), policy, voters })))
  }

  readonly #receive = (event: TransportEvent): void => {
    if (event.type === 'down') this.#members.clear()
    else if (event.type === 'view') {
      const members = event.members.map(formatMember)
      this.#members = new Map(members.map((member) => [member, this.#members.get(member) ?? null]))
      this.#announce()
    } else if (event.type === 'message') {
      const { data } = announcement.safeParse(parseJson(new TextDecoder().decode(event.bytes)))
      const member = formatMember(event.from)
      if (data !== undefined && this.#members.has(member))
        this.#members.set(member, { node: event.from.nodeid, ...data })
    }
  }
}
