// Opens one node of a service in this process. A node consists of a replica, the configuration and monitoring
// around it, and the HTTP application through which clients reach it.
//
// This file decides the order in which the parts start, and components.ts wires them together. They close in
// the reverse order.

import { liveConfig, MemoryMap, nodeList, quorum } from '@quorate/cmap-config'
import { LocalMap } from '@quorate/cmap-config/internal'
import { type Machine, openReplica, type Replica } from '@quorate/core'
import { closeUnclaimed } from '@quorate/core/internal'
import { checkCallOptions } from '@quorate/core/internal/tools'
import { Registry } from 'prom-client'
import { openApp } from '../adapters/http/app.ts'
import { openOperatorSocket } from '../adapters/http/operator-socket.ts'
import { OtherGroups } from '../admin/members/other-groups.ts'
import { voterSettings } from '../admin/members/plan.ts'
import { measureCalls } from '../admin/monitoring/metrics.ts'
import { mountAdmin } from '../admin/service.ts'
import { readValue } from '../admin/settings/fields.ts'
import type { Timeline } from '../admin/status/timeline.ts'
import { watchCredentials } from '../admin/tokens/expiry.ts'
import { Dispatcher } from '../dispatch/dispatcher.ts'
import type { App } from '../foreign-types.ts'
import { httpLimits } from '../overload/limits.ts'
import { createLog } from '../overload/log-limits.ts'
import { listPrefixKinds, type Service } from '../service/define-service.ts'
import { ServiceNode } from '../service/service-node.ts'
import {
  addLocalChecks,
  addPeerChecks,
  addToleranceCheck,
  type Components,
  close,
  createCallControl,
  createHost,
  createRequestPath,
  createSettings,
  type NodeBase,
  recordNodeList,
  startAutopilot,
  startMonitoring,
} from './components.ts'
import { type NodeOptions, nodeOptionNames } from './options.ts'
import { Services } from './services.ts'

export type { NodeOptions }

export interface OpenNode<M extends Machine> {
  readonly replica: Replica<M>

  /** The `ServiceNode` for the whole machine, as opposed to one of its parts or versions. */
  readonly service: ServiceNode<M>

  readonly app: App

  /** Returns the metrics of the node and of all its services. */
  collectMetrics(): Registry

  /** The events that this node has seen. */
  readonly timeline: Pick<Timeline, 'since'>

  /**
   * Starts serving clients, and returns the node's URL.
   *
   * @param host address to listen on. Default: 127.0.0.1, or all addresses while the group has TLS enabled,
   *   unless the node is `insecure`
   * @throws {Error} if the port is in use, or `host` is not a local address
   */
  listen(port: number, host?: string): Promise<string>

  /**
   * Starts serving a Unix socket. Only root and the user of this process can open it, and they act as
   * operators without needing a token.
   *
   * @throws {Error} if the directory is missing or not writable, or another process is listening there
   */
  listenForOperator(path: string): Promise<void>

  /** Responds to all waiting requests, and then closes the replica. */
  close(): Promise<void>
}

/**
 * Opens a node on your own transport, map and storage. Call `listen` to let it serve clients. Most
 * applications should use `startNode`, which provides all three. The node closes the storage, even if it fails
 * to open.
 *
 * @throws {QuorateError} `BadOption` for an unknown option, `Aborted` if the signal fired before the replica
 * was open, or any other error of `openReplica`
 */
export async function openNode<M extends Machine>(
  service: Service<M>,
  options: NodeOptions,
): Promise<OpenNode<M>> {
  await using resources = new AsyncDisposableStack()

  // Callers without TypeScript may pass no options.
  resources.defer(() => closeUnclaimed(options?.storage))
  checkCallOptions(options, Object.keys(nodeOptionNames))

  const components = await joinGroup(service, options, resources)
  return await startServices<M>(components)
}

/** Opens the replica and everything else that makes this node a member of its group. */
async function joinGroup(
  definition: Service,
  options: NodeOptions,
  resources: AsyncDisposableStack,
): Promise<Components> {
  const { group, transport, map, log = createLog({ level: 'warn' }) } = options

  // Read the configuration first, because a new group may need it to choose its voters.
  const localMap = resources.adopt(await openLocalMap(options), close)
  const followsNodeList = map !== undefined && options.voters === undefined
  const nodeListConfig = followsNodeList ? resources.use(await liveConfig({ map, ...nodeList })) : null
  const votersMax = followsNodeList ? readVotersMax(localMap) : undefined
  const listNodes = () => nodeListConfig?.value.nodes ?? []

  const replica = resources.use(await openNodeReplica(definition.machine, options, votersMax))
  const base: NodeBase = { definition, options, resources, log, replica, listNodes }
  const monitoring = startMonitoring(base)
  const { status, timeline } = monitoring

  const settings = createSettings(base, timeline, localMap)
  const httpConfig = await settings.addForNode('http.', httpLimits)
  await settings.addForReplica()
  addLocalChecks(status, settings, options)

  const callControl = createCallControl(base, () => httpConfig.value)
  status.availability = () => callControl.majority.availability

  // Start exchanging reports with the other nodes, and with the cluster's other services.
  await status.open(transport)
  const otherGroups = options.meetsOtherGroups
    ? resources.adopt(new OtherGroups(replica, group), close)
    : null
  await otherGroups?.join(transport)

  const components: Components = { ...base, ...monitoring, ...callControl, settings, otherGroups }
  addPeerChecks(components)

  // Follow corosync.conf from now on.
  if (followsNodeList) startAutopilot(components)
  if (map !== undefined) {
    const quorumConfig = resources.use(await liveConfig({ map, ...quorum }))
    addToleranceCheck(components, quorumConfig)
  }
  nodeListConfig?.on('change', ({ value }) => recordNodeList(timeline, value))

  return components
}

