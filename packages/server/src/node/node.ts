// One node of a service in this process: its replica, its configuration, and its HTTP application.

import { type Cmap, liveConfig, MemoryMap, nodeList, quorum, type WritableMap } from '@quorate/cmap-config'
import { LocalMap } from '@quorate/cmap-config/internal'
import {
  checkSignalOption,
  type Machine,
  openReplica,
  type Replica,
  type ReplicaOptions,
  type Storage,
  type Transport,
} from '@quorate/core'
import type { FileStorage } from '@quorate/storage'
import { Registry } from 'prom-client'
import { Admission } from '../access/admission.ts'
import { Identities } from '../access/identities.ts'
import { type AccessOptions, openApp } from '../adapters/http/app.ts'
import { openOperatorSocket } from '../adapters/http/operator-socket.ts'
import { Autopilot } from '../admin/members/autopilot.ts'
import { OtherGroups } from '../admin/members/other-groups.ts'
import { voterSettings } from '../admin/members/plan.ts'
import { countEvents, measure, measureLinks, measureSyncs } from '../admin/monitoring/metrics.ts'
import { mountAdmin } from '../admin/service.ts'
import { findDifferentSettings } from '../admin/settings/differences.ts'
import { readValue } from '../admin/settings/fields.ts'
import { Settings } from '../admin/settings/settings.ts'
import { findArchiveProblems } from '../admin/status/disk.ts'
import { GroupStatus } from '../admin/status/group-status.ts'
import { adaptToPlayground } from '../admin/status/in-playground.ts'
import { watchMemory } from '../admin/status/memory.ts'
import { nameNodes } from '../admin/status/operator-messages.ts'
import { recordReplica } from '../admin/status/replica-events.ts'
import { Timeline } from '../admin/status/timeline.ts'
import { createTimerCheck } from '../admin/status/timers.ts'
import { findToleranceProblems } from '../admin/status/tolerance.ts'
import { watchCredentials } from '../admin/tokens/expiry.ts'
import { Audit } from '../dispatch/audit.ts'
import { Dispatcher } from '../dispatch/dispatcher.ts'
import { Failures } from '../dispatch/failures.ts'
import { StreamPacer } from '../dispatch/open-calls/event-streams.ts'
import { OpenCalls } from '../dispatch/open-calls/open-calls.ts'
import type { App } from '../foreign-types.ts'
import { CallMemory } from '../overload/call-memory.ts'
import { CommandWindow } from '../overload/command-window.ts'
import { FairScheduler } from '../overload/fair-scheduler.ts'
import { type HttpLimits, httpLimits } from '../overload/limits.ts'
import type { Log } from '../overload/log-limits.ts'
import { createLog, limitErrors } from '../overload/log-limits.ts'
import type { Service } from '../service/define-service.ts'
import { listPrefixKinds } from '../service/define-service.ts'
import type { NodeHost } from '../service/service-node.ts'
import { ServiceNode } from '../service/service-node.ts'
import { Majority } from './majority.ts'
import { Services } from './services.ts'

interface Closable {
  close(): unknown
}

