// A stage runs a playground's three nodes and carries out the faults that the playground asks for. This file
// defines the interface and the stage for `--dev`, which runs the nodes in-process on a simulated network.

import { setTimeout as sleep } from 'node:timers/promises'
import { MemoryMap } from '@quorate/cmap-config'
import { type Machine, MemoryDisk, QuorateError, type Storage } from '@quorate/core'
import type { PlaygroundReport, PlaygroundState } from '@quorate/page'
import { DevGroup, type DevOptions } from '../../node/dev-group.ts'
import type { OpenNode } from '../../node/node.ts'
import type { Service } from '../../service/define-service.ts'
import { Probe } from './probe.ts'

/** Controls nodes 1, 2 and 3 and their disks. All three are running when the stage is opened. */
export interface Stage {
  readonly kind: PlaygroundState['stage']

  /** Returns the URL of a node, which stays the same after a restart. */
  url(node: number): string

  /** Registers a token for the identity `developer`, which has the operator role. */
  addToken(token: string): Promise<void>

  /** Returns a node's report, or `null` if it is not running. `isSlow` starts or extends slow motion. */
  report(node: number, isSlow: boolean): Promise<PlaygroundReport | null>

  /** Kills a running node and its daemon. */
  crash(node: number): Promise<void>

  /** Erases the disk of a crashed node. */
  wipe(node: number): Promise<void>

  /** Starts a crashed node. */
  restart(node: number): Promise<void>

  /** Splits the network so that nodes can reach each other only within their component. */
  partition(components: readonly (readonly number[])[]): Promise<void>

  /** Writes a key to a running node's CMAP, Corosync's configuration map. */
  setKey(node: number, key: string, value: number): Promise<void>

  close(): Promise<void>
}

/** Provides each node with storage that survives its restarts. */
export interface Disks {
  open(node: number): Promise<Storage>

  /** Discards any writes that have not completed. */
  crash?(node: number): void

  wipe(node: number): void
}

/** The parts of a node's simulated host that are recreated each time the node starts. */
interface Host {
  readonly map: MemoryMap
  readonly probe: Probe
}

const retryIntervalMs = 100
const noticeIntervalMs = 5

function createMemoryDisks(): Disks {
  const disks = new Map<number, MemoryDisk>()

  return {
    async open(node) {
      const disk = disks.get(node) ?? new MemoryDisk()
      disks.set(node, disk)
      return disk.open()
    },
    crash: (node) => disks.get(node)?.crash(),
    wipe: (node) => void disks.delete(node),
  }
}

/**
 * Starts three nodes in this process.
 *
 * @throws {Error} if a port is in use. Nothing is left running in that case.
 */
export async function openMemoryStage<M extends Machine>(
  service: Service<M>,
  options: DevOptions<NoInfer<M>>,
  disks: Disks = createMemoryDisks(),
): Promise<Stage> {
  const hosts = new Map<number, Host>()

  const group = await DevGroup.open(service, {
    ...options,
    async optionsOf(node, transport) {
      const map = createConfigMap(options)
      const probe = new Probe()
      hosts.set(node, { map, probe })

      const storage = await disks.open(node)
      return { map, ...probe.options(node, transport, storage) }
    },
  })

  return createStage(group, hosts, disks)
}

/** Creates a map with `options.limits`, because a node with a map reads its limits only from there. */
function createConfigMap<M extends Machine>(options: DevOptions<M>): MemoryMap {
  const { prefix = `quorate.${options.group ?? 'dev'}.` } = options
  const entries = Object.entries(options.limits ?? {}).map(([name, value]) => [
    `${prefix}http.${name}`,
    value,
  ])

  return new MemoryMap(Object.fromEntries(entries))
}

/**
 * Registers the token once the group is ready. Timeouts are retried, because on a busy computer this process
 * can stall for longer than a call's deadline, for example while a compiler runs.
 */
async function addDeveloperToken<M extends Machine>(group: DevGroup<M>, token: string): Promise<void> {
  for (;;) {
    try {
      await Promise.all(group.nodes.map(({ replica }) => replica.ready()))
      await group.createToken('developer', { role: 'operator', token })
      return
    } catch (error) {
      const isTransient =
        error instanceof QuorateError && ['DeadlineExceeded', 'NoQuorum'].includes(error.code)
      if (!isTransient) throw error
    }

    await sleep(retryIntervalMs)
  }
}

function createStage<M extends Machine>(
  group: DevGroup<M>,
  hosts: ReadonlyMap<number, Host>,
  disks: Disks,
): Stage {
  return {
    kind: 'memory',
    url: (node) => group.url(node),
    addToken: (token) => addDeveloperToken(group, token),

    async report(node, isSlow) {
      const running = group.nodes.find(({ service }) => service.nodeid === node) as
        | OpenNode<Machine>
        | undefined
      const host = hosts.get(node)
      if (running === undefined || host === undefined) return null

      return host.probe.report(running, isSlow)
    },

    async crash(node) {
      const { replica } = group.node(node)
      group.network.crashNode(node)

      // A replica that is killed before it notices would spend seconds on trying to hand back its effects.
      while (replica.status.primary) await sleep(noticeIntervalMs)

      disks.crash?.(node)
      await group.crash(node)
    },

    wipe: async (node) => disks.wipe(node),

    async restart(node) {
      group.network.restartNode(node)
      await group.restart(node)
    },

    partition: async (components) => group.network.partition(components),
    setKey: async (node, key, value) => hosts.get(node)?.map.set(key, 'uint32', value),
    close: () => group.close(),
  }
}
