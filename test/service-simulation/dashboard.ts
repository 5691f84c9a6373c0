// A dashboard is a single client with many live values. It counts its connections and requests, so that tests
// can check that a fault does not set off a storm of retries.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ClientOptions, Live } from '@quorate/client'
import { Nodes } from '@quorate/client/base'
import { Node, ServiceCalls } from '@quorate/client/internal'
import type { ServiceCluster } from '@quorate/testkit/internal/simulation'
import { createToken } from './board.ts'
import type { CallerContext } from './service.ts'

const heartbeatIntervalMs = 5_000

/** Number of live values that `checkDashboard` opens. */
const valueCount = 12

/** A client can have several WebSockets, because a retired one stays open until its last stream closes. */
const webSocketsMax = 6

/** Over HTTP, each value may have a connection to every URL. */
const connectionsMax = 6 * valueCount

/** Each value's retry budget: for the start of a fault, and for every second until the client recovers. */
const retriesMax = { perFault: 15, perSecond: 4 }

/** A client notices and replaces a silent connection within this time. */
const recoveryMs = 30_000

class CountingNode extends Node {
  requests = 0

  override send(...args: Parameters<Node['send']>): ReturnType<Node['send']> {
    this.requests += 1
    return super.send(...args)
  }
}

/** Connections are counted per process, so a dashboard must be the only client in its process. */
export class Dashboard {
  readonly #cluster: ServiceCluster
  readonly #process: ServiceCluster['clock']['current']
  readonly #nodes: readonly CountingNode[]
  readonly #calls: ServiceCalls
  readonly #values: Live<unknown>[] = []

  constructor(cluster: ServiceCluster, options: ClientOptions) {
    this.#cluster = cluster
    this.#process = cluster.clock.current
    this.#nodes = options.urls.map((url) => new CountingNode(url, { ...options, token: createToken('a') }))
    this.#calls = new ServiceCalls(new Nodes(this.#nodes, options), 'board')
  }

  /**
   * Subscribes to values that never change. The subscriptions are spread over one heartbeat interval, so that
   * the streams do not all time out at the same moment.
   */
  async subscribe(count: number): Promise<void> {
    for (let rank = 0; rank < count; rank++) {
      // The watch ignores `rank`, but distinct inputs keep the values from sharing a stream.
      const live = this.#calls.live('has', { from: 'none', below: '', rank })
      live.subscribe(() => {})
      this.#values.push(live)
      await sleep(heartbeatIntervalMs / count)
    }
  }

  get isLive(): boolean {
    return this.#values.every((live) => live.getSnapshot().isLive)
  }

  get errorCodes(): string[] {
    return this.#values.flatMap((live) => live.getSnapshot().error?.code ?? [])
  }

  /** Number of requests sent so far. */
  get requests(): number {
    return this.#nodes.reduce((sum, { requests }) => sum + requests, 0)
  }

  /** Number of open connections, including WebSockets. */
  get connections(): number {
    return this.#cluster.listConnections(this.#process).length
  }

  /** Number of open WebSockets. */
  get webSockets(): number {
    return this.#cluster.listConnections(this.#process).filter(({ isWebSocket }) => isWebSocket).length
  }
}

/** Keeps a dashboard open until the run ends, and checks every second that it stays within its budget. */
export async function checkDashboard({ options, random, signal, run }: CallerContext): Promise<void> {
  // With several URLs, streams fail over together. Behind a balancer, each must notice the failure itself.
  const balancerOptions = { ...options, urls: run.cluster.urls('balancer'), webSocket: true }
  const dashboard = new Dashboard(run.cluster, random.oneIn(3) ? options : balancerOptions)
  await dashboard.subscribe(valueCount)

  let disruptedSeconds = 0
  while (!signal.aborted) {
    const sinceMs = performance.now() - recoveryMs
    const hasRecentFault = run.faults.some(({ untilMs }) => untilMs === null || untilMs > sinceMs)
    if (hasRecentFault) disruptedSeconds += 1

    const retriesPerValue = run.faults.length * retriesMax.perFault + disruptedSeconds * retriesMax.perSecond
    const requestsMax = valueCount * (1 + retriesPerValue)

    const { requests, webSockets, connections } = dashboard
    assert.ok(requests <= requestsMax, `${valueCount} live values have cost ${requests} requests`)
    assert.ok(webSockets <= webSocketsMax, `One client has ${webSockets} WebSockets`)
    assert.ok(connections <= connectionsMax, `One client has ${connections} connections`)

    await sleep(1_000)
  }
}
