// The workload of the lock service. Each node has `quorate serve` and a process with clients, and both get
// faults. See docs/internals/nemesis.md.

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
import { formatHistory, type Setting, type WorkloadKind } from '../workload.ts'
import { ClientProcess, Troublemaker } from './clients.ts'
import { LockedCommands } from './locked-commands.ts'
import type { ClientMessage } from './messages.ts'
import { History, Resource } from './verdict.ts'

const seededFaults = ['unfenced-resource', 'deaf-clients', 'short-sessions'] as const

type SeededFault = (typeof seededFaults)[number]

export interface LockStats {
  readonly grants: number
  readonly accesses: number
  /** Number of refused accesses, by clients that had lost their lock without knowing it. */
  readonly refused: number
}

export const locks: WorkloadKind<SeededFault> = {
  cluster: { tokenMs: 500 },
  seededFaults,
  create: (setting) => new WithBystanders(setting),
}

/** Length of faults that outlast a session. With this token timeout, a session lasts 15 s by default. */
const longFaultMs = 18_000
/** A single fault comes first, and again after this many episodes. */
const singleFaultEvery = 10

export class LockWorkload implements Workload<LockStats> {
  readonly nemesis: Nemesis<ControlledProcess>
  readonly #setting: Setting<SeededFault>
  readonly #history = new History()
  readonly #resource: Resource
  readonly #troublemaker: Troublemaker
  #clients = 0

  constructor(setting: Setting<SeededFault>, nemesis: Nemesis<ControlledProcess>) {
    const { cluster, journal, seed, seededFault } = setting
    this.nemesis = nemesis
    this.#setting = setting
    this.#resource = new Resource(seededFault !== 'unfenced-resource')
    this.#troublemaker = new Troublemaker({
      seed,
      clients: cluster.nodes.map((node) => () => this.#startClient(node.id)),
      log: (line) => journal.print(line),
    })
  }

  async start(): Promise<void> {
    await this.untilGrant()
    this.#troublemaker.begin()
  }

  async beforeEpisode(_episode: number): Promise<void> {
    await this.untilGrant()
  }

  async recover(): Promise<void> {
    const clients = await this.#troublemaker.end()
    await Promise.all(clients.map((client) => client.order('rest')))
    // One after the other, because each client acquires every lock.
    for (const client of clients) {
      await this.nemesis.ask(`every lock to be free for ${client.name}`, async () => {
        const problems = await client.order('examine')
        if (problems.length > 0) throw new Error(problems.join('\n'))
        return true
      })
    }
  }

  async judge(): Promise<void> {
    const { violations, notJudged } = this.#setting.journal
    violations.push(...this.#resource.violations)
    const unexplained = this.#history.check()
    if (unexplained?.verdict === 'violation') violations.push(unexplained.explanation)
    if (unexplained?.verdict === 'undecided') notJudged.push(unexplained.explanation)
  }

  async close(): Promise<void> {
    for (const client of await this.#troublemaker.end()) await client.kill()
  }

  findings(): Findings<LockStats> {
    const [{ grants }, { accesses, refused }] = [this.#history, this.#resource]
    return {
      stats: { grants, accesses: accesses.length, refused },
      summary: {
        Locks: `${grants} granted`,
        Resource: `${accesses.length} accesses, ${refused} of them refused: their clients had lost the lock`,
      },
      faults: this.#troublemaker.counts,
    }
  }

  evidence(): Record<string, string> {
    return formatHistory(this.#history.operations)
  }

  /** Starts a client that prefers its own node, or knows only the balancer. */
  #startClient(nodeid: number): ClientProcess {
    const { cluster, journal, seed, balancer, seededFault } = this.#setting
    const { nodes } = cluster
    const addresses = [...nodes.slice(nodeid), ...nodes.slice(0, nodeid - 1)].map(({ address }) => address)
    const ownUrl = `http://127.0.0.1:${port}`
    const urls = balancer ? [balancer.url] : [ownUrl, ...addresses.map((host) => `http://${host}:${port}`)]
    const name = `client ${nodeid}.${++this.#clients}`
    const settings = {
      name,
      seed: seed + this.#clients,
      urls,
      ownUrl,
      isDeaf: seededFault === 'deaf-clients',
    }
    return new ClientProcess(
      cluster.node(nodeid),
      settings,
      (message) => this.#receive(name, message),
      (lastWords) => journal.addViolation(`The process of ${name} ended by itself: ${lastWords}`),
    )
  }

  #receive(client: string, message: ClientMessage): void {
    if (message.type === 'begun') this.#history.begin(client, message)
    else if (message.type === 'ended') this.#history.end(client, message)
    else if (message.type === 'access') this.#resource.use(client, message)
  }

  protected untilGrant(): Promise<void> {
    const before = this.#history.grants
    return this.nemesis.untilWorking(
      'a lock to be granted while no node has a fault',
      () => this.#history.grants > before,
    )
  }
}

/** Runs on services of its own, and adds single faults and reads. */
class WithBystanders extends LockWorkload {
  declare readonly nemesis: Nemesis<ServiceProcess>
  readonly #reads: FreshReads
  readonly #setting: Setting<SeededFault>

  constructor(setting: Setting<SeededFault>) {
    const { cluster, journal, seed, folder } = setting
    const clocks = new Clocks(setting)
    const socketOf = ({ id }: ClusterNode): string => join(folder, `${id}.socket`)
    const serviceOn = (node: ClusterNode): ServiceProcess =>
      new ServiceProcess(node, {
        storage: join(folder, `${node.id}`),
        options: ['--operator', socketOf(node)],
        ...clocks.of(node.id).options,
        ...reportTo(journal, node),
      })
    super(setting, new Nemesis(cluster, { seed, journal, durable: true, serviceOn }))
    this.#setting = setting
    const urls = cluster.nodes.map((node) => `unix:${socketOf(node)}`)
    this.#reads = new FreshReads(urls, setting)
  }

  override async start(): Promise<void> {
    await this.untilGrant()
    await this.#playSingleFault()
    await super.start()
  }

  override async beforeEpisode(episode: number): Promise<void> {
    if (episode % singleFaultEvery === 0) await this.#playSingleFault()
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
    const { cluster, balancer, seededFault } = this.#setting
    const options = seededFault === 'short-sessions' ? ['--ttl', '2'] : []
    const commands = new LockedCommands(cluster.nodes, this.nemesis, balancer, options)
    return this.nemesis.playSingle(commands, longFaultMs, (each) => each.isReady())
  }
}
