// One client with many live values. Faults must not multiply its connections or its requests.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ClientOptions, Live } from '@quorate/client'
import { Nodes } from '@quorate/client/base'
import { Node, ServiceCalls } from '@quorate/client/internal'
import type { ServiceCluster } from '@quorate/testkit/internal/simulation'
import type { Acting } from '@quorate/testkit/service'
import { createToken } from './board.ts'
import type { Simulated } from './service.ts'

class CountingNode extends Node {
  requests = 0

  override send(...given: Parameters<Node['send']>): ReturnType<Node['send']> {
    this.requests += 1
    return super.send(...given)
  }
}

/** Must be the only client of the process in which it is created. */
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
   * Adds values that never change. This takes the interval of heartbeats, so that each stream has its own
   * timing.
   */
  async subscribe(count: number): Promise<void> {
    for (let rank = 0; rank < count; rank++) {
      const live = this.#calls.live('has', { from: 'none', below: '', rank })
      live.subscribe(() => {})
      this.#values.push(live)
      await sleep(5_000 / count)
    }
  }

  get isLive(): boolean {
    return this.#values.every((live) => live.getSnapshot().isLive)
  }

  get errors(): string[] {
    return this.#values.flatMap((live) => live.getSnapshot().error?.code ?? [])
  }

  /** Number of requests so far. */
  get requests(): number {
    return this.#nodes.reduce((sum, { requests }) => sum + requests, 0)
  }

  /** The numbers of open connections, and of the WebSockets among them. */
  get open(): { readonly connections: number; readonly webSockets: number } {
    const all = this.#cluster.listConnections(this.#process)
    return { connections: all.length, webSockets: all.filter(({ isWebSocket }) => isWebSocket).length }
  }
}

const values = 12

/**
 * A retired WebSocket stays open until its last stream has ended. Over HTTP, each value may have a connection
 * to each URL.
 */
const openMax = { webSockets: 6, connections: 6 * values }

/**
 * Requests that each value may cost: at the start of a fault, and in each second until the client has
 * recovered.
 */
const requestsMax = { perFault: 15, perSecond: 4 }

/** A client notices a silent connection, and replaces it, within this many milliseconds. */
const recoveryMs = 30_000

/** The action of a caller that checks the cost of a dashboard each second. */
export async function checkDashboard({ options, random, signal, run }: Acting<Simulated>): Promise<void> {
  // With several URLs, all streams move together. Behind one address, each must notice a failure on its own.
  const balanced = { ...options, urls: run.cluster.urls('balancer'), webSocket: true }
  const dashboard = new Dashboard(run.cluster, random.oneIn(3) ? options : balanced)
  await dashboard.subscribe(values)
  for (let faultySeconds = 0; !signal.aborted; await sleep(1_000)) {
    const sinceMs = performance.now() - recoveryMs
    if (run.faults.some(({ untilMs }) => untilMs === null || untilMs > sinceMs)) faultySeconds += 1
    const { open, requests } = dashboard
    const retriesMax = run.faults.length * requestsMax.perFault + faultySeconds * requestsMax.perSecond
    assert.ok(requests <= values * (1 + retriesMax), `${values} live values have cost ${requests} requests`)
    assert.ok(open.webSockets <= openMax.webSockets, `One client has ${open.webSockets} WebSockets`)
    assert.ok(open.connections <= openMax.connections, `One client has ${open.connections} connections`)
  }
}
