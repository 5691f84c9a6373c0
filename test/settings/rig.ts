// A test rig for replicated settings, with three hosts on virtual time. Each host has a file (its
// corosync.conf), a map (the daemon's CMAP, which is loaded from that file), and a replica that keeps the
// group's settings in sync with the map. The rig's methods imitate what an operator can do to them.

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

export type SettingName = keyof z.infer<typeof settings>
export const defaults: Readonly<Record<SettingName, SettingValue>> = settings.parse({})
export const settingNames = Object.keys(defaults) as SettingName[]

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

/** Returns whether both the schema and `onSettings` accept these values. */
export function isValid(values: SettingValues): boolean {
  return settings.safeParse(values).success && !`${values['label']}`.startsWith('bad')
}

/** Converts a map's value into a setting. A missing key gives the default, and a malformed number `NaN`. */
export function parseValue(name: SettingName, rawValue: unknown): SettingValue {
  if (rawValue === undefined) return defaults[name]
  return name === 'label' ? String(rawValue) : Number(rawValue)
}

/** The `quorate.sum` section of a corosync.conf. */
export type ConfFile = Partial<Record<SettingName, string>>

export const nodes: readonly number[] = [1, 2, 3]

const keyPrefix = 'quorate.sum.'
const mapLatencyMs = 1
const commandDeadlineMs = 5_000
const recoveryTimeoutMs = 120_000
const recoveryPollIntervalMs = 1_000

/** Long enough for every pending retry to happen. */
const retryWindowMs = 4_000

interface Host {
  file: ConfFile
  readonly map: MemoryMap

  /** The version of the machine that the replica uses at its next start. */
  build: Machine
}

interface Service {
  readonly replica: Replica
  readonly shared: SharedSettings
  close(): Promise<void>
}

/** A replica's write to its map. For a `delete`, `type` and `value` are `undefined`. */
export interface Write {
  readonly node: number
  readonly name: SettingName
  readonly type: string | undefined
  readonly value: unknown
  readonly oldValue: unknown
}

export class Rig {
  readonly warnings: (SettingsWarning & { readonly node: number })[] = []
  readonly writes: Write[] = []

  /** Number of writes to a map by learners, which are replicas that never vote. */
  learnerWriteCount = 0

  readonly #hosts = new Map<number, Host>()
  readonly #onReplica: (replica: Replica) => void

  /** Assigned in `start`, because starting the cluster already calls back into the rig. */
  #cluster!: VirtualCluster<Service>

  private constructor(onReplica: (replica: Replica) => void) {
    this.#onReplica = onReplica
  }

  /**
   * Starts all hosts with this file, and waits until they have settled.
   *
   * @param onReplica called each time a voting replica starts
   */
  static async start(
    file: ConfFile = {},
    seed = 1,
    onReplica: (replica: Replica) => void = () => {},
  ): Promise<Rig> {
    const rig = new Rig(onReplica)
    for (const node of nodes) rig.#hosts.set(node, { file, map: new MemoryMap(toEntries(file)), build: v1 })

    rig.#cluster = await VirtualCluster.start({
      nodes,
      seed,
      start: (ports, process) => rig.#startVoter(ports, process),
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

  /** Returns the group's settings as a running node sees them. */
  values(node = 1): SettingValues {
    return this.#cluster.service(node).replica.internals.settingsSections[0]?.values ?? {}
  }

  /** Returns the names of the settings for which a running node reports a problem. */
  problems(node: number): string[] {
    return this.#cluster.service(node).shared.problems.map(({ key }) => key.slice(keyPrefix.length))
  }

  async readKey(node: number, name: SettingName): Promise<unknown> {
    const [entry] = await this.host(node).map.entries(keyPrefix + name)
    return entry?.value
  }

  /** Imitates `corosync-cmapctl -s`, or `-d` if the value is `undefined`. */
  cmapctl(node: number, name: SettingName, value: string | undefined): void {
    this.host(node).map.change({ [keyPrefix + name]: value })
  }

  /** Imitates `config set` or `unset`, sent through a running node. */
  set(node: number, name: SettingName, value: SettingValue = defaults[name]): Promise<unknown> {
    const [section] = this.#cluster.service(node).replica.internals.settingsSections
    assert(section)
    return section.change({ [name]: value }, {}, { deadlineMs: commandDeadlineMs })
  }

  /** Replaces the file on every host, without reloading it. */
  editFiles(file: ConfFile): void {
    for (const host of this.#hosts.values()) host.file = file
  }

  /** Imitates `corosync-cfgtool -R` on these hosts. Keys that were removed from the file stay in the map. */
  reload(hosts = nodes): void {
    for (const node of hosts) {
      const { file, map } = this.host(node)
      map.change(toEntries(file), 'reload')
    }
  }

  /** Restarts Corosync while the replica keeps running. This resets the map to the file's contents. */
  restartDaemon(node: number): void {
    const { file, map } = this.host(node)
    const deletions = Object.fromEntries(settingNames.map((name) => [keyPrefix + name, undefined]))

    this.#cluster.network.crashNode(node)
    map.change({ ...deletions, ...toEntries(file) }, 'reconnect')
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

    return this.#shareSettings(replica, process, () => {
      this.learnerWriteCount += 1
    })
  }

