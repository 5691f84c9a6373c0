// The workload for the lock service. Each node runs `quorate serve` and a client process, and both are
// subject to faults. The clients compete for a few locks, and use their fencing tokens to access a simulated
// resource. See docs/internals/fault-testing.md.

import { join } from 'node:path'
import {
  type ClusterNode,
  type ControlledProcess,
  type Findings,
  Nemesis,
  type Workload,
} from '@quorate/testkit'
import { port, reportTo, ServiceProcess } from '../../support/service-process.ts'
import { Clocks } from '../clocks.ts'
import { FreshReads } from '../fresh-reads.ts'
import { formatHistory, type WorkloadContext, type WorkloadKind } from '../workload.ts'
import { ClientProcess } from './client-process.ts'
import { ClientPool } from './clients.ts'
import { LockedCommands } from './locked-commands.ts'
import type { ClientMessage } from './messages.ts'
import { History, Resource } from './verdict.ts'

const seededFaults = ['unfenced-resource', 'deaf-clients', 'short-sessions'] as const

type SeededFault = (typeof seededFaults)[number]

export interface LockStats {
  readonly grants: number
  readonly accesses: number

  /** Number of accesses that were rejected because their client had lost its lock without knowing it. */
  readonly refused: number
}

export const locks: WorkloadKind<SeededFault> = {
  cluster: { tokenMs: 500 },
  seededFaults,
  create: (context) => new StandaloneLockWorkload(context),
}

/** Duration of a fault that makes a session expire. With our token timeout, the default TTL is 15 s. */
const longFaultMs = 18_000

/** The standalone workload starts with a single fault, and plays another after this many episodes. */
const episodesPerSingleFault = 10

/** The URL at which a client reaches the node that it runs on. */
const localUrl = `http://127.0.0.1:${port}`

/** Runs lock clients against services that the caller provides, so that `--service all` can share them. */
export class LockWorkload implements Workload<LockStats> {
  readonly nemesis: Nemesis<ControlledProcess>

  readonly #context: WorkloadContext<SeededFault>
  readonly #history = new History()
  readonly #resource: Resource
  readonly #clientPool: ClientPool
  #spawnedClients = 0

