// The systems that are compared, their workloads, and the results that the benchmark reports.

/**
 * Title of each system in tables and plots. The names of its rows start with its key, as in
 * `etcd_write_1_ms`.
 */
export const systems = {
  client: 'Quorate, own client',
  grpc: 'Quorate, gRPC',
  embedded: 'Quorate, embedded',
  minimal_c: 'minimal, in C',
  minimal_node: 'minimal, on Node.js',
  etcd: 'etcd',
  zookeeper: 'ZooKeeper',
  restate: 'Restate',
} as const

export type SystemName = keyof typeof systems

/**
 * Each caller makes one call after the other. A name with `_ms` reports the median latency, and `_per_s` the
 * rate.
 */
export interface Workload {
  readonly title: string
  /** Command of the client processes. */
  readonly command: string
  readonly callers: number
  readonly systems: readonly SystemName[]
  /** Number of calls that start in a second. Default: as many as possible. */
  readonly perSecond?: number
  /** True if all systems are idle before each trial. */
  readonly isAfterRest?: boolean
  /** Name of a further result: the CPU time of all servers for one call. */
  readonly cpu?: string
  /**
   * Name of a further result: the CPU time of one server that has no callers, without Corosync, for one call.
   */
  readonly followerCpu?: string
  /** Name of a further result: the 99th percentile of the latency. */
  readonly tail?: string
  /**
   * Name of a further result. If given, another process offers `backgroundPutsPerSecond`, and this is its
   * rate.
   */
  readonly backgroundPuts?: string
  /** Delay between the servers, in each direction. */
  readonly delayMs?: number
}

export type Workloads = Readonly<Record<string, Workload>>

export const backgroundPutsPerSecond = 1000

const pair = ['client', 'etcd'] as const
const withEmbedded = [...pair, 'embedded'] as const
const frameworks = ['etcd', 'client', 'embedded', 'restate'] as const
const interfaces = [...pair, 'grpc'] as const
const stores = [...interfaces, 'embedded', 'zookeeper'] as const

const workload = (
  title: string,
  command: string,
  callers: number,
  systems: Workload['systems'],
): Workload => ({
  title,
  command,
  callers,
  systems,
})

/** Quorate and Restate run these as a service. etcd's client uses compare-and-swap. */
export const logicWorkloads: Workloads = {
  counter_64_per_s: workload('increments/s of one counter, 64 callers', 'counter', 64, frameworks),
  counter_1_ms: workload('a single increment, ms', 'counter', 1, frameworks),
  transfer_64_per_s: workload('transfers/s between 1,000 accounts, 64 callers', 'transfer', 64, frameworks),
  transfer_256_per_s: workload('transfers/s, 256 callers', 'transfer', 256, frameworks),
  transfer_apart_per_s: workload('transfers/s, 64 separate clients', 'transferApart', 64, pair),
}

const readWorkloads: Workloads = {
  read_follower_ms: workload("a single read, at etcd's follower, ms", 'readFollower', 1, [
    ...interfaces,
    'embedded',
  ]),
  read_1_ms: workload('a single read, at the leader, ms', 'read', 1, stores),
  read_64_per_s: {
    ...workload('reads/s, 64 in flight', 'read', 64, stores),
    cpu: 'read_64_cpu_us',
    tail: 'read_64_p99_ms',
  },
  mixed_1_ms: {
    ...workload("a single read during puts, at etcd's follower, ms", 'readFollower', 1, interfaces),
    backgroundPuts: 'mixed_1_puts_per_s',
  },
  mixed_origin_ms: {
    ...workload('a single read during puts, at the node that takes them, ms', 'read', 1, interfaces),
    backgroundPuts: 'mixed_origin_puts_per_s',
  },
  mixed_64_per_s: {
    ...workload('reads/s during puts, 64 in flight', 'read', 64, interfaces),
    backgroundPuts: 'mixed_64_puts_per_s',
  },
  range_ms: workload('a range of 1,000 keys, ms', 'range', 1, interfaces),
}

const writeWorkloads: Workloads = {
  write_64_per_s: {
    ...workload('puts/s, 64 in flight', 'write', 64, stores),
    cpu: 'write_64_cpu_us',
    tail: 'write_64_p99_ms',
  },
  write_256_per_s: workload('puts/s, 256 in flight', 'write', 256, stores),
  write_keys_per_s: workload('puts/s over 20,000 keys, 64 in flight', 'writeKeys', 64, interfaces),
  write_1_ms: { ...workload('a single put, ms', 'write', 1, stores), tail: 'write_1_p99_ms' },
  write_paced_ms: { ...workload('a put at 100 puts/s, ms', 'write', 64, withEmbedded), perSecond: 100 },
  write_rested_per_s: {
    ...workload('puts/s after 20 s of rest, 256 in flight', 'write', 256, withEmbedded),
    isAfterRest: true,
  },
}

