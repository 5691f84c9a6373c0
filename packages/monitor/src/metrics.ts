// The Prometheus metrics of a replica, on which alerts.yml is built. Anyone can read them without a token, so
// labels must never contain a name that a client chose.

import type { Availability, Problem, Replica, Warning } from '@quorate/core'
import { Counter, exponentialBuckets, Gauge, Histogram, type Registry } from 'prom-client'
import { addGauges } from './gauges.ts'
import { isInMajority } from './silence.ts'

interface MeasureOptions {
  availability(): Availability
  listProblems(): readonly Problem[]
}

/** The storage of `openStorage` has this method, and another backend may not. */
interface SyncReporter {
  onSync?(listener: (durationMs: number) => void): void
}

/** The type is exhaustive, so a new warning in core does not compile until it is listed. */
const notices: Readonly<Record<Warning['notice'], true>> = {
  archived: true,
  conflict: true,
  diverged: true,
  'fencing-rejected': true,
  'hand-over-failed': true,
  'intact-minority': true,
  'leading-failed': true,
  'left-out': true,
  'machine-failed': true,
  recovered: true,
  'setting-reset': true,
  'signal-ignored': true,
  'silent-disk': true,
  'slow-collection': true,
  'slow-consumer': true,
  'slow-disk': true,
  'slow-function': true,
  'states-differ': true,
  unreadable: true,
  'upgrade-blocked': true,
  'vote-held': true,
  'voters-differ': true,
  'wrong-clock': true,
}

/** Histogram buckets for disk syncs, in seconds. They double from 0.25 ms to about 8 s. */
const syncDurationBuckets = exponentialBuckets(0.00025, 2, 16)

/** Registers all metrics. Call this as soon as the replica is open, because its first transfer starts immediately. */
export function measureReplica(
  registry: Registry,
  replica: Replica,
  { availability, listProblems }: MeasureOptions,
): void {
  addGauges(registry, 'quorate_', {
    primary: ['1 if this node is part of a majority', () => Number(isInMajority(availability()))],
    catching_up: [
      '1 while this node fetches missing entries',
      () => Number(availability() === 'catching-up'),
    ],
    replaced: [
      '1 if the group was recovered on another node, so that this one is out of service',
      () => Number(replica.status.obstacle?.reason === 'replaced'),
    ],
    draining: ['1 if this node takes no new work', () => Number(replica.status.drainingUntil !== null)],
    voters: ['Nodes that vote', () => replica.status.voters.nodeids.length],
    voters_present: ['Voters whose replica this node reaches', () => countPresentVoters(replica)],
    lease_seconds: ['Default TTL of a lease', () => replica.status.leaseMs / 1000],
    applied_index: ['Index of the last applied entry', () => replica.status.applied],
    open_commands: ['Commands of this node without a response', () => replica.status.pending.commands],
    open_reads: ['Reads of this node without a response', () => replica.status.pending.reads],
    state_bytes: ['Estimated memory of the replicated state', () => replica.status.memory.bytes],
    state_limit_bytes: [
      'Size at which the group rejects commands that add data',
      () => replica.status.memory.bytesMax,
    ],
    idempotency_bytes: [
      'Estimated memory of the idempotency keys',
      () => replica.status.memory.idempotencyBytes,
    ],
  })

  measureEffects(registry, replica)
  measureProblems(registry, listProblems)
  measureSyncs(registry, replica.internals.storage as SyncReporter | null)
  countEvents(registry, replica)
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

/** Counters with labels start at 0 for every label value, or Prometheus would miss their first increase. */
function countEvents(registry: Registry, replica: Replica): void {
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
  const warnings = addCounter(registry, 'warnings', 'Warnings of the replica, which its log describes', [
    'notice',
  ])

  for (const notice of Object.keys(notices)) warnings.inc({ notice }, 0)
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
function measureSyncs(registry: Registry, storage: SyncReporter | null): void {
  const syncs = new Histogram({
    name: 'quorate_disk_sync_duration_seconds',
    help: 'Time to write a batch of entries to the disk, and to sync it',
    buckets: syncDurationBuckets,
    registers: [registry],
  })

  storage?.onSync?.((durationMs) => syncs.observe(durationMs / 1000))
}

function measureProblems(registry: Registry, listProblems: () => readonly Problem[]): void {
  new Gauge({
    name: 'quorate_problems',
    help: 'Problems that the status lists. The label node is empty for those of the whole group',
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
