// The faults of a simulated service. Each leaves a majority reachable, and is over when its promise resolves.

import { inspect } from 'node:util'
import { Rejection, type SettingValue } from '@quorate/core'
import type { Service } from '@quorate/server'
import { RunFailure } from '../../report/report.ts'
import type { Random } from '../../simulate/world/random.ts'
import type { VirtualProcess } from '../process.ts'
import type { Bugs } from './bugs.ts'
import { chooseOtherSetting } from './other-settings.ts'
import type { ServiceFault } from './plan.ts'
import type { ServiceCluster } from './service-cluster.ts'

interface FaultContext {
  readonly cluster: ServiceCluster
  /** Belongs to this fault alone, so that it does the same if a shrunk run lacks other faults. */
  readonly random: Random
  /** The node that the fault hits, if it hits one. */
  readonly nodeid: number
  /** The client that the fault hits, if it hits one. */
  readonly client: VirtualProcess
  /** Waits for a random time of up to `ms`, or much longer in a harsh run. */
  last(ms: number): Promise<void>
  /** Lets the callers act many times concurrently. */
  burst(): Promise<unknown>
  readonly upgrade: Service
  readonly bugs: Bugs
}

interface Fault {
  /** Faults of a `node` and of the `ring` need a repair, and never overlap. */
  readonly target: 'node' | 'ring' | 'client' | 'all'
  cause(context: FaultContext): unknown
}

/**
 * Statuses with which proxies report their own trouble. Cloudflare uses 521, and a maintenance page may
 * have 200.
 */
const proxyStatuses = [200, 404, 409, 429, 500, 502, 503, 521]

const onNode = (cause: (context: FaultContext) => unknown, ms: number): Fault => ({
  target: 'node',
  async cause(context) {
    await cause(context)
    await context.last(ms)
  },
})

const onConnections = (
  cause: (socket: ReturnType<ServiceCluster['listConnections']>[number], context: FaultContext) => void,
): Fault => ({
  target: 'client',
  cause(context) {
    const { cluster, client, random } = context
    for (const socket of cluster.listConnections(client)) if (!random.oneIn(4)) cause(socket, context)
  },
})

