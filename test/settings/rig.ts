// Three hosts on virtual time. Each has a corosync.conf, a daemon's map, and a replica that shares its
// settings with that map.

import { strict as assert } from 'node:assert'
import {
  MemoryMap,
  type SettingsWarning,
  type SharedSettings,
  shareSettings,
  type WritableMap,
} from '@quorate/cmap-config'
import {
  defineMachine,
  type Machine,
  openReplica,
  type Replica,
  type SettingValue,
  type SettingValues,
} from '@quorate/core'
import { VirtualCluster, type VirtualPorts, type VirtualProcess } from '@quorate/testkit'
import { z } from 'zod'

const settings = z
  .object({
    low: z.int().default(1),
    high: z.int().default(10),
    step: z.int().default(1),
    label: z.string().default('none'),
  })
  .refine(({ low, high }) => low <= high, 'low must be at most high')

export type Name = keyof z.infer<typeof settings>
export const defaults: Readonly<Record<Name, SettingValue>> = settings.parse({})
export const names = Object.keys(defaults) as Name[]

const v1 = defineMachine({
  name: 'sum',
  version: 1,
  settings,
  initial: () => ({}),
  reducers: {},
  onSettings(state, _before, ctx) {
    if (state.settings.label.startsWith('bad')) throw ctx.rejection('bad-label')
  },
})

const v2 = defineMachine({
  ...v1.definition,
  version: 2,
  previous: v1,
  migrate: (old) => ({ settings: { ...old.settings, step: old.settings.step * 1000 } }),
}) as Machine

/** Returns whether the schema and `onSettings` accept these values. */
export const isValid = (values: SettingValues): boolean =>
  settings.safeParse(values).success && !`${values['label']}`.startsWith('bad')

/** Returns the value that a key stands for. It is `NaN` if it should be a number, and is none. */
export const interpret = (name: Name, given: unknown): SettingValue =>
  given === undefined ? defaults[name] : name === 'label' ? `${given}` : Number(given)

export type File = Partial<Record<Name, string>>

export const nodes: readonly number[] = [1, 2, 3]
const prefix = 'quorate.sum.'

interface Host {
  /** The section `quorate.sum` of its corosync.conf. */
  file: File
  readonly map: MemoryMap
  build: Machine
}

interface Service {
  readonly replica: Replica
  readonly shared: SharedSettings
  close(): Promise<void>
}

/** A call of `set` or `delete` by a replica. */
export interface Write {
  readonly node: number
  readonly name: Name
  readonly type: string | undefined
  readonly value: unknown
  readonly oldValue: unknown
}

export class Rig {
  readonly warnings: (SettingsWarning & { readonly node: number })[] = []
  readonly writes: Write[] = []
  /** Number of calls with which a learner has changed a map. */
  learnerWriteCount = 0
  readonly #hosts = new Map<number, Host>()
  readonly #onReplica: (replica: Replica) => void
  #cluster!: VirtualCluster<Service>

  private constructor(onReplica: (replica: Replica) => void) {
    this.#onReplica = onReplica
  }

