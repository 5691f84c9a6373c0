// Assembles the group's status as this node sees it.
//
// Once a second, on each tick, the node takes its measurements, checks for problems and sends a report about
// itself to the other nodes (see reports.ts). The status combines the latest report from every node with the
// local replica's status, so it is available even without a majority.
//
// An identity that is restricted to certain prefixes must not learn other names, and gets a redacted status.

import { hostname } from 'node:os'
import type { Identity, NodeReport, Problem, Status } from '@quorate/client'
import type { ConfiguredNode } from '@quorate/cmap-config'
import type {
  Availability,
  Machine,
  Replica,
  Problem as ReplicaProblem,
  ReplicaStatus,
  Transport,
  VoterSet,
} from '@quorate/core'
import { describeRing, lagMsMax, protocolVersions } from '@quorate/core/internal'
import { isInMajority } from '@quorate/monitor/internal'
import { formatExplanation } from '@quorate/util'
import type { NewEvent } from '../../service/reports.ts'
import { explainOutage, listReplicaProblems } from './advice.ts'
import { DirectChannelMonitor } from './direct-channel.ts'
import { DrainRecorder } from './drain-events.ts'
import { explainRecoveries } from './histories.ts'
import { Load } from './load.ts'
import { describeUpgrade, findDrain } from './maintenance.ts'
import { Problems } from './problems.ts'
import { Reports, reportIntervalMs } from './reports.ts'
import { type CorosyncStats, RingHealth } from './ring-health.ts'
import type { Report } from './schemas.ts'
import { dropMisdiagnosis, findGroupProblems, stalledAfterMs, summarize, worstFirst } from './standing.ts'
import { StatusFeed } from './status-feed.ts'
import type { Timeline } from './timeline.ts'
import { findUrl, listLinkUrls, recordUrl } from './urls.ts'

const lagTicksMax = lagMsMax / reportIntervalMs

/**
 * One tick is not enough after regaining a majority, because it may come before the node has applied the
 * entries that it missed.
 */
const staleTicksAfterQuorum = 2

const statesByAvailability: Readonly<Record<Availability, Report['state']>> = {
  serving: 'ready',
  halted: 'ready',
  'catching-up': 'catching-up',
  agreeing: 'no-quorum',
  blocked: 'no-quorum',
  down: 'no-quorum',
  stopped: 'no-quorum',
}

export class GroupStatus {
  readonly load: Load
  readonly ring: RingHealth
  readonly problems: Problems
  readonly feed = new StatusFeed((identity) => this.showTo(identity))

  // The status exists before the rest of the node, which fills in the following fields as it starts.

  /** This node's URL for clients on other hosts; `null` if they cannot reach it. */
  url: string | null = null

  /** This node's name; `null` to use the current host name. */
  name: string | null = null

  /** See `NodeReport.settings`; `null` until they are known. */
  settings: Report['settings'] = null

  /** See `ServiceNode.availability`. */
  availability = (): Availability => this.#replica.availability

  /** Adapts problems to the node's environment before they are shown, logged or sent. */
  adaptProblems = (problems: Problem[]): Problem[] => problems

  readonly #replica: Replica
  readonly #machine: Machine
  readonly #buildVersion: string | null
  readonly #listNodes: () => readonly ConfiguredNode[]
  readonly #reports: Reports
  readonly #drains: DrainRecorder
  readonly #directChannel = new DirectChannelMonitor()

  /** The process's start time would be wrong in the playground, where the process survives a node's crash. */
  readonly #startedMs = Date.now()

  /** Index of the last applied entry at each recent tick, oldest first. */
  readonly #appliedSamples: number[] = []

  /** While this is positive, the known problems may date from before this node regained its majority. */
  #staleTicksLeft = staleTicksAfterQuorum

  #cleanups: readonly (() => void)[] = []

  /**
   * @param buildVersion `null` if it is unknown
   * @param listNodes returns the nodes in corosync.conf, or an empty list if this node does not follow it
   * @param stats `undefined` if the node does not run on Corosync
   */
  constructor(
    replica: Replica,
    machine: Machine,
    buildVersion: string | null,
    listNodes: () => readonly ConfiguredNode[],
    timeline: Timeline,
    stats: CorosyncStats | undefined,
  ) {
    this.#replica = replica
    this.#machine = machine
    this.#buildVersion = buildVersion
    this.#listNodes = listNodes

    this.#reports = new Reports(
      () => this.#createReport(),
      (event) => timeline.record(event),
    )
    this.#drains = new DrainRecorder(timeline)
    this.ring = new RingHealth(stats)
    this.load = new Load(replica.status.appliedCommands)

