// The workload for the store. Each node runs `quorate serve`. Clients read and write a few keys through
// etcd's gRPC API, while watchers follow the changes and move between nodes. See
// docs/internals/fault-testing.md.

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
import { formatHistory, formatJsonLines, type WorkloadContext, type WorkloadKind } from '../workload.ts'
import { type ClientOptions, Clients, rootPrefix } from './clients.ts'
import { Connection } from './connection.ts'
import { isProgressNotification, leasedPrefix, listEvents } from './model.ts'
import { OwnWatch } from './own-watch.ts'
import { Recorder } from './recorder.ts'
import { checkStore, type StoreOperation } from './verdict.ts'

export interface StoreStats {
  /** Number of requests that got a response. */
  readonly responded: number

  /** Number of requests that got no response. */
  readonly pending: number

  readonly revision: number

  /** Number of watches that got a response. A watcher opens a new watch each time it resumes. */
  readonly watches: number

  readonly events: number

  /** Number of keys whose lease has expired. */
  readonly leases: number

  /** Number of progress notifications. */
  readonly notices: number
}

export const store: WorkloadKind<SeededFault> = {
  cluster: {
    tokenMs: 500,
    configure(conf) {
      // Keep the log short, so that a node needs a snapshot to restart, or to catch up after a long absence.
      conf.set('quorate.limits.retainedEntriesMax', 100)
      conf.set('quorate.limits.logBytesMax', 256 * 1024)
    },
  },
  seededFaults: Object.keys(seededFaults) as SeededFault[],
  create: createStandaloneWorkload,
}

/** Creates the workload of `--service store`, which starts its own services. */
function createStandaloneWorkload(context: WorkloadContext<SeededFault>): StoreWorkload {
  const { cluster, journal, seed, folder, seededFault } = context
  const clocks = new Clocks(context)
  const socketPath = ({ id }: ClusterNode): string => join(folder, `${id}.socket`)

  const nemesis = new Nemesis(cluster, {
    seed,
    journal,
    durable: true,
    serviceOn: (node) =>
      new ServiceProcess(node, {
        storage: join(folder, `${node.id}`),
        options: ['--operator', socketPath(node)],
        ...withSeededFault(clocks.forNode(node.id).options, seededFault),
        ...reportTo(journal, node),
      }),
    rest: (nodes) => workload.setIdleNodes(nodes),
  })

  const sockets = cluster.nodes.map(socketPath)
  const workload: StoreWorkload = new StoreWorkload(context, nemesis, {
    sockets,
    baseRevision: 1,
    pauseMsMax: 50,
  })
  return workload
}

type PreloadOptions = Clock['options']

/** Extends the options of a service so that it runs with the seeded fault, if there is one. */
export function withSeededFault(options: PreloadOptions, fault: SeededFault | undefined): PreloadOptions {
  if (fault === undefined) return options

  const preload = new URL('../../../services/store/seeded-faults/preload.ts', import.meta.url)
  return { preloaded: [preload, ...options.preloaded], env: { ...options.env, [faultVariable]: fault } }
}

interface StoreOptions extends Pick<ClientOptions, 'baseRevision' | 'pauseMsMax'> {
  /** Path of each node's operator socket. */
  readonly sockets: readonly string[]
}

/** The name under which the workload's own reads are recorded. Messages put the word "client" before it. */
const nemesisClientName = 'of the nemesis'

const finalWatchName = 'the final check'
const finalWatchMs = 10_000
const episodesPerFullRecovery = 2
const reportedViolationsMax = 10

/** Runs store clients against services that the caller provides, so that `--service all` can share them. */
export class StoreWorkload implements Workload<StoreStats> {
  readonly nemesis: Nemesis<ControlledProcess>

  readonly #context: WorkloadContext
  readonly #baseRevision: number
  readonly #connections: readonly Connection[]
  readonly #recorder: Recorder
  readonly #clients: Clients
  readonly #ownWatch: OwnWatch
  #hasRecovered = false

  constructor(context: WorkloadContext, nemesis: Nemesis<ControlledProcess>, options: StoreOptions) {
    const { cluster, journal, seed, balancer } = context
    const { sockets, baseRevision, pauseMsMax } = options

    this.nemesis = nemesis
    this.#context = context
    this.#baseRevision = baseRevision
    this.#connections = sockets.map((socket) => new Connection(socket, balancer?.socketUrl))
    this.#recorder = new Recorder(this.#connections, baseRevision)

    const nodes = cluster.nodes.map(({ id }) => id)
    const onFailure = ({ message }: Error): void => journal.addViolation(message)
    this.#clients = new Clients(this.#recorder, { nodes, seed, baseRevision, pauseMsMax, onFailure })

    const urls = balancer ? [balancer.socketUrl] : sockets.map((socket) => `unix:${socket}`)
    this.#ownWatch = new OwnWatch(urls, rootPrefix, onFailure)
  }

