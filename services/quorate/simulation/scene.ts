// Scripted runs of the simulation, for promises that need one exact order of faults.

import { type ClientOptions, type Connection, connect, ServiceError } from '@quorate/client'
import type { Machine, StateOf } from '@quorate/core'
import { ServiceCluster, type ServiceClusterOptions, type Way } from '@quorate/testkit/internal/simulation'
import { createBuilds, type Simulated } from './service.ts'

export interface SceneOptions extends ServiceClusterOptions, Pick<ClientOptions, 'webSocket'> {
  /** Default: `direct`. Clients ask node 1 first. */
  readonly way?: Way
  /** True: the nodes start with the older build. */
  readonly isPrevious?: boolean
}

/** A cluster with one client process. The script itself runs in the process of the test. */
export class Scene {
  readonly cluster: ServiceCluster
  readonly builds: ReturnType<typeof createBuilds>
  /** For clients of the identity `ann`, an operator. */
  readonly options: ClientOptions
  readonly client: Connection<Simulated>
  readonly process: ReturnType<ServiceCluster['clock']['spawn']>

  constructor(cluster: ServiceCluster, builds: Scene['builds'], { way, webSocket }: SceneOptions) {
    this.cluster = cluster
    this.builds = builds
    this.options = { urls: cluster.urls(way), token: 'ann', webSocket, warn: (line) => cluster.note(line) }
    this.client = connect(this.options.urls, this.options)
    this.process = cluster.clock.spawn()
  }

  /** The state of the first node that runs. */
  get state(): StateOf<Simulated['machine']> {
    return [...this.cluster.services.values()][0]?.replica.state as never
  }

  /** Runs code in the client's process. */
  act<T>(work: () => T | Promise<T>): Promise<T> {
    return this.cluster.clock.call(this.process, work)
  }

  /** Like `act`. Returns `ok`, or the code and the outcome of the error. */
  attempt(work: () => unknown): Promise<string> {
    return this.act(work).then(
      () => 'ok',
      (error) => (error instanceof ServiceError ? `${error.code} (${error.outcome})` : Promise.reject(error)),
    )
  }

  /** From now on, nothing that the nodes send on the client's current connections arrives. */
  loseResponses(): void {
    for (const { peer } of this.cluster.listConnections(this.process)) if (peer) peer.isMuted = true
  }

  /**
   * Holds back what the client sends on its current connections, for `ms` from now. Over HTTP, its probes
   * would get through.
   */
  delayRequests(ms: number): void {
    for (const socket of this.cluster.listConnections(this.process)) socket.arrivalMs = performance.now() + ms
  }

  resetConnections(): void {
    for (const socket of this.cluster.listConnections(this.process)) socket.reset()
  }

  /** Returns the options of another client, which reaches node 2 directly. */
  async addIdentity(name: string, role: 'client' | 'operator'): Promise<ClientOptions> {
    await this.cluster.callNode(2, ({ service }) => service.identities.addToken(name, name, { role }))
    return { urls: this.cluster.urls('direct', 2), token: name }
  }
}

/** @throws the error of the script. Its message ends with the trace */
export function playScene<Result>(
  options: SceneOptions,
  script: (scene: Scene) => Promise<Result>,
): Promise<Result> {
  const builds = createBuilds(async () => {})
  return ServiceCluster.run<Machine, Result>(
    options.isPrevious ? builds.previous : builds.service,
    options,
    async (cluster) => {
      const scene = new Scene(cluster, builds, options)
      await scene.addIdentity('ann', 'operator')
      return script(scene).catch((error: Error) => {
        error.message += `\n${cluster.trace.slice(-30).join('\n')}`
        throw error
      })
    },
  )
}

/** Plays the script with each of the options. */
export const scenario =
  (variants: readonly SceneOptions[], script: (scene: Scene) => Promise<void>) => async (): Promise<void> => {
    for (const options of variants) await playScene(options, script)
  }

export const once: readonly SceneOptions[] = [{}]
export const bothChannels: readonly SceneOptions[] = [{ webSocket: true }, { webSocket: false }]