/** Sets up the services and the HTTP application, which does not listen yet. */
async function startServices<M extends Machine>(components: Components): Promise<OpenNode<M>> {
  const { definition, resources, status, timeline, metrics } = components
  const { machine, mounts } = definition
  const replica = components.replica as Replica<M>

  // The host and the endpoint depend on each other, so the host looks up the endpoint lazily.
  const host = createHost(components, (): string | null => endpoint.url ?? null)
  const rootNode = resources.adopt(new ServiceNode(replica, host), close)
  measureCalls(metrics, components.openCalls)

  const services = resources.adopt(new Services(replica, host), close)
  const collectMetrics = (): Registry => Registry.merge([metrics, rootNode.metrics, ...services.metrics])

  const requestPath = createRequestPath(components, rootNode)
  const { app, endpoint, serve } = await openApp(rootNode, requestPath)
  resources.adopt(app, close)

  const admin = mountAdmin(
    { machine, status, timeline, endpoint, collectMetrics },
    listPrefixKinds(definition),
  )
  await services.open([admin, ...mounts])
  checkMetricNames([metrics, rootNode.metrics], services)
  await serve(new Dispatcher(services.all, requestPath))

  watchCredentials(rootNode, endpoint)

  // The settings can only start now that every service has declared its own.
  components.settings.start()

  // Added last so that it runs first. Otherwise, nodes that stop together would report each other as missing.
  resources.defer(components.stopReplicaReports)

  // The start has succeeded, so the node takes over the resources from `openNode`.
  const owned = resources.move()
  let closing: Promise<void> | undefined

  return {
    replica,
    service: rootNode,
    app,
    timeline,
    collectMetrics,
    listen: (port, address) => endpoint.listen(port, address),
    async listenForOperator(path) {
      const socket = await openOperatorSocket(app, path)
      if (owned.disposed) {
        await socket[Symbol.asyncDispose]()
        throw new Error(`This node is closed, so it cannot serve ${path}`)
      }
      owned.use(socket)
    },
    close() {
      closing ??= owned.disposeAsync()
      return closing
    },
  }
}

/** Opens the service's keys in the configuration map, or in an in-memory map if the node was given none. */
function openLocalMap({
  map,
  group,
  prefix = `quorate.${group}.`,
  limits = {},
}: NodeOptions): Promise<LocalMap> {
  if (map !== undefined) return LocalMap.open(map, prefix)

  // This prefix omits the group's name, which may contain characters that are not allowed in a key.
  const entries = Object.entries(limits).map(([name, value]) => [`quorate.http.${name}`, value])
  return LocalMap.open(new MemoryMap(Object.fromEntries(entries)), 'quorate.')
}

/**
 * Reads `voters.max` directly from the map, because a new group chooses its voters before it has settings. An
 * invalid value is ignored here, and reported later by `Settings`.
 */
function readVotersMax(map: LocalMap): number {
  const schema = voterSettings.shape.max
  const { value } = readValue('max', schema, map.get(`${map.prefix}voters.max`) ?? '')
  return schema.parse(value)
}

function openNodeReplica(
  machine: Machine,
  options: NodeOptions,
  votersMax: number | undefined,
): Promise<Replica> {
  const { group, transport, voters, policy, storage, acceptHistory, history = {}, signal, clock } = options

  return openReplica({
    machine,
    group,
    transport,
    voters,
    votersMax,
    policy,
    storage,
    inMemory: options.inMemory,
    acceptHistory,
    guard: options.guard,
    history,
    signal,
    clock,
    ...options.bounds,
  })
}

/**
 * Throws if two metrics will have the same name once the group runs the newest version of each service. It is
 * better to fail the start than every scrape after the switch.
 */
function checkMetricNames(nodeMetrics: readonly Registry[], services: Services): void {
  const newestMetrics = services.all.flatMap(({ instances }) => instances[0]?.node.metrics ?? [])
  Registry.merge([...nodeMetrics, ...newestMetrics])
}