  /** Pauses the clients of these nodes, and resumes all other clients. */
  setIdleNodes(nodes: readonly number[]): void {
    this.#clients.idleNodes = nodes
  }

  /** Adds an outside operation, such as a backup, to the history that will be checked. */
  addOperation(operation: StoreOperation): void {
    this.#recorder.operations.push(operation)
  }

  async start(): Promise<void> {
    await this.#untilAllNodesRespond()
    await this.#untilOwnWatchReaches(this.#baseRevision)
  }

  async beforeEpisode(episode: number): Promise<void> {
    // A restart takes seconds, so without this wait some node would be down most of the time.
    if (episode % episodesPerFullRecovery === 0) {
      await this.nemesis.untilFaultless()
      await this.#untilAllNodesRespond()
    }

    const revisionBefore = this.#recorder.highestRevision
    await this.nemesis.untilWorking(
      'a change before the next episode',
      () => this.#recorder.highestRevision > revisionBefore,
    )
  }

  async recover(): Promise<void> {
    await this.#clients.stop()
    await this.#untilAllNodesRespond()
    await this.#untilAllLeasesExpire()

    // These final watches reveal the changes that no client has seen.
    for (const { id } of this.#context.cluster.nodes) await this.#watchAllRevisions(id)

    await this.#untilOwnWatchReaches(this.#recorder.highestRevision)
    this.#hasRecovered = true
  }

  async judge(): Promise<void> {
    // Without the final watches, some revisions may be unknown. The journal already says what went wrong.
    if (!this.#hasRecovered) return

    const { operations, watches } = this.#recorder
    const violations = checkStore(operations, watches, this.#baseRevision).slice(0, reportedViolationsMax)
    const referenceWatches = watches.filter(({ name }) => name === `${finalWatchName} at node 1`)

    this.#context.journal.violations.push(...violations, ...this.#ownWatch.check(referenceWatches))
  }

  async close(): Promise<void> {
    this.#ownWatch.close()
    await this.#clients.stop()
    for (const connection of this.#connections) connection.close()
  }

  findings(): Findings<StoreStats> {
    const stats = computeStats(this.#recorder)
    const { responded, pending, revision, watches, events, leases, notices } = stats

    return {
      stats,
      summary: {
        Operations: `${responded} with a response, ${pending} without; ${revision} revisions; ${leases} leases expired`,
        Connections: describeBreaks(),
        Watches: `${watches}, with ${events} events and ${notices} progress notifications`,
      },
    }
  }

  evidence(): Record<string, string> {
    const { operations, watches } = this.#recorder
    return { ...formatHistory(operations), 'watches.jsonl': formatJsonLines(watches) }
  }

  /** Reads all keys at each node. These reads become part of the history. */
  async #untilAllNodesRespond(): Promise<void> {
    for (const { id } of this.#context.cluster.nodes) {
      await this.nemesis.ask(`node ${id} to respond to a read`, () =>
        this.#recorder.send(nemesisClientName, id, { type: 'range', prefix: rootPrefix }),
      )
    }
  }

  async #untilAllLeasesExpire(): Promise<void> {
    await this.nemesis.ask('all leases to expire', async () => {
      const response = await this.#recorder.send(nemesisClientName, 1, {
        type: 'range',
        prefix: leasedPrefix,
      })
      return response?.keys.length === 0 ? true : undefined
    })
  }

  #untilOwnWatchReaches(revision: number): Promise<void> {
    return this.nemesis.untilWorking(
      `the watch of our client to reach revision ${revision}`,
      () => this.#ownWatch.revision >= revision,
    )
  }

  /** Records every change since the base revision as one node reports it, resuming the watch if necessary. */
  async #watchAllRevisions(node: number): Promise<void> {
    const isComplete = (nextRevision: number): boolean => nextRevision > this.#recorder.highestRevision
    let from = this.#baseRevision + 1

    await this.nemesis.ask(`a watch at node ${node} to report all revisions`, async () => {
      from = await this.#recorder.watch({
        name: finalWatchName,
        prefix: rootPrefix,
        from,
        node,
        durationMs: finalWatchMs,
        shouldStop: isComplete,
      })
      return isComplete(from) ? true : undefined
    })
  }
}

function computeStats({ operations, watches, highestRevision }: Recorder): StoreStats {
  const sentOperations = operations.filter(({ request }) => request.type !== 'expire')
  const responded = sentOperations.filter(({ outcome }) => outcome !== null).length

  const watchResponses = watches.flatMap(({ responses }) => responses)
  const events = listEvents(watchResponses)
  const expiries = events.filter(({ key, after }) => after === null && key.startsWith(leasedPrefix))

  return {
    responded,
    pending: sentOperations.length - responded,
    revision: highestRevision,
    watches: watches.filter(({ responses }) => responses.length > 0).length,
    events: events.length,
    leases: new Set(expiries.map(({ key }) => key)).size,
    notices: watchResponses.filter(isProgressNotification).length,
  }
}