export interface NodeOptions extends AccessOptions {
  readonly group: string
  readonly transport: Transport
  /**
   * Node ids of a new group's voters. Default: the voters follow the node list of corosync.conf, if there is
   * a `map`.
   */
  readonly voters?: readonly number[]
  /** How a new group determines its quorum, as in `openReplica`. Default: `majority`. */
  readonly policy?: ReplicaOptions['policy']
  /**
   * With the storage of `openStorage`, the metrics also show its syncs, and the status reports its archives.
   */
  readonly storage?: (Storage & Partial<Pick<FileStorage, 'onSync' | 'archiveCount'>>) | undefined
  /** As in `openReplica`. */
  readonly acceptHistory?: ReplicaOptions['acceptHistory']
  /** As in `openReplica`. They become the defaults of the settings `limits.*` and `timeouts.*`. */
  readonly bounds?: Pick<ReplicaOptions, 'limits' | 'timeouts'>
  /** As in `openReplica`. */
  readonly clock?: ReplicaOptions['clock']
  /** Name of the node in the status. Default: the host name. */
  readonly name?: string | undefined
  /**
   * Limits of the entries and past states from which streams continue, and which the page shows. Default:
   * `defaultHistoryLimits`.
   */
  readonly history?: ReplicaOptions['history']
  /**
   * Configuration of this node, usually Corosync's map. It stays open when the node closes. Default: an empty
   * map in memory.
   */
  readonly map?: WritableMap
  /**
   * Corosync's statistics: `Cmap.open({ map: 'stats' })`. They stay open when the node closes. Without them,
   * the status and the metrics do not show Corosync's links.
   */
  readonly stats?: Pick<Cmap, 'get'>
  /** Prefix of the service's keys in the map. Default: `quorate.GROUP.` */
  readonly prefix?: string
  /** First values of the settings `http.*`. Ignored if there is a `map`, which then sets them. */
  readonly limits?: Partial<HttpLimits>
  /**
   * Memory that the node keeps for its clients' calls, in bytes: waits, streams, inputs, calls on WebSockets
   * and unread responses. Default: an eighth of the heap. Lower it if a process has several nodes, or needs
   * its heap for other work.
   */
  readonly callMemoryBytesMax?: number
  /**
   * Receives errors, the audit, and a line for each event of the timeline. `null` discards
   * them. Default: errors and warnings go to stdout as JSON.
   */
  readonly log?: Log | null | undefined
  /** True: of the events, only warnings are logged. Default: false. */
  readonly isQuiet?: boolean | undefined
  /**
   * True: the node tells the other services of the cluster its voters, and learns theirs. No host can then be
   * removed while it votes here. Only one node of a process may do this. `startNode` sets it. Default: false.
   */
  readonly meetsOtherGroups?: boolean | undefined
  /**
   * Cancels the opening of the replica, which otherwise waits as long as another process holds this node's
   * vote.
   */
  readonly signal?: AbortSignal | undefined
}

export interface OpenNode<M extends Machine> {
  readonly replica: Replica<M>
  /** The node of the whole machine. */
  readonly service: ServiceNode<M>
  readonly app: App
  /** Returns the metrics of the node and of all its services. */
  collectMetrics(): Registry
  /** The events that this node has seen. */
  readonly timeline: Pick<Timeline, 'since'>
  /**
   * Starts to serve clients. Returns the URL.
   *
   * @param host address to listen on. Default: 127.0.0.1, and all addresses while the group has TLS enabled,
   *   unless the node is `insecure`
   * @throws {Error} the port is in use, or `host` is not a local address
   */
  listen(port: number, host?: string): Promise<string>
  /**
   * Starts to serve a socket file. Only root and this user can open it, and they act as an operator without a
   * token.
   *
   * @throws {Error} its folder is missing or not writable, or another process listens there
   */
  listenForOperator(path: string): Promise<void>
  /** Responds to all waiting requests, and then closes the replica. */
  close(): Promise<void>
}

/**
 * Opens a node on your own transport, map and storage. Call `listen` to let it serve clients. Most
 * applications want `startNode`, which provides all these.
 *
 * @throws {QuorateError} `Aborted`: the signal fired before the replica was open; or another error of
 * `openReplica`
 */
export async function openNode<M extends Machine>(
  service: Service<M>,
  options: NodeOptions,
): Promise<OpenNode<M>> {
  checkSignalOption(options)
  const opened: Closable[] = []
  const closeAll = async (): Promise<void> => {
    const last = opened.pop()
    if (last === undefined) return
    try {
      await last.close()
    } finally {
      await closeAll()
    }
  }
  let closing: Promise<void> | undefined
  const close = (): Promise<void> => {
    closing ??= closeAll()
    return closing
  }
  try {
    return { ...(await open(service, options, opened)), close }
  } catch (error) {
    await close()
    throw error
  }
}

