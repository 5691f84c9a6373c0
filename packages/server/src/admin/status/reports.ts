// Reports that the nodes of a group send each other. Reports have their own process group, so they arrive
// even without a majority, and delay no command.

import type { NodeReport } from '@quorate/client'
import { parseJson } from '@quorate/client/internal'
import type { Transport, View } from '@quorate/core'
import type { Channel, Delivery, TransportEvent } from '@quorate/core/ports'
import type { NewEvent } from '../../service/reports.ts'
import { type Report, report, sharedEvent } from './schemas.ts'

/** Time between two reports of a node, in milliseconds. */
export const intervalMs = 1_000

/** A node counts as silent if no report of it has arrived for this long. */
const silentMs = 3_000

/**
 * Longer messages are ignored. Otherwise this node would repeat their content to every client each second.
 */
const reportBytesMax = 16 * 1024

/** The drain of a node is part of the replicated state, and its links are in the node list. */
type HeardReport = Omit<NodeReport, 'drain' | 'urls'>

interface Heard {
  readonly report: Report
  readonly atMs: number
}

/** Stands for the report of a node that has not sent one. */
export const unheard: Report = {
  name: null,
  url: null,
  version: null,
  role: 'voter',
  state: 'no-quorum',
  problems: [],
  reaches: [],
  nodeList: null,
  settings: null,
  applied: 0,
  stored: null,
  machineVersion: 0,
  commitsPerSecond: 0,
  latencyMs: null,
  openCommands: 0,
  memoryBytes: 0,
  startedMs: 0,
}

/** Leaves out the last problems if the report would otherwise be too long. */
function encode(own: Report): Buffer {
  const bytes = Buffer.from(JSON.stringify(own))
  const fits = bytes.length <= reportBytesMax || own.problems.length === 0
  return fits ? bytes : encode({ ...own, problems: own.problems.slice(0, -1) })
}

export class Reports {
  readonly #own: () => Omit<Report, 'reaches'>
  readonly #shared: (event: NewEvent) => void
  readonly #heard = new Map<number, Heard>()
  #channel: Channel | null = null
  #view: View | null = null
  /**
   * When this node sent its first report since Corosync last delivered anything; `null` if it has sent none.
   */
  #pendingMs: number | null = null
  /** The last event that the channel has not accepted yet. */
  #unshared: NewEvent | null = null

  /**
   * @param own returns the current report of this node
   * @param shared receives the events that other nodes share
   */
  constructor(own: () => Omit<Report, 'reaches'>, shared: (event: NewEvent) => void = () => {}) {
    this.#own = own
    this.#shared = shared
  }

  /** Starts to exchange reports with the other nodes of `group`. @throws {Error} as `Transport.join` */
  async join(transport: Transport, group: string): Promise<void> {
    this.#channel = await transport.join(`${group}.status`, this.#event)
  }

  /** The last view of the process group; `null` while Corosync is down. */
  get view(): View | null {
    return this.#view
  }

  /**
   * For about how long Corosync has delivered nothing, in milliseconds; 0 if it has delivered the last
   * report. A pause of this process before that report does not count, because Corosync had nothing to
   * deliver.
   */
  get quietMs(): number {
    return this.#pendingMs === null ? 0 : performance.now() - this.#pendingMs + intervalMs
  }

  /** URLs of the nodes that have reported. */
  get urls(): string[] {
    return [...this.#heard.values()].flatMap(({ report }) => report.url ?? [])
  }

  /**
   * Sends the report of this node. If the queue is full, the report is dropped, because the next one follows
   * soon.
   */
  send(): void {
    if (this.#channel === null) return
    this.#pendingMs ??= performance.now()
    if (this.#unshared !== null) this.share(this.#unshared)
    this.#channel.send(encode(this.#present()))
  }

  /** Sends an event to the other nodes. If that is not possible yet, it goes with a later report. */
  share(event: NewEvent): void {
    const isSent = this.#view !== null && this.#channel?.send(Buffer.from(JSON.stringify(event)))
    this.#unshared = isSent ? null : event
  }

  /**
   * Returns the expected nodes, and all other nodes that this one reaches, sorted by node id. Deletes the
   * reports of nodes that are not returned.
   */
  nodes(self: number, expected: readonly number[]): HeardReport[] {
    const nowMs = performance.now()
    const nodeids = new Set([...expected, ...this.#reached, self])
    for (const nodeid of this.#heard.keys()) if (!nodeids.has(nodeid)) this.#heard.delete(nodeid)
    this.#heard.set(self, { report: this.#present(), atMs: nowMs })
    return [...nodeids].sort((a, b) => a - b).map((nodeid) => this.#show(nodeid, nodeid === self, nowMs))
  }

  async close(): Promise<void> {
    const channel = this.#channel
    this.#channel = null
    await channel?.close()
  }

  #present(): Report {
    return { ...this.#own(), reaches: this.#reached }
  }

  get #reached(): number[] {
    return [...new Set(this.#view?.members.map(({ nodeid }) => nodeid))]
  }

  #show(node: number, isSelf: boolean, nowMs: number): HeardReport {
    const heard = this.#heard.get(node)
    if (heard === undefined) return { node, ...unheard, heardMs: null, state: 'silent' }
    const heardMs = Math.round(nowMs - heard.atMs)
    const isSilent = !isSelf && (heardMs > silentMs || !this.#reached.includes(node))
    return { node, ...heard.report, heardMs, ...(isSilent && { state: 'silent' }) }
  }

  readonly #event = (event: TransportEvent): void => {
    this.#pendingMs = null
    if (event.type === 'message') this.#receive(event)
    else if (event.type === 'down') this.#view = null
    else if (event.type === 'view') {
      this.#view = event
      // New members have not received this node's last report.
      this.send()
    }
  }

  #receive({ from, bytes }: Delivery): void {
    if (bytes.length > reportBytesMax) return
    const content = parseJson(new TextDecoder().decode(bytes))
    const received = report.safeParse(content)
    if (received.success) this.#heard.set(from.nodeid, { report: received.data, atMs: performance.now() })
    else if (from.nodeid !== this.#channel?.self.nodeid) {
      const event = sharedEvent.safeParse(content)
      if (event.success) this.#shared(event.data)
    }
  }
}