    this.problems = new Problems(timeline)
    this.problems.add(() => this.#listReplicaProblems(null), { scope: 'group' })
    this.problems.add(() => this.ring.linkProblems, { scope: 'node' })
    this.problems.add(() => this.#directChannel.problems, { scope: 'node' })
  }

  /** The URLs of this node and of every node that has sent a report. */
  get urls(): readonly string[] {
    return [...this.#listUrls(this.#replica.status.self.nodeid, this.url), ...this.#reports.urls]
  }

  /**
   * Starts to exchange reports with the other nodes.
   *
   * @throws {Error} if `Transport.join` fails
   */
  async open(transport: Transport): Promise<void> {
    await this.#reports.join(transport, this.#replica.status.group)
    const timer = setInterval(() => this.#tick(), reportIntervalMs)

    // The other nodes should learn whether this node can commit without having to wait for the next tick.
    const sendReport = (): void => this.#reports.send()

    this.#cleanups = [
      () => clearInterval(timer),
      this.#replica.on('quorum', () => {
        this.#staleTicksLeft = staleTicksAfterQuorum
        sendReport()
      }),
      this.#replica.on('no-quorum', sendReport),
      this.#replica.on('problem', sendReport),
    ]
  }

  async close(): Promise<void> {
    for (const cleanup of this.#cleanups) cleanup()
    await this.#reports.close()
  }

  /** Explains an outage for the timeline, with the same hint as the status. */
  describeOutage(): string {
    const { status } = this.#replica
    const outage = { ...explainOutage(status), node: status.self.nodeid, isCritical: true }
    const [adapted = outage] = this.adaptProblems([outage])
    return formatExplanation(adapted)
  }

  /** Sends an event that only this node can observe to the other nodes' timelines. */
  share(event: NewEvent): void {
    this.#reports.share(event)
  }

  /**
   * Returns the current status for use within this node. It is not fully redacted, so clients must get theirs
   * from `showTo`.
   */
  show({ prefixes }: Pick<Identity, 'prefixes'>): Status {
    const { self, group, nowMs, voters, leader, leaseMs, failureDetectionMs } = this.#replica.status
    const { view } = this.#reports
    const unreadable = this.#replica.status.unreadableMembers.map(({ nodeid }) => nodeid)
    const nodes = explainRecoveries(this.#describeNodes(self.nodeid, voters, unreadable))

    const status = {
      node: self.nodeid,
      group,
      services: listServices(this.#machine),
      timeMs: Date.now(),
      clusterTimeMs: Math.round(nowMs),
      quorum: isInMajority(this.availability()),
      voters: {
        policy: voters.policy,
        nodeids: [...voters.nodeids],
        next: voters.next ? [...voters.next] : null,
      },
      upgrade: describeUpgrade(this.#replica),
      leader: leader?.nodeid ?? null,
      leaseMs,
      ring: view && { id: describeRing(view.ring), nodeids: [...view.nodeids] },
      first: this.#replica.history.first,
      nodes: prefixes === null ? nodes : nodes.map(redactEffects),
    }

    const diagnosed = findGroupProblems(status, {
      appliedBefore: this.#appliedBefore,
      quietMs: this.#reports.quietMs,
      failureDetectionMs,
      unreachable: this.ring.unreachable,
      instability: this.ring.instability,
      unreadable,
    })
    const problems = this.adaptProblems([...diagnosed, ...this.problems.listForGroup(prefixes)])
    problems.sort(worstFirst)

    return { ...status, problems, standing: summarize(problems, status.nodes) }
  }

  /** Returns the status that a client may see, after refreshing the problems if they could be stale. */
  showTo(identity: Pick<Identity, 'prefixes'>): Status {
    if (this.#staleTicksLeft > 0) this.problems.check(this.#replica.status)

    const status = this.show(identity)
    return identity.prefixes === null ? status : redactNodeDetails(status)
  }

  /** Completes the nodes' reports with facts from the node list and the replicated state. */
  #describeNodes(self: number, voters: VoterSet, unreadable: readonly number[]): NodeReport[] {
    const voterIds = [...voters.nodeids, ...(voters.next ?? [])]
    const configuredNames = new Map(this.#listNodes().map(({ nodeid, name }) => [nodeid, name]))
    const reports = this.#reports.refreshNodes(self, [...voterIds, ...configuredNames.keys()])

    return reports.map((report) => {
      const hasReported = report.heardMs !== null
      const url = hasReported ? report.url : findUrl(this.#replica, report.node)
      const isUnreadable = report.node !== self && unreadable.includes(report.node)

      return {
        ...report,
        problems: isUnreadable ? dropMisdiagnosis(report.problems) : report.problems,
        name: report.name ?? configuredNames.get(report.node) ?? null,
        url,
        urls: this.#listUrls(report.node, url),
        role: determineRole(report, voterIds),
        drain: findDrain(this.#replica, report.node),
      }
    })
  }

  #listNodeids(): number[] {
    return this.#listNodes().map(({ nodeid }) => nodeid)
  }

  /**
   * Returns the replica's problems for this node or, given `null`, for the whole group. Those for other nodes
   * are not needed, because standing.ts knows more about a missing voter from its reports.
   */
  #listReplicaProblems(node: number | null): ReplicaProblem[] {
    return listReplicaProblems(this.#replica, this.#listNodeids()).filter((problem) => problem.node === node)
  }

  #listUrls(node: number, url: string | null): string[] {
    const configured = this.#listNodes().find(({ nodeid }) => nodeid === node)
    return listLinkUrls(url, configured?.addresses)
  }

  #tick(): void {
    this.#measure()
    this.#drains.recordChanges(this.#replica.status)

    // A group without a node list need not store URLs: it runs in one process, where no report is missed.
    if (this.#listNodes().length > 0) void recordUrl(this.#replica, this.url, reportIntervalMs)

    this.problems.check(this.#replica.status)
    if (this.#staleTicksLeft > 0) this.#staleTicksLeft -= 1
    this.#reports.send()

    const status = this.show({ prefixes: null })
    this.problems.recordChanges(status)
    this.#directChannel.sample(this.#replica.status, status.nodes)
    this.feed.publish()
  }

  #measure(): void {
    const { applied, appliedCommands, self, failureDetectionMs } = this.#replica.status

    void this.ring.check({
      nowMs: performance.now(),
      self: self.nodeid,
      nodes: this.#listNodes(),
      members: this.#reports.view?.nodeids ?? [],
      isStalled: this.#reports.quietMs > stalledAfterMs,
      failureDetectionMs,
    })

    this.load.sample(appliedCommands)
    this.#appliedSamples.push(applied)
    if (this.#appliedSamples.length > lagTicksMax + 1) this.#appliedSamples.shift()
  }

  /** Index of the last entry that this node had applied `lagMsMax` ago; 0 if there are too few samples. */
  get #appliedBefore(): number {
    if (this.#appliedSamples.length <= lagTicksMax) return 0

    // The oldest sample is normally the lowest, but indexes drop when this node starts over after it has
    // diverged. Every node would then appear to lag behind the oldest sample.
    return Math.min(...this.#appliedSamples)
  }

  #createReport(): Omit<Report, 'reaches'> {
    const { status } = this.#replica
    const nodeList = this.#listNodeids().sort((a, b) => a - b)
    const replicaProblems = this.#listReplicaProblems(status.self.nodeid)
    const problems = this.adaptProblems([...replicaProblems, ...this.problems.listForNode()])

    return {
      name: this.name ?? hostname(),
      url: this.url,
      version: this.#buildVersion,
      role: status.role,
      availability: isReturningVoter(status) ? 'catching-up' : this.availability(),
      state: isReturningVoter(status) ? 'catching-up' : statesByAvailability[status.availability],
      problems: problems.sort(worstFirst),
      nodeList: nodeList.length === 0 ? null : nodeList,
      settings: this.settings,
      groupId: status.groupId,
      recoveredMs: status.recoveredMs,
      applied: status.applied,
      stored: status.stored?.last ?? null,
      machineVersion: this.#machine.version,
      protocolVersion: protocolVersions.highest,
      commitsPerSecond: this.load.samples.at(-1)?.commitsPerSecond ?? 0,
      latencyMs: this.load.latencyMs,
      openCommands: status.pending.commands,
      memoryBytes: readMemoryBytes(),
      startedMs: this.#startedMs,
    }
  }
}

function listServices(machine: Machine): string[] {
  const { parts } = machine as { readonly parts?: object }
  return parts === undefined ? [machine.name] : Object.keys(parts)
}

/** Derives a node's role from the current voters, because its report may predate their last change. */
function determineRole(
  { node, role }: Pick<NodeReport, 'node' | 'role'>,
  voterIds: readonly number[],
): Report['role'] {
  if (role === 'learner') return role
  return voterIds.includes(node) ? 'voter' : 'standby'
}

/** Under the `votequorum` policy, a returning voter acts as a standby at first (R5.45). */
function isReturningVoter({ self, role, standbys }: ReplicaStatus): boolean {
  return role === 'voter' && standbys.includes(self.nodeid)
}

/** Hides the effects that a draining node is still performing, because their keys may contain names. */
function redactEffects(report: NodeReport): NodeReport {
  if (report.drain === null) return report
  return { ...report, drain: { ...report.drain, effects: [] } }
}

/** Hides each node's settings and non-critical problems, which may contain names and values. */
function redactNodeDetails(status: Status): Status {
  const isVisible = ({ node, isCritical }: Problem): boolean => node === null || isCritical
  const problems = status.problems.filter(isVisible)
  const nodes = status.nodes.map((report) => ({
    ...report,
    settings: null,
    problems: report.problems.filter(isVisible),
  }))

  return { ...status, nodes, problems, standing: summarize(problems, nodes) }
}

function readMemoryBytes(): number {
  try {
    return process.memoryUsage.rss()
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error

    // On Linux without /proc, only the peak RSS is available, which is given in KiB.
    return process.resourceUsage().maxRSS * 1024
  }
}
