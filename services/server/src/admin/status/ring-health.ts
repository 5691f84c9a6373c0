// Watches this host's Corosync for links that are down and for an unstable ring.
//
// The ring is Corosync's current membership. If two hosts cannot reach each other but both reach a third (a
// broken pair), Corosync keeps forming new rings. While this goes on, it may deliver neither the other nodes'
// reports nor a new view, so the only way to notice is to poll the daemon's statistics.
//
// Even that may fail, because the daemon does not respond from the start of a ring until it has synchronized
// its services. With a broken pair, the next ring can start before then, again and again for minutes. An
// unresponsive daemon therefore also counts as a sign of instability.

import { isDeepStrictEqual } from 'node:util'
import { type Cmap, type ConfiguredNode, CorosyncError } from '@quorate/cmap-config'
import { describeNodes, type Finding } from '@quorate/core/internal'
import { cliName } from '../../service/cli-name.ts'
import { type Link, linkHint, mtuHint, nameLinks, readLinks, toLinkKey } from './links.ts'
import { mentionQdevice } from './qdevice.ts'

/** Corosync's `stats` map. */
export type CorosyncStats = Pick<Cmap, 'get'>

/** Statistics key for the number of rings that the daemon has formed since it started. */
const ringCountKey = 'stats.srp.operational_entered'

/** The ring is unstable after a streak of this many new rings. Restarting Corosync only accounts for two. */
const unstableStreakMin = 4

/** Number of checks, one per second, that a link may be down. A new host's links come up one at a time. */
const downChecksMax = 5

/** The value for three hosts with Corosync's defaults, which is used until the replica knows the real one. */
const defaultFailureDetectionMs = 8_030

/**
 * With a broken pair, Corosync 3.1.7 forms a ring at least once in two failure detection times. The calm
 * period is a little longer.
 */
const calmPeriod = { failureDetections: 2.5, marginMs: 2_000 }

/**
 * Advice for a hung Corosync, for use in the middle of a sentence. A plain restart would first stop
 * Pacemaker, which waits up to 30 minutes for Corosync.
 */
export const hungCorosyncHint = 'run "systemctl kill --signal=KILL corosync; systemctl restart corosync"'

/** The facts that a check needs besides Corosync's statistics. */
export interface RingCheck {
  /** The current value of `performance.now()`. */
  readonly nowMs: number

  readonly self: number

  /** The nodes in corosync.conf. */
  readonly nodes: readonly Pick<ConfiguredNode, 'nodeid' | 'addresses'>[]

  /** Node ids in the last ring that Corosync delivered. */
  readonly members: readonly number[]

  /** True while Corosync delivers nothing, in which case `members` may include a dead host. */
  readonly isStalled: boolean

  /** Time that Corosync needs to exclude a dead host; 0 if unknown. */
  readonly failureDetectionMs: number
}

export class RingHealth {
  /** The links as of the last check. Empty while Corosync is down, or if it does not use knet. */
  links: readonly Link[] = []

  readonly #stats: CorosyncStats | undefined
  #self = 0
  #lastCheckMs = 0
  #lastReadStartMs = 0
  #lastNewRingMs = 0

  /** Number of checks that the read in flight spans, including the one that started it; 0 between reads. */
  #checksDuringRead = 0

  /** Time without a new ring after which a streak is over. */
  #calmPeriodMs = 0

  /** The last value of `ringCountKey`; `null` if it was not available. */
  #ringCount: number | null = null

  /** Number of new rings since the last calm period, or since a host last appeared or disappeared. */
  #ringStreak = 0

  /** Number of checks for which each link to a ring member has been down. */
  #downChecksByLink = new Map<string, number>()

  /** @param stats if `undefined`, nothing is checked and no problems are reported */
  constructor(stats: CorosyncStats | undefined) {
    this.#stats = stats
  }

