// The systems that are compared, their workloads, and the results that the benchmark reports.

/** Title of each system in tables and plots. Its row names start with its key, as in `etcd_write_1_ms`. */
export const systemTitles = {
  client: 'Quorate, own client',
  grpc: 'Quorate, gRPC',
  embedded: 'Quorate, embedded',
  minimal_c: 'minimal, in C',
  minimal_node: 'minimal, on Node.js',
  tuned: 'Quorate, tuned Corosync',
  untuned: 'Quorate, untuned Corosync',
  etcd: 'etcd',
} as const

export type SystemName = keyof typeof systemTitles

export const systemNames = Object.keys(systemTitles) as readonly SystemName[]

/** Like `Object.entries`, but keeps the type of the keys. */
export function systemEntries<T>(bySystem: Partial<Record<SystemName, T>>): [SystemName, T][] {
  return Object.entries(bySystem) as [SystemName, T][]
}

/**
 * A number of concurrent callers, each of which makes one call at a time. The main result has the workload's
 * name, and is the median latency if that ends in `_ms`, or the throughput if it ends in `_per_s`. Each
 * `…Result` field adds another result under the given name.
 */
export interface Workload {
  readonly title: string

  /** The command that makes a client process run this workload. */
  readonly command: string

  readonly callers: number
  readonly systems: readonly SystemName[]

  /** True if all systems are left idle for a while before each trial. */
  readonly isAfterRest?: boolean

  /** One-way network delay between the servers. */
  readonly delayMs?: number

  /** Reports the CPU time per call of all servers together. */
  readonly cpuResult?: string

  /** Reports the CPU time per call of a server without callers, in each of the `floorSystems`. */
  readonly followerCpuResult?: string

  /** Reports the 99th percentile of the latency. */
  readonly p99Result?: string

  /** Makes a second client attempt `backgroundPutsPerSecond`, and reports the rate that it achieves. */
  readonly backgroundResult?: string
}

export type Workloads = Readonly<Record<string, Workload>>

export const backgroundPutsPerSecond = 1000

const clientAndEtcd = ['client', 'etcd'] as const
const withEmbedded = [...clientAndEtcd, 'embedded'] as const
const withGrpc = [...clientAndEtcd, 'grpc'] as const
const allStores = [...withGrpc, 'embedded'] as const
const logicSystems = ['etcd', 'client', 'embedded'] as const
const pinnedSystems = ['tuned', 'untuned'] as const

/**
 * The minimal programs set a floor for the cost of a single write, because they do only what any safe commit
 * on Corosync must. They do not batch, and are therefore no floor for concurrent writes.
 */
export const floorSystems: readonly SystemName[] = ['embedded', 'minimal_c', 'minimal_node']

/** Quorate runs these on the server, whereas etcd's client has to use compare-and-swap. */
export const logicWorkloads: Workloads = {
  counter_64_per_s: {
    title: 'increments/s of one counter, 64 callers',
    command: 'counter',
    callers: 64,
    systems: logicSystems,
  },
  counter_1_ms: {
    title: 'a single increment, ms',
    command: 'counter',
    callers: 1,
    systems: logicSystems,
  },
  transfer_64_per_s: {
    title: 'transfers/s between 1,000 accounts, 64 callers',
    command: 'transfer',
    callers: 64,
    systems: logicSystems,
  },
  transfer_256_per_s: {
    title: 'transfers/s, 256 callers',
    command: 'transfer',
    callers: 256,
    systems: logicSystems,
  },
  transfer_apart_per_s: {
    title: 'transfers/s, 64 separate clients',
    command: 'transferApart',
    callers: 64,
    systems: clientAndEtcd,
  },
}

const readWorkloads: Workloads = {
  read_follower_ms: {
    title: "a single read, at etcd's follower, ms",
    command: 'readFollower',
    callers: 1,
    systems: [...withGrpc, 'embedded'],
  },
  read_1_ms: {
    title: 'a single read, at the leader, ms',
    command: 'read',
    callers: 1,
    systems: allStores,
  },
  read_64_per_s: {
    title: 'reads/s, 64 in flight',
    command: 'read',
    callers: 64,
    systems: allStores,
    cpuResult: 'read_64_cpu_us',
    p99Result: 'read_64_p99_ms',
  },
  mixed_1_ms: {
    title: "a single read during puts, at etcd's follower, ms",
    command: 'readFollower',
    callers: 1,
    systems: withGrpc,
    backgroundResult: 'mixed_1_puts_per_s',
  },
  mixed_origin_ms: {
    title: 'a single read during puts, at the node that takes them, ms',
    command: 'read',
    callers: 1,
    systems: withGrpc,
    backgroundResult: 'mixed_origin_puts_per_s',
  },
  mixed_64_per_s: {
    title: 'reads/s during puts, 64 in flight',
    command: 'read',
    callers: 64,
    systems: withGrpc,
    backgroundResult: 'mixed_64_puts_per_s',
  },
  range_ms: {
    title: 'a range of 1,000 keys, ms',
    command: 'range',
    callers: 1,
    systems: withGrpc,
  },
}

const writeWorkloads: Workloads = {
  write_64_per_s: {
    title: 'puts/s, 64 in flight',
    command: 'write',
    callers: 64,
    systems: allStores,
    cpuResult: 'write_64_cpu_us',
    p99Result: 'write_64_p99_ms',
  },
  write_256_per_s: {
    title: 'puts/s, 256 in flight',
    command: 'write',
    callers: 256,
    systems: allStores,
  },
  write_keys_per_s: {
    title: 'puts/s over 20,000 keys, 64 in flight',
    command: 'writeKeys',
    callers: 64,
    systems: withGrpc,
  },
  write_1_ms: {
    title: 'a single put, ms',
    command: 'write',
    callers: 1,
    systems: [...allStores, 'minimal_c', 'minimal_node'],
    p99Result: 'write_1_p99_ms',
    followerCpuResult: 'write_1_follower_cpu_us',
  },
  write_rested_per_s: {
    title: 'puts/s after 20 s of rest, 256 in flight',
    command: 'write',
    callers: 256,
    systems: withEmbedded,
    isAfterRest: true,
  },
}

