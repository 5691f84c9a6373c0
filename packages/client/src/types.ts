// Generated from the services' schemas. To update it, run: npm run docs -- --reference

import type { Page } from './base/calls.ts'

/** The operations of the service with the namespace `locks`. */
export interface LocksOperations {
  readonly commands: {
    /** Opens a session. A repeated id returns the existing session. */
    openSession(input: {
      readonly id?: string | undefined
      readonly program?: string | undefined
      readonly ttlMs?: number | undefined
      readonly lockDelayMs?: number | undefined
    }): {
      readonly ttlMs: number
      /** Cluster time until which the session lasts at least. */
      readonly expiresAtMs: number
      readonly session: string
      /** TTL that survives the failure of another host. */
      readonly defaultTtlMs: number
      /** How long nobody can renew a session when a host dies; 0 if unknown. */
      readonly failureDetectionMs: number
      /** Present if `ttlMs` is too short to survive the failure of a host. */
      readonly warning?: string | undefined
    }
    /** Renews a session, so that it does not expire. */
    keepAlive(input: { readonly session: string }): {
      readonly ttlMs: number
      /** Cluster time until which the session lasts at least. */
      readonly expiresAtMs: number
    }
    /** Closes a session, which releases all its locks. */
    closeSession(input: { readonly session: string }): undefined
    /** Requests locks, which are granted in one step. A repeated id continues the existing request. */
    acquire(input: {
      readonly session: string
      readonly id: string
      readonly generation?: number | undefined
      readonly wants: readonly WantedLock[]
      readonly owner?: string | undefined
      readonly waitMs?: number | null | undefined
      readonly reentrant?: boolean | undefined
      readonly detectDeadlock?: boolean | undefined
      readonly value?: string | null | undefined
    }): RequestStatus
    /** Releases what the request holds, or ends its wait. */
    release(input: {
      readonly session: string
      readonly id: string
      readonly generation?: number | undefined
    }): { readonly released: boolean }
    /** Changes the string that describes the holder to others. */
    proclaim(input: {
      readonly session: string
      readonly id: string
      readonly generation?: number | undefined
      readonly value: string | null
    }): undefined
    /** Sets a named value of a lock that the request holds; `null` removes it. */
    setValue(input: {
      readonly session: string
      readonly id: string
      readonly generation?: number | undefined
      readonly lock: string
      readonly name: string
      readonly value: string | null
    }): undefined
    /** Takes a lock from its holders, and all locks that they acquired together with it. */
    forceRelease(input: { readonly lock: string }): {
      /** Number of requests that held it. */
      readonly requests: number
    }
    /** Ends a session of any client. */
    endSession(input: { readonly session: string }): undefined
    /** Pauses or resumes all grants. */
    pause(input: { readonly paused: boolean }): undefined
  }
  readonly queries: {
    /** Lists all sessions, sorted by name. */
    sessions(input: {
      readonly prefix?: string | undefined
      readonly cursor?: string | undefined
      readonly limit?: number | undefined
    }): Page<SessionInfo>
    /** Shows a session with the locks that it holds and waits for. */
    session(input: { readonly session: string }): SessionDetails
    /** Returns what became of a request. */
    request(input: {
      readonly session: string
      readonly id: string
      readonly until?: 'decided' | 'lost' | undefined
    }): RequestStatus
    /** Lists the locks in use, sorted by name, each with its first holders and waiters. */
    list(input: {
      readonly prefix?: string | undefined
      readonly cursor?: string | undefined
      readonly limit?: number | undefined
    }): Page<LockInfo>
    /** Shows the holders, waiters and values of a lock, even if nobody uses it. */
    get(input: { readonly lock: string; readonly seen?: string | undefined }): TaggedLock
    /** Returns whether a fencing token belongs to a current holder. */
    validate(input: { readonly lock: string; readonly token: number }): boolean
    /** Returns whether an operator has paused all grants. */
    isPaused(input: undefined): boolean
    /** Lists the actions of operators, the oldest first. */
    audit(input: { readonly cursor?: string | undefined; readonly limit?: number | undefined }): Page<{
      readonly number: number
      /** Cluster time. */
      readonly atMs: number
      readonly by: string
      readonly action: string
      readonly details: Readonly<Record<string, string | number | boolean>>
    }>
  }
  readonly watches: {
    /** Reports the locks that a session loses, and its end. After `check`, read the status of its requests. */
    losses(input: {
      readonly session: string
    }):
      | { readonly type: 'check' }
      | { readonly type: 'lost'; readonly id: string; readonly reason: 'session-ended' | 'forced' }
      | { readonly type: 'session-ended'; readonly reason: 'closed' | 'expired' | 'ended-by-operator' }
    /** Reports the names of the locks that have changed. After `null`, any lock may have changed. */
    changes(input: { readonly prefix?: string | undefined }): readonly string[] | null
  }
}

