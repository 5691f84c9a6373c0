// The state that the playground's server sends to the page.

/** One line of a node's log. */
export interface PlaygroundEntry {
  readonly index: number
  /** Running hash of the log up to this entry. */
  readonly chain: number
  readonly isCommitted: boolean
  /** True if no user has caused the entry, as with the renewal of a session. The page does not list it. */
  readonly isHousekeeping: boolean
  /** Name of a command, such as `store/put`, or the kind of the entry. */
  readonly name: string
  /** As in the watch `admin/log`. */
  readonly input: unknown
  /** Number of commands. */
  readonly count: number
}

/** The report of a running replica. */
export interface PlaygroundReport {
  /** True while the replica is part of a majority. */
  readonly isPrimary: boolean
  /** Index of the last applied entry. */
  readonly applied: number
  /** Digest of the state at `applied`, in hexadecimal. */
  readonly digest: string
  /** Oldest first. */
  readonly entries: readonly PlaygroundEntry[]
  /** Progress of the current transfer; `null` if there is none. */
  readonly transfer: {
    readonly from: number
    readonly to: number
    readonly bytes: number
    readonly donor: number | null
  } | null
  /** The last events of the kinds `ring`, `round`, `transfer` and `settings`, oldest first. */
  readonly events: readonly {
    readonly id: number
    readonly kind: string
    readonly message: string
    readonly facts: Readonly<Record<string, unknown>>
  }[]
  /** Values in force of the group's integer settings, by their keys in CMAP. */
  readonly settings: Readonly<Record<string, number>>
}

/** A node, with the faults that it has now. */
export interface PlaygroundNode {
  readonly node: number
  readonly process: 'running' | 'starting' | 'crashed' | 'wiped'
  readonly isIsolated: boolean
  /** `null` while the process does not run. */
  readonly report: PlaygroundReport | null
}

/** A step of the guided tour. */
export interface PlaygroundStep {
  readonly title: string
  /** A short report on what has happened; `null` until the step has finished. */
  readonly outcome: string | null
}

/** An event of `GET /playground/events`. */
export interface PlaygroundState {
  /** Where the nodes run. */
  readonly stage: 'memory' | 'corosync'
  readonly nodes: readonly PlaygroundNode[]
  /**
   * The last entry after which all nodes were seen with the same digest; `null` while a node is down or
   * behind.
   */
  readonly agreement: { readonly index: number; readonly digest: string } | null
  /**
   * True if the digests differed when all nodes were last seen at the same entry. A reducer is not
   * deterministic then.
   */
  readonly hasDiverged: boolean
  /** Empty if the service has no tour. */
  readonly tour: readonly PlaygroundStep[]
}
