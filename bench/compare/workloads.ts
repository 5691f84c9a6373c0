// The systems that are compared, their workloads, and the results that the benchmark reports.

/** Title of each system in tables and plots. The names of its rows start with its key, as in `etcd_write_1_ms`. */
export const systems = {
  client: 'Quorate, own client',
  grpc: 'Quorate, gRPC',
  embedded: 'Quorate, embedded',
  etcd: 'etcd',
  zookeeper: 'ZooKeeper',
  restate: 'Restate',
} as const

export type SystemName = keyof typeof systems

/** Each caller makes one call after the other. A name with `_ms` reports the median latency, and `_per_s` the rate. */
export interface Workload {
  readonly title: string
  /** Command of the client processes. */
  readonly command: string
  readonly callers: number
  readonly systems: readonly SystemName[]
  /** Name of a further result: the CPU time of all servers for one call. */
  readonly cpu?: string
  /** Name of a further result. If given, another process offers `backgroundPutsPerSecond`, and this is its rate. */
  readonly backgroundPuts?: string
  /** Delay between the servers, in each direction. */
  readonly delayMs?: number
}

export type Workloads = Readonly<Record<string, Workload>>

export const backgroundPutsPerSecond = 1000

const pair = ['client', 'etcd'] as const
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

export const storeWorkloads: Workloads = {
  read_follower_ms: workload("a single read, at etcd's follower, ms", 'readFollower', 1, [
    ...interfaces,
    'embedded',
  ]),
  read_1_ms: workload('a single read, at the leader, ms', 'read', 1, stores),
  read_64_per_s: { ...workload('reads/s, 64 in flight', 'read', 64, stores), cpu: 'read_64_cpu_us' },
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
  write_64_per_s: { ...workload('puts/s, 64 in flight', 'write', 64, stores), cpu: 'write_64_cpu_us' },
  write_256_per_s: workload('puts/s, 256 in flight', 'write', 256, stores),
  write_keys_per_s: workload('puts/s over 20,000 keys, 64 in flight', 'writeKeys', 64, interfaces),
  write_1_ms: workload('a single put, ms', 'write', 1, stores),
  lock_hand_overs_per_s: workload('hand-overs/s of one lock among 16', 'handOvers', 16, pair),
  lock_tuned_per_s: workload('hand-overs/s, against a tuned Mutex of etcd', 'tunedHandOvers', 16, pair),
  lock_cycles_per_s: workload('cycles/s of 64 separate locks', 'lockCycles', 64, pair),
  watch_ms: workload('from a put to 1,000 watchers, ms', 'watch', 1, ['grpc', 'etcd']),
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

/** Titles of the results that the plot shows, by name. */
export const mainResults: Readonly<Record<string, string>> = {
  ...Object.fromEntries(
    Object.entries({ ...logicWorkloads, ...storeWorkloads }).map(([name, { title }]) => [name, title]),
  ),
  memory_mb: 'memory of a server after 50,000 small puts, MB',
  fail_over_s: 'from the kill of a node to the next put, s',
  catch_up_s: 'first read on a node that has missed 40 MB, s',
}

/** Titles of all results, by name. */
export const allResults: Readonly<Record<string, string>> = {
  ...mainResults,
  write_64_cpu_us: 'CPU time of all servers for a put, 64 in flight, µs',
  read_64_cpu_us: 'the same for a read, µs',
  mixed_1_puts_per_s: 'puts/s beside the single reads, of 1,000 offered',
  mixed_origin_puts_per_s: 'the same beside the reads at the node that takes them',
  mixed_64_puts_per_s: 'the same beside 64 reads in flight',
}