/** The operations of the service with the namespace `store`. */
export interface StoreOperations {
  readonly commands: {
    /** Sets the values of several keys, in one transaction. */
    putAll(input: { readonly keys: readonly KeyContent[] }): {
      /** Revision of the store at which the change was made. */
      readonly version: number
    }
    /** Deletes the keys that start with a prefix, as many as one request may change. */
    deletePrefix(input: { readonly prefix: string }): {
      readonly deleted: number
      /** Keys that still have the prefix. Send another request to delete them. */
      readonly remaining: number
    }
    /** Drops the history of all keys before a revision. */
    compact(input: { readonly revision: number }): {
      /** Oldest revision that the store keeps. */
      readonly compacted: number
    }
  }
  readonly queries: {
    /** Lists the keys that start with a prefix, sorted by their bytes. */
    list(input: {
      readonly prefix?: string | undefined
      readonly cursor?: string | undefined
      readonly limit?: number | undefined
    }): KeyPage
    /** Lists the changes of a key that were not compacted, the newest first. */
    history(input: {
      readonly key: string
      readonly cursor?: string | undefined
      readonly limit?: number | undefined
    }): Page<KeyRevision>
  }
  readonly watches: {
    /** Reports the current keys with a prefix, and then their changes. No transaction is split. */
    changes(input: {
      readonly prefix?: string | undefined
      readonly after?: number | undefined
    }): readonly KeyChange[]
  }
}

/** Changes of a part of the state. */
export interface ChangePage {
  /** Oldest entry that this node still has. */
  readonly first: number
  /** For earlier changes, send this as `before`; `null` if there are none. */
  readonly before: number | null
  /** The newest first. If they are long, there may be fewer than `limit`. */
  readonly changes: readonly StateChange[]
}

/** A token or a client certificate, without its secret. */
export interface CredentialInfo {
  /** Names the credential in a request to revoke it. */
  readonly id: string
  readonly kind: 'token' | 'certificate'
  /** Milliseconds since 1970; `null` if it never expires. */
  readonly expiresAtMs: number | null
  /** Milliseconds since 1970. */
  readonly createdAtMs: number
  /** Name of the identity that created it. */
  readonly createdBy: string
}

/** A node takes no new work. */
export interface Drain {
  /** `resume`: an operator has drained the node. `restart`: it is stopping, or has stopped. */
  readonly until: 'resume' | 'restart'
  /**
   * Keys of the effects that the node still performs, such as runs of jobs. Empty for an identity with
   * prefixes.
   */
  readonly effects: readonly string[]
  /** Whether the node has not handed its leadership over yet. */
  readonly isLeading: boolean
}

/** The response of the routes below /drains. */
export interface DrainAnswer {
  readonly node: number
  /** `null` unless the node is draining. */
  readonly drain: Drain | null
}

