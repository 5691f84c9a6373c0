// Where the nodes of a playground run, and the stage of `--dev`: three replicas in this process.

import { setTimeout as sleep } from 'node:timers/promises'
import { MemoryMap } from '@quorate/cmap-config'
import { type Machine, MemoryDisk, QuorateError, type Storage } from '@quorate/core'
import type { PlaygroundReport, PlaygroundState } from '@quorate/page'
import { DevGroup, type DevOptions } from '../../node/dev-group.ts'
import type { OpenNode } from '../../node/node.ts'
import type { Service } from '../../service/define-service.ts'
import { Probe } from './probe.ts'

/** The nodes 1, 2 and 3, each with a disk. All of them run when the stage is opened. */
export interface Stage {
  readonly kind: PlaygroundState['stage']
  /** Returns the URL of a node, which stays the same after a restart. */
  url(node: number): string
  /** Makes a token that of the operator `developer`. */
  addToken(token: string): Promise<void>
  /** Returns `null` if the node does not run. */
  report(node: number, isSlow: boolean): Promise<PlaygroundReport | null>
  /** Kills a running node and its daemon. */
  crash(node: number): Promise<void>
  /** Erases the disk of a crashed node. */
  wipe(node: number): Promise<void>
  /** Starts a crashed node. */
  restart(node: number): Promise<void>
  /** Nodes then reach each other only within their component. */
  partition(components: readonly (readonly number[])[]): Promise<void>
  /** Writes a key into the CMAP of a running node. */
  setKey(node: number, key: string, value: number): Promise<void>
  close(): Promise<void>
}

/** The disks of the nodes. */
export interface Disks {
  open(node: number): Promise<Storage>
  /** Drops the writes that are not complete. */
  crash?(node: number): void
  wipe(node: number): void
}

const retryMs = 100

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

/** @throws {Error} a port is in use. Nothing is left running then */
export async function openMemoryStage<M extends Machine>(
  service: Service<M>,
  options: DevOptions<NoInfer<M>>,
  disks: Disks = createMemoryDisks(),
): Promise<Stage> {
  const hosts = new Map<number, { readonly map: MemoryMap; readonly probe: Probe }>()
  const { prefix = `quorate.${options.group ?? 'dev'}.` } = options
  // A node that has a map takes its limits only from there.
  const limits = Object.entries(options.limits ?? {}).map(([name, value]) => [`${prefix}http.${name}`, value])
  const group = await DevGroup.open(service, {
    ...options,
    async optionsOf(node, transport) {
      const map = new MemoryMap(Object.fromEntries(limits))
      const probe = new Probe()
      hosts.set(node, { map, probe })
      return { map, ...probe.options(node, transport, await disks.open(node)) }
    },
  })
  const find = (node: number) =>
    group.nodes.find(({ service }) => service.nodeid === node) as OpenNode<Machine> | undefined
  return {
    kind: 'memory',
    url: (node) => group.url(node),
    async addToken(token) {
      // On a busy machine, this process can pause for longer than a call's deadline, for example while a
      // compiler runs.
      for (;;) {
        try {
          await Promise.all(group.nodes.map(({ replica }) => replica.ready()))
          return void (await group.createToken('developer', { role: 'operator', token }))
        } catch (error) {
          if (!(error instanceof QuorateError && ['DeadlineExceeded', 'NoQuorum'].includes(error.code))) {
            throw error
          }
          await sleep(retryMs)
        }
      }
    },
    async report(node, isSlow) {
      const open = find(node)
      return (open && hosts.get(node)?.probe.report(open, isSlow)) ?? null
    },
    async crash(node) {
      group.network.crashNode(node)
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
