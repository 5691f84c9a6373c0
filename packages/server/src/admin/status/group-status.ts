// The status of a group, as one of its nodes sees it.

import { hostname } from 'node:os'
import type { Identity, Problem, Status } from '@quorate/client'
import type { ConfiguredNode } from '@quorate/cmap-config'
import type { DrainEnd, Machine, Replica, Transport } from '@quorate/core'
import { describeRing } from '@quorate/core/internal'
import type { WatchCall } from '../../service/call.ts'
import { cliName } from '../../service/cli-name.ts'
import type { Feed } from '../../service/operation.ts'
import type { NewEvent } from '../../service/reports.ts'
import { Load } from './load.ts'
import { findDrain, showUpgrade } from './maintenance.ts'
import { Problems } from './problems.ts'
import { intervalMs, Reports } from './reports.ts'
import { type CorosyncStats, RingHealth } from './ring-health.ts'
import type { Report } from './schemas.ts'
import {
  BlockedNodes,
  findGroupProblems,
  findNodeProblems,
  lagMs,
  Slowness,
  stalledMs,
  sumUp,
  worstFirst,
} from './standing.ts'
import type { Timeline } from './timeline.ts'
import { findUrl, listLinkUrls, recordUrl } from './urls.ts'
import { followWarnings } from './warnings.ts'

const lagIntervals = lagMs / intervalMs

/** The first tick in a majority may come before the node has applied what it has missed. */
const staleTicksMax = 2

const drainTexts = () => ({
  resume: `is drained, and takes no new work until "${cliName()} node resume"`,
  restart: 'is stopping, and takes no new work',
  none: 'is resumed, and takes work again',
})

const roleOf = (votes: boolean): Report['role'] => (votes ? 'voter' : 'standby')

export class GroupStatus {
  readonly load: Load
  readonly ring: RingHealth
  /** The problems that services report. */
  readonly problems: Problems
  /** URL of this node for clients on other hosts; `null` if they cannot reach it. */
  url: string | null = null
  /** Name of this node. `null` stands for the current host name. */
  name: string | null = null
  /** See `NodeReport.settings`; `null` until they are known. */
  settings: Report['settings'] = null
  /** See `ServiceNode.hasMajority`. */
  hasMajority = (): boolean => this.#replica.status.primary
  /** Adapts the problems to where the node runs, before they are shown, logged or sent. */
  adaptProblems = (problems: Problem[]): Problem[] => problems
  /** Not the start of the process, which survives the crash of a node in the playground. */
  readonly #startedMs = Date.now()
  readonly #replica: Replica
  readonly #machine: Machine
  readonly #version: string | null
  readonly #listNodes: () => readonly ConfiguredNode[]
  readonly #reports: Reports
  /** Index of the last applied entry at the end of each past interval, oldest first. */
  readonly #applied: number[] = []
  /** Functions that notify the event streams of a new status. */
  readonly #subscribers = new Set<() => void>()
  /** The current status, which streams share. The key stands for the prefixes of an identity. */
  readonly #shared = new Map<string, Status>()
  readonly #timeline: Timeline
  readonly #blocked = new BlockedNodes()
  readonly #slowness = new Slowness()
  #lastTickMs = performance.now()
  #drains = new Map<number, DrainEnd>()
  /**
   * Number of ticks for which the last check of problems may be older than this node's return to the
   * majority.
   */
  #staleTicks = staleTicksMax
  #ends: readonly (() => void)[] = []

