// Sets up and closes the services of a node. To allow rolling upgrades, a service can include its earlier
// versions. Each version gets its own instance, which is closed once the group switches to a later one.

import { QuorateError, type Replica } from '@quorate/core'
import type { Registry } from 'prom-client'
import type { Instance, OpenService } from '../dispatch/services.ts'
import type { Mount, ServiceVersion } from '../service/define-service.ts'
import type { NodeHost } from '../service/service-node.ts'
import { ServiceNode } from '../service/service-node.ts'

/** Default for the number of effects with the same name that a node performs concurrently. */
const defaultConcurrency = 16

/** The replica's events after which it may be running a later version. */
const versionEvents = ['migrated', 'current', 'quorum'] as const

export class Services {
  readonly all: OpenService[] = []
  readonly #replica: Replica
  readonly #host: NodeHost
  readonly #nodes = new Set<ServiceNode>()
  #cleanups: readonly (() => void)[] = []

  constructor(replica: Replica, host: NodeHost) {
    this.#replica = replica
    this.#host = host
  }

  /**
   * Runs the `setup` of every version that the group may still run. Doing this up front means that a bug in a
   * new version stops only the first upgraded node, instead of all nodes at the moment of the switch.
   */
  async open(mounts: readonly Mount[]): Promise<void> {
    for (const mount of mounts) {
      const instances = await this.#setUp(mount)
      this.all.push({ ...mount, instances })
    }

    this.#cleanups = versionEvents.map((event) => this.#replica.on(event, () => this.#closeOutdated()))
    this.#closeOutdated()
  }

  /** The metrics of the running versions. */
  get metrics(): Registry[] {
    return [...this.#nodes].filter((node) => node.isRunning && node.isReadable).map((node) => node.metrics)
  }

  async close(): Promise<void> {
    for (const cleanup of this.#cleanups) cleanup()
    await Promise.all([...this.#nodes].map((node) => node.close()))
  }

  /** Sets up the versions of one service, from the newest back to the one that the group runs. */
  async #setUp({ namespace, part, versions }: Mount): Promise<Instance[]> {
    const instances: Instance[] = []
    const handledEffects = new Set<string>()
    let replica: Replica = part === null ? this.#replica : this.#replica.part(part as never)

    for (const [index, version] of versions.entries()) {
      const { machine, authenticate } = version
      const previousVersion = versions[index + 1]?.machine?.version ?? -1
      const isRunning = (): boolean => !node.isOutdated && node.replica.version > previousVersion
      const node: ServiceNode = new ServiceNode(replica, this.#host, { part, machine, isRunning })
      this.#nodes.add(node)
      if (node.isOutdated) break

      const users = authenticate === undefined ? null : { namespace, authenticate }
      const context = await runSetup(version, node)
      instances.push({ version, node, users, context })

      registerEffectHandlers(replica, version, handledEffects)
      replica = replica.previous as Replica
    }
    return instances
  }

  #closeOutdated(): void {
    for (const { instances } of this.all) {
      while (instances.at(-1)?.node.isOutdated) instances.pop()
    }

    for (const node of this.#nodes) {
      if (!node.isOutdated) continue

      this.#nodes.delete(node)
      node
        .close()
        .catch((error) => node.log.error(error, 'The previous version of a service has failed to close'))
    }
  }
}

/**
 * Registers the handlers that are not in `handledEffects` yet and adds them to it, so that the newest handler
 * of each effect wins.
 */
function registerEffectHandlers(
  replica: Replica,
  version: ServiceVersion,
  handledEffects: Set<string>,
): void {
  for (const [name, handler] of Object.entries(version.perform ?? {})) {
    if (handledEffects.has(name)) continue
    handledEffects.add(name)

    const concurrency = Reflect.get(version.concurrency ?? {}, name) ?? defaultConcurrency
    replica.perform({ [name]: handler }, { concurrency })
  }
}

async function runSetup({ setup, machine }: ServiceVersion, node: ServiceNode): Promise<unknown> {
  try {
    return await setup?.(node)
  } catch (cause) {
    if (node.isReadable || !(cause instanceof QuorateError)) throw cause

    throw new Error(
      `The setup of version ${machine?.version} of '${machine?.name}' has used the state, which this node does not have yet. ` +
        'Follow the state with node.replica.subscribe, or check node.isReadable first',
      { cause },
    )
  }
}
