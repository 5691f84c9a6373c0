// The catalog of faults that can hit a simulated service. On its own, each fault leaves a majority of the
// nodes reachable. "The ring" is the simulated Corosync that connects the nodes, and a build is one version
// of the service. fault-injector.ts decides when each fault happens.

import { inspect } from 'node:util'
import {
  type ChangeVotersOptions,
  QuorateError,
  Rejection,
  type Replica,
  type SettingValue,
} from '@quorate/core'
import type { SettingsSection } from '@quorate/core/internal'
import type { Service } from '@quorate/server'
import { RunFailure } from '../../report/report.ts'
import type { Random } from '../../simulate/world/random.ts'
import type { VirtualProcess } from '../process.ts'
import type { BugDetector } from './bugs.ts'
import { chooseSettingChange, type SettingChange } from './other-settings.ts'
import type { ServiceFault } from './plan.ts'
import type { ServiceCluster } from './service-cluster.ts'
import type { VirtualSocket } from './tcp.ts'

interface FaultContext {
  readonly cluster: ServiceCluster

  /** Dedicated to this fault, so that it behaves the same when other faults are removed from the run. */
  readonly random: Random

  /** The victim, for faults that hit a node. */
  readonly nodeid: number

  /** The victim, for faults that hit a client. */
  readonly client: VirtualProcess

  /** The build that an upgrade installs. */
  readonly newBuild: Service

  readonly bugs: BugDetector

  /** Waits for a random time of up to `msMax`. A harsh run may wait much longer. */
  waitUpTo(msMax: number): Promise<void>

  /** Makes the callers run many actions concurrently. */
  burst(): Promise<unknown>
}

interface Fault {
  readonly target: 'node' | 'ring' | 'client' | 'all'

  /** If this returns a promise, the fault lasts until it resolves. */
  cause(context: FaultContext): unknown
}

/** Statuses of proxies' own errors. Cloudflare has 521, and a maintenance page may send 200. */
const proxyStatuses = [200, 404, 409, 429, 500, 502, 503, 521]

const slowWritesMs = [50, 500, 3_000]
const slowCommitsMs = [500, 2_200]
const connectionDelayMsMax = 20_000
const longClientPauseMs = { min: 15_000, max: 80_000 }

/** The pause after each node of a rolling upgrade. */
const upgradePauseMs = 3_000

/** The lower bound of the documented time within which a node notices that its daemon has hung. */
const hangDetectionMsMin = 15_000

/** How long the clients then get to leave that node. */
const failoverMs = 8_000

/** Runs draw faults by position, so reordering this table changes what every seed does. */
export const faults: Readonly<Record<ServiceFault, Fault>> = {
  crash: nodeFault({ msMax: 10_000 }, ({ cluster, nodeid }) => cluster.kill(nodeid)),
  restart: nodeFault({ msMax: 5_000 }, ({ cluster, nodeid }) => cluster.closeService(nodeid)),
  'slow-disk': nodeFault({ msMax: 15_000 }, slowDownDisk),
  'slow-group': { target: 'ring', cause: slowDownGroup },
  'lost-disk': nodeFault({ msMax: 5_000 }, ({ cluster, nodeid }) => cluster.loseDisk(nodeid)),
  drain: { target: 'ring', cause: drainAndResume },
  voters: { target: 'ring', cause: demoteAndPromote },
  // In production, systemd's watchdog would cut a longer pause short.
  pause: nodeFault({ msMax: 10_000 }, ({ cluster, nodeid }) => cluster.pause(nodeid)),
  'power-loss': nodeFault({ msMax: 10_000 }, ({ cluster, nodeid }) => cluster.powerOff(nodeid)),
  partition: nodeFault({ msMax: 30_000 }, ({ cluster, nodeid }) => cluster.isolate(nodeid)),
  'daemon-pause': { target: 'node', cause: pauseDaemon },
  stall: { target: 'ring', cause: stallRing },
  burst: { target: 'all', cause: ({ burst }) => burst() },
  upgrade: { target: 'ring', cause: rollOutUpgrade },
  settings: { target: 'ring', cause: changeAndRestoreSetting },
  reset: connectionFault((socket) => socket.reset()),
  silence: connectionFault(silenceConnection),
  delay: connectionFault(delayConnection),
  'proxy-losses': { target: 'all', cause: loseResponses },
  'proxy-errors': { target: 'all', cause: failProxies },
  'client-pause': { target: 'client', cause: pauseClientBriefly },
  'long-client-pause': { target: 'client', cause: pauseClientForLong },
}