  constructor(context: WorkloadContext<SeededFault>, nemesis: Nemesis<ControlledProcess>) {
    const { cluster, journal, seed, seededFault } = context
    this.nemesis = nemesis
    this.#context = context

    this.#resource = new Resource({ isFenced: seededFault !== 'unfenced-resource' })
    this.#clientPool = new ClientPool({
      seed,
      spawners: cluster.nodes.map((node) => () => this.#spawnClient(node.id)),
      log: (line) => journal.print(line),
    })
  }

  async start(): Promise<void> {
    await this.untilGrant()
    this.#clientPool.startFaults()
  }

  async beforeEpisode(_episode: number): Promise<void> {
    await this.untilGrant()
  }

  async recover(): Promise<void> {
    const clients = await this.#clientPool.stopFaults()
    await Promise.all(clients.map((client) => client.sendRequest('rest')))

    // The clients take turns, because each of them acquires every lock.
    for (const client of clients) {
      await this.nemesis.ask(`every lock to be free for ${client.name}`, async () => {
        const problems = await client.sendRequest('examine')
        if (problems.length > 0) throw new Error(problems.join('\n'))
        return true
      })
    }
  }

  async judge(): Promise<void> {
    const { violations, notJudged } = this.#context.journal
    violations.push(...this.#resource.check())

    const failure = this.#history.check()
    if (failure?.verdict === 'violation') violations.push(failure.explanation)
    if (failure?.verdict === 'undecided') notJudged.push(failure.explanation)
  }

  async close(): Promise<void> {
    const clients = await this.#clientPool.stopFaults()
    for (const client of clients) await client.kill()
  }

  findings(): Findings<LockStats> {
    const { grants } = this.#history
    const { accesses, rejectedCount } = this.#resource

    return {
      stats: { grants, accesses: accesses.length, refused: rejectedCount },
      summary: {
        Locks: `${grants} granted`,
        Resource: `${accesses.length} accesses, ${rejectedCount} of them rejected: their clients had lost the lock`,
      },
      faults: this.#clientPool.faultCounts,
    }
  }

  evidence(): Record<string, string> {
    return formatHistory(this.#history.operations)
  }

  /** Waits until the service grants another lock, which shows that it is working. */
  protected untilGrant(): Promise<void> {
    const grantsBefore = this.#history.grants

    return this.nemesis.untilWorking(
      'a lock to be granted while no node has a fault',
      () => this.#history.grants > grantsBefore,
    )
  }

  #spawnClient(nodeid: number): ClientProcess {
    const { cluster, journal, seed, seededFault } = this.#context
    this.#spawnedClients += 1

    const name = `client ${nodeid}.${this.#spawnedClients}`
    const settings = {
      name,
      seed: seed + this.#spawnedClients,
      urls: this.#listClientUrls(nodeid),
      ownUrl: localUrl,
      isDeaf: seededFault === 'deaf-clients',
    }

    return new ClientProcess(cluster.node(nodeid), settings, {
      onMessage: (message) => this.#recordMessage(name, message),
      onCrash: (stderr) => journal.addViolation(`The process of ${name} exited unexpectedly: ${stderr}`),
    })
  }

  /** A client tries its own node first, and then the nodes that follow it, unless there is a balancer. */
  #listClientUrls(nodeid: number): string[] {
    const { cluster, balancer } = this.#context
    if (balancer) return [balancer.url]

    const otherNodes = [...cluster.nodes.slice(nodeid), ...cluster.nodes.slice(0, nodeid - 1)]
    return [localUrl, ...otherNodes.map(({ address }) => `http://${address}:${port}`)]
  }

  #recordMessage(client: string, message: ClientMessage): void {
    if (message.type === 'begun') {
      this.#history.recordStart(client, message)
    } else if (message.type === 'ended') {
      this.#history.recordEnd(client, message)
    } else if (message.type === 'access') {
      this.#resource.use(client, message)
    }
  }
}

/**
 * The workload of `--service locks`, which starts its own services. It also checks for stale reads, and that
 * a single fault does not interrupt lock holders on other hosts.
 */
class StandaloneLockWorkload extends LockWorkload {
  declare readonly nemesis: Nemesis<ServiceProcess>
  readonly #reads: FreshReads
  readonly #context: WorkloadContext<SeededFault>

  constructor(context: WorkloadContext<SeededFault>) {
    const { cluster, journal, seed, folder } = context
    const clocks = new Clocks(context)

    const socketPath = ({ id }: ClusterNode): string => join(folder, `${id}.socket`)
    const serviceOn = (node: ClusterNode): ServiceProcess =>
      new ServiceProcess(node, {
        storage: join(folder, `${node.id}`),
        options: ['--operator', socketPath(node)],
        ...clocks.forNode(node.id).options,
        ...reportTo(journal, node),
      })

    super(context, new Nemesis(cluster, { seed, journal, durable: true, serviceOn }))
    this.#context = context

    const urls = cluster.nodes.map((node) => `unix:${socketPath(node)}`)
    this.#reads = new FreshReads(urls, context)
  }

  override async start(): Promise<void> {
    await this.untilGrant()
    await this.#playSingleFault()
    await super.start()
  }

  override async beforeEpisode(episode: number): Promise<void> {
    if (episode % episodesPerSingleFault === 0) await this.#playSingleFault()
    await super.beforeEpisode(episode)
  }

  override async close(): Promise<void> {
    await this.#reads.close()
    await super.close()
  }

  override findings(): Findings<LockStats> {
    const findings = super.findings()
    return { ...findings, summary: { ...findings.summary, Reads: `${this.#reads.count} checked` } }
  }

  #playSingleFault(): Promise<void> {
    const { cluster, balancer, seededFault } = this.#context
    const extraArgs = seededFault === 'short-sessions' ? ['--ttl', '2'] : []
    const commands = new LockedCommands(cluster.nodes, this.nemesis, balancer, extraArgs)

    return this.nemesis.playSingle(commands, longFaultMs, (service) => service.isReady())
  }
}
