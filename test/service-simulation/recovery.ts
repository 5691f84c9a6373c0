// Simulates disaster recovery. While clients are running, an operator either recovers the group from a
// single node or restores it from a backup.
//
// Both procedures lose confirmed commands, whose indexes the new log then reuses. No client may mix the two
// histories: watches must start over, event streams must fail, and fencing tokens and revisions must keep
// rising.

import { strict as assert } from 'node:assert'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { type ClientOptions, connect, LockClient, ServiceError, StoreClient } from '@quorate/client'
import { MemoryDisk, recover } from '@quorate/core'
import { newGroup } from '@quorate/core/internal/tools'
import type { StorageWrite, Stored } from '@quorate/core/ports'
import type { SimulationResult } from '@quorate/testkit'
import { type ServiceCluster, ways } from '@quorate/testkit/internal/simulation'
import { failSimulation } from './callers.ts'
import { Claims } from './claims.ts'
import { EventReader } from './event-reader.ts'
import { playScene, type Scene } from './scene.ts'
import type { Simulated } from './service.ts'

/**
 * Rebuilds the group from the survivor's data, losing a few seconds of commands. Resolves once the new group
 * is running.
 */
type Recovery = (cluster: ServiceCluster, survivor: number) => Promise<void>

type Ledger = ReturnType<typeof openLedger>

const recoveries: Readonly<Record<string, Recovery>> = { recover: recoverGroup, restore: restoreGroup }

/** With several writers, the new log can overtake the old one before every reader has reconnected. */
const ledgerWriterCount = 3

const lockHolderCount = 2
const keyCount = 20

/** Long enough for the writers' last calls to reach their longest deadline. */
const settleMs = 70_000

/** Plays one seed with up to three recoveries, and throws if any check fails. */
export async function playRecovery(seed: number): Promise<SimulationResult> {
  const onError = (message: string, stack: string): void =>
    failSimulation(`A node has logged: ${message}\n${stack}`)
  return playScene({ seed, onError }, recoverRepeatedly)
}

async function recoverRepeatedly(scene: Scene): Promise<SimulationResult> {
  const { cluster } = scene
  const { random, clock } = cluster
  const clients = new Clients(scene)
  clients.start()

  const recoveryCount = 1 + random.below(3)
  for (let round = 0; round < recoveryCount; round++) {
    await clock.advance(3_000 + random.below(10_000))

    const [name, rebuild] = random.pick(Object.entries(recoveries))
    const survivor = random.pick(cluster.nodes)
    cluster.note(`${name} with the data of node ${survivor}`)
    clients.count(`recovery ${name}`)
    await rebuild(cluster, survivor)
  }

  await clients.stopAndCheck()
  return { seeds: 1, steps: clock.steps, events: clients.counters, commands: {}, neverSucceeds: [] }
}

async function recoverGroup(cluster: ServiceCluster, survivor: number): Promise<void> {
  const { clock, random } = cluster
  const missing = cluster.nodes.filter((nodeid) => nodeid !== survivor)

  // The majority confirms commands that the survivor never sees, and then dies.
  await cluster.isolate(survivor)
  await clock.advance(random.below(8_000))
  for (const nodeid of missing) cluster.kill(nodeid)
  await clock.advance(random.below(8_000))

  const recoveredDisk = await cluster.callNode(survivor, async ({ replica }) => {
    const disk = await createDisk(replica.internals.captureApplied())
    await recover(disk.open())
    return disk
  })
  cluster.loseDisk(survivor, recoveredDisk)

  // One of the other hosts may come back with its old data. It retires, until the operator resets it.
  const withOldData = random.oneIn(2) ? random.pick(missing) : null
  for (const nodeid of missing) {
    if (nodeid !== withOldData) cluster.loseDisk(nodeid)
  }
  await cluster.startAll()
  await clock.advance(random.below(15_000))

  if (withOldData !== null) cluster.loseDisk(withOldData)
  await cluster.repair()
  await cluster.callNode(survivor, ({ replica }) => replica.admin.changeVoters({ add: missing }))
}

async function restoreGroup(cluster: ServiceCluster, survivor: number): Promise<void> {
  const { clock, random } = cluster
  const restoredDisk = await cluster.callNode(survivor, async ({ replica }) => {
    const backup = await replica.admin.capture()
    return createDisk({ ...backup, ...newGroup(backup) })
  })

  // The group confirms commands that the backup lacks, and then loses all its disks.
  await clock.advance(random.below(8_000))
  for (const nodeid of cluster.nodes) {
    cluster.loseDisk(nodeid, nodeid === survivor ? restoredDisk : undefined)
  }

  await clock.advance(random.below(8_000))
  await cluster.repair()
}

async function createDisk({ owner, record, snapshot, start, entries }: Stored): Promise<MemoryDisk> {
  const disk = new MemoryDisk()
  const storage = disk.open()
  const write: (change: StorageWrite) => Promise<void> = promisify(storage.write.bind(storage))

  let offset = 0
  for await (const bytes of snapshot?.chunks ?? []) {
    await write({ chunk: { offset, bytes } })
    offset += bytes.length
  }

  const snapshotFields = snapshot && { snapshot: { index: snapshot.index, chain: snapshot.chain } }
  await write({ owner, record, ...snapshotFields, begin: start, append: entries })
  await storage.close()
  return disk
}

/** The clients of one run, each in its own process, and what they have observed. */
class Clients {
  /** Statistics for the run's report. */
  readonly counters: Record<string, number> = {}

  readonly #scene: Scene
  readonly #readers = new AbortController()
  readonly #writers = new AbortController()

