// The Prometheus metrics that every service exports. Anyone can read them without a token, so labels must
// never contain a name that a client chose.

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

/** Histogram buckets for disk syncs, in seconds. They double from 0.25 ms to about 8 s. */
const syncDurationBuckets = exponentialBuckets(0.00025, 2, 16)

/** Registers the gauges that describe the replica, its group and their current problems. */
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
    replaced: [
      '1 if the group was recovered on another node, so that this one is out of service',
      () => Number(replica.status.obstacle?.reason === 'replaced'),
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

  measureEffects(metrics, replica)
  measureProblems(metrics, listProblems)
}

function measureEffects(registry: Registry, { admin }: Replica): void {
  new Gauge({
    name: 'quorate_effects_open',
    help: 'Effects of the group that are waiting or running',
    labelNames: ['name'],
    registers: [registry],
    collect() {
      this.reset()
      for (const { name, open } of admin.countEffects()) this.set({ name }, open)
    },
  })

  new Counter({
    name: 'quorate_effects_failed_total',
    help: 'Effects of the group whose last attempt failed, timed out or was lost',
    labelNames: ['name'],
    registers: [registry],
    collect() {
      this.reset()
      for (const { name, failed } of admin.countEffects()) this.inc({ name }, failed)
    },
  })
}

function countPresentVoters({ status: { voters, members } }: Replica): number {
  return voters.nodeids.filter((voter) => members.some(({ nodeid }) => nodeid === voter)).length
}

/**
 * Registers counters for the replica's events. Call this as soon as the replica is open, because its first
 * transfer starts immediately.
 *
 * Counters with labels start at 0 for every label value, or Prometheus would miss their first increase.
 */
export function countEvents(registry: Registry, replica: Replica): void {
  countRingChanges(registry, replica)

  const epochs = addCounter(registry, 'epochs', 'Epochs that this node has started, each after a round')
  replica.on('epoch', () => epochs.inc())

  countTransfers(registry, replica)

  const divergences = addCounter(
    registry,
    'divergences',
    'How often the state differed from that of a majority',
  )
  replica.on('diverged', () => divergences.inc())

  countWarnings(registry, replica)
}

function countRingChanges(registry: Registry, replica: Replica): void {
  const ringChanges = addCounter(registry, 'ring_changes', 'New rings of Corosync that this node has seen')
  let lastRing: string | undefined

  replica.on('view', ({ ring }) => {
    // Not every view has a new ring: the view also changes when a service starts or stops.
    if (lastRing !== undefined && ring !== lastRing) ringChanges.inc()
    lastRing = ring
  })
}

function countTransfers(registry: Registry, replica: Replica): void {
  const count = addCounter(registry, 'transfers', 'Transfers with which this node has caught up', ['content'])
  const bytes = addCounter(registry, 'transfer_bytes', 'Size of the transfers that this node has received')
  const seconds = addCounter(
    registry,
    'transfer_seconds',
    'Duration of the transfers that this node has received',
  )

  for (const content of ['entries', 'snapshot']) count.inc({ content }, 0)

  replica.on('transfer', (transfer) => {
    count.inc({ content: transfer.snapshot === null ? 'entries' : 'snapshot' })
    bytes.inc(transfer.bytes)
    seconds.inc(transfer.durationMs / 1000)
  })
}

function countWarnings(registry: Registry, replica: Replica): void {
  const help = `Warnings of the replica, which "${cliName()} events" describes`
  const warnings = addCounter(registry, 'warnings', help, ['notice'])

  for (const notice of notices) warnings.inc({ notice }, 0)
  replica.on('warning', ({ notice }) => warnings.inc({ notice }))
}

function addCounter(
  registry: Registry,
  name: string,
  help: string,
  labelNames: readonly string[] = [],
): Counter {
  return new Counter({ name: `quorate_${name}_total`, help, labelNames, registers: [registry] })
}

/** Registers a histogram of disk sync times. It stays empty unless a storage backend reports its syncs. */
export function measureSyncs(registry: Registry, storage: Partial<Pick<FileStorage, 'onSync'>> = {}): void {
  const syncs = new Histogram({
    name: 'quorate_disk_sync_duration_seconds',
    help: 'Time to write a batch of entries to the disk, and to sync it',
    buckets: syncDurationBuckets,
    registers: [registry],
  })

  storage.onSync?.((durationMs) => syncs.observe(durationMs / 1000))
}

/** Registers a gauge for Corosync's links to the other hosts. It is empty while the links are unknown. */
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
