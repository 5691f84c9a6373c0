// The answers that every service gives about its group: /identity, /identities, /status, /drains, /voters and /log.

/**
 * Prefixes of the names that an identity may use, by kind: `{ keys: ['app/'], locks: ['app/'] }`. It may use no name of
 * a kind that is missing.
 */
export type Prefixes = Readonly<Record<string, readonly string[]>>

/** The rights of an identity. */
export interface Permissions {
  /** A reader may read, a client may also change data, and an operator may do everything. A fencer may only report fenced nodes. */
  readonly role: 'reader' | 'client' | 'operator' | 'fencer'
  /** `null` if the identity may use all names. */
  readonly prefixes: Prefixes | null
}

/** The answer of /identity. */
export interface Identity extends Permissions {
  readonly name: string
  /** Whether a credential or the operator's socket proves this identity. Otherwise, the client may be anybody. */
  readonly isProven: boolean
}

/** A token or a client certificate, without its secret. Times are milliseconds since 1970. */
export interface CredentialInfo {
  /** Names the credential in a request to revoke it. */
  readonly id: string
  readonly kind: 'token' | 'certificate'
  /** `null` if it never expires. */
  readonly expiresAtMs: number | null
  readonly createdAtMs: number
  /** Name of the identity that created it. */
  readonly createdBy: string
}

/** An item in the answer of /identities. */
export interface IdentityInfo extends Permissions {
  readonly name: string
  readonly credentials: CredentialInfo[]
}

/** The answer of POST /page-tokens. */
export interface PageAccess {
  /** URL of the web page; `null` if the node does not listen at a port. */
  readonly url: string | null
  /** Milliseconds since 1970. */
  readonly expiresAtMs: number
  /** Whether only this node accepts the token, because it has no majority. */
  readonly isLocal: boolean
}

/** The worst problem that a node knows of. */
export interface Standing {
  readonly ok: boolean
  /** Kind of the problem, for programs; `ok` if there is none. */
  readonly code: string
  /** The problem, and what to do about it. */
  readonly message: string
}

/** Something that needs the attention of an operator. */
export interface Problem {
  /** Kind of the problem, for programs, such as `job-failing`. */
  readonly code: string
  /** The cause, without a full stop at the end. */
  readonly message: string
  /** The action that ends the problem, without a full stop at the end. */
  readonly remedy: string
  /** The node that has the problem; `null` if it concerns the whole group. */
  readonly node: number | null
  /** True if a node or the group does not work. `Status.standing` is then not `ok`. */
  readonly isCritical: boolean
}

/** Something that has happened in the group, as one node has seen it. */
export interface GroupEvent {
  /** Grows with each event of the node that answers, and starts over when that node restarts. */
  readonly id: number
  /** In milliseconds since 1970. */
  readonly timeMs: number
  /** Such as `ring`, `round`, `transfer`, `voters`, `problem` or `run`. */
  readonly kind: string
  readonly level: 'info' | 'warn'
  readonly message: string
  /** The values in the message, for programs. They depend on the kind. */
  readonly facts: Readonly<Record<string, unknown>>
}

/** A node takes no new work. */
export interface Drain {
  /** `resume`: an operator has drained the node. `restart`: it is stopping, or has stopped. */
  readonly until: 'resume' | 'restart'
  /** Keys of the effects that the node still performs, such as runs of jobs. Empty for an identity with prefixes. */
  readonly effects: string[]
  /** Whether the node has not handed its leadership over yet. */
  readonly isLeading: boolean
}

/** The answer of the routes below /drains. */
export interface DrainAnswer {
  readonly node: number
  /** `null` unless the node is draining. */
  readonly drain: Drain | null
}

/** The answer of POST /voters. All lists are ascending node ids. */
export interface VotersAnswer {
  /** The voters before the change. */
  readonly from: number[]
  /** The voters after the change. */
  readonly to: number[]
  /** Nodes that must catch up before the change can begin. */
  readonly waitingFor: number[]
  /** False after a dry run, and while nodes catch up. */
  readonly isDone: boolean
}

/** A node as another one sees it. */
export interface NodeReport {
  /** Node id. */
  readonly node: number
  /** Host name. */
  readonly name: string | null
  /** URL of the node for clients on other hosts; `null` if they cannot reach it. */
  readonly url: string | null
  /** Version of the program. */
  readonly version: string | null
  /** A standby has all data, and can be added to the voters. A learner never votes. */
  readonly role: 'voter' | 'standby' | 'learner'
  /** `silent`: the node has left, or has not reported for three seconds. The other fields then describe its last report. */
  readonly state: 'ready' | 'catching-up' | 'no-quorum' | 'silent'
  /** The problems that the node reports of itself, the worst first. */
  readonly problems: Problem[]
  /** Nodes whose services this node reaches, itself included. */
  readonly reaches: number[]
  /** Nodes in the corosync.conf of this node, in ascending order; `null` if it follows no node list. */
  readonly nodeList: number[] | null
  /** Settings of this node that do not have their default, by name; `null` while it starts, or if you have prefixes. */
  readonly settings: Record<string, string> | null
  /** Index of the last entry that the node has applied. */
  readonly applied: number
  /** Entries up to this index are on the disk of the node; `null` without storage. */
  readonly stored: number | null
  /** Version of the replicated machine in the program. */
  readonly machineVersion: number
  /** Commands applied in the last second. */
  readonly commitsPerSecond: number
  /** Recent latency of the commands submitted at this node, including those that failed. */
  readonly latencyMs: { readonly p50: number; readonly p99: number } | null
  /** Commands submitted at this node that have no answer yet. */
  readonly openCommands: number
  /** Memory of the process. */
  readonly memoryBytes: number
  /** Start of the process, in milliseconds since 1970. */
  readonly startedMs: number
  /** `null` unless the node is draining. */
  readonly drain: Drain | null
  /** Age of the report in milliseconds; `null` without a report. Most fields are then placeholders. */
  readonly heardMs: number | null
}

