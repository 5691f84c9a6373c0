// Exchanges status reports between the nodes of a group. Each node broadcasts a report about itself once a
// second, and keeps the latest report from every other node. The channel also carries timeline events.
//
// The channel is a separate Corosync process group, so reports arrive even without a majority and never delay
// a command.

import type { NodeReport } from '@quorate/client'
import { parseJson } from '@quorate/client/internal'
import type { Availability, Transport, View } from '@quorate/core'
import type { Channel, Delivery, TransportEvent } from '@quorate/core/ports'
import type { NewEvent } from '../../service/reports.ts'
import { type Report, report as reportSchema, sharedEvent } from './schemas.ts'

export const reportIntervalMs = 1_000

/** A node counts as silent once its latest report is older than this. */
const silentAfterMs = 3_000

/** Larger messages are ignored, because this node would pass them on to every client once a second. */
const messageBytesMax = 16 * 1024

/**
 * Reports omit a node's drain, which is in the replicated state, and its link URLs, which follow from the
 * node list.
 */
type ReportedNode = Omit<NodeReport, 'drain' | 'urls'>

interface ReceivedReport {
  readonly report: Report
  readonly receivedAtMs: number
}

/** Stands in for the report of a node that has not sent one. */
export const placeholderReport: Report = {
  name: null,
  url: null,
  version: null,
  role: 'voter',
  state: 'no-quorum',
  problems: [],
  reaches: [],
  nodeList: null,
  settings: null,
  groupId: null,
  recoveredMs: null,
  applied: 0,
  stored: null,
  machineVersion: 0,
  protocolVersion: 0,
  commitsPerSecond: 0,
  latencyMs: null,
  openCommands: 0,
  memoryBytes: 0,
  startedMs: 0,
}

const silence = { availability: 'silent', state: 'silent' } as const

export class Reports {
  readonly #describeSelf: () => Omit<Report, 'reaches'>
  readonly #onSharedEvent: (event: NewEvent) => void
  readonly #latestByNode = new Map<number, ReceivedReport>()
  #view: View | null = null

  /** `null` before `join` and after `close`. */
  #channel: Channel | null = null

  /** Time of the first report sent since Corosync last delivered anything; `null` if none was sent. */
  #awaitingDeliverySinceMs: number | null = null

  /** The latest event to share, if the channel has not accepted it yet. */
  #unsentEvent: NewEvent | null = null

  /**
   * @param describeSelf returns this node's current report
   * @param onSharedEvent receives the events that other nodes share
   */
  constructor(
    describeSelf: () => Omit<Report, 'reaches'>,
    onSharedEvent: (event: NewEvent) => void = () => {},
  ) {
    this.#describeSelf = describeSelf
    this.#onSharedEvent = onSharedEvent
  }

  /**
   * Starts to exchange reports with the other nodes in `group`.
   *
   * @throws {Error} if `Transport.join` fails
   */
  async join(transport: Transport, group: string): Promise<void> {
    this.#channel = await transport.join(`${group}.status`, (event) => this.#handleTransportEvent(event))
  }

  /** The channel's current membership; `null` while Corosync is down. */
  get view(): View | null {
    return this.#view
  }