/**
 * @param opened receives everything that the caller must close, in the order of opening. Close the last one
 * first
 */
async function open<M extends Machine>(
  definition: Service<M>,
  options: NodeOptions,
  opened: Closable[],
): Promise<Omit<OpenNode<M>, 'close'>> {
  const {
    group,
    transport,
    voters,
    policy,
    storage,
    acceptHistory,
    history = {},
    map,
    log = createLog({ level: 'warn' }),
    signal,
  } = options
  const { machine, mounts, build = null } = definition
  const keep = <T extends Closable>(each: T): T => {
    opened.push(each)
    return each
  }
  const local = keep(await openMap(options))
  const listed = map && voters === undefined ? keep(await liveConfig({ map, ...nodeList })) : null
  const votersMax = listed === null ? undefined : readVotersMax(local)
  const replica = keep(
    await openReplica({
      machine,
      group,
      transport,
      voters,
      votersMax,
      policy,
      storage,
      acceptHistory,
      history,
      signal,
      clock: options.clock,
      ...options.bounds,
    }),
  )
  const timeline = keep(
    new Timeline(options.isQuiet && log?.level === 'info' ? log.child({}, { level: 'warn' }) : log),
  )
  const metrics = new Registry()
  countEvents(metrics, replica)
  measureSyncs(metrics, storage)
  const listNodes = () => listed?.value.nodes ?? []
  const isBlank = trackBlank(replica)
  const status = keep(new GroupStatus(replica, machine, build, listNodes, timeline, options.stats))
  measureLinks(metrics, () => status.ring.links)
  status.name = options.name ?? null
  if (options.playgroundUrl !== undefined) status.adaptProblems = adaptToPlayground
  const endReport = recordReplica(replica, timeline, status)
  const settings: Settings = keep(
    new Settings({
      replica,
      map: local,
      log,
      record: (level, message, facts) => timeline.record({ kind: 'settings', level, message, facts }),
    }),
  )
  const http = await settings.addForNode('http.', httpLimits)
  const limits = (): HttpLimits => http.value
  const deadlineMs = (): number => Math.max(limits().deadlineMs, commitsPerDeadline * majority.latencyMs)
  await settings.addForReplica()
  status.problems.add(() => settings.findProblems(), { scope: 'node' })
  status.problems.add(() => findArchiveProblems(storage?.archiveCount ?? 0), { scope: 'node' })
  const hasMajority = (): boolean => majority.isPresent
  const openCalls = new OpenCalls(limits)
  const scheduler = new FairScheduler()
  const memory = new CallMemory(options.callMemoryBytesMax)
  const window = new CommandWindow()
  const majority = keep(
    new Majority(
      replica,
      () => limits().deadlineMs,
      (error) => openCalls.fail(error),
    ),
  )
  status.hasMajority = hasMajority
  await status.open(transport)
  const others = options.meetsOtherGroups ? keep(new OtherGroups(replica, group)) : null
  await others?.join(transport)
  status.problems.add(() => others?.findProblems() ?? [], { scope: 'node' })
  const nodes = () => status.show({ prefixes: {} }).nodes
  status.problems.add(() => {
    status.settings = settings.listChangedOfNode()
    return findDifferentSettings(nodes())
  }, {})
  if (listed !== null) {
    keep(new Autopilot({ replica, nodes, settings: settings.addForServer('voters.', voterSettings), log }))
  }
  if (map !== undefined) {
    const configured = keep(await liveConfig({ map, ...quorum }))
    const listIds = (): number[] => listNodes().map(({ nodeid }) => nodeid)
    status.problems.add(() => findToleranceProblems(replica.status.voters, listIds(), configured.value), {})
  }
  listed?.on('change', ({ value }) => {
    const nodeids = value.nodes.map(({ nodeid }) => nodeid)
    const message = `corosync.conf now lists ${nameNodes(nodeids)}`
    timeline.record({ kind: 'node-list', level: 'info', message, facts: { nodeids } })
  })
  const host: NodeHost = {
    replica,
    machine,
    limits,
    pageUrl: () => status.urls[0] ?? endpoint.url ?? null,
    identities: new Identities(replica, deadlineMs),
    deadlineMs,
    log: log ?? createLog({ enabled: false }),
    listNodes,
    listOtherGroups: () => (others === null ? [] : others.list()),
    majority,
    isBlank,
    load: status.load,
    problems: status.problems,
    timeline,
    status: () => status.show({ prefixes: {} }),
    settings,
    scheduler,
  }
  const service = keep(new ServiceNode(replica, host))
  measure(service, openCalls, () => status.show({ prefixes: null }).problems)
  const services = keep(new Services(replica, host))
  const collectMetrics = (): Registry => Registry.merge([metrics, service.metrics, ...services.metrics])
  const failures = new Failures(limitErrors(host.log), hasMajority, options.showsBugs)
  const dispatching = {
    replica,
    audit: new Audit(log),
    memory,
    failures,
    limits,
    majority,
    openCalls,
    pacer: new StreamPacer(),
    scheduler,
    window,
  }
  const hasUsers = mounts.some(({ versions }) => versions.some(({ authenticate }) => authenticate))
  const admission = keep(
    new Admission(service, { insecure: options.insecure ?? false, hasUsers, scheduler, log: failures.log }),
  )
  const { app, endpoint, serve } = await openApp(service, {
    ...options,
    ...dispatching,
    admission,
    status,
    title: machine.name,
    log,
  })
  keep(app)
  const admin = mountAdmin(
    { machine, status, timeline, endpoint, collectMetrics },
    listPrefixKinds(definition),
  )
  await services.open([admin, ...mounts])
  // Two metrics with the same name must fail the start, and not each scrape after the switch to the newest
  // versions.
  Registry.merge([
    metrics,
    service.metrics,
    ...services.all.flatMap(({ instances }) => instances[0]?.node.metrics ?? []),
  ])
  await serve(new Dispatcher(services.all, dispatching))
  watchCredentials(service, endpoint)
  watchMemory(service)
  service.addProblems(createTimerCheck(service.replica))
  settings.start()
  // End the reports before anything else closes. Otherwise, nodes that shut down together would report
  // missing nodes.
  keep({ close: endReport })
  return {
    replica,
    service,
    app,
    timeline,
    collectMetrics,
    listen: (port, host) => endpoint.listen(port, host),
    async listenForOperator(path) {
      const socket = await openOperatorSocket(app, path)
      keep({ close: () => socket[Symbol.asyncDispose]() })
    },
  }
}

