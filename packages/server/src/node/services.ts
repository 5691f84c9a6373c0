// Sets up the services of a node: each version of each part. A version is closed once the group has left it
// behind.

import { QuorateError, type Replica } from '@quorate/core'
import type { Registry } from 'prom-client'
import type { Instance, OpenService } from '../dispatch/services.ts'
import type { Mount, ServiceVersion } from '../service/define-service.ts'
import type { NodeHost } from '../service/service-node.ts'
import { ServiceNode } from '../service/service-node.ts'

const defaultConcurrency = 16

export class Services {
  readonly all: OpenService[] = []
  readonly #whole: Replica
  readonly #host: NodeHost
  readonly #nodes = new Set<ServiceNode>()
  #ends: readonly (() => void)[] = []

  constructor(whole: Replica, host: NodeHost) {
    this.#whole = whole
    this.#host = host
  }

  /**
   * Runs the `setup` of each version that the group may still run. A bug in a new version thus stops only the
   * first upgraded node, and not all nodes at the switch.
   */
  async open(mounts: readonly Mount[]): Promise<void> {
    for (const mount of mounts) this.all.push({ ...mount, instances: await this.#setUp(mount) })
    const follow = (): void => this.#closeOutdated()
    this.#ends = (['migrated', 'current', 'quorum'] as const).map((name) => this.#whole.on(name, follow))
    this.#closeOutdated()
  }

  /** The metrics of the running versions. */
  get metrics(): Registry[] {
    return [...this.#nodes].filter((node) => node.isRunning && node.isReadable).map((node) => node.metrics)
  }

  async close(): Promise<void> {
    for (const end of this.#ends) end()
    await Promise.all([...this.#nodes].map((node) => node.close()))
  }

  async #setUp({ namespace, part, versions }: Mount): Promise<Instance[]> {
    const instances: Instance[] = []
    const performed = new Set<string>()
    let replica: Replica = part === null ? this.#whole : this.#whole.part(part as never)
    for (const [age, version] of versions.entries()) {
      const { machine, authenticate, perform = {}, concurrency = {} } = version
      const olderVersion = versions[age + 1]?.machine?.version ?? -1
      const isRunning = (): boolean => !node.isOutdated && node.replica.version > olderVersion
      const node: ServiceNode = new ServiceNode(replica, this.#host, { part, machine, isRunning })
      this.#nodes.add(node)
      if (node.isOutdated) break
      const users = authenticate === undefined ? null : { namespace, authenticate }
      instances.push({ version, node, users, context: await runSetup(version, node) })
      // An effect that several versions have gets the newest handler.
      for (const [name, handler] of Object.entries(perform).filter(([name]) => !performed.has(name))) {
        performed.add(name)
        replica.perform(
          { [name]: handler },
          { concurrency: Reflect.get(concurrency, name) ?? defaultConcurrency },
        )
      }
      replica = replica.previous as Replica
    }
    return instances
  }

  #closeOutdated(): void {
    for (const { instances } of this.all) while (instances.at(-1)?.node.isOutdated) instances.pop()
    for (const node of this.#nodes) {
      if (node.isOutdated && this.#nodes.delete(node)) {
        node
          .close()
          .catch((error) => node.log.error(error, 'The previous version of a service has failed to close'))
      }
    }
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