  readonly #claims = new Claims()
  readonly #eventReader = new EventReader()
  readonly #watchedEntries = new Map<string, string>()
  readonly #watchedKeys = new Map<string, string>()
  #lastToken = 0
  #lastRevision = 0

  constructor(scene: Scene) {
    this.#scene = scene
  }

  count(name: string): void {
    this.counters[name] = (this.counters[name] ?? 0) + 1
  }

  start(): void {
    for (let index = 0; index < ledgerWriterCount; index++) {
      this.#spawn(this.#writers, openLedger, ({ submit }) => this.#claims.send((id) => submit.add(id)))
    }
    this.#spawn(this.#writers, openStore, (store) => this.#changeKey(store))
    for (let index = 0; index < lockHolderCount; index++) {
      this.#spawn(this.#writers, openLocks, (locks) => this.#holdLock(locks))
    }

    this.#spawn(this.#readers, openLedger, (ledger) => this.#watchLedger(ledger))
    this.#spawn(this.#readers, openLedger, (ledger) => this.#readEvents(ledger))
    this.#spawn(this.#readers, openStore, (store) => this.#watchStore(store))
  }

  /** Checks that the clients make progress again, and that they agree with the surviving history. */
  async stopAndCheck(): Promise<void> {
    const scene = this.#scene
    const { cluster } = scene

    const before = { count: scene.state.ledger.count, token: this.#lastToken }
    await cluster.until(
      'the clients add entries and take locks again',
      () => scene.state.ledger.count > before.count && this.#lastToken > before.token,
    )

    this.#writers.abort()
    await cluster.clock.advance(settleMs)
    assert.equal(scene.state.locks.requests.size, 0, 'A lock that was released is held again')

    const entries = new Map(scene.state.ledger.entries)
    this.#claims.check('The command', [...entries.values()], { mayLoseConfirmed: true })
    assert.deepEqual(this.#watchedEntries, entries, 'The watch has other rows than the recovered ledger')
    await this.#eventReader.check(cluster, entries)

    await using store = openStore(scene.options)
    const keys = new Map<string, string>()
    for await (const { key, value } of store.list()) keys.set(key, value)
    assert.deepEqual(this.#watchedKeys, keys, 'The watch has other keys than the recovered store')

    this.#readers.abort()
  }

  /** A recovery can forget a put, but caches rely on its revision never being used again. */
  async #changeKey(store: StoreClient): Promise<void> {
    const { random } = this.#scene.cluster
    const key = `${random.below(keyCount)}`
    if (random.oneIn(3)) {
      await store.delete(key)
      return
    }

    const revision = await store.put(key, `${random.bits32()}`)
    assert.ok(
      revision > this.#lastRevision,
      `The revision has fallen from ${this.#lastRevision} to ${revision}`,
    )
    this.#lastRevision = revision
  }

  /** A recovery can forget a grant, so two holders may overlap. Their tokens must still order them. */
  async #holdLock(locks: LockClient): Promise<void> {
    const lastToken = this.#lastToken
    await using lock = await locks.acquire('db', { waitMs: 5_000 })
    assert.ok(lock.token > lastToken, `The fencing token has fallen from ${lastToken} to ${lock.token}`)

    this.#lastToken = Math.max(this.#lastToken, lock.token)
    this.count('lock held')
    await sleep(this.#scene.cluster.random.below(3_000))
  }

  async #watchLedger({ watch }: Ledger): Promise<void> {
    this.#watchedEntries.clear()

    for await (const changes of watch.entries(undefined, { signal: this.#readers.signal })) {
      for (const { key, after } of changes) {
        if (after === undefined) {
          this.#watchedEntries.delete(key)
        } else {
          this.#watchedEntries.set(key, after)
        }
      }
    }
  }

  async #readEvents(ledger: Ledger): Promise<void> {
    const { random } = this.#scene.cluster
    const errorCode = await this.#eventReader.read(ledger, { random, signal: this.#readers.signal })
    this.count(`events ${errorCode}`)
  }

  async #watchStore(store: StoreClient): Promise<void> {
    this.#watchedKeys.clear()

    for await (const change of store.watch('', { signal: this.#readers.signal })) {
      if (change.type === 'put') this.#watchedKeys.set(change.key, change.value)
      if (change.type === 'delete') this.#watchedKeys.delete(change.key)
    }
  }

  /**
   * Starts a process that repeats an action until it is aborted. Calls may fail, because the group loses its
   * majority.
   */
  #spawn<Client>(
    { signal }: AbortController,
    openClient: (options: ClientOptions) => Client,
    action: (client: Client) => Promise<unknown>,
  ): void {
    const { cluster, options } = this.#scene
    const { random } = cluster
    const urls = cluster.urls(random.pick(ways), random.pick(cluster.nodes))
    const latencyMs = random.pick([0, 40])

    const onError = (error: unknown): void => {
      if (error instanceof ServiceError) {
        this.count(`error ${error.code}`)
      } else if (error !== signal.reason) {
        throw error
      }
    }

    cluster.spawnClient(latencyMs).deliver(async () => {
      const client = openClient({ ...options, urls, webSocket: random.oneIn(2) })
      while (!signal.aborted) {
        await action(client).catch(onError)
        await sleep(random.below(1_000))
      }
    })
  }
}

function openLedger(options: ClientOptions) {
  return connect<Simulated>(options.urls, options).part('ledger')
}

function openStore(options: ClientOptions): StoreClient {
  return new StoreClient(options)
}

function openLocks(options: ClientOptions): LockClient {
  return new LockClient(options)
}
