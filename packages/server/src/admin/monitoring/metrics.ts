// The metrics that every service has. Anybody may read them, so no label contains a name that a client has
// chosen.

import type { Problem } from '@quorate/client'
import type { Replica } from '@quorate/core'
import type { FileStorage } from '@quorate/storage'
import { Counter, exponentialBuckets, Gauge, Histogram, type Registry } from 'prom-client'
import type { OpenCalls } from '../../dispatch/open-calls/open-calls.ts'
import { cliName } from '../../service/cli-name.ts'
import { addGauges } from '../../service/metrics.ts'
import type { ServiceNode } from '../../service/service-node.ts'
import type { Link } from '../status/links.ts'
import { notices } from '../status/warnings.ts'

/** Measures the replica and its group. @param listProblems returns all present problems */
export function measure(
  node: ServiceNode,
  openCalls: OpenCalls,
  listProblems: () => readonly Problem[],
): void {
  const { replica, metrics } = node
  addGauges(metrics, 'quorate_', {
    primary: ['1 if this node is part of a majority', () => Number(node.hasMajority)],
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
    polls: ['Long polls of this node without a response', () => openCalls.count('poll')],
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

  const warnings = add('warnings', `Warnings of the replica, which "${cliName()} events" describes`, [
    'notice',
  ])
  for (const notice of notices) warnings.inc({ notice }, 0)
  replica.on('warning', ({ notice }) => warnings.inc({ notice }))
}

/**
 * Measures the storage backend's syncs. The metric stays empty if there is no backend, or if it reports no
 * syncs.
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

/** Measures Corosync's links to the other hosts. The metric stays empty while they are not known. */
export function measureLinks(registry: Registry, listLinks: () => readonly Link[]): void {
  new Gauge({
    name: 'quorate_link_up',
    help: '1 if Corosync on this host is connected to the node peer on this link',
    labelNames: ['peer', 'link'],
    registers: [registry],
    collect() {
      this.reset()
      for (const { peer, link, isUp } of listLinks()) this.set({ peer, link }, Number(isUp))
    },
  })
}

function measureProblems(registry: Registry, listProblems: () => readonly Problem[]): void {
  new Gauge({
    name: 'quorate_problems',
    help: `Problems that "${cliName()} status" lists. The label node is empty for those of the whole group`,
    labelNames: ['code', 'critical', 'node'],
    registers: [registry],
    collect() {
      this.reset()
      for (const { code, isCritical, node } of listProblems()) {
        this.inc({ code, critical: `${isCritical}`, node: node ?? '' })
      }
    },
  })
}