export const faults: Readonly<Record<ServiceFault, Fault>> = {
  /** SIGKILL for a node. */
  crash: onNode(({ cluster, nodeid }) => cluster.kill(nodeid), 10_000),
  restart: onNode(({ cluster, nodeid }) => cluster.closeService(nodeid), 5_000),
  'slow-disk': onNode(
    ({ cluster, nodeid, random }) => cluster.diskDelaysMs.set(nodeid, random.pick([50, 500, 3_000])),
    15_000,
  ),
  /**
   * All disks or all links are slow, but work. A commit can then take longer than a node's usual deadline
   * (C2.7).
   */
  'slow-group': {
    target: 'ring',
    cause({ cluster, random, last }) {
      const commitMs = random.pick([500, 2_200])
      // A commit takes two trips around the ring.
      if (random.oneIn(2)) cluster.delayRing(commitMs / 2)
      else for (const nodeid of cluster.nodes) cluster.diskDelaysMs.set(nodeid, commitMs)
      return last(30_000)
    },
  },
  'lost-disk': onNode(({ cluster, nodeid }) => cluster.loseDisk(nodeid), 5_000),
  /**
   * An operator drains a node, and resumes it, whether or not its work has finished. That must abort nothing.
   */
  drain: {
    target: 'ring',
    async cause({ cluster, nodeid, last }) {
      const draining = cluster.callNode(nodeid, ({ replica }) =>
        replica.admin
          .drain()
          .catch((error) => (error.code === 'Aborted' ? undefined : Promise.reject(error))),
      )
      await last(15_000)
      await cluster.callNode(nodeid, ({ replica }) => replica.admin.resume())
      await draining
    },
  },
  /** A voter becomes a standby, which still serves its clients, and then votes again. */
  voters: {
    target: 'ring',
    async cause({ cluster, random, nodeid, last }) {
      await cluster.callNode(random.pick(cluster.nodes), ({ replica }) =>
        replica.admin.changeVoters({ remove: [nodeid] }),
      )
      await last(10_000)
      await cluster.callNode(random.pick(cluster.nodes), ({ replica }) =>
        replica.admin.changeVoters({ add: [nodeid] }),
      )
    },
  },
  /** systemd's watchdog ends a longer pause. */
  pause: onNode(({ cluster, nodeid }) => cluster.pause(nodeid), 10_000),
  'power-loss': onNode(({ cluster, nodeid }) => cluster.powerOff(nodeid), 10_000),
  partition: onNode(({ cluster, nodeid }) => cluster.isolate(nodeid), 30_000),
  /** SIGSTOP for Corosync. Its node serves clients, and is never told that the others have excluded it. */
  'daemon-pause': {
    target: 'node',
    async cause({ cluster, nodeid, random, last }) {
      await cluster.pauseDaemon(nodeid)
      if (random.oneIn(3)) return last(10_000)
      const { deadlineMs } = cluster.service(nodeid).service.limits
      // The node must notice it within the documented time. Its clients then get some seconds to leave.
      const ms = Math.max(15_000, 3 * cluster.failureDetectionMs, deadlineMs) + 8_000
      await cluster.clock.advance(ms)
      if (await cluster.isReady(nodeid)) {
        throw new RunFailure(
          'A node that hears nothing is ready',
          `The daemon of node ${nodeid} has hung for ${ms} ms`,
        )
      }
    },
  },
  /** As after the death of a host that does not run the service. */
  stall: {
    target: 'ring',
    async cause({ cluster }) {
      await cluster.stall()
      cluster.network.reform(cluster.nodes)
    },
  },
  burst: { target: 'all', cause: ({ burst }) => burst() },
  /** Installs the next build on one node after the other. */
  upgrade: {
    target: 'ring',
    async cause({ cluster, upgrade }) {
      for (const nodeid of cluster.nodes) {
        await cluster.repair()
        cluster.note(`fault: upgrade of node ${nodeid}`)
        await cluster.install(nodeid, upgrade)
        await cluster.repair()
        await cluster.clock.advance(3_000)
      }
      await cluster.until(
        'the group switches to the new version',
        () => cluster.service(1).replica.version === upgrade.machine.version,
      )
    },
  },
  /** An operator changes one of the machine's settings, and later changes it back. */
  settings: {
    target: 'ring',
    async cause({ cluster, nodeid, random, last, bugs }) {
      const sections = cluster.service(nodeid).replica.internals.settingsSections
      const section = sections.length === 0 ? undefined : random.pick(sections)
      const [name, value] = (section && chooseOtherSetting(section, random)) ?? []
      if (section === undefined || name === undefined || value === undefined) return
      const before = section.values[name] as SettingValue
      const set = (to: SettingValue): Promise<unknown> =>
        cluster
          .callNode(nodeid, () => section.change({ [name]: to }, {}, {}))
          .catch((error) => {
            if (error.code === 'CommandFailed') {
              bugs.report('onSettings has thrown an error', inspect(error.cause))
            }
            // `onSettings` may reject a value.
            else if (!(error instanceof Rejection)) throw error
          })
      await set(value)
      await last(15_000)
      await set(before)
    },
  },
  reset: onConnections((socket) => socket.reset()),
  /** Loses the requests, the responses or both, for good. */
  silence: onConnections((socket, { random }) => {
    for (const end of random.pick([[socket], [socket.peer], [socket, socket.peer]])) {
      if (end) end.isMuted = true
    }
  }),
  /** The requests or the responses arrive up to 20 s late, long after the client has sent them elsewhere. */
  delay: onConnections((socket, { random, cluster: { clock } }) => {
    const end = random.pick([socket, socket.peer])
    if (end) end.arrivalMs = Math.max(end.arrivalMs, clock.monotonicMs() + random.below(20_000))
  }),
  /** The balancer passes requests on, but responds with 502 instead of the node. */
  'proxy-losses': {
    target: 'all',
    async cause({ cluster: { balancer }, last }) {
      balancer.losesResponses = true
      await last(2_000)
      balancer.losesResponses = false
    },
  },
  'proxy-errors': {
    target: 'all',
    async cause({ cluster, random, last }) {
      const { balancer, proxies } = cluster
      const failing = [balancer, random.pick(proxies)]
      for (const proxy of failing) proxy.fail(random.pick(proxyStatuses), random.pick(proxy.errorFormats))
      await last(2_000)
      for (const proxy of failing) proxy.failure = null
    },
  },
  /** A client survives a pause for as long as it survives a stall. */
  'client-pause': {
    target: 'client',
    async cause({ cluster, client, last }) {
      client.pause()
      await last(cluster.failureDetectionMs)
      client.continue(cluster.random)
    },
  },
  /**
   * The client's leases and deadlines expire, and its connections may be gone. So only harsh runs have this
   * fault.
   */
  'long-client-pause': {
    target: 'client',
    async cause({ cluster, client, random }) {
      client.pause()
      await cluster.clock.advance(15_000 + random.below(65_000))
      if (random.oneIn(2)) cluster.loseConnections(client)
      client.continue(random)
    },
  },
}
