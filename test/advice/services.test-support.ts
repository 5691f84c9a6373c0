// The harness for advice that concerns the whole `quorate` service. Its nodes have real data directories and
// an operator's socket, and their autopilot sees a node list. Without systemd, the harness does what `recover`
// and `reset` do with a unit: it asks the node, stops it, runs the command with `--storage`, and starts it.

import { join } from 'node:path'
import { JobClient, LockClient, StoreClient } from '@quorate/client'
import { MemoryMap } from '@quorate/cmap-config'
import { MemoryNetwork, type QuorumPolicy, type ReplicaStatus, type Transport } from '@quorate/core'
import { type OpenNode, openNode } from '@quorate/server'
import { openStorage } from '@quorate/storage'
import { reloadMap } from '@quorate/test-support/node-maps'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { hangLimitMs, waitForValue, waitUntil } from '@quorate/test-support/wait-until'
import { equal, ok } from 'uvu/assert'
import { timeouts } from '../../services/quorate/src/program.test-support.ts'
import { type Services as Machine, service } from '../../services/quorate/src/serve.ts'
import { checkRecovery, recoverDirectory, resetDirectory } from './hosts.test-support.ts'

type WrapTransport = (transport: Transport) => Transport

interface ServicesOptions {
  readonly policy?: QuorumPolicy

  /** The nodes that start the group. Default: all */
  readonly voters?: readonly number[]
}

export class Services {
  readonly network: MemoryNetwork

  /** The node list in corosync.conf, which a node reads when it starts. */
  nodeList: readonly number[]

  readonly #policy: QuorumPolicy
  readonly #folder = temporaryFolder('services')
  readonly #running = new Map<number, OpenNode<Machine>>()

  #lastRevision = 0
  #lastFencingToken = 0

  private constructor(nodeids: readonly number[], options: ServicesOptions) {
    const { policy = 'majority', voters = nodeids } = options
    this.network = new MemoryNetwork({ nodes: nodeids, quorum: 'before' })
    this.nodeList = voters
    this.#policy = policy
  }