  /** Reads the statistics, unless an earlier read still waits for the daemon. Call this once a second. */
  async check(input: RingCheck): Promise<void> {
    if (this.#stats === undefined) return

    const failureDetectionMs = input.failureDetectionMs || defaultFailureDetectionMs
    this.#calmPeriodMs = calmPeriod.failureDetections * failureDetectionMs + calmPeriod.marginMs
    this.#lastCheckMs = input.nowMs
    this.#self = input.self

    this.#checksDuringRead += 1
    if (this.#checksDuringRead > 1) return

    this.#lastReadStartMs = input.nowMs
    const values = await readStats(this.#stats, [ringCountKey, ...listLinkKeys(input)])
    this.#updateRingStreak(values.get(ringCountKey) ?? null)
    this.#checksDuringRead = 0

    // If a host has appeared or disappeared, that explains the new rings so far.
    const previouslyUnreachable = this.unreachable
    this.links = readLinks(values, input.self)
    if (!isDeepStrictEqual(previouslyUnreachable, this.unreachable)) this.#ringStreak = 0

    this.#trackDownLinks(input)
  }

  /**
   * The nodes to which no link is up, because they are off, their Corosync is stopped, or the network is
   * broken.
   */
  get unreachable(): number[] {
    return this.#peers.filter((peer) => !this.#isReachable(peer))
  }

  /**
   * Reports links that are down even though the host at the other end is working. The group may still be
   * available, but has less redundancy.
   */
  get linkProblems(): Finding[] {
    const downLinks = this.links.filter(({ peer, link }) => {
      const downChecks = this.#downChecksByLink.get(toLinkKey(peer, link)) ?? 0
      return downChecks > downChecksMax
    })
    if (downLinks.length === 0) return []

    const message = `Corosync is not connected on ${nameLinks(downLinks)}`
    return [{ code: 'link-down', message, hint: `Check ${linkHint}` }]
  }

  /** Explains why new rings keep forming, as far as this host can tell; `null` if the ring is stable. */
  get instability(): Finding | null {
    const isUnresponsive = this.#lastCheckMs - this.#lastReadStartMs > this.#calmPeriodMs
    if (this.#ringStreak < unstableStreakMin && !isUnresponsive) return null

    const connectivity = {
      self: this.#self,
      reachable: this.#peers.filter((peer) => this.#isReachable(peer)),
      unreachable: this.unreachable,
    }
    if (isUnresponsive) return mentionQdevice(explainInstability(unresponsiveDaemon, connectivity))
    return explainInstability(repeatedRings, connectivity)
  }

  get #peers(): number[] {
    return [...new Set(this.links.map(({ peer }) => peer))]
  }

  #isReachable(peer: number): boolean {
    return this.links.some((link) => link.peer === peer && link.isUp)
  }

  #updateRingStreak(ringCount: number | null): void {
    const previousCount = this.#ringCount
    this.#ringCount = ringCount

    const wasCalm = this.#lastReadStartMs - this.#lastNewRingMs > this.#calmPeriodMs
    if (ringCount === null || wasCalm) this.#ringStreak = 0

    if (ringCount !== null && previousCount !== null && ringCount > previousCount) {
      // Count at most one ring per check, because hosts that start together form several in quick succession.
      this.#ringStreak += Math.min(ringCount - previousCount, this.#checksDuringRead)
      this.#lastNewRingMs = this.#lastCheckMs
    }
  }

  #trackDownLinks({ members, isStalled }: RingCheck): void {
    const previous = this.#downChecksByLink
    this.#downChecksByLink = new Map()

    for (const { peer, link, isUp } of this.links) {
      if (isUp || !members.includes(peer)) continue

      // The count pauses during a stall, when it may be the host rather than the link that has failed.
      const key = toLinkKey(peer, link)
      const downChecks = previous.get(key) ?? 0
      this.#downChecksByLink.set(key, isStalled ? downChecks : downChecks + 1)
    }
  }
}

interface Symptom {
  readonly description: string

  /** Advice in case no host turns out to have a broken link. */
  readonly fallbackHint: string
}

const repeatedRings: Symptom = {
  description: 'Corosync keeps forming new rings, which stalls the group',
  fallbackHint: 'look for packet loss, or a host that pauses',
}

const unresponsiveDaemon: Symptom = {
  description: 'Corosync keeps forming new rings, or hangs on this host',
  fallbackHint: `${hungCorosyncHint} here`,
}

interface Connectivity {
  readonly self: number
  readonly reachable: readonly number[]
  readonly unreachable: readonly number[]
}

function explainInstability(symptom: Symptom, { self, reachable, unreachable }: Connectivity): Finding {
  const code = 'ring-unstable'
  const otherHosts = reachable.length === 0 ? 'the other hosts' : describeNodes(reachable)
  const statusElsewhere = `"${cliName()} status" on ${otherHosts}`

  const [lostPeer] = unreachable
  if (lostPeer === undefined) {
    return {
      code,
      message: `${symptom.description}. Two other hosts may be unable to reach each other`,
      hint: `Run ${statusElsewhere}, which names a broken link. If there is none, ${symptom.fallbackHint}. ${mtuHint}`,
    }
  }

  // Both ends of a broken pair must name the same host, or two operators would stop one each. A host that has
  // lost several peers is probably the cause itself.
  const nodeToStop = unreachable.length > 1 ? self : Math.max(lostPeer, self)
  return {
    code,
    message: `${symptom.description}. Node ${self} has no link to ${describeNodes(unreachable)}`,
    hint:
      `If Corosync does not run there, see ${statusElsewhere}. Otherwise check ${linkHint}. ` +
      `Until the link works, stop Corosync on node ${nodeToStop} only: run "systemctl stop corosync" there. ` +
      'If this takes more than a minute, as it can under Pacemaker, disconnect that host from all others. ' +
      'Stop at most one host, and none if the others would lack a majority in any service. ' +
      'After the repair, run "systemctl start corosync", or under pcs "pcs cluster start"',
  }
}

function listLinkKeys({ nodes, self }: RingCheck): string[] {
  return nodes
    .filter(({ nodeid }) => nodeid !== self)
    .flatMap(({ nodeid, addresses }) => Object.keys(addresses).map((link) => toLinkKey(nodeid, link)))
}

/** Reads the keys that exist. Returns an empty map if Corosync is down, which the replica already reports. */
async function readStats(stats: CorosyncStats, keys: readonly string[]): Promise<Map<string, number>> {
  const values = new Map<string, number>()

  for (const key of keys) {
    try {
      const { value } = await stats.get(key)
      values.set(key, Number(value))
    } catch (error) {
      if (!(error instanceof CorosyncError)) throw error
      if (error.code !== 'CS_ERR_NOT_EXIST') return new Map()
    }
  }

  return values
}