function openMap({ map, group, prefix = `quorate.${group}.`, limits = {} }: NodeOptions): Promise<LocalMap> {
  if (map !== undefined) return LocalMap.open(map, prefix)
  // This prefix does not contain the group's name, which may have characters that a key cannot have.
  const entries = Object.entries(limits).map(([name, value]) => [`quorate.http.${name}`, value])
  return LocalMap.open(new MemoryMap(Object.fromEntries(entries)), 'quorate.')
}

/**
 * While commits are slow, a call may wait for this many (C2.7). Its entry first travels around the ring, may
 * find the disks busy with an earlier write, and may follow a read.
 */
const commitsPerDeadline = 3

/** A new group chooses its voters before it has settings. `Settings` reports a value that is not valid. */
function readVotersMax(map: LocalMap): number {
  const { value } = readValue('max', voterSettings.shape.max, map.get(`${map.prefix}voters.max`) ?? '')
  return voterSettings.shape.max.parse(value)
}

/**
 * Returns a function for `ServiceNode.isBlank`. A replica's version is 0 as long as it has applied nothing.
 */
function trackBlank(replica: Replica): () => boolean {
  let hasCaughtUp = replica.version !== 0
  replica.on('quorum', () => {
    hasCaughtUp = true
  })
  return () => !hasCaughtUp || replica.version === 0
}