/** The group as one node sees it. */
export interface Status {
  /** Id of the node that answers. */
  readonly node: number
  readonly group: string
  /** Parts of the replicated machine, such as `locks` and `store`. */
  readonly services: string[]
  /** Time of this answer, in milliseconds since 1970. */
  readonly timeMs: number
  /** Cluster time of this answer. It determines when leases end, and differs from `timeMs` after clocks were set. */
  readonly clusterTimeMs: number
  /** Sums `problems` up in one line. */
  readonly standing: Standing
  /** Everything that needs attention, the worst first. */
  readonly problems: Problem[]
  /** Whether this node is part of a majority. */
  readonly quorum: boolean
  readonly voters: {
    readonly nodeids: number[]
    readonly policy: 'majority' | 'votequorum'
    /** The new voters while the voters change; otherwise `null`. */
    readonly next: number[] | null
  }
  /** Id of the node that leads; `null` if there is none. */
  readonly leader: number | null
  /** Default lifetime of a lease, such as a lock session. It follows Corosync's timeouts. */
  readonly leaseMs: number
  /** Corosync's ring; `null` while Corosync is down on this node. */
  readonly ring: { readonly id: string; readonly nodeids: number[] } | null
  /** Oldest entry that /log still has. */
  readonly first: number
  /** The voters, and all other nodes that this one lists or reaches, by node id. */
  readonly nodes: NodeReport[]
}

/** The load of a node in one second. */
export interface Sample {
  /** End of the second that this sample covers, in milliseconds since 1970. */
  readonly timeMs: number
  readonly commitsPerSecond: number
  /** Median latency in milliseconds; `null` if no command was submitted at this node. */
  readonly p50: number | null
  readonly p99: number | null
}

/** One thing that a log entry did. */
export interface LogRecord {
  /** Index of the log entry. */
  readonly index: number
  /** Position within the entry, beginning with 0. */
  readonly place: number
  /** Time of day in the group, in milliseconds since 1970. */
  readonly timeMs: number
  readonly kind: 'command' | 'timer' | 'effect' | 'membership' | 'upgrade'
  /** Node at which the command was submitted; `null` for records of other kinds. */
  readonly node: number | null
  /** Part of the machine; `null` if the record concerns all of it. */
  readonly service: string | null
  readonly name: string
  /** Long values are shortened. */
  readonly input: unknown
  readonly outcome: 'done' | 'rejected' | 'failed'
  /** The result, or `{ code, message, data }` of a rejection, or `{ message }` of an error. */
  readonly detail: unknown
}

/** The answer of /log. */
export interface LogPage {
  /** Oldest entry that this node still has. */
  readonly first: number
  /** Last applied entry. */
  readonly last: number
  /** For older records, send this as `before`; `null` if there are none. */
  readonly before: number | null
  /** The newest first. An entry is never split, so there may be a few more records than `limit`. */
  readonly records: LogRecord[]
}

type PartKind = 'object' | 'table' | 'list' | 'value' | 'none'

/** A part of the replicated state, as it was after one entry. */
export interface StatePart {
  /** Index of that entry. */
  readonly index: number
  /** `none` if the state has no such part. */
  readonly kind: PartKind
  /** Number of parts inside this part; `null` for a value. */
  readonly size: number | null
  readonly value?: unknown
  readonly entries?: { key: string; kind: PartKind; size: number | null; preview: string }[] | undefined
  /** For the next parts, send this as `after`; `null` if there are none. */
  readonly after: string | null
}

/** How one entry changed a part of the state. */
export interface StateChange {
  readonly index: number
  readonly timeMs: number
  /** Records of this entry whose input contains a name from the part's path. If there are none, all its records. */
  readonly records: LogRecord[]
  /** Missing if the state had no such part. */
  readonly before?: unknown
  /** Missing if the state has no such part. */
  readonly after?: unknown
}

/** Changes of a part of the state. */
export interface ChangePage {
  /** Oldest entry that this node still has. */
  readonly first: number
  /** For earlier changes, send this as `before`; `null` if there are none. */
  readonly before: number | null
  /** The newest first. If they are long, there may be fewer than `limit`. */
  readonly changes: StateChange[]
}