  /**
   * Approximate time for which Corosync has delivered nothing; 0 if this node is not waiting for a delivery.
   *
   * It is measured from one interval before the first undelivered report, rather than from the last delivery.
   * Otherwise, a pause in this process would be blamed on Corosync, which had nothing to deliver.
   */
  get quietMs(): number {
    if (this.#awaitingDeliverySinceMs === null) return 0
    return performance.now() - this.#awaitingDeliverySinceMs + reportIntervalMs
  }

  /** The URLs of the nodes that have sent a report. */
  get urls(): string[] {
    return [...this.#latestByNode.values()].map(({ report }) => report.url).filter((url) => url !== null)
  }

  /**
   * Broadcasts this node's report. If the send queue is full, the report is dropped, since the next one
   * follows soon.
   */
  send(): void {
    if (this.#channel === null) return

    this.#awaitingDeliverySinceMs ??= performance.now()
    if (this.#unsentEvent !== null) this.share(this.#unsentEvent)
    this.#channel.send(encodeReport(this.#createReport()))
  }

  /**
   * Broadcasts an event. If that is not possible yet, it is retried with each report until a newer event
   * replaces it.
   */
  share(event: NewEvent): void {
    if (this.#view === null || this.#channel === null) {
      this.#unsentEvent = event
      return
    }

    const isAccepted = this.#channel.send(Buffer.from(JSON.stringify(event)))
    this.#unsentEvent = isAccepted ? null : event
  }

  /**
   * Updates this node's own report, forgets the nodes that are neither expected nor reachable, and returns
   * the rest, sorted by id.
   */
  refreshNodes(self: number, expected: readonly number[]): ReportedNode[] {
    const nowMs = performance.now()
    const nodeids = new Set([...expected, ...this.#reachableNodes, self])

    for (const nodeid of this.#latestByNode.keys()) {
      if (!nodeids.has(nodeid)) this.#latestByNode.delete(nodeid)
    }
    this.#latestByNode.set(self, { report: this.#createReport(), receivedAtMs: nowMs })

    return [...nodeids].sort((a, b) => a - b).map((nodeid) => this.#describeNode(nodeid, self, nowMs))
  }

  async close(): Promise<void> {
    const channel = this.#channel
    this.#channel = null
    await channel?.close()
  }

  get #reachableNodes(): number[] {
    return [...new Set(this.#view?.members.map(({ nodeid }) => nodeid))]
  }

  #createReport(): Report {
    return { ...this.#describeSelf(), reaches: this.#reachableNodes }
  }

  #describeNode(node: number, self: number, nowMs: number): ReportedNode {
    const latest = this.#latestByNode.get(node)
    if (latest === undefined) return { node, ...placeholderReport, heardMs: null, ...silence }

    const { report, receivedAtMs } = latest
    const ageMs = Math.round(nowMs - receivedAtMs)
    const isSilent = node !== self && (ageMs > silentAfterMs || !this.#reachableNodes.includes(node))
    if (isSilent) return { node, ...report, heardMs: ageMs, ...silence }

    return { node, ...report, heardMs: ageMs, availability: report.availability ?? inferAvailability(report) }
  }

  #handleTransportEvent(event: TransportEvent): void {
    this.#awaitingDeliverySinceMs = null

    if (event.type === 'message') {
      this.#receive(event)
    } else if (event.type === 'down') {
      this.#view = null
    } else if (event.type === 'view') {
      this.#view = event

      // Any new members have missed this node's last report.
      this.send()
    }
  }

  /** Messages have no type tag, so reports and events are told apart by the schema that they match. */
  #receive({ from, bytes }: Delivery): void {
    if (bytes.length > messageBytesMax) return
    const message = parseJson(new TextDecoder().decode(bytes))

    const report = reportSchema.safeParse(message)
    if (report.success) {
      this.#latestByNode.set(from.nodeid, { report: report.data, receivedAtMs: performance.now() })
      return
    }

    // Corosync also delivers an event to its sender, which has already recorded it.
    if (from.nodeid === this.#channel?.self.nodeid) return

    const event = sharedEvent.safeParse(message)
    if (event.success) this.#onSharedEvent(event.data)
  }
}

/** The reports of release 0.2.0 have no availability. */
function inferAvailability({ state, problems }: Report): Availability {
  if (state === 'no-quorum') return 'blocked'
  if (state === 'catching-up') return state

  return problems.some(({ code }) => code === 'states-differ') ? 'halted' : 'serving'
}

/** Encodes a report, dropping problems from the end, where the least severe are, until it fits a message. */
function encodeReport(report: Report): Buffer {
  const bytes = Buffer.from(JSON.stringify(report))
  if (bytes.length <= messageBytesMax || report.problems.length === 0) return bytes

  return encodeReport({ ...report, problems: report.problems.slice(0, -1) })
}
