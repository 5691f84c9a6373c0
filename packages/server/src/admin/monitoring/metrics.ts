// The metrics that every service has. Anybody may read them, so no label contains a name that a client has chosen.

import type { Problem } from '@quorate/client'
import { QuorateError, type Replica } from '@quorate/core'
import type { FileStorage } from '@quorate/storage'
import type { FastifyInstance } from 'fastify'
import { Counter, exponentialBuckets, Gauge, Histogram, type Registry } from 'prom-client'
import type { ServiceNode } from '../../service/service-node.ts'
import { notices } from '../status/warnings.ts'

/** Metrics by name, each with its help text and a function that returns its value. */
export type Gauges = Readonly<Record<string, readonly [help: string, read: () => number]>>

/**
 * Adds metrics whose values are read when a monitor asks. During an upgrade, the state may not have the version that the
 * service expects. A metric that reads the state then has no value.
 */
export function addGauges(registry: Registry, prefix: string, gauges: Gauges): void {
  for (const [name, [help, read]] of Object.entries(gauges))
    new Gauge({
      name: `${prefix}${name}`,
      help,
      registers: [registry],
      collect() {
        try {
          this.set(read())
        } catch (error) {
          if (!(error instanceof QuorateError)) throw error
          this.remove()
        }
      },
    })
}

/** Measures the replica and its group. @param listProblems returns all present problems */
export function measure(
  { replica, metrics, polls }: ServiceNode,
  listProblems: () => readonly Problem[],
): void {
  addGauges(metrics, 'quorate_', {
    primary: ['1 if this node is part of a majority', () => Number(replica.status.primary)],
    catching_up: [
      '1 while this node fetches missing entries',
      () => Number(replica.status.catchingUp !== null),
    ],
    draining: ['1 if this node takes no new work', () => Number(replica.status.drainingUntil !== null)],
    voters: ['Nodes that vote', () => replica.status.voters.nodeids.length],
    voters_present: ['Voters whose service this node reaches', () => countPresentVoters(replica)],
    lease_seconds: ['Default TTL of a lease', () => replica.status.leaseMs / 1000],
    applied_index: ['Index of the last applied entry', () => replica.status.applied],
    open_commands: ['Commands of this node without a response', () => replica.status.pending.commands],
    open_reads: ['Reads of this node without a response', () => replica.status.pending.reads],
    polls: ['Long polls of this node without a response', () => polls.count],
  })
  measureProblems(metrics, listProblems)
}

function countPresentVoters({ status: { voters, members } }: Replica): number {
  return voters.nodeids.filter((voter) => members.some(({ nodeid }) => nodeid === voter)).length
}

/**
 * Counts the events of a replica. Call it as soon as the replica is open, because its first transfer starts
 * immediately.
 */
export function countEvents(registry: Registry, replica: Replica): void {
  const add = (name: string, help: string, labelNames: readonly string[] = []): Counter =>
    new Counter({ name: `quorate_${name}_total`, help, labelNames, registers: [registry] })

  const rings = add('ring_changes', 'New rings of Corosync that this node has seen')
  let lastRing: string | undefined
  replica.on('view', ({ ring }) => {
    // A view also changes within a ring, when a service starts or stops.
    if (ring !== (lastRing ?? ring)) rings.inc()
    lastRing = ring
  })

  const epochs = add('epochs', 'Epochs that this node has started, each after a round')
  replica.on('epoch', () => epochs.inc())

  const transfers = add('transfers', 'Transfers with which this node has caught up', ['content'])
  const bytes = add('transfer_bytes', 'Size of the transfers that this node has received')
  const seconds = add('transfer_seconds', 'Duration of the transfers that this node has received')
  // Start each counter at 0. Otherwise, Prometheus would miss its first increase.
  for (const content of ['entries', 'snapshot']) transfers.inc({ content }, 0)
  replica.on('transfer', (transfer) => {
    transfers.inc({ content: transfer.snapshot === null ? 'entries' : 'snapshot' })
    bytes.inc(transfer.bytes)
    seconds.inc(transfer.durationMs / 1000)
  })

  const divergences = add('divergences', 'How often the state differed from that of a majority')
  replica.on('diverged', () => divergences.inc())

  const warnings = add('warnings', 'Warnings of the replica, which "quorate events" describes', ['notice'])
  for (const notice of notices) warnings.inc({ notice }, 0)
  replica.on('warning', ({ notice }) => warnings.inc({ notice }))
}

/**
 * Measures the storage backend's syncs. The metric stays empty if there is no backend, or if it reports no syncs.
 */
export function measureSyncs(registry: Registry, storage: Partial<Pick<FileStorage, 'onSync'>> = {}): void {
  const syncs = new Histogram({
    name: 'quorate_disk_sync_duration_seconds',
    help: 'Time to write a batch of entries to the disk, and to sync it',
    buckets: exponentialBuckets(0.00025, 2, 16),
    registers: [registry],
  })
  storage.onSync?.((durationMs) => syncs.observe(durationMs / 1000))
}

function measureProblems(registry: Registry, listProblems: () => readonly Problem[]): void {
  new Gauge({
    name: 'quorate_problems',
    help: 'Problems that "quorate status" lists. The label node is empty for those of the whole group',
    labelNames: ['code', 'critical', 'node'],
    registers: [registry],
    collect() {
      this.reset()
      for (const { code, isCritical, node } of listProblems())
        this.inc({ code, critical: `${isCritical}`, node: node ?? '' })
    },
  })
}

export type ObserveRequest = (method: string, route: string, status: number, durationMs: number) => void

/** Measures all requests. Returns the function that counts a call of a batch as a request. */
export function measureRequests(app: FastifyInstance, registry: Registry): ObserveRequest {
  const requests = new Histogram({
    name: 'quorate_request_duration_seconds',
    help: 'Time to respond to a request, including the wait of a long poll',
    labelNames: ['method', 'route', 'status'],
    // The highest ones are for long polls.
    buckets: [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10, 30, 60],
    registers: [registry],
  })
  const observe: ObserveRequest = (method, route, status, durationMs) =>
    requests.observe({ method, route, status }, durationMs / 1000)
  app.addHook('onResponse', ({ method, routeOptions }, { statusCode, elapsedTime }, done) => {
    observe(method, routeOptions.url ?? 'none', statusCode, elapsedTime)
    done()
  })
  return observe
}
