// Creates and connects the components that surround a node's replica. node.ts calls these functions in order,
// and each stage builds on the earlier ones:
//
// 1. `NodeBase`: the open replica, and the arguments that the node was opened with.
// 2. `Monitoring`: the status, metrics and timeline that operators see.
// 3. `CallControl`: the limits and deadlines that apply to calls from clients.
// 4. `Components`: all of the above plus the settings, which is all that services and the dispatcher need.

import type { ConfiguredNode, LiveConfig, NodeList, QuorumSettings } from '@quorate/cmap-config'
import type { LocalMap } from '@quorate/cmap-config/internal'
import type { Replica } from '@quorate/core'
import { describeNodes } from '@quorate/core/internal'
import { measureReplica, recordReplica } from '@quorate/monitor/internal'
import { Registry } from 'prom-client'
import { Admission } from '../access/admission.ts'
import { Identities } from '../access/identities.ts'
import type { AppOptions } from '../adapters/http/app.ts'
import { Autopilot } from '../admin/members/autopilot.ts'
import type { OtherGroups } from '../admin/members/other-groups.ts'
import { voterSettings } from '../admin/members/plan.ts'
import { measureLinks } from '../admin/monitoring/metrics.ts'
import { findDifferentSettings } from '../admin/settings/differences.ts'
import { Settings } from '../admin/settings/settings.ts'
import { findArchiveProblems } from '../admin/status/disk.ts'
import { GroupStatus } from '../admin/status/group-status.ts'
import { adaptToPlayground } from '../admin/status/in-playground.ts'
import { Timeline } from '../admin/status/timeline.ts'
import { findToleranceProblems } from '../admin/status/tolerance.ts'
import { Audit } from '../dispatch/audit.ts'
import type { DispatcherOptions } from '../dispatch/dispatcher.ts'
import { Failures } from '../dispatch/failures.ts'
import { StreamPacer } from '../dispatch/open-calls/event-streams.ts'
import { OpenCalls } from '../dispatch/open-calls/open-calls.ts'
import { CallMemory } from '../overload/call-memory.ts'
import { CommandWindow } from '../overload/command-window.ts'
import { FairScheduler } from '../overload/fair-scheduler.ts'
import type { HttpLimits } from '../overload/limits.ts'
import { createLog, type Log, limitErrors } from '../overload/log-limits.ts'
import { cliName } from '../service/cli-name.ts'
import type { Service } from '../service/define-service.ts'
import type { NodeHost, ServiceNode } from '../service/service-node.ts'
import { Majority } from './majority.ts'
import type { NodeOptions } from './options.ts'

/**
 * While commits are slow, a call may wait for the duration of this many commits (C2.7). Its entry must first
 * travel around the ring, may find the disks busy with an earlier write, and may have to follow a read.
 */
const commitsPerDeadline = 3

export interface NodeBase {
  readonly definition: Service
  readonly options: NodeOptions

  /** Everything that the node has opened. A failed start and a normal shutdown both release it, newest first. */
  readonly resources: AsyncDisposableStack

  readonly log: Log | null
  readonly replica: Replica

  /** Returns the nodes in corosync.conf, or an empty list if the voters do not follow that file. */
  readonly listNodes: () => readonly ConfiguredNode[]
}

/** Releases a resource that has no dispose method, for `resources.adopt`. */
export async function close(resource: { close(): unknown }): Promise<void> {
  await resource.close()
}

interface Monitoring {
  readonly timeline: Timeline
  readonly metrics: Registry
  readonly status: GroupStatus
  readonly servesStaleReads: () => boolean
  readonly stopReplicaReports: () => void
}

interface CallControl {
  readonly limits: () => HttpLimits
  readonly deadlineMs: () => number
  readonly openCalls: OpenCalls
  readonly scheduler: FairScheduler
  readonly memory: CallMemory
  readonly window: CommandWindow
  readonly majority: Majority
}

export interface Components extends NodeBase, Monitoring, CallControl {
  readonly settings: Settings

  /** `null` unless the node was opened with `meetsOtherGroups`. */
  readonly otherGroups: OtherGroups | null
}

/** Starts to observe the replica. Call this as soon as the replica is open, so that no event is missed. */
export function startMonitoring({
  definition,
  options,
  resources,
  log,
  replica,
  listNodes,
}: NodeBase): Monitoring {
  const eventLog = options.isQuiet && log?.level === 'info' ? log.child({}, { level: 'warn' }) : log
  const timeline = new Timeline(eventLog)

  const servesStaleReads = trackStaleReads(replica)

  const { machine, build = null } = definition
  const status = resources.adopt(
    new GroupStatus(replica, machine, build, listNodes, timeline, options.stats),
    close,
  )
  status.name = options.name ?? null
  if (options.playgroundUrl !== undefined) status.adaptProblems = adaptToPlayground

  const metrics = new Registry()
  measureReplica(metrics, replica, {
    availability: () => status.availability(),
    listProblems: () => status.show({ prefixes: null }).problems,
  })
  measureLinks(metrics, () => status.ring.links)

  const stopReplicaReports = recordReplica(replica, {
    cli: cliName(),
    describeOutage: () => status.describeOutage(),
    record(event) {
      timeline.record(event)

      // Only the node that has caught up observes its transfer.
      if (event.kind === 'transfer') status.share(event)
    },
  })
  return { timeline, metrics, status, servesStaleReads, stopReplicaReports }
}