/** Returns whether the cluster must be repaired after a fault. Two such faults never overlap. */
export function needsRepair(name: ServiceFault): boolean {
  const { target } = faults[name]
  return target === 'node' || target === 'ring'
}

// ---- Faults that hit the nodes or the ring

/** Defines a fault that breaks one node and leaves it broken for up to `msMax`. */
function nodeFault(
  { msMax }: { readonly msMax: number },
  breakNode: (context: FaultContext) => unknown,
): Fault {
  return {
    target: 'node',
    async cause(context) {
      await breakNode(context)
      await context.waitUpTo(msMax)
    },
  }
}

function slowDownDisk({ cluster, nodeid, random }: FaultContext): void {
  cluster.diskDelaysMs.set(nodeid, random.pick(slowWritesMs))
}

/** Slows down all disks or all links, so that a commit can exceed a node's usual deadline (C2.7). */
function slowDownGroup({ cluster, random, waitUpTo }: FaultContext): Promise<void> {
  const commitMs = random.pick(slowCommitsMs)

  if (random.oneIn(2)) {
    // A commit takes two trips around the ring.
    cluster.delayRing(commitMs / 2)
  } else {
    for (const nodeid of cluster.nodes) cluster.diskDelaysMs.set(nodeid, commitMs)
  }

  return waitUpTo(30_000)
}

/** Drains a node and resumes it, even if its work is unfinished. This must not abort any of that work. */
async function drainAndResume({ cluster, nodeid, waitUpTo }: FaultContext): Promise<void> {
  const ignoreAbort = (error: { code?: string }) =>
    error.code === 'Aborted' ? undefined : Promise.reject(error)
  const draining = cluster.callNode(nodeid, ({ replica }) => replica.admin.drain().catch(ignoreAbort))
  await waitUpTo(15_000)

  await cluster.callNode(nodeid, ({ replica }) => replica.admin.resume())
  await draining
}

/** Turns a voter into a standby, which still serves its clients, and later back into a voter. */
async function demoteAndPromote({ cluster, random, nodeid, waitUpTo }: FaultContext): Promise<void> {
  const changeVoters = (change: ChangeVotersOptions) =>
    cluster.callNode(random.pick(cluster.nodes), ({ replica }) => changeVotersOnceReady(replica, change))

  await changeVoters({ remove: [nodeid] })
  await waitUpTo(10_000)
  await changeVoters({ add: [nodeid] })
}

/** A round may just have left out a lagging node, which then has no quorum until it has rejoined (R5.47). */
async function changeVotersOnceReady(replica: Replica, change: ChangeVotersOptions): Promise<void> {
  try {
    await replica.admin.changeVoters(change)
  } catch (error) {
    if (!(error instanceof QuorateError && error.code === 'NoQuorum')) throw error

    await replica.ready()
    await replica.admin.changeVoters(change)
  }
}

/**
 * Simulates SIGSTOP for Corosync. The node keeps serving clients and is never told that the others have
 * excluded it. Usually the pause lasts long enough to check that the node works this out for itself.
 */
async function pauseDaemon({ cluster, nodeid, random, waitUpTo }: FaultContext): Promise<void> {
  await cluster.pauseDaemon(nodeid)
  if (random.oneIn(3)) return waitUpTo(10_000)

  const { deadlineMs } = cluster.service(nodeid).service.limits
  const hangDetectionMs = Math.max(hangDetectionMsMin, 3 * cluster.failureDetectionMs, deadlineMs)
  const pauseMs = hangDetectionMs + failoverMs
  await cluster.clock.advance(pauseMs)

  if (await cluster.isReady(nodeid)) {
    throw new RunFailure(
      'A node that hears nothing is ready',
      `The daemon of node ${nodeid} has hung for ${pauseMs} ms`,
    )
  }
}

/** Simulates the failure of a host that is part of the ring but does not run the service. */
async function stallRing({ cluster }: FaultContext): Promise<void> {
  await cluster.stall()
  cluster.network.reform(cluster.nodes)
}