const floors = ['embedded', 'minimal_c', 'minimal_node'] as const

/** The minimal programs do only what every safe commit on Corosync must do. */
export const floorWorkloads: Workloads = {
  floor_1_ms: { ...workload('a single put, ms', 'write', 1, floors), followerCpu: 'floor_1_cpu_us' },
  floor_64_per_s: workload('puts/s, 64 in flight', 'write', 64, floors),
}

/**
 * Corosync has its default `seqno_unchanged_const`, as in a cluster that `quorate cluster init` has not
 * created.
 */
export const untunedWorkloads: Workloads = {
  untuned_64_per_s: workload('puts/s, 64 in flight, untuned Corosync', 'write', 64, withEmbedded),
  untuned_1_ms: workload('a single put, untuned Corosync, ms', 'write', 1, withEmbedded),
  untuned_paced_ms: {
    ...workload('a put at 100 puts/s, untuned Corosync, ms', 'write', 64, withEmbedded),
    perSecond: 100,
  },
}

const lockAndWatchWorkloads: Workloads = {
  lock_hand_overs_per_s: workload('hand-overs/s of one lock among 16', 'handOvers', 16, pair),
  lock_tuned_per_s: workload('hand-overs/s, against a tuned Mutex of etcd', 'tunedHandOvers', 16, pair),
  lock_cycles_per_s: workload('cycles/s of 64 separate locks', 'lockCycles', 64, pair),
  watch_ms: workload('from a put to 1,000 watchers, ms', 'watch', 1, ['grpc', 'etcd']),
}

const delayWorkloads: Workloads = {
  delay_near_1_ms: { ...workload('a single put with 0.5 ms of delay, ms', 'write', 1, pair), delayMs: 0.5 },
  delay_near_64_per_s: {
    ...workload('puts/s with 0.5 ms of delay, 64 in flight', 'write', 64, pair),
    delayMs: 0.5,
  },
  delay_far_1_ms: { ...workload('a single put with 5 ms of delay, ms', 'write', 1, pair), delayMs: 5 },
  delay_far_64_per_s: {
    ...workload('puts/s with 5 ms of delay, 64 in flight', 'write', 64, pair),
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

const listTitles = (workloads: Workloads): Titles =>
  Object.fromEntries(
    Object.entries(workloads).flatMap(([name, { title, tail, followerCpu }]) => [
      [name, title],
      ...(tail ? [[tail, `${title.replace(/, ms$/, '').replace('/s', '')}, 99th percentile, ms`]] : []),
      ...(followerCpu ? [[followerCpu, "a follower's CPU time for it, µs"]] : []),
    ]),
  )

const failureResults: Titles = {
  fail_over_s: 'from the kill of a node to the next put, s',
  catch_up_s: 'first read on a node that has missed 40 MB, s',
  restart_empty_s: 'first read after the restart of an empty server, s',
  restart_busy_s: 'first read after a restart that follows a minute of puts, s',
}

/** The results that the report shows, by their heading. */
export const resultGroups: Readonly<Record<string, Titles>> = {
  'Logic on the server, against compare-and-swap': listTitles(logicWorkloads),
  Reads: listTitles(readWorkloads),
  Writes: listTitles({ ...writeWorkloads, ...untunedWorkloads }),
  'The floor of a write': listTitles(floorWorkloads),
  'Writes with network delay': listTitles(delayWorkloads),
  'Locks and watches': listTitles(lockAndWatchWorkloads),
  Failures: failureResults,
  'Memory and CPU time': {
    memory_mb: 'memory of a server after 50,000 small puts, MB',
    write_64_cpu_us: 'CPU time of all servers for a put, µs',
    read_64_cpu_us: 'CPU time of all servers for a read, µs',
  },
}

export const titles: Titles = Object.assign({}, ...Object.values(resultGroups))

/** Names of the rates of background puts. They only show that each system had the same load. */
export const backgroundResults: readonly string[] = Object.values(storeWorkloads).flatMap(
  ({ backgroundPuts }) => backgroundPuts ?? [],
)

/** Names that `--only` selects from. */
export const parts: readonly string[] = [
  ...Object.keys({
    ...logicWorkloads,
    ...storeWorkloads,
    ...floorWorkloads,
    ...untunedWorkloads,
    ...failureResults,
  }),
  'memory_mb',
]
