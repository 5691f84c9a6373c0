// Watches this host's Corosync for links that are down, and for rings that keep forming. It asks the daemon's
// statistics: while rings keep forming, Corosync may deliver neither the reports of other nodes nor a new
// view. The daemon does not respond from the start of a ring until it has synchronized its services. With a
// broken pair, the next ring can start first, for minutes. So a daemon that stays silent counts as a sign,
// too.

import { type Cmap, type ConfiguredNode, CorosyncError } from '@quorate/cmap-config'
import { cliName } from '../../service/cli-name.ts'
import { type Link, linkHint, mtuHint, nameLinks, readLinks, toLinkKey } from './links.ts'
import { type Finding, nameNodes } from './operator-messages.ts'

/** Corosync's map `stats`. */
export type CorosyncStats = Pick<Cmap, 'get'>

/** Number of rings that the daemon has formed since its start. */
const ringsKey = 'stats.srp.operational_entered'

/** The ring is unstable after a series of this many new ones. A restart of Corosync explains two. */
const seriesMin = 4

/**
 * A link may be down for this many checks, one per second. The links of a new host come up one after the
 * other.
 */
const downChecksMax = 5

/** The time for three hosts with Corosync's defaults. It stands in until the replica knows the real value. */
const defaultFailureDetectionMs = 8_030

/**
 * Advice for a Corosync that hangs. It continues a sentence. A restart alone would first stop Pacemaker,
 * which waits for Corosync for up to 30 minutes.
 */
export const hungCorosyncHint = 'run "systemctl kill --signal=KILL corosync; systemctl restart corosync"'

/** The node's other knowledge at a check. */
export interface RingCheck {
  /** On the clock of `performance.now()`. */
  readonly nowMs: number
  readonly self: number
  /** The node list of corosync.conf. */
  readonly nodes: readonly Pick<ConfiguredNode, 'nodeid' | 'addresses'>[]
  /** Node ids of the last ring that Corosync has delivered. */
  readonly members: readonly number[]
  /** True while Corosync delivers nothing. `members` may then include a dead host. */
  readonly isStalled: boolean
  /** How long Corosync needs to exclude a dead host, in milliseconds; 0 if that is not known. */
  readonly failureDetectionMs: number
}

export class RingHealth {
  /** The links of the last check. Empty while Corosync is down, or if it does not use knet. */
  links: readonly Link[] = []
  readonly #stats: CorosyncStats | undefined
  /** Number of checks since the one that waits for the daemon, itself included; 0 if none waits. */
  #waitingChecks = 0
  #nowMs = 0
  /** When the last read of the statistics started. */
  #askedMs = 0
  /** A series ends after this time without a new ring. */
  #calmMs = 0
  #self = 0
  #rings: number | null = null
  /** Number of new rings since a host last came or went, or the ring was last calm. */
  #series = 0
  #lastRingMs = 0
  /** For each link to a member of the ring that is down: the number of checks that have found it so. */
  #downChecks = new Map<string, number>()

  /** @param stats without them, nothing is known, and there are no problems */
  constructor(stats: CorosyncStats | undefined) {
    this.#stats = stats
  }