/** Installs the new build on one node at a time. */
async function rollOutUpgrade({ cluster, newBuild }: FaultContext): Promise<void> {
  for (const nodeid of cluster.nodes) {
    await cluster.repair()
    cluster.note(`fault: upgrade of node ${nodeid}`)
    await cluster.install(nodeid, newBuild)

    await cluster.repair()
    await cluster.clock.advance(upgradePauseMs)
  }

  await cluster.until(
    'the group switches to the new version',
    () => cluster.service(1).replica.version === newBuild.machine.version,
  )
}

/** Changes one of the machine's settings, as an operator would, and later changes it back. */
async function changeAndRestoreSetting(context: FaultContext): Promise<void> {
  const { cluster, nodeid, random, waitUpTo } = context
  const sections = cluster.service(nodeid).replica.internals.settingsSections
  if (sections.length === 0) return

  const section = random.pick(sections)
  const change = chooseSettingChange(section, random)
  if (change === undefined) return

  const oldValue = section.values[change.name] as SettingValue
  await submitSetting(context, section, change)
  await waitUpTo(15_000)
  await submitSetting(context, section, { name: change.name, value: oldValue })
}

function submitSetting(
  { cluster, nodeid, bugs }: FaultContext,
  section: SettingsSection,
  { name, value }: SettingChange,
): Promise<unknown> {
  const submitted = cluster.callNode(nodeid, () => section.change({ [name]: value }, {}, {}))

  // `onSettings` is free to reject a value, but any other error that it throws is a bug.
  return submitted.catch((error) => {
    if (error.code === 'CommandFailed') {
      bugs.report('onSettings has thrown an error', inspect(error.cause))
    } else if (!(error instanceof Rejection)) {
      throw error
    }
  })
}

// ---- Faults that hit the clients or their routes to the nodes

/** Defines a fault that hits about three quarters of a client's connections. */
function connectionFault(breakConnection: (socket: VirtualSocket, context: FaultContext) => void): Fault {
  return {
    target: 'client',
    cause(context) {
      for (const socket of context.cluster.listConnections(context.client)) {
        const isSpared = context.random.oneIn(4)
        if (!isSpared) breakConnection(socket, context)
      }
    },
  }
}

/** Permanently drops the requests, the responses or both. */
function silenceConnection(socket: VirtualSocket, { random }: FaultContext): void {
  const senders = random.pick([[socket], [socket.peer], [socket, socket.peer]])
  for (const sender of senders) {
    if (sender !== null) sender.isMuted = true
  }
}

/** Delays the requests or the responses, possibly until long after the client has retried elsewhere. */
function delayConnection(socket: VirtualSocket, { cluster, random }: FaultContext): void {
  const sender = random.pick([socket, socket.peer])
  if (sender === null) return

  const arrivalMs = cluster.clock.monotonicMs() + random.below(connectionDelayMsMax)
  sender.arrivalMs = Math.max(sender.arrivalMs, arrivalMs)
}

/** Makes the load balancer forward requests but replace the responses with a 502. */
async function loseResponses({ cluster, waitUpTo }: FaultContext): Promise<void> {
  cluster.balancer.losesResponses = true
  await waitUpTo(2_000)
  cluster.balancer.losesResponses = false
}

/** Makes the load balancer and one node's proxy serve their own error pages. */
async function failProxies({ cluster, random, waitUpTo }: FaultContext): Promise<void> {
  const proxies = [cluster.balancer, random.pick(cluster.proxies)]

  for (const proxy of proxies) proxy.fail(random.pick(proxyStatuses), random.pick(proxy.errorFormats))
  await waitUpTo(2_000)
  for (const proxy of proxies) proxy.failure = null
}

/** A client that can survive a stall of the ring must also survive a pause of the same length. */
async function pauseClientBriefly({ cluster, client, waitUpTo }: FaultContext): Promise<void> {
  client.pause()
  await waitUpTo(cluster.failureDetectionMs)
  client.continue(cluster.random)
}

/** Only for harsh runs, because the client's leases and deadlines expire and it may lose its connections. */
async function pauseClientForLong({ cluster, client, random }: FaultContext): Promise<void> {
  const { min, max } = longClientPauseMs
  client.pause()
  await cluster.clock.advance(min + random.below(max - min))

  if (random.oneIn(2)) cluster.loseConnections(client)
  client.continue(random)
}
