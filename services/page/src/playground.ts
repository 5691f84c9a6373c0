// The state that the playground's server sends to the page. The playground runs a group of three nodes, which
// the user can crash, isolate and wipe to see how the group recovers.

/** One line of a node's log. */
export interface PlaygroundEntry {
  readonly index: number

  /** Running hash of the log up to this entry. */
  readonly chain: number

  readonly isCommitted: boolean

  /** True if no user caused the entry, as with a session renewal. The page hides such entries. */
  readonly isHousekeeping: boolean

  /** Name of a command, such as `store/put`, or the kind of the entry. */
  readonly name: string

  /** The command's input, encoded as in the `admin/log` watch. */
  readonly input: unknown

  /** Number of commands in the entry. */
  readonly count: number
}

/** The report of a running replica. */
export interface PlaygroundReport {
  /** True while the replica is part of a majority. */
  readonly isPrimary: boolean

  /** True if its last round found that the replica cannot continue with the nodes that it reaches. */
  readonly isBlocked: boolean

  /** True if the replica has neither a state nor a log, as after a wipe. */
  readonly isEmpty: boolean

  /** Index of the last applied entry. */
  readonly applied: number

  /** Digest of the state at `applied`, in hexadecimal. */
  readonly digest: string

  /** The log entries, oldest first. */
  readonly entries: readonly PlaygroundEntry[]

  /** Progress of the current transfer; `null` if there is none. */
  readonly transfer: {
    readonly from: number
    readonly to: number
    readonly bytes: number
    readonly donor: number | null
  } | null

  /** The most recent events of the kinds `ring`, `round`, `transfer` and `settings`, oldest first. */
  readonly events: readonly {
    readonly id: number
    readonly kind: string
    readonly message: string
    readonly facts: Readonly<Record<string, unknown>>
  }[]

  /** Effective values of the group's integer settings, by CMAP key. */
  readonly settings: Readonly<Record<string, number>>

  /** The reasons why the node ignores values in its own CMAP, by key. */
  readonly rejections: Readonly<Record<string, string>>
}

/** A node and its current faults. */
export interface PlaygroundNode {
  readonly node: number
  readonly process: 'running' | 'starting' | 'crashed' | 'wiped'
  readonly isIsolated: boolean

  /** `null` while the process is not running. */
  readonly report: PlaygroundReport | null
}

/** A step of the guided tour. */
export interface PlaygroundStep {
  readonly title: string

  /** A short report on what happened; `null` until the step has finished. */
  readonly outcome: string | null
}

/** The payload of each event that `GET /playground/events` streams. */
export interface PlaygroundState {
  /** Whether the nodes run on an in-memory model of Corosync or on real daemons. */
  readonly stage: 'memory' | 'corosync'

  readonly nodes: readonly PlaygroundNode[]

  /** The last entry after which all nodes showed the same digest; `null` while a node is down or behind. */
  readonly agreement: { readonly index: number; readonly digest: string } | null

  /**
   * True if the digests differed when all nodes were last seen at the same entry, which means that a reducer
   * is not deterministic.
   */
  readonly hasDiverged: boolean

  /** Empty if the service has no tour. */
  readonly tour: readonly PlaygroundStep[]
}
