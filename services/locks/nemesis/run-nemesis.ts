// One run of the nemesis against the lock service. It starts `quorate serve` and clients on every node of a
// real cluster, and injects faults into all of them. When the faults have ended, it gives a verdict. See
// docs/nemesis.md.

import { join } from 'node:path'
import { type BystanderCounts, BystanderRule, CorosyncCluster, Journal, Nemesis } from '@quorate/testkit'
import type { RunResult } from '@quorate/testkit/nemesis'
import { port, ServiceProcess } from '../../quorate/nemesis/service-process.ts'
import { ClientProcess, Troublemaker } from './clients.ts'
import { LockedCommands } from './locked-commands.ts'
import type { ClientMessage } from './messages.ts'
import { History, type Recorded, Resource } from './verdict.ts'

/** Seeded faults: bugs that are added on purpose. Each of them must make the run fail. */
export const seededLockFaults = ['unfenced-resource', 'deaf-clients', 'short-sessions'] as const

export interface LockNemesisOptions {
  readonly seed: number
  readonly nodes: number
  /** Length of the phase with faults. */
  readonly durationMs: number
  /** Folder in which each node has a folder for its storage. */
  readonly storageFolder: string
  readonly seededFault?: (typeof seededLockFaults)[number] | undefined
  /** Receives a line for each fault, and a line about the progress every 10 s. Each line begins with its time. */
  readonly log: (line: string) => void
}

export interface LockNemesisResult extends RunResult {
  readonly grants: number
  readonly accesses: number
  /** Number of refused accesses, by clients that had lost their lock without knowing it. */
  readonly refused: number
  readonly bystanders: BystanderCounts
}

export interface LockNemesisEvidence {
  readonly operations: readonly Recorded[]
  /** Contents by file name. */
  readonly logs: Readonly<Record<string, string>>
}

const tokenMs = 500
const progressEveryMs = 10_000
const grantTimeoutMs = 60_000
const examineTimeoutMs = 60_000
/** Length of faults that outlast a session. With this token timeout, a session lasts 15 s by default. */
const longFaultMs = 18_000
/** A single fault comes first, and again after this many episodes. */
const singleFaultEvery = 10

/** @throws {Error} the cluster cannot be started */
export async function runLockNemesis(
  options: LockNemesisOptions,
): Promise<{ result: LockNemesisResult; evidence: LockNemesisEvidence }> {
  await using cluster = await CorosyncCluster.start({ nodes: options.nodes, tokenMs, realtime: false })
  const run = new Run(cluster, options)
  const result = await run.play()
  return { result, evidence: run.evidence() }
}

class Run {
  readonly #options: LockNemesisOptions
  readonly #cluster: CorosyncCluster
  readonly #journal: Journal
  readonly #history = new History()
  readonly #resource: Resource
  readonly #nemesis: Nemesis<ServiceProcess>
  readonly #troublemaker: Troublemaker
  readonly #bystanderRule: BystanderRule
  #clients = 0