  wait(ms: number): Promise<void> {
    return this.#cluster.clock.advance(ms)
  }

  /** Repairs all faults, and waits until the group has recovered and finished its retries. */
  async settle(): Promise<void> {
    await this.#cluster.repair()

    const hasRecovered = () =>
      [...this.#cluster.services.values()].every(({ replica }) => replica.status.primary)
    for (let elapsedMs = 0; !hasRecovered(); elapsedMs += recoveryPollIntervalMs) {
      assert(elapsedMs < recoveryTimeoutMs, 'the group recovers')
      await this.wait(recoveryPollIntervalMs)
    }

    await this.wait(retryWindowMs)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cluster.close()
  }

  async #startVoter(ports: VirtualPorts, process: VirtualProcess): Promise<Service> {
    const machine = this.host(process.nodeid).build
    const replica = await openReplica({ ...ports, machine, group: 'sum', voters: nodes, history: {} })

    this.#onReplica(replica)
    return this.#shareSettings(replica, process, (write) => this.writes.push(write))
  }

  async #shareSettings(
    replica: Replica,
    process: VirtualProcess,
    onWrite: (write: Write) => void,
  ): Promise<Service> {
    const node = process.nodeid

    // These events are expected during faults.
    replica.on('warning', () => {})
    replica.on('no-quorum', () => {})

    const map = connectToMap(this.host(node).map, process, onWrite)
    const shared = await shareSettings(replica, map, {
      warning: (warning) => this.warnings.push({ ...warning, node }),
    })
    return { replica, shared, close: () => shared.close().then(() => replica.close()) }
  }
}

function toEntries(file: ConfFile): Record<string, string> {
  return Object.fromEntries(Object.entries(file).map(([name, value]) => [keyPrefix + name, value]))
}

/**
 * Returns the map as one process sees it. Notifications and responses arrive in order, and only while the
 * process is running.
 */
function connectToMap(map: MemoryMap, process: VirtualProcess, onWrite: (write: Write) => void): WritableMap {
  const enqueue = process.openQueue()

  function respond<T>(result: Promise<T>): Promise<T> {
    // Prevent an unhandled rejection. The process still gets the error when the response arrives.
    result.catch(() => {})
    return new Promise((resolve) => enqueue(() => resolve(result), mapLatencyMs))
  }

  /** Must be called before the write, because it reads the old value. */
  function reportWrite(key: string, type?: string, value?: unknown): void {
    const name = key.slice(keyPrefix.length) as SettingName
    void map.entries(key).then(([oldEntry]) => {
      onWrite({ node: process.nodeid, name, type, value, oldValue: oldEntry?.value })
    })
  }

  return {
    entries: (searchPrefix) => respond(map.entries(searchPrefix)),

    set(key, type, value) {
      reportWrite(key, type, value)
      return respond(map.set(key, type, value))
    },

    delete(key) {
      reportWrite(key)
      return respond(map.delete(key))
    },

    async track(keys, handler) {
      const tracking = await map.track(keys, (changes) => enqueue(() => handler(changes), mapLatencyMs))
      process.onKill(() => tracking.stop())
      return tracking
    },
  }
}
