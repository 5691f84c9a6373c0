// The harness for scenarios, which test guarantees that depend on an exact sequence of faults.
//
// A scene is a simulated three-node cluster plus one client process. A scenario's script runs outside that
// process and enters it with `act`, so it can pause the client or disrupt its connections without being
// affected itself.

import { type ClientOptions, type Connection, connect, ServiceError } from '@quorate/client'
import type { Machine, StateOf } from '@quorate/core'
import { ServiceCluster, type ServiceClusterOptions, type Way } from '@quorate/testkit/internal/simulation'
import { type Builds, createBuilds, type Simulated } from './service.ts'

export interface SceneOptions extends ServiceClusterOptions, Pick<ClientOptions, 'webSocket'> {
  /** How clients reach the nodes. Default: `direct`, starting with node 1. */
  readonly way?: Way

  /** Starts the nodes with the older build, so that the script can upgrade them. */
  readonly usesPreviousBuild?: boolean
}

/** Plays a script, and rejects if one of its checks fails. */
export type Scenario = () => Promise<void>

/** Scenarios by title. */
export type Scenarios = Readonly<Record<string, Scenario>>

/** Number of trace lines that are appended to a script's error. */
const traceLinesMax = 30

export class Scene {
  readonly cluster: ServiceCluster
  readonly builds: Builds

  /** Client options for `ann`, an operator. */
  readonly options: ClientOptions

  readonly client: Connection<Simulated>
  readonly process: ReturnType<ServiceCluster['clock']['spawn']>

  constructor(cluster: ServiceCluster, builds: Builds, { way, webSocket }: SceneOptions) {
    this.cluster = cluster
    this.builds = builds
    this.options = { urls: cluster.urls(way), token: 'ann', webSocket, warn: (line) => cluster.note(line) }
    this.client = connect(this.options.urls, this.options)
    this.process = cluster.clock.spawn()
  }

  /** The state of the first running node. */
  get state(): StateOf<Simulated['machine']> {
    const [node] = this.cluster.services.values()
    return node?.replica.state as never
  }

  /** The `urls` for a client that only knows the first address, and therefore cannot fail over. */
  get firstUrlOnly(): string[] {
    return this.options.urls.slice(0, 1)
  }

  /** Runs code in the client's process. */
  act<T>(work: () => T | Promise<T>): Promise<T> {
    return this.cluster.clock.call(this.process, work)
  }

  /** Like `act`, but returns `ok`, or a service error's code and outcome, such as `timeout (unapplied)`. */
  attempt(work: () => unknown): Promise<string> {
    return this.act(work).then(
      () => 'ok',
      (error) => (error instanceof ServiceError ? `${error.code} (${error.outcome})` : Promise.reject(error)),
    )
  }

  /** Drops everything that the nodes send on the client's current connections from now on. */
  loseResponses(): void {
    for (const { peer } of this.#connections) {
      if (peer) peer.isMuted = true
    }
  }

  /** Holds back what the nodes send on the client's current connections for the next `ms`. */
  delayResponses(ms: number): void {
    for (const { peer } of this.#connections) {
      if (peer) peer.arrivalMs = performance.now() + ms
    }
  }

  /**
   * Holds back what the client sends on its current connections for the next `ms`. Over HTTP, its probes
   * still get through.
   */
  delayRequests(ms: number): void {
    for (const socket of this.#connections) socket.arrivalMs = performance.now() + ms
  }

  resetConnections(): void {
    for (const socket of this.#connections) socket.reset()
  }

  /**
   * Creates an identity whose token is its name. Returns options for a client that tries node 2 first,
   * without a proxy.
   */
  async addIdentity(name: string, role: 'client' | 'operator'): Promise<ClientOptions> {
    await this.cluster.callNode(2, ({ service }) => service.identities.addToken(name, name, { role }))
    return { urls: this.cluster.urls('direct', 2), token: name }
  }

  get #connections() {
    return this.cluster.listConnections(this.process)
  }
}

/**
 * Runs a script in a new scene.
 *
 * @throws the script's error, with the end of the cluster's trace appended to its message
 */
export function playScene<Result>(
  options: SceneOptions,
  script: (scene: Scene) => Promise<Result>,
): Promise<Result> {
  const builds = createBuilds(async () => {})
  const build = options.usesPreviousBuild ? builds.previous : builds.service

  return ServiceCluster.run<Machine, Result>(build, options, async (cluster) => {
    const scene = new Scene(cluster, builds, options)
    await scene.addIdentity('ann', 'operator')

    return script(scene).catch((error: Error) => {
      error.message += `\n${cluster.trace.slice(-traceLinesMax).join('\n')}`
      throw error
    })
  })
}

/** Creates a scenario that plays the script once for each variant, in a new scene every time. */
export function scenario(
  variants: readonly SceneOptions[],
  script: (scene: Scene) => Promise<void>,
): Scenario {
  return async () => {
    for (const options of variants) await playScene(options, script)
  }
}

/** A single variant with the default options. */
export const once: readonly SceneOptions[] = [{}]

/** One variant that uses a WebSocket, and one that uses plain HTTP. */
export const bothChannels: readonly SceneOptions[] = [{ webSocket: true }, { webSocket: false }]

/** Like `bothChannels`, with additional options for both variants. */
export function bothChannelsWith(options: SceneOptions): SceneOptions[] {
  return bothChannels.map((channel) => ({ ...channel, ...options }))
}