  constructor(cluster: CorosyncCluster, options: LockNemesisOptions) {
    const { seed, storageFolder, seededFault, log } = options
    this.#options = options
    this.#cluster = cluster
    this.#journal = new Journal(log)
    this.#bystanderRule = new BystanderRule(this.#journal)
    this.#resource = new Resource(seededFault !== 'unfenced-resource')
    this.#nemesis = new Nemesis(cluster, {
      seed,
      durable: true,
      serviceOn: (node) =>
        new ServiceProcess(node, {
          storage: join(storageFolder, `${node.id}`),
          note: (line) => this.#journal.note(`service ${node.id}: ${line}`),
          onCrash: (how) =>
            this.#journal.addViolation(`The service on node ${node.id} ended by itself: ${how}`),
        }),
      log: (line) => this.#journal.print(line),
      onTrouble: (error) => this.#journal.addTrouble(error),
    })
    this.#troublemaker = new Troublemaker({
      seed,
      clients: cluster.nodes.map((node) => () => this.#startClient(node.id)),
      log: (line) => this.#journal.print(line),
    })
  }

  async play(): Promise<LockNemesisResult> {
    const progress = setInterval(() => this.#journal.print(this.#progress()), progressEveryMs)
    try {
      await this.#untilGrant()
      this.#journal.begin()
      await this.#playSingleFault()
      this.#troublemaker.begin()
      await this.#nemesis.play(this.#options.durationMs, async (episode) => {
        if (episode % singleFaultEvery === 0) await this.#playSingleFault()
        await this.#untilGrant()
        return this.#journal.isFine
      })
      await this.#calm()
    } catch (error) {
      this.#journal.giveUp(error as Error)
    } finally {
      clearInterval(progress)
      for (const client of await this.#troublemaker.end()) await client.kill()
      await this.#nemesis.close()
    }
    return this.#result()
  }

  evidence(): LockNemesisEvidence {
    const logs: Record<string, string> = { 'nemesis.log': this.#journal.lines.join('\n') }
    for (const node of this.#cluster.nodes) logs[`corosync-${node.id}.log`] = node.log()
    return { operations: this.#history.operations, logs }
  }

  async #playSingleFault(): Promise<void> {
    const options = this.#options.seededFault === 'short-sessions' ? ['--ttl', '2'] : []
    const commands = new LockedCommands(this.#cluster.nodes, this.#nemesis, options)
    this.#bystanderRule.judge(await this.#nemesis.playSingle(commands, longFaultMs, (each) => each.isReady()))
  }

  /** Starts a client that prefers its own node. */
  #startClient(nodeid: number): ClientProcess {
    const { seed, seededFault } = this.#options
    const { nodes } = this.#cluster
    const addresses = [...nodes.slice(nodeid), ...nodes.slice(0, nodeid - 1)].map(({ address }) => address)
    const urls = ['127.0.0.1', ...addresses].map((host) => `http://${host}:${port}`)
    const name = `client ${nodeid}.${++this.#clients}`
    const settings = { name, seed: seed + this.#clients, urls, isDeaf: seededFault === 'deaf-clients' }
    return new ClientProcess(
      this.#cluster.node(nodeid),
      settings,
      (message) => this.#receive(name, message),
      (lastWords) => this.#journal.addViolation(`The process of ${name} ended by itself: ${lastWords}`),
    )
  }

  #receive(client: string, message: ClientMessage): void {
    if (message.type === 'begun') this.#history.begin(client, message)
    else if (message.type === 'ended') this.#history.end(client, message)
    else if (message.type === 'access') this.#resource.use(client, message)
  }

  /** Waits for a grant, which shows that the service works. Faults find more bugs in a service that works. */
  async #untilGrant(): Promise<void> {
    const before = this.#history.grants
    await this.#nemesis.untilDone({
      what: 'a lock to be granted while no node has a fault',
      timeoutMs: grantTimeoutMs,
      look: () => (this.#history.grants > before || !this.#journal.isFine ? true : undefined),
      seen: () => this.#journal.lines.slice(-30).join('\n'),
    })
  }

  async #calm(): Promise<void> {
    this.#journal.print('calm: all faults end')
    const clients = await this.#troublemaker.end()
    await this.#nemesis.calm()
    await Promise.all(clients.map((client) => client.order('rest')))
    // One after the other, because each client acquires every lock.
    for (const client of clients) await this.#untilFree(client)
  }

  async #untilFree(client: ClientProcess): Promise<void> {
    let problems: readonly string[] = []
    await this.#nemesis.untilDone({
      what: `every lock to be free for ${client.name}`,
      timeoutMs: examineTimeoutMs,
      look: async () => {
        problems = await client.order('examine')
        return problems.length === 0 ? true : undefined
      },
      seen: () => problems.join('\n'),
    })
  }

  #result(): LockNemesisResult {
    const { seed, nodes, durationMs } = this.#options
    const unexplained = this.#history.check()
    const violations = [...this.#journal.violations, ...this.#resource.violations]
    const verdict = violations.length > 0 ? 'violation' : (unexplained?.verdict ?? this.#journal.verdict)
    return {
      verdict,
      violations: [...violations, ...(unexplained === null ? [] : [unexplained.explanation])],
      seed,
      nodes,
      durationMs,
      troubles: this.#journal.troubles,
      notJudged: this.#journal.notJudged,
      grants: this.#history.grants,
      accesses: this.#resource.accesses.length,
      refused: this.#resource.refused,
      bystanders: this.#bystanderRule.counts,
      faults: { ...this.#nemesis.counts, ...this.#troublemaker.counts },
    }
  }

  #progress(): string {
    const { accesses, refused } = this.#resource
    return `${this.#history.grants} grants, ${accesses.length} accesses, ${refused} of them refused`
  }
}