  /**
   * @param version version of the build; `null` if it is unknown
   * @param listNodes returns the current node list, which is empty if the node follows none
   * @param stats `undefined` if the node does not run on Corosync
   */
  constructor(
    replica: Replica,
    machine: Machine,
    version: string | null,
    listNodes: () => readonly ConfiguredNode[],
    timeline: Timeline,
    stats: CorosyncStats | undefined,
  ) {
    this.#reports = new Reports(
      () => this.#own(),
      (event) => timeline.record(event),
    )
    this.#timeline = timeline
    this.problems = new Problems(timeline)
    const listIds = (): number[] => listNodes().map(({ nodeid }) => nodeid)
    this.problems.add(followWarnings(replica, listIds), { scope: 'node' })
    this.ring = new RingHealth(stats)
    this.problems.add(() => this.ring.linkProblems, { scope: 'node' })
    this.problems.add(() => this.#blocked.problems, { scope: 'node' })
    this.problems.add(() => this.#slowness.findProblems(replica.status), { scope: 'node' })
    this.#listNodes = listNodes
    this.#replica = replica
    this.#machine = machine
    this.#version = version
    this.load = new Load(replica.status.appliedCommands)
  }

  /** Starts to exchange reports with the other nodes. @throws {Error} as `Transport.join` */
  async open(transport: Transport): Promise<void> {
    await this.#reports.join(transport, this.#replica.status.group)
    const timer = setInterval(() => this.#tick(), intervalMs)
    // The other nodes learn immediately whether this one can commit.
    const send = (): void => this.#reports.send()
    this.#ends = [
      () => clearInterval(timer),
      this.#replica.on('quorum', () => {
        this.#staleTicks = staleTicksMax
        send()
      }),
      this.#replica.on('no-quorum', send),
    ]
  }

  /** Lets the other nodes record an event that only this one can see. */
  share(event: NewEvent): void {
    this.#reports.share(event)
  }

  async close(): Promise<void> {
    for (const end of this.#ends) end()
    await this.#reports.close()
  }

  /**
   * Returns the current status. The keys of effects may contain names, so an identity with prefixes sees
   * none.
   */
  show({ prefixes }: Pick<Identity, 'prefixes'>): Status {
    const { self, group, nowMs, voters, leader, leaseMs, failureDetectionMs } = this.#replica.status
    const voting = [...voters.nodeids, ...(voters.next ?? [])]
    const names = new Map(this.#listNodes().map(({ nodeid, name }) => [nodeid, name]))
    const { view } = this.#reports
    const { parts } = this.#machine as { readonly parts?: object }
    const status = {
      node: self.nodeid,
      group,
      services: parts === undefined ? [this.#machine.name] : Object.keys(parts),
      timeMs: Date.now(),
      clusterTimeMs: Math.round(nowMs),
      quorum: this.hasMajority(),
      voters: {
        policy: voters.policy,
        nodeids: [...voters.nodeids],
        next: voters.next ? [...voters.next] : null,
      },
      upgrade: showUpgrade(this.#replica),
      leader: leader?.nodeid ?? null,
      leaseMs,
      ring: view && { id: describeRing(view.ring), nodeids: [...view.nodeids] },
      first: this.#replica.history.first,
      nodes: this.#reports.nodes(self.nodeid, [...voting, ...names.keys()]).map((each) => {
        const drain = findDrain(this.#replica, each.node)
        // A report may be older than the last change of the voters.
        const role = each.role === 'learner' ? each.role : roleOf(voting.includes(each.node))
        const name = each.name ?? names.get(each.node) ?? null
        const url = each.heardMs === null ? findUrl(this.#replica, each.node) : each.url
        return {
          ...each,
          name,
          url,
          urls: this.#listUrls(each.node, url),
          role,
          drain: drain && prefixes !== null ? { ...drain, effects: [] } : drain,
        }
      }),
    }
    const observations = {
      appliedBefore: this.#appliedBefore,
      quietMs: this.#reports.quietMs,
      failureDetectionMs,
      unreachable: this.ring.unreachable,
      instability: this.ring.instability,
    }
    const found = [...findGroupProblems(status, observations), ...this.problems.ofGroup(prefixes)]
    const problems = this.adaptProblems(found).sort(worstFirst)
    return { ...status, problems, standing: sumUp(problems, status.nodes) }
  }

  /**
   * Like `show`, for a client. The settings of a node and its lesser problems may contain names and values,
   * too.
   */
  showTo(identity: Pick<Identity, 'prefixes'>): Status {
    if (this.#staleTicks > 0) this.problems.check(this.#replica.status)
    const status = this.show(identity)
    if (identity.prefixes === null) return status
    const isVisible = ({ node, isCritical }: Problem): boolean => node === null || isCritical
    const problems = status.problems.filter(isVisible)
    const nodes = status.nodes.map((each) => ({
      ...each,
      settings: null,
      problems: each.problems.filter(isVisible),
    }))
    return { ...status, nodes, problems, standing: sumUp(problems, nodes) }
  }

  /** URLs of this node and of all nodes that have reported. */
  get urls(): readonly string[] {
    return [...this.#listUrls(this.#replica.status.self.nodeid, this.url), ...this.#reports.urls]
  }

  #listUrls(node: number, url: string | null): string[] {
    return listLinkUrls(url, this.#listNodes().find(({ nodeid }) => nodeid === node)?.addresses)
  }

  /** Returns the feed of one watch: the status immediately, and then each second. */
  follow(call: WatchCall): Feed<Status> {
    let isNew = true
    const notify = (): void => {
      isNew = true
      call.wake()
    }
    this.#subscribers.add(notify)
    call.defer(() => this.#subscribers.delete(notify))
    return () => {
      if (!isNew) return []
      isNew = false
      const key = JSON.stringify(call.identity.prefixes)
      const status = this.#shared.get(key) ?? Object.freeze(this.showTo(call.identity))
      this.#shared.set(key, status)
      return [status]
    }
  }

  #tick(): void {
    const { applied, appliedCommands, self, failureDetectionMs } = this.#replica.status
    void this.ring.check({
      nowMs: performance.now(),
      self: self.nodeid,
      nodes: this.#listNodes(),
      members: this.#reports.view?.nodeids ?? [],
      isStalled: this.#reports.quietMs > stalledMs,
      failureDetectionMs,
    })
    this.#slowness.check(performance.now() - this.#lastTickMs - intervalMs)
    this.#lastTickMs = performance.now()
    this.load.sample(appliedCommands)
    this.#applied.push(applied)
    if (this.#applied.length > lagIntervals + 1) this.#applied.shift()
    this.#recordDrains()
    // A group without a node list runs in one process, so its nodes cannot miss each other's reports.
    if (this.#listNodes().length > 0) void recordUrl(this.#replica, this.url, intervalMs)
    this.problems.check(this.#replica.status)
    if (this.#staleTicks > 0) this.#staleTicks -= 1
    this.#reports.send()
    this.#shared.clear()
    const status = this.show({ prefixes: null })
    this.problems.recordChanges(status)
    this.#blocked.check(this.#replica.status, status.nodes)
    for (const notify of this.#subscribers) notify()
  }

  /** Records the drains and resumptions of all nodes. The first call also records a stored drain. */
  #recordDrains(): void {
    const { drains, primary } = this.#replica.status
    if (!primary) return
    const before = this.#drains
    this.#drains = new Map(drains.map(({ nodeid, until }) => [nodeid, until]))
    for (const node of new Set([...before.keys(), ...this.#drains.keys()])) {
      const until = this.#drains.get(node) ?? null
      if (until === (before.get(node) ?? null)) continue
      const message = `Node ${node} ${drainTexts()[until ?? 'none']}`
      this.#timeline.record({ kind: 'drain', level: 'info', message, facts: { node, until } })
    }
  }

  /** Last entry that this node had applied `lagMs` ago; 0 if that is not known. */
  get #appliedBefore(): number {
    // The oldest sample is usually the lowest. But indexes go down if an operator forces the group to use a
    // shorter log. All nodes would then seem to lag behind the oldest sample, so take the lowest.
    return this.#applied.length > lagIntervals ? Math.min(...this.#applied) : 0
  }

  #own(): Omit<Report, 'reaches'> {
    const { status } = this.#replica
    const { role, primary, catchingUp, applied, stored, pending } = status
    const listed = this.#listNodes().map(({ nodeid }) => nodeid)
    // With the policy `votequorum`, a voter that returns is first a standby (R5.45).
    const isBehind = catchingUp !== null || (role === 'voter' && status.standbys.includes(status.self.nodeid))
    return {
      name: this.name ?? hostname(),
      url: this.url,
      version: this.#version,
      role,
      state: isBehind ? 'catching-up' : primary ? 'ready' : 'no-quorum',
      problems: this.adaptProblems([...findNodeProblems(status), ...this.problems.ofNode]).sort(worstFirst),
      nodeList: listed.length === 0 ? null : listed.sort((a, b) => a - b),
      settings: this.settings,
      applied,
      stored: stored?.last ?? null,
      machineVersion: this.#machine.version,
      commitsPerSecond: this.load.samples.at(-1)?.commitsPerSecond ?? 0,
      latencyMs: this.load.latencyMs,
      openCommands: pending.commands,
      memoryBytes: readMemoryBytes(),
      startedMs: this.#startedMs,
    }
  }
}

/** On Linux without /proc, Node.js knows only the peak of the resident memory. */
function readMemoryBytes(): number {
  try {
    return process.memoryUsage.rss()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    return process.resourceUsage().maxRSS * 1024
  }
}