  /** Reads the statistics, unless an earlier check still waits for them. */
  async check(check: RingCheck): Promise<void> {
    if (this.#stats === undefined) return
    this.#nowMs = check.nowMs
    this.#self = check.self
    // With a broken pair, a host forms a ring at least every second `failureDetectionMs` (Corosync 3.1.7).
    this.#calmMs = 2.5 * (check.failureDetectionMs || defaultFailureDetectionMs) + 2_000
    this.#waitingChecks += 1
    if (this.#waitingChecks > 1) return
    this.#askedMs = check.nowMs
    const keys = check.nodes.flatMap(({ nodeid, addresses }) =>
      nodeid === check.self ? [] : Object.keys(addresses).map((link) => toLinkKey(nodeid, link)),
    )
    const values = await readKeys(this.#stats, [ringsKey, ...keys])
    this.#countRings(values.get(ringsKey) ?? null)
    this.#waitingChecks = 0
    const unreachable = this.unreachable
    this.links = readLinks(values, check.self)
    // A host that comes or goes explains the rings so far.
    if (`${unreachable}` !== `${this.unreachable}`) this.#series = 0
    this.#countDown(check)
  }

  /**
   * The nodes to which no link is up, because they are off, their Corosync is stopped, or the network is
   * broken.
   */
  get unreachable(): number[] {
    return this.#peers.filter((peer) => !this.links.some((each) => each.peer === peer && each.isUp))
  }

  /** Reports links to working hosts that are down. The group may still work, but with less redundancy. */
  get linkProblems(): Finding[] {
    const down = this.links.filter(
      ({ peer, link }) => (this.#downChecks.get(toLinkKey(peer, link)) ?? 0) > downChecksMax,
    )
    if (down.length === 0) return []
    const message = `Corosync is not connected on ${nameLinks(down)}`
    return [{ code: 'link-down', message, hint: `Check ${linkHint}` }]
  }

  /** Says why rings keep forming, as far as this host can tell; `null` if they do not. */
  get instability(): Finding | null {
    const isSilent = this.#nowMs - this.#askedMs > this.#calmMs
    if (this.#series < seriesMin && !isSilent) return null
    const { unreachable } = this
    const reachable = this.#peers.filter((peer) => !unreachable.includes(peer))
    const code = 'ring-unstable'
    const symptom = `Corosync keeps forming new rings, ${isSilent ? 'or hangs on this host' : 'which stalls the group'}`
    const lookElsewhere = `"${cliName()} status" on ${reachable.length === 0 ? 'the other hosts' : nameNodes(reachable)}`
    const [peer] = unreachable
    if (peer === undefined) {
      return {
        code,
        message: `${symptom}. Two other hosts may be unable to reach each other`,
        hint: `Run ${lookElsewhere}, which names a broken link. If there is none, ${isSilent ? `${hungCorosyncHint} here` : 'look for packet loss, or a host that pauses'}. ${mtuHint}`,
      }
    }
    // Both ends of a pair must name the same host, or two operators would stop both. An end that misses
    // several hosts is the likely cause.
    const toStop = unreachable.length > 1 ? this.#self : Math.max(peer, this.#self)
    return {
      code,
      message: `${symptom}. Node ${this.#self} has no link to ${nameNodes(unreachable)}`,
      hint:
        `If Corosync does not run there, see ${lookElsewhere}. Otherwise check ${linkHint}. ` +
        `Until the link works, stop Corosync on node ${toStop} only: run "systemctl stop corosync" there. ` +
        'If this takes more than a minute, as it can under Pacemaker, disconnect that host from all others. ' +
        'Stop at most one host, and none if the others would lack a majority in any service. After the repair, run "systemctl start corosync", or under pcs "pcs cluster start"',
    }
  }

  get #peers(): number[] {
    return [...new Set(this.links.map(({ peer }) => peer))]
  }

  #countRings(rings: number | null): void {
    if (rings === null || this.#askedMs - this.#lastRingMs > this.#calmMs) this.#series = 0
    if (rings !== null && this.#rings !== null && rings > this.#rings) {
      // The rings of one second count as one, because hosts that start together form several.
      this.#series += Math.min(rings - this.#rings, this.#waitingChecks)
      this.#lastRingMs = this.#nowMs
    }
    this.#rings = rings
  }

  #countDown({ members, isStalled }: RingCheck): void {
    const keys = this.links
      .filter(({ peer, isUp }) => !isUp && members.includes(peer))
      .map(({ peer, link }) => toLinkKey(peer, link))
    this.#downChecks = new Map(
      keys.map((key) => [key, (this.#downChecks.get(key) ?? 0) + Number(!isStalled)]),
    )
  }
}

/**
 * Returns the values of those keys that exist. There are none while Corosync is down, which the replica
 * reports.
 */
async function readKeys(stats: CorosyncStats, keys: readonly string[]): Promise<Map<string, number>> {
  const values = new Map<string, number>()
  for (const key of keys) {
    try {
      values.set(key, Number((await stats.get(key)).value))
    } catch (error) {
      if (!(error instanceof CorosyncError)) throw error
      if (error.code !== 'CS_ERR_NOT_EXIST') return new Map()
    }
  }
  return values
}