/** Implements `ServiceNode.servesStaleReads`. A replica's version is 0 until it has applied something. */
function trackStaleReads(replica: Replica): () => boolean {
  let hasCaughtUp = replica.version !== 0
  replica.on('quorum', () => {
    hasCaughtUp = true
  })

  return () => {
    if (!hasCaughtUp || replica.version === 0) return false

    // The data and the access tokens of a replaced node may be ones that the operator has given up.
    return replica.hasQuorum || replica.status.obstacle?.reason !== 'replaced'
  }
}

export function createSettings(
  { options, replica, log, resources }: NodeBase,
  timeline: Timeline,
  map: LocalMap,
): Settings {
  const settings = new Settings({
    replica,
    map,
    log,
    hasConfFile: options.playgroundUrl === undefined,
    record: (level, message, facts) => timeline.record({ kind: 'settings', level, message, facts }),
  })
  return resources.adopt(settings, close)
}

/** Makes the status report problems with this node's settings and storage. */
export function addLocalChecks(
  { problems }: GroupStatus,
  settings: Settings,
  { storage }: NodeOptions,
): void {
  problems.add(() => settings.findProblems(), { scope: 'node' })
  problems.add(() => findArchiveProblems(storage?.archiveCount ?? 0), { scope: 'node' })
}

export function createCallControl(
  { options, resources, replica }: NodeBase,
  limits: () => HttpLimits,
): CallControl {
  const openCalls = new OpenCalls(limits)
  const scheduler = new FairScheduler()
  const memory = new CallMemory(options.callMemoryBytesMax)
  const window = new CommandWindow()

  const graceMs = (): number => limits().deadlineMs
  const majority = resources.adopt(new Majority(replica, graceMs, (error) => openCalls.fail(error)), close)
  const deadlineMs = (): number => Math.max(limits().deadlineMs, commitsPerDeadline * majority.latencyMs)

  return { limits, deadlineMs, openCalls, scheduler, memory, window, majority }
}

/** Makes the status report the problems that only show up in the reports of other nodes and other groups. */
export function addPeerChecks({ status, settings, otherGroups }: Components): void {
  status.problems.add(() => otherGroups?.findProblems() ?? [], { scope: 'node' })

  const compareSettings = () => {
    // This also keeps the settings in this node's own report up to date.
    status.settings = settings.listChangedOfNode()
    return findDifferentSettings(status.show({ prefixes: {} }).nodes)
  }
  status.problems.add(compareSettings, {})
}

/** Starts to manage the group's voters automatically, according to the `voters.*` settings. */
export function startAutopilot({ replica, status, settings, log, resources }: Components): void {
  const autopilot = new Autopilot({
    replica,
    nodes: () => status.show({ prefixes: {} }).nodes,
    settings: settings.addForServer('voters.', voterSettings),
    log,
  })
  resources.adopt(autopilot, close)
}

/** Makes the status report problems with the group's fault tolerance. */
export function addToleranceCheck(
  { replica, status, listNodes }: Components,
  quorumConfig: LiveConfig<QuorumSettings>,
): void {
  const findProblems = () => {
    const nodeids = listNodes().map(({ nodeid }) => nodeid)
    return findToleranceProblems(replica.status.voters, nodeids, quorumConfig.value)
  }
  status.problems.add(findProblems, {})
}

export function recordNodeList(timeline: Timeline, { nodes }: NodeList): void {
  const nodeids = nodes.map(({ nodeid }) => nodeid)
  const message = `corosync.conf now lists ${describeNodes(nodeids)}`
  timeline.record({ kind: 'node-list', level: 'info', message, facts: { nodeids } })
}

/**
 * Returns the view of the node that all of its services share.
 *
 * @param listeningUrl returns the address at which the node listens, or `null` until it does
 */
export function createHost(components: Components, listeningUrl: () => string | null): NodeHost {
  const { replica, status, deadlineMs, otherGroups } = components

  return {
    replica,
    machine: components.definition.machine,
    limits: components.limits,
    pageUrl: () => status.urls[0] ?? listeningUrl(),
    identities: new Identities(replica, deadlineMs),
    deadlineMs,
    log: components.log ?? createLog({ enabled: false }),
    listNodes: components.listNodes,
    listOtherGroups: () => (otherGroups === null ? [] : otherGroups.list()),
    majority: components.majority,
    servesStaleReads: components.servesStaleReads,
    load: status.load,
    problems: status.problems,
    timeline: components.timeline,
    status: () => status.show({ prefixes: {} }),
    settings: components.settings,
    scheduler: components.scheduler,
  }
}

/** Creates the components that a request passes through, which the HTTP application and dispatcher share. */
export function createRequestPath(components: Components, node: ServiceNode): AppOptions {
  const { definition, options, resources, log, majority, scheduler } = components
  const failures = new Failures(limitErrors(node.log), () => majority.isPresent, options.showsBugs)

  const insecure = options.insecure ?? false
  const hasUsers = definition.mounts.some(({ versions }) => versions.some(({ authenticate }) => authenticate))
  const admission = resources.adopt(
    new Admission(node, { insecure, hasUsers, scheduler, log: failures.log }),
    close,
  )

  const dispatcherOptions: DispatcherOptions = {
    replica: components.replica,
    audit: new Audit(log),
    memory: components.memory,
    failures,
    limits: components.limits,
    majority,
    openCalls: components.openCalls,
    pacer: new StreamPacer(),
    scheduler,
    window: components.window,
  }
  const title = definition.machine.name
  return { ...options, ...dispatcherOptions, admission, status: components.status, title, log }
}