  /**
   * Starts all hosts with this file, and waits until they have settled.
   *
   * @param onReplica called for each new voter
   */
  static async start(
    file: File = {},
    seed = 1,
    onReplica: (replica: Replica) => void = () => {},
  ): Promise<Rig> {
    const rig = new Rig(onReplica)
    for (const node of nodes) rig.#hosts.set(node, { file, map: new MemoryMap(toEntries(file)), build: v1 })
    rig.#cluster = await VirtualCluster.start({
      nodes,
      seed,
      start: (ports, process) => rig.#open(ports, process),
    })
    await rig.settle()
    return rig
  }

  get cluster(): VirtualCluster<Service> {
    return this.#cluster
  }

  host(node: number): Host {
    return this.#hosts.get(node) as Host
  }

  /** Returns the values as a running node has applied them. */
  values(node = 1): SettingValues {
    return this.#cluster.service(node).replica.internals.settingsSections[0]?.values ?? {}
  }

  /** Returns the names of the settings for which a running node reports a problem. */
  problems(node: number): string[] {
    return this.#cluster.service(node).shared.problems.map(({ key }) => key.slice(prefix.length))
  }

  async readKey(node: number, name: Name): Promise<unknown> {
    return (await this.host(node).map.entries(prefix + name))[0]?.value
  }

  /** Acts as `corosync-cmapctl -s`, or as `-d` if the value is `undefined`. */
  cmapctl(node: number, name: Name, value: string | undefined): void {
    this.host(node).map.change({ [prefix + name]: value })
  }

  /** Acts as `config set` or `unset`, through a running node. */
  set(node: number, name: Name, value: SettingValue = defaults[name]): Promise<unknown> {
    const [section] = this.#cluster.service(node).replica.internals.settingsSections
    assert(section)
    return section.change({ [name]: value }, {}, { deadlineMs: 5_000 })
  }

  editFiles(file: File): void {
    for (const host of this.#hosts.values()) host.file = file
  }

  /** Acts as `corosync-cfgtool -R` on these hosts. Keys that are gone from the file stay. */
  reload(hosts = nodes): void {
    for (const node of hosts) this.host(node).map.change(toEntries(this.host(node).file), 'reload')
  }

  /** Restarts Corosync under the replica. The map then has only the keys of the file. */
  restartDaemon(node: number): void {
    const { file, map } = this.host(node)
    this.#cluster.network.crashNode(node)
    map.change(
      { ...Object.fromEntries(names.map((name) => [prefix + name, undefined])), ...toEntries(file) },
      'reconnect',
    )
    this.#cluster.network.restartNode(node)
  }

  isolate(node: number): void {
    this.#cluster.network.partition([[node], nodes.filter((other) => other !== node)])
  }

  /** Kills the replica. It starts again with version 2, whose `migrate` multiplies `step` by 1,000. */
  upgrade(node: number): void {
    this.host(node).build = v2
    this.#cluster.kill(node)
  }

  /** Starts a learner that shares its settings with a node's map. */
  async startLearner(node: number, process: VirtualProcess): Promise<Service> {
    const transport = process.transport(this.#cluster.network.node(node))
    const options = { machine: this.host(node).build, group: 'sum', voters: nodes, transport, clock: process }
    const replica = await openReplica({ ...options, role: 'learner' })
    return this.#share(replica, process, () => this.learnerWriteCount++)
  }

  wait(ms: number): Promise<void> {
    return this.#cluster.clock.advance(ms)
  }

  /** Repairs all faults, and leaves enough time for every retry. */
  async settle(): Promise<void> {
    await this.#cluster.repair()
    const isReady = ({ replica }: Service): boolean => replica.status.primary
    for (let count = 0; ![...this.#cluster.services.values()].every(isReady); count++) {
      assert(count < 120, 'the group recovers')
      await this.wait(1_000)
    }
    await this.wait(4_000)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cluster.close()
  }

  async #open(ports: VirtualPorts, process: VirtualProcess): Promise<Service> {
    const machine = this.host(process.nodeid).build
    const replica = await openReplica({ ...ports, machine, group: 'sum', voters: nodes, history: {} })
    this.#onReplica(replica)
    return this.#share(replica, process, (write) => this.writes.push(write))
  }

  async #share(replica: Replica, process: VirtualProcess, wrote: (write: Write) => void): Promise<Service> {
    const node = process.nodeid
    for (const event of ['warning', 'no-quorum'] as const) replica.on(event, () => {})
    const shared = await shareSettings(replica, connect(this.host(node).map, process, wrote), {
      warning: (warning) => this.warnings.push({ ...warning, node }),
    })
    return { replica, shared, close: () => shared.close().then(() => replica.close()) }
  }
}

const toEntries = (file: File): Record<string, string> =>
  Object.fromEntries(Object.entries(file).map(([name, value]) => [prefix + name, value]))

/**
 * Returns the map as a process sees it: reports and responses arrive in order, and only while the process
 * runs.
 */
function connect(map: MemoryMap, process: VirtualProcess, wrote: (write: Write) => void): WritableMap {
  const enqueue = process.openQueue()
  const respond = <T>(result: Promise<T>): Promise<T> =>
    new Promise((resolve) => {
      result.catch(() => {}) // The process gets the error when it runs.
      enqueue(() => resolve(result), 1)
    })
  const write = (key: string, type: string | undefined, value: unknown, change: () => Promise<void>) => {
    const name = key.slice(prefix.length) as Name
    void map
      .entries(key)
      .then(([old]) => wrote({ node: process.nodeid, name, type, value, oldValue: old?.value }))
    return respond(change())
  }
  return {
    entries: (start) => respond(map.entries(start)),
    set: (key, type, value) => write(key, type, value, () => map.set(key, type, value)),
    delete: (key) => write(key, undefined, undefined, () => map.delete(key)),
    async track(keys, handler) {
      const tracking = await map.track(keys, (changes) => enqueue(() => handler(changes), 1))
      process.onKill(() => tracking.stop())
      return tracking
    },
  }
}