  /** Starts a group with a scheduled job and the word `first`. */
  static async open(nodeids: readonly number[], options: ServicesOptions = {}): Promise<Services> {
    const services = new Services(nodeids, options)
    await services.start(services.nodeList)

    await using jobs = new JobClient(services.#clientOptions(1))
    await jobs.put('tick', { command: 'true', every: '1s' })
    await services.append(1, 'first')
    await services.waitUntilHealthy()
    return services
  }

  directory(nodeid: number): string {
    return join(this.#folder, `node-${nodeid}`)
  }

  node(nodeid: number): OpenNode<Machine> {
    return this.#running.get(nodeid) as OpenNode<Machine>
  }

  url(nodeid: number): string {
    return `unix:${this.#socket(nodeid)}`
  }

  status(nodeid: number): ReplicaStatus {
    return this.node(nodeid).replica.status
  }

  async start(nodeids: readonly number[], wrap: WrapTransport = (transport) => transport): Promise<void> {
    await Promise.all(nodeids.map((nodeid) => this.#startNode(nodeid, wrap)))
  }

  async stop(nodeids = [...this.#running.keys()]): Promise<void> {
    await Promise.all(nodeids.map((nodeid) => this.#running.get(nodeid)?.close()))
    for (const nodeid of nodeids) this.#running.delete(nodeid)
  }

  /** Stops hosts without letting their nodes say goodbye. */
  async switchOff(nodeids: readonly number[]): Promise<void> {
    for (const nodeid of nodeids) this.network.crashNode(nodeid)
    await this.stop([...nodeids])
  }

  /** Waits until a node's verdict on a recovery matches, which may take until it has heard the other nodes. */
  async expectCheck(nodeid: number, expected: RegExp, voters?: readonly number[]): Promise<void> {
    await waitForValue(() => checkRecovery(this.#socket(nodeid), voters), expected)
  }

  /** Does what `quorate recover --yes` does. */
  async recover(nodeid: number, voters?: readonly number[]): Promise<void> {
    await this.expectCheck(nodeid, /^allowed/, voters)
    await this.recoverUnchecked(nodeid, voters)
  }

  async recoverUnchecked(nodeid: number, voters?: readonly number[]): Promise<void> {
    await this.stop([nodeid])
    await recoverDirectory(this.directory(nodeid), ...(voters ? [`--voters=${voters}`] : []))
    await this.start([nodeid])
    await this.node(nodeid).replica.ready()
  }

  /** Does what `quorate reset --yes` does, and returns the directory with the old data. */
  async reset(nodeid: number): Promise<string> {
    await this.stop([nodeid])
    const oldData = await resetDirectory(this.directory(nodeid))
    await this.start([nodeid])
    return oldData
  }

  /** Waits until a node's standing matches, and returns the match. */
  async expectStanding(nodeid: number, expected: RegExp): Promise<RegExpExecArray> {
    const message = await waitForValue(() => this.node(nodeid).service.status.standing.message, expected)
    return expected.exec(message) as RegExpExecArray
  }

  async waitForObstacle(nodeid: number, reason: string): Promise<void> {
    await waitForValue(
      () => this.status(nodeid).obstacle,
      (obstacle) => obstacle?.reason === reason,
    )
  }

  /** Waits until these nodes are the voters, and no running node reports a problem of another node. */
  async waitUntilHealthy(voters = this.nodeList): Promise<void> {
    for (const { service: node, replica } of this.#running.values()) {
      await waitForValue(
        () => ({ voters: replica.status.voters, states: node.status.nodes.map(({ state }) => state) }),
        (seen) =>
          `${seen.voters.nodeids}` === `${voters}` &&
          seen.voters.next === undefined &&
          seen.states.filter((state) => state === 'ready').length === this.#running.size,
      )
    }
  }

  /** Appends a word to a key under a lock. Neither the revision nor the fencing token may ever fall. */
  async append(nodeid: number, word: string): Promise<void> {
    await using locks = new LockClient(this.#clientOptions(nodeid))
    await using store = new StoreClient(this.#clientOptions(nodeid))
    await using lock = await locks.acquire('words')

    const words = `${(await store.get('words'))?.value ?? ''} ${word}`.trim()
    const revision = await store.put('words', words)

    ok(revision > this.#lastRevision, `revision ${revision} follows ${this.#lastRevision}`)
    ok(lock.token > this.#lastFencingToken, `token ${lock.token} follows ${this.#lastFencingToken}`)
    this.#lastRevision = revision
    this.#lastFencingToken = lock.token
  }

  /** Checks that these nodes accept a write after exactly these words, and that the job runs unasked. */
  async assertWorks(words: string, nodeids = [...this.#running.keys()]): Promise<void> {
    const [first = 1] = nodeids
    await this.append(first, 'PROBE')

    for (const nodeid of nodeids) {
      await using store = new StoreClient(this.#clientOptions(nodeid))
      equal(`${(await store.get('words'))?.value}`, `${words} PROBE`)
    }

    await using jobs = new JobClient(this.#clientOptions(first))
    const findLastSuccess = async () =>
      (await jobs.runs({ job: 'tick', status: 'succeeded' }).next()).value?.id
    const lastSuccess = await findLastSuccess()
    await waitUntil(async () => (await findLastSuccess()) !== lastSuccess, 'the job runs again')
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  async #startNode(nodeid: number, wrap: WrapTransport): Promise<void> {
    const { nodeList } = this
    const map = new MemoryMap()
    await reloadMap(map, { nodelist: { node: nodeList.map((listed) => ({ nodeid: listed })) } })
    this.network.restartNode(nodeid)

    const node = await openNode(service, {
      group: 'quorate',
      policy: this.#policy,
      transport: { ...wrap(this.network.node(nodeid)), configuredNodes: async () => nodeList },
      storage: await openStorage({ path: this.directory(nodeid) }),
      map,
      limits: { deadlineMs: hangLimitMs },
      log: null,
    })
    this.#running.set(nodeid, node)
    await node.listenForOperator(this.#socket(nodeid))
  }

  #socket(nodeid: number): string {
    return join(this.#folder, `${nodeid}.socket`)
  }

  #clientOptions(nodeid: number) {
    return { urls: [this.url(nodeid)], ...timeouts }
  }
}
