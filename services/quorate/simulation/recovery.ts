// An operator forces or restores the group while its clients run. Both lose confirmed commands, and the new
// log then reuses their indexes. No client may mix the two histories: watches start over, events fail, and
// tokens and revisions keep rising.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { type ClientOptions, connect, LockClient, ServiceError, StoreClient } from '@quorate/client'
import { MemoryDisk } from '@quorate/core'
import { newGroup } from '@quorate/core/internal/tools'
import type { StorageWrite, Stored } from '@quorate/core/ports'
import type { SimulationResult } from '@quorate/testkit'
import { type ServiceCluster, ways } from '@quorate/testkit/internal/simulation'
import { violate } from './callers.ts'
import { Claims } from './claims.ts'
import { EventReader } from './event-reader.ts'
import { playScene, type Scene } from './scene.ts'
import type { Simulated } from './service.ts'

/** Each recovery loses the commands of a few seconds. It resolves when the new group has started. */
const recoveries: Readonly<Record<string, (cluster: ServiceCluster, survivor: number) => Promise<void>>> = {
  async force(cluster, survivor) {
    const missing = cluster.nodes.filter((nodeid) => nodeid !== survivor)
    await cluster.isolate(survivor)
    await cluster.clock.advance(cluster.random.below(8_000))
    for (const nodeid of missing) cluster.kill(nodeid)
    await cluster.clock.advance(cluster.random.below(8_000))
    await cluster.callNode(survivor, ({ replica }) => {
      replica.admin.force({ missing, voters: [survivor] })
      return replica.ready()
    })
    await cluster.clock.advance(cluster.random.below(15_000))
    // The other hosts return with their old data, or with new disks.
    for (const nodeid of missing) if (cluster.random.oneIn(2)) cluster.loseDisk(nodeid)
    await cluster.repair()
    await cluster.callNode(survivor, ({ replica }) => replica.admin.changeVoters({ add: missing }))
  },

  async restore(cluster, survivor) {
    const disk = await cluster.callNode(survivor, async ({ replica }) =>
      restore(await replica.admin.capture()),
    )
    await cluster.clock.advance(cluster.random.below(8_000))
    for (const nodeid of cluster.nodes) cluster.loseDisk(nodeid, nodeid === survivor ? disk : undefined)
    await cluster.clock.advance(cluster.random.below(8_000))
    await cluster.repair()
  },
}

/** Returns the disk that `quorate restore` would write. */
async function restore(stored: Stored): Promise<MemoryDisk> {
  const { snapshot, start, entries } = stored
  const disk = new MemoryDisk()
  const storage = disk.open()
  const write: (each: StorageWrite) => Promise<void> = promisify(storage.write.bind(storage))
  let offset = 0
  for await (const bytes of snapshot?.chunks ?? []) {
    await write({ chunk: { offset, bytes } })
    offset += bytes.length
  }
  const at = snapshot && { index: snapshot.index, chain: snapshot.chain }
  await write({ ...newGroup(stored), ...(at && { snapshot: at }), begin: start, append: entries })
  await storage.close()
  return disk
}

/** The clients of one run, each in its own process, and what they have seen. */
class Clients {
  readonly events: Record<string, number> = {}
  readonly #scene: Scene
  readonly #claims = new Claims()
  readonly #eventReader = new EventReader()
  /** The ledger's entries and the store's keys, as the watches have reported them. */
  readonly #entries = new Map<string, string>()
  readonly #keys = new Map<string, string>()
  readonly #readers = new AbortController()
  readonly #writers = new AbortController()
  #lastToken = 0
  #lastRevision = 0

  constructor(scene: Scene) {
    this.#scene = scene
  }

  count(event: string): void {
    this.events[event] = (this.events[event] ?? 0) + 1
  }