/**
 * Compares a Corosync that `quorate cluster init` has tuned with one that has the default
 * `seqno_unchanged_const`. Both have their daemons pinned to one core.
 */
export const pinnedWorkloads: Workloads = {
  pinned_64_per_s: {
    title: 'puts/s with pinned daemons, 64 in flight',
    command: 'write',
    callers: 64,
    systems: pinnedSystems,
  },
  pinned_1_ms: {
    title: 'a single put with pinned daemons, ms',
    command: 'write',
    callers: 1,
    systems: pinnedSystems,
  },
}

const lockAndWatchWorkloads: Workloads = {
  lock_hand_overs_per_s: {
    title: 'hand-overs/s of one lock among 16',
    command: 'handOvers',
    callers: 16,
    systems: clientAndEtcd,
  },
  lock_tuned_per_s: {
    title: 'hand-overs/s, against a tuned Mutex of etcd',
    command: 'tunedHandOvers',
    callers: 16,
    systems: clientAndEtcd,
  },
  lock_cycles_per_s: {
    title: 'cycles/s of 64 separate locks',
    command: 'lockCycles',
    callers: 64,
    systems: clientAndEtcd,
  },
  watch_ms: {
    title: 'from a put to 1,000 watchers, ms',
    command: 'watch',
    callers: 1,
    systems: ['grpc', 'etcd'],
  },
}

const delayWorkloads: Workloads = {
  delay_near_1_ms: {
    title: 'a single put with 0.5 ms of delay, ms',
    command: 'write',
    callers: 1,
    systems: clientAndEtcd,
    delayMs: 0.5,
  },
  delay_far_1_ms: {
    title: 'a single put with 5 ms of delay, ms',
    command: 'write',
    callers: 1,
    systems: clientAndEtcd,
    delayMs: 5,
  },
  delay_far_64_per_s: {
    title: 'puts/s with 5 ms of delay, 64 in flight',
    command: 'write',
    callers: 64,
    systems: clientAndEtcd,
    delayMs: 5,
  },
}

export const storeWorkloads: Workloads = {
  ...readWorkloads,
  ...writeWorkloads,
  ...lockAndWatchWorkloads,
  ...delayWorkloads,
}

/** Titles of results, by name. */
export type Titles = Readonly<Record<string, string>>

function listTitles(workloads: Workloads): Titles {
  const titles: Record<string, string> = {}

  for (const [name, { title, p99Result }] of Object.entries(workloads)) {
    titles[name] = title
    if (p99Result) {
      const titleWithoutUnit = title.replace(/, ms$/, '').replace('/s', '')
      titles[p99Result] = `${titleWithoutUnit}, 99th percentile, ms`
    }
  }

  return titles
}

const failureResults: Titles = {
  fail_over_s: 'from the kill of a node to the next put, s',
  rejoin_s: 'first read on a restarted node that has missed nothing, s',
  catch_up_s: 'first read on a restarted node that has missed 40 MB, s',
  restart_empty_s: 'first read after the restart of an empty server, s',
  restart_busy_s: 'first read after a restart that follows a minute of puts, s',
}

/** A table of the report, with a line for each result and a column for each system. */
export interface ResultTable {
  readonly heading: string
  readonly titles: Titles
  readonly systems: readonly SystemName[]
}

const products = ['client', 'grpc', 'embedded', 'etcd'] as const

export const resultTables: readonly ResultTable[] = [
  {
    heading: 'Logic on the server, against compare-and-swap',
    titles: listTitles(logicWorkloads),
    systems: products,
  },
  { heading: 'Reads', titles: listTitles(readWorkloads), systems: products },
  { heading: 'Writes', titles: listTitles(writeWorkloads), systems: products },
  {
    heading: 'The floor of a write',
    titles: { write_1_ms: 'a single put, ms', write_1_follower_cpu_us: "a follower's CPU time for it, µs" },
    systems: floorSystems,
  },
  {
    heading: "Corosync's tuning",
    titles: listTitles(pinnedWorkloads),
    systems: pinnedSystems,
  },
  {
    heading: 'Writes with network delay',
    titles: listTitles(delayWorkloads),
    systems: products,
  },
  { heading: 'Locks and watches', titles: listTitles(lockAndWatchWorkloads), systems: products },
  { heading: 'Failures', titles: failureResults, systems: products },
  {
    heading: 'Memory and CPU time',
    titles: {
      memory_mb: 'memory of a server after 50,000 small puts, MB',
      write_64_cpu_us: 'CPU time of all servers for a put, µs',
      read_64_cpu_us: 'CPU time of all servers for a read, µs',
    },
    systems: products,
  },
]

export const resultTitles: Titles = Object.assign({}, ...resultTables.map(({ titles }) => titles))

/** The results for background puts, which only serve to confirm that each system was under the same load. */
export const backgroundResults: readonly string[] = Object.values(storeWorkloads).flatMap(
  ({ backgroundResult }) => backgroundResult ?? [],
)

/** Names that `--only` selects from. */
export const parts: readonly string[] = [
  ...Object.keys({
    ...logicWorkloads,
    ...storeWorkloads,
    ...pinnedWorkloads,
    ...failureResults,
  }),
  'memory_mb',
]