/** An effect that has started, and has not finished. */
export interface EffectInfo {
  readonly key: string
  readonly name: string
  /** JSON as in /log: a Date is `{ $date }`, for example, and long values are shortened. */
  readonly input: unknown
  /** Labels that a node needs to perform the effect. */
  readonly labels: readonly string[]
  /** Number of the present or last attempt; 0 before the first. */
  readonly attempt: number
  /** Node that performs it; `null` while it waits. */
  readonly node: number | null
  /** Earliest time of the next attempt, in milliseconds since 1970; `null` while a node performs it. */
  readonly dueMs: number | null
  /** Why the last unsuccessful attempt has ended; `null` if there was none. */
  readonly lastError: string | null
}

/** Something that has happened in the group, as one node has seen it. */
export interface GroupEvent {
  /** Grows with each event of this node, and starts over when it restarts. */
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

/** An authenticated client. */
export interface Identity {
  readonly name: string
  /**
   * A reader may read, a client may also change data, and an operator may do everything. A fencer may only
   * report fenced nodes.
   */
  readonly role: 'reader' | 'client' | 'operator' | 'fencer'
  /** `null` if the identity may use all names. */
  readonly prefixes: Prefixes | null
  /** Whether a credential or the operator's socket proves this identity. Otherwise, the client may be anybody. */
  readonly isProven: boolean
}

/** An identity with its credentials. */
export interface IdentityInfo {
  readonly name: string
  /**
   * A reader may read, a client may also change data, and an operator may do everything. A fencer may only
   * report fenced nodes.
   */
  readonly role: 'reader' | 'client' | 'operator' | 'fencer'
  /** `null` if the identity may use all names. */
  readonly prefixes: Prefixes | null
  readonly credentials: readonly CredentialInfo[]
}

/**
 * The changes of one transaction have the same `version`. `current` means that all changes up to this revision of
 * the store were reported, and no later one. So it never comes in the middle of a transaction.
 */
export type KeyChange = KeyPut | KeyDeletion | { readonly type: 'current'; readonly revision: number }

/** A key with its value. */
export interface KeyContent {
  readonly key: string
  /** The exact key in base64. Present if it is not UTF-8: `key` then has replacement characters. */
  readonly keyBase64?: string | undefined
  readonly value: string
  /** Present if the value is not UTF-8. `value` is then in base64: see `decodeValue`. */
  readonly encoding?: 'base64' | undefined
}

export interface KeyDeletion {
  readonly type: 'delete'
  readonly key: string
  /** The exact key in base64. Present if it is not UTF-8: `key` then has replacement characters. */
  readonly keyBase64?: string | undefined
  /** Revision of the store at which the change was made. */
  readonly version: number
}

/** A part of a list of keys. */
export interface KeyPage {
  /** Revision of the store that all pages of this list show. */
  readonly revision: number
  readonly items: readonly KeyValue[]
  /** Selects the next page; `null` on the last one. */
  readonly cursor: string | null
}

export interface KeyPut extends KeyContent {
  readonly type: 'put'
  /** Revision of the store at which the change was made. */
  readonly version: number
}

/** A put or a deletion in the history of a key. */
export interface KeyRevision {
  /** Revision of the store at which the change was made. */
  readonly version: number
  /** `null` for a deletion. */
  readonly value: string | null
  /** Present if the value is not UTF-8. `value` is then in base64: see `decodeValue`. */
  readonly encoding?: 'base64' | undefined
  /** True if the key did not exist before. */
  readonly created: boolean
  /** Time of day in milliseconds since 1970. */
  readonly timeMs: number
  /** Name of the identity that made the change; `null` if the key has expired. */
  readonly by: string | null
}

/** A key as the store returns it. */
export interface KeyValue extends KeyContent {
  /** Revision of the store at which the change was made. */
  readonly version: number
  /** Cluster time at which the key expires, in milliseconds since 1970; `null` if it does not. */
  readonly expiresAtMs: number | null
}

/** A lock with its holders and waiters. */
export interface LockInfo {
  readonly lock: string
  /** Number of permits of a semaphore; 0 for an ordinary lock. */
  readonly permits: number
  /** Permits in use. For an ordinary lock, the number of exclusive holds: an owner can have several. */
  readonly used: number
  readonly sharers: number
  readonly waiting: number
  /** Cluster time until which the lock is blocked after a holder has lost its session; otherwise 0. */
  readonly delayedUntilMs: number
  /** Named values, which stay after the release. */
  readonly values: Readonly<Record<string, string>>
  /** The first holders, sorted by session and owner. */
  readonly holders: readonly RequestInfo[]
  /** The first waiters, in the order of the queue. */
  readonly waiters: readonly RequestInfo[]
}

/** The response of /log. */
export interface LogPage {
  /** Oldest entry that this node still has. */
  readonly first: number
  /** Last applied entry. */
  readonly last: number
  /** For older records, send this as `before`; `null` if there are none. */
  readonly before: number | null
  /** The newest first. An entry is never split, so there may be a few more records than `limit`. */
  readonly records: readonly LogRecord[]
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

/** A property at the top level of a machine's state. */
export interface MachineField {
  readonly name: string
  /** Number of rows; `null` unless the field is a table. */
  readonly rows: number | null
  /** Names of the table's indexes. */
  readonly indexes: readonly string[]
}

/** The shape of a machine, or of one part of a combined machine. */
export interface MachineShape {
  readonly service: string
  /** Version that the group runs; 0 if it is unknown, or the group does not have this part yet. */
  readonly version: number
  readonly fields: readonly MachineField[]
}

/** The response of /machine. */
export interface MachineShapes {
  /** Whether the services are parts of a combined machine. A path in /log then starts with the service. */
  readonly isCombined: boolean
  readonly services: readonly MachineShape[]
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
  /**
   * `silent`: the node has left, or has not reported for three seconds. The other fields then describe its last
   * report.
   */
  readonly state: 'ready' | 'catching-up' | 'no-quorum' | 'silent'
  /** The problems that this node reports of itself, the worst first. */
  readonly problems: readonly Problem[]
  /** Nodes whose services this node reaches, itself included. */
  readonly reaches: readonly number[]
  /** Nodes in the corosync.conf of this node, in ascending order; `null` if it follows no node list. */
  readonly nodeList: readonly number[] | null
  /**
   * Settings of this node that do not have their default, by name; `null` while it starts, and for an identity
   * with prefixes.
   */
  readonly settings: Readonly<Record<string, string>> | null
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

/** The response of POST /page-tokens. */
export interface PageAccess {
  /** URL of the web page; `null` if the node does not listen at a port. */
  readonly url: string | null
  /** Milliseconds since 1970. */
  readonly expiresAtMs: number
  /** Whether only this node accepts the token, because it has no majority. */
  readonly isLocal: boolean
}

/**
 * Prefixes of the names that an identity may use, by kind: `{ keys: ['app/'], locks: ['app/'] }`. It may use no
 * name of a kind that is missing.
 */
export type Prefixes = Readonly<Record<string, readonly string[]>>

/** Something that needs the attention of an operator. */
export interface Problem {
  /** Kind of the problem, for programs, such as `job-failing`. */
  readonly code: string
  /** The cause, without a full stop at the end. */
  readonly message: string
  /** The action that fixes the problem, without a full stop at the end. */
  readonly remedy: string
  /** The node that has the problem; `null` if it concerns the whole group. */
  readonly node: number | null
  /** True if a node or the group does not work. `Status.standing` is then not `ok`. */
  readonly isCritical: boolean
}

/** A request that holds a lock or waits for it. */
export interface RequestInfo {
  readonly session: string
  /** Program and host that opened the session, as its client has stated them; `null` if it has not. */
  readonly program: string | null
  readonly id: string
  readonly owner: string
  readonly mode: 'exclusive' | 'shared' | 'permits'
  /** Number of permits; 1 for an ordinary lock. */
  readonly count: number
  /** String that describes the holder to others, such as its address. */
  readonly value: string | null
  /** Fencing token, or `null` while the request waits. */
  readonly token: number | null
  /** Cluster time at which the request was granted, or started to wait. */
  readonly sinceMs: number
}

/** With `none`, the request neither waits nor holds anything. */
export type RequestStatus =
  | { readonly status: 'granted'; readonly tokens: Readonly<Record<string, number>> }
  | {
      readonly status: 'waiting'
      /** Number of other requests in the longest of its queues. */
      readonly others: number
    }
  | { readonly status: 'none' }

/** The first rows that match a search. */
export interface RowList {
  readonly items: readonly TableRow[]
  /** True if the node has stopped early, so that further items may match. */
  readonly isCut: boolean
}

/** The load of a node in one second. */
export interface Sample {
  /** End of the second that this sample covers, in milliseconds since 1970. */
  readonly timeMs: number
  readonly commitsPerSecond: number
  /** Median latency in milliseconds; `null` if no command was submitted here. */
  readonly p50: number | null
  readonly p99: number | null
}

/** A session with its requests. */
export interface SessionDetails extends SessionInfo {
  readonly requestList: readonly {
    readonly id: string
    readonly owner: string
    readonly wants: readonly WantedLock[]
    readonly value: string | null
    /** Fencing tokens by lock, or `null` while the request waits. */
    readonly tokens: Readonly<Record<string, number>> | null
  }[]
}

/** A session in a list. */
export interface SessionInfo {
  readonly session: string
  readonly client: string
  /** Program and host that opened the session, as its client has stated them; `null` if it has not. */
  readonly program: string | null
  readonly ttlMs: number
  /** Cluster time until which the session lasts at least. */
  readonly expiresAtMs: number
  readonly lockDelayMs: number
  /** Number of locks that are held or waited for. */
  readonly requests: number
}

/** A setting of the group, or of one node. */
export interface Setting {
  /** Such as `locks.ttlMaxMs`. A name that ends with `.*` stands for settings whose names the operator chooses. */
  readonly name: string
  /** Key in Corosync's map. */
  readonly key: string
  readonly description: string
  readonly type: 'integer' | 'number' | 'boolean' | 'string'
  /** Whether the setting belongs to one node, or to the group. */
  readonly scope: 'node' | 'group'
  /** The node that the setting belongs to; `null` for a setting of the group. */
  readonly node: number | null
  /** `null` if the setting has no value by default. */
  readonly default: SettingValue | null
  /**
   * The value in force; `null` if there is none, or if an upgraded node cannot read it until the group
   * switches.
   */
  readonly value: SettingValue | null
  /**
   * Origin of the value. `command`: `quorate config set`, the web page, or an application. `file`:
   * corosync.conf. `map`: Corosync's map, for example by `corosync-cmapctl`. A setting of one node is always
   * `default` or `map`, because the map keeps no origins.
   */
  readonly source: 'default' | 'command' | 'file' | 'map'
  /** The last change of a setting of the group; `null` if none is known. */
  readonly change: {
    /** Name of the identity; `null` if the change came from Corosync. */
    readonly by: string | null
    /** The node on which the change was made. */
    readonly node: number
    /** Milliseconds since 1970. */
    readonly atMs: number
  } | null
  /** Why the value in this node's map is not used; `null` if no value is rejected. */
  readonly refusal: string | null
}

/** The value of a setting. */
export type SettingValue = number | boolean | string

/** The worst problem that a node knows of, in one line. */
export interface Standing {
  readonly ok: boolean
  /** Kind of the problem, for programs; `ok` if there is none. */
  readonly code: string
  /** The problem, and what to do about it. */
  readonly message: string
}

/** How one entry changed a part of the state. */
export interface StateChange {
  readonly index: number
  readonly timeMs: number
  /**
   * Records of this entry whose input contains a name from the query parameter `path`. If there are none, all
   * records of the entry.
   */
  readonly records: readonly LogRecord[]
  /** Missing if the state had no such part. */
  readonly before?: unknown
  /** Missing if the state has no such part. */
  readonly after?: unknown
}

/** A part of the replicated state, as it was after one entry. */
export interface StatePart {
  /** Index of the entry after which the state was like this. */
  readonly index: number
  /** `none` if the state has no such part. */
  readonly kind: 'object' | 'table' | 'list' | 'value' | 'none'
  /** Number of parts inside this part; `null` for a value. */
  readonly size: number | null
  readonly value?: unknown
  readonly entries?:
    | readonly {
        readonly key: string
        readonly kind: 'object' | 'table' | 'list' | 'value' | 'none'
        readonly size: number | null
        readonly preview: string
      }[]
    | undefined
  /** For the next parts, send this as `after`; `null` if there are none. */
  readonly after: string | null
}

/** The group as one node sees it. */
export interface Status {
  /** Id of the node that answers. */
  readonly node: number
  readonly group: string
  /** Parts of the replicated machine, such as `locks` and `store`. */
  readonly services: readonly string[]
  /** Time of this answer, in milliseconds since 1970. */
  readonly timeMs: number
  /**
   * Cluster time of this answer. It determines when leases end, and differs from `timeMs` after clocks were
   * set.
   */
  readonly clusterTimeMs: number
  readonly standing: Standing
  /** Everything that needs attention, the worst first. */
  readonly problems: readonly Problem[]
  /** Whether this node is part of a majority. */
  readonly quorum: boolean
  readonly voters: {
    readonly nodeids: readonly number[]
    readonly policy: 'majority' | 'votequorum'
    /** The new voters while the voters change; otherwise `null`. */
    readonly next: readonly number[] | null
  }
  /** Id of the node that leads; `null` if there is none. */
  readonly leader: number | null
  /** Default lifetime of a lease, such as a lock session. It follows Corosync's timeouts. */
  readonly leaseMs: number
  /** Corosync's ring; `null` while Corosync is down here. */
  readonly ring: { readonly id: string; readonly nodeids: readonly number[] } | null
  /** Oldest entry that /log still has. */
  readonly first: number
  /** The voters, and all other nodes that this one lists or reaches, by node id. */
  readonly nodes: readonly NodeReport[]
}

/** An entry of a table. */
export interface TableRow {
  readonly key: string
  /** JSON as in /log: a Date is `{ $date }`, for example, and long values are shortened. */
  readonly value: unknown
}

/** A lock that is shown alone. */
export interface TaggedLock extends LockInfo {
  /** Changes with each change of the lock. */
  readonly tag: string
}

/** A timer that waits for its time. */
export interface TimerInfo {
  readonly key: string
  /** Name of the function that the timer calls. */
  readonly name: string
  /** JSON as in /log: a Date is `{ $date }`, for example, and long values are shortened. */
  readonly input: unknown
  /** Milliseconds since 1970; `null` while the next time of a cron expression is not known. */
  readonly dueMs: number | null
  /** Expression by which it repeats; `null` if it fires once. */
  readonly cron: string | null
}

/** The response of POST /voters. All lists are ascending node ids. */
export interface VotersAnswer {
  /** The voters before the change. */
  readonly from: readonly number[]
  /** The voters after the change. */
  readonly to: readonly number[]
  /** Nodes that must catch up before the change can begin. */
  readonly waitingFor: readonly number[]
  /** False after a dry run, and while nodes catch up. */
  readonly isDone: boolean
}

/** A lock of a request, and the mode in which it is wanted. */
export type WantedLock =
  | { readonly mode: 'exclusive' | 'shared'; readonly lock: string }
  | {
      readonly mode: 'permits'
      readonly lock: string
      readonly count: number
      /** Number of permits of the semaphore, the same in all requests. */
      readonly of: number
    }
