// The workload of the store. Each node has `quorate serve`. Clients read and change a few keys through etcd's
// gRPC interface, and watchers follow them from node to node. See docs/internals/nemesis.md.

import { join } from 'node:path'
import {
  type ClusterNode,
  type ControlledProcess,
  type Findings,
  Nemesis,
  type Workload,
} from '@quorate/testkit'
import {
  faultVariable,
  type SeededFault,
  seededFaults,
} from '../../../services/store/seeded-faults/preload.ts'
import { reportTo, ServiceProcess } from '../../support/service-process.ts'
import { describeBreaks } from '../broken-connections.ts'
import { type Clock, Clocks } from '../clocks.ts'
import { formatHistory, formatLines, type Setting, type WorkloadKind } from '../workload.ts'
import { type ClientOptions, Clients, root } from './clients.ts'
import { Connection } from './connection.ts'
import { leasedPrefix } from './model.ts'
import { OwnWatch } from './own-watch.ts'
import { judge, type Recorded } from './verdict.ts'

export interface StoreStats {
  readonly responded: number
  readonly pending: number
  readonly revision: number
  /** Number of watches that have received an answer. All but the first one of each watcher were resumed. */
  readonly watches: number
  readonly events: number
  /** Number of keys whose lease has expired. */
  readonly leases: number
  /** Number of notices of progress. */
  readonly notices: number
}

export const store: WorkloadKind<SeededFault> = {
  cluster: {
    tokenMs: 500,
    configure(conf) {
      // So a node receives a snapshot after a long absence, and restarts from one.
      conf.set('quorate.limits.retainedEntriesMax', 100)
      conf.set('quorate.limits.logBytesMax', 256 * 1024)
    },
  },
  seededFaults: Object.keys(seededFaults) as SeededFault[],
  create(setting) {
    const { cluster, journal, seed, folder, seededFault } = setting
    const clocks = new Clocks(setting)
    const socketOn = ({ id }: ClusterNode): string => join(folder, `${id}.socket`)
    const nemesis = new Nemesis(cluster, {
      seed,
      journal,
      durable: true,
      serviceOn: (node) =>
        new ServiceProcess(node, {
          storage: join(folder, `${node.id}`),
          options: ['--operator', socketOn(node)],
          ...seedFault(seededFault, clocks.of(node.id)),
          ...reportTo(journal, node),
        }),
      rest: (nodes) => workload.rest(nodes),
    })
    const sockets = cluster.nodes.map(socketOn)
    const workload: StoreWorkload = new StoreWorkload(setting, nemesis, { sockets, first: 1, pauseMsMax: 50 })
    return workload
  },
}

/** Returns the options with which a service has this clock, and perhaps a seeded fault. */
export function seedFault(fault: SeededFault | undefined, { options }: Clock): Clock['options'] {
  const preload = new URL('../../../services/store/seeded-faults/preload.ts', import.meta.url)
  return fault === undefined
    ? options
    : { preloaded: [preload, ...options.preloaded], env: { ...options.env, [faultVariable]: fault } }
}

interface StoreOptions extends Omit<ClientOptions, 'seed'> {
  /** Path of the operator's socket of each node. */
  readonly sockets: readonly string[]
}

const finalCheck = 'the final check'
const finalWatchMs = 10_000

export class StoreWorkload implements Workload<StoreStats> {
  readonly nemesis: Nemesis<ControlledProcess>
  readonly #setting: Setting
  readonly #first: number
  readonly #connections: readonly Connection[]
  readonly #clients: Clients
  readonly #ownWatch: OwnWatch
  #hasRecovered = false

  constructor(setting: Setting, nemesis: Nemesis<ControlledProcess>, { sockets, ...options }: StoreOptions) {
    const { journal, seed, balancer } = setting
    this.nemesis = nemesis
    this.#setting = setting
    this.#first = options.first
    this.#connections = sockets.map((socket) => new Connection(socket, balancer?.socketUrl))
    const onFailure = ({ message }: Error): void => journal.addViolation(message)
    this.#clients = new Clients(this.#connections, { ...options, seed }, onFailure)
    const urls = balancer ? [balancer.socketUrl] : sockets.map((socket) => `unix:${socket}`)
    this.#ownWatch = new OwnWatch(urls, root, onFailure)
  }