  start(): void {
    const { random } = this.#scene.cluster
    const ledgerOf = (options: ClientOptions) => connect<Simulated>(options.urls, options).part('ledger')
    const { signal } = this.#readers

    // Several writers let the new log overtake the old one before every reader has returned.
    for (const _ of [1, 2, 3]) {
      this.#repeat(this.#writers, ledgerOf, ({ submit }) => this.#claims.send((id) => submit.add(id)))
    }
    this.#repeat(
      this.#writers,
      (options) => new StoreClient(options),
      (store) => this.#change(store),
    )
    for (const _ of [1, 2]) {
      this.#repeat(
        this.#writers,
        (options) => new LockClient(options),
        (locks) => this.#hold(locks),
      )
    }

    this.#repeat(this.#readers, ledgerOf, async ({ watch }) => {
      this.#entries.clear()
      for await (const changes of watch.entries(undefined, { signal })) {
        for (const { key, after } of changes) {
          if (after === undefined) this.#entries.delete(key)
          else this.#entries.set(key, after)
        }
      }
    })
    this.#repeat(this.#readers, ledgerOf, async (ledger) =>
      this.count(`events ${await this.#eventReader.read(ledger, { random, signal })}`),
    )
    this.#repeat(
      this.#readers,
      (options) => new StoreClient(options),
      async (store) => {
        this.#keys.clear()
        for await (const change of store.watch('', { signal })) {
          if (change.type === 'put') this.#keys.set(change.key, change.value)
          else if (change.type === 'delete') this.#keys.delete(change.key)
        }
      },
    )
  }

  /** Checks that each client works again, and agrees with the surviving history. */
  async check(): Promise<void> {
    const { cluster } = this.#scene
    const before = { count: this.#scene.state.ledger.count, token: this.#lastToken }
    await cluster.until(
      'the clients add entries and take locks again',
      () => this.#scene.state.ledger.count > before.count && this.#lastToken > before.token,
    )
    this.#writers.abort()
    // The last calls may take their longest deadline.
    await cluster.clock.advance(70_000)

    assert.equal(this.#scene.state.locks.requests.size, 0, 'A lock that was released is held again')
    const entries = new Map(this.#scene.state.ledger.entries)
    this.#claims.check('The command', [...entries.values()], { mayLoseConfirmed: true })
    assert.deepEqual(this.#entries, entries, 'The watch has other rows than the recovered ledger')
    await this.#eventReader.check(cluster, entries)
    await using store = new StoreClient(this.#scene.options)
    const keys = new Map<string, string>()
    for await (const { key, value } of store.list()) keys.set(key, value)
    assert.deepEqual(this.#keys, keys, 'The watch has other keys than the recovered store')
    this.#readers.abort()
  }

  /** A recovery can forget a put, but caches rely on its revision never being used again. */
  async #change(store: StoreClient): Promise<void> {
    const { random } = this.#scene.cluster
    const key = `${random.below(20)}`
    if (random.oneIn(3)) return void (await store.delete(key))
    const revision = await store.put(key, `${random.bits32()}`)
    assert.ok(
      revision > this.#lastRevision,
      `The revision has fallen from ${this.#lastRevision} to ${revision}`,
    )
    this.#lastRevision = revision
  }

  /**
   * A recovery can forget a grant, so two holders may overlap. Their fencing tokens must still order them.
   */
  async #hold(locks: LockClient): Promise<void> {
    const lastToken = this.#lastToken
    await using lock = await locks.acquire('db', { waitMs: 5_000 })
    assert.ok(lock.token > lastToken, `The fencing token has fallen from ${lastToken} to ${lock.token}`)
    this.#lastToken = Math.max(this.#lastToken, lock.token)
    this.count('lock held')
    await sleep(this.#scene.cluster.random.below(3_000))
  }

  /** Runs an action again and again with one client. Calls may fail, because the majority is lost. */
  #repeat<Client>(
    { signal }: AbortController,
    open: (options: ClientOptions) => Client,
    act: (client: Client) => Promise<unknown>,
  ): void {
    const { cluster, options } = this.#scene
    const { random } = cluster
    const urls = cluster.urls(random.pick(ways), random.pick(cluster.nodes))
    cluster.spawnClient(random.pick([0, 40])).deliver(async () => {
      const client = open({ ...options, urls, webSocket: random.oneIn(2) })
      while (!signal.aborted) {
        await act(client).catch((error) => {
          if (error instanceof ServiceError) this.count(`error ${error.code}`)
          else if (error !== signal.reason) throw error
        })
        await sleep(random.below(1_000))
      }
    })
  }
}

export async function playRecovery(seed: number): Promise<SimulationResult> {
  return playScene(
    { seed, onError: (message, stack) => violate(`A node has logged: ${message}\n${stack}`) },
    async (scene) => {
      const { cluster } = scene
      const { random, clock } = cluster
      const clients = new Clients(scene)
      clients.start()
      for (let left = 1 + random.below(3); left > 0; left--) {
        await clock.advance(3_000 + random.below(10_000))
        const [name, recover] = random.pick(Object.entries(recoveries))
        const survivor = random.pick(cluster.nodes)
        cluster.note(`${name} with the data of node ${survivor}`)
        clients.count(`recovery ${name}`)
        await recover(cluster, survivor)
      }
      await clients.check()
      return { seeds: 1, steps: clock.steps, events: clients.events, commands: {}, neverSucceeds: [] }
    },
  )
}