  /** From now on, only the clients of other nodes work. */
  rest(nodes: readonly number[]): void {
    this.#clients.resting = nodes
  }

  /** Adds an operation to the history that none of the clients has made. */
  add(operation: Recorded): void {
    this.#clients.operations.push(operation)
  }

  async start(): Promise<void> {
    await this.#untilAllRespond()
    await this.#untilWatched(this.#first)
  }

  async beforeEpisode(episode: number): Promise<void> {
    // A restart takes seconds. Without this wait, some node would be down most of the time.
    if (episode % 2 === 0) {
      await this.nemesis.untilFaultless()
      await this.#untilAllRespond()
    }
    const before = this.#clients.revision
    await this.nemesis.untilWorking('a change before the next episode', () => this.#clients.revision > before)
  }

  /**
   * Reads all keys at each node, and then its whole history. That shows the changes which no client has seen.
   */
  async recover(): Promise<void> {
    const clients = this.#clients
    await clients.stop()
    await this.#untilAllRespond()
    await this.nemesis.ask('all leases to expire', async () => {
      const response = await clients.send('of the nemesis', 1, { type: 'range', prefix: leasedPrefix })
      return response?.keys.length === 0 || undefined
    })
    const hasAll = (next: number): boolean => next > clients.revision
    for (const { id } of this.#setting.cluster.nodes) {
      let from = this.#first + 1
      await this.nemesis.ask(`a watch at node ${id} to report all revisions`, async () => {
        from = await clients.watch({ name: finalCheck, prefix: root, from }, id, finalWatchMs, hasAll)
        return hasAll(from) || undefined
      })
    }
    await this.#untilWatched(clients.revision)
    this.#hasRecovered = true
  }

  async judge(): Promise<void> {
    // Without the final watches, revisions may be unknown. The journal says why these watches are missing.
    if (!this.#hasRecovered) return
    const { operations, watches } = this.#clients
    this.#setting.journal.violations.push(
      ...judge(operations, watches, this.#first).slice(0, 10),
      ...this.#ownWatch.judge(watches.filter(({ name }) => name === `${finalCheck} at node 1`)),
    )
  }

  async close(): Promise<void> {
    this.#ownWatch.close()
    await this.#clients.stop()
    for (const connection of this.#connections) connection.close()
  }

  findings(): Findings<StoreStats> {
    const { revision } = this.#clients
    const operations = this.#clients.operations.filter(({ request }) => request.type !== 'expire')
    const responded = operations.filter(({ outcome }) => outcome !== null).length
    const pending = operations.length - responded
    const watches = this.#clients.watches.filter(({ responses }) => responses.length > 0)
    const responses = watches.flatMap((watch) => watch.responses).flat()
    const notices = responses.filter((each) => typeof each === 'number').length
    const events = responses.length - notices
    const expired = responses.flatMap((each) =>
      typeof each !== 'number' && each.after === null && each.key.startsWith(leasedPrefix) ? each.key : [],
    )
    const leases = new Set(expired).size
    return {
      stats: {
        responded,
        pending,
        revision,
        watches: watches.length,
        events,
        leases,
        notices,
      },
      summary: {
        Operations: `${responded} answered, ${pending} not; ${revision} revisions; ${leases} leases expired`,
        Connections: describeBreaks(),
        Watches: `${watches.length}, with ${events} events and ${notices} notices of progress`,
      },
    }
  }

  evidence(): Record<string, string> {
    return { ...formatHistory(this.#clients.operations), 'watches.jsonl': formatLines(this.#clients.watches) }
  }

  #untilWatched(revision: number): Promise<void> {
    return this.nemesis.untilWorking(
      `the watch of our client to reach revision ${revision}`,
      () => this.#ownWatch.revision >= revision,
    )
  }

  async #untilAllRespond(): Promise<void> {
    for (const { id } of this.#setting.cluster.nodes) {
      await this.nemesis.ask(`node ${id} to answer a read`, () =>
        this.#clients.send('of the nemesis', id, { type: 'range', prefix: root }),
      )
    }
  }
}
