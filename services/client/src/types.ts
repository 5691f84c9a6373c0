// Generated from the services' schemas. To update it, run: npm run docs -- --reference

import type { Page } from './base/calls.ts'
import type { Change } from './base/streams/watches.ts'

/** The operations of the service with the namespace `admin`. */
export interface AdminOperations {
  readonly commands: {
    /** Adds a token to an identity, and creates the identity if it is new. Needs a proven identity. */
    createToken(input: {
      readonly identity: string
      readonly sha256: string
      readonly role?: 'reader' | 'client' | 'operator' | 'fencer' | undefined
      readonly prefixes?:
        | {
            readonly jobs?: readonly string[] | undefined
            readonly keys?: readonly string[] | undefined
            readonly locks?: readonly string[] | undefined
          }
        | undefined
      readonly allowLongerNames?: boolean | undefined
      readonly ttlMs?: number | undefined
    }): IdentityInfo
    /** Revokes the tokens and certificates of an identity, and returns them. Needs a proven identity. */
    revoke(input: { readonly identity: string; readonly id?: string | undefined }): IdentityInfo
    /** Adds a token for one hour to the client's own identity. Needs a proven identity. */
    createPageToken(input: { readonly sha256: string }): PageAccess
    /** Creates a short-lived token through the operator's socket, or lets its holder renew it. */
    delegate(input: {
      readonly sha256: string
      readonly role?: 'reader' | 'client' | 'operator' | 'fencer' | undefined
      readonly prefixes?:
        | {
            readonly jobs?: readonly string[] | undefined
            readonly keys?: readonly string[] | undefined
            readonly locks?: readonly string[] | undefined
          }
        | undefined
    }): Delegation
    /** Revokes a delegation. */
    endDelegation(input: { readonly sha256: string }): undefined
    /** Creates a certificate authority unless the group has one. All nodes then offer TLS to the network. */
    enableTls(input?: undefined): EnabledTls
    /** Deletes the certificate authority. All nodes then listen as they did before it was created. */
    disableTls(input?: undefined): undefined
    /** Issues a client certificate, and creates its identity if it is new. Needs a proven identity. */
    issueCertificate(input: {
      readonly identity: string
      readonly publicKey: string
      readonly role?: 'reader' | 'client' | 'operator' | 'fencer' | undefined
      readonly prefixes?:
        | {
            readonly jobs?: readonly string[] | undefined
            readonly keys?: readonly string[] | undefined
            readonly locks?: readonly string[] | undefined
          }
        | undefined
      readonly allowLongerNames?: boolean | undefined
      readonly ttlMs?: number | undefined
    }): {
      readonly name: string
      /**
       * A reader may read, a client may also change data, and an operator may do everything. A fencer may only
       * report fenced nodes.
       */
      readonly role: 'reader' | 'client' | 'operator' | 'fencer'
      /** `null` if the identity may use all names. */
      readonly prefixes: Prefixes | null
      readonly credentials: readonly CredentialInfo[]
      /** The certificate in PEM. */
      readonly cert: string
    }
    /** Drains a node until it is resumed: it takes no new work, and finishes its current work. */
    drain(input: { readonly node: number }): DrainResponse
    /** Resumes a node, so that it takes work again. */
    resume(input: { readonly node: number }): DrainResponse
    /** Keeps the group at its version, even if all voters have a newer build. */
    holdUpgrades(input?: undefined): UpgradeState
    /** Lets the group switch once all voters have a newer build. */
    releaseUpgrades(input?: undefined): UpgradeState
    /** Changes a setting of the group, or of this node until its Corosync restarts. */
    setSetting(input: {
      readonly name: string
      readonly node?: number | undefined
      readonly value: number | boolean | string
    }): Setting
    /** Restores the default of a setting. */
    unsetSetting(input: { readonly name: string; readonly node?: number | undefined }): Setting
    /** Adds and removes voters. If new voters are still catching up, repeat the request until `isDone`. */
    changeVoters(input: {
      readonly add?: readonly number[] | undefined
      readonly remove?: readonly number[] | undefined
      readonly dryRun?: boolean | undefined
    }): VotersResponse
    /** Reports that a node was switched off or reset. A false report can lose confirmed changes. */
    reportFenced(input: { readonly node: number; readonly atMs: number }): FencingOutcome
  }
  readonly queries: {
    /** Describes the group as this node sees it, even without a majority. */
    status(input?: undefined): Status
    /** Returns `replica.status`: everything that the local replica knows about itself. */
    replica(input?: undefined): Readonly<Record<string, unknown>>
    /** Returns the load of this node in each second of the last ten minutes, oldest first. */
    load(input?: undefined): readonly Sample[]
    /** Returns the most recent events that this node has seen since it started, oldest first. */
    timeline(input?: undefined): readonly GroupEvent[]
    /** Returns the cluster time, the group's monotonic clock, for the header Quorate-Deadline. */
    time(input?: undefined): {
      /** Milliseconds of cluster time. */
      readonly nowMs: number
    }
    /** Returns the name and the permissions of the client. */
    identity(input?: undefined): Identity
    /** Lists all identities with their tokens and certificates. Needs a proven identity. */
    identities(input?: undefined): readonly IdentityInfo[]
    /** Shows whether a node is draining, and what work it has left. */
    getDrain(input: { readonly node: number }): DrainResponse
    /** Checks whether the group should be recovered from this node. Only the operator's socket serves this. */
    checkRecovery(input: { readonly voters?: readonly number[] | undefined }): RecoveryPlan
    /** Lists the settings of the group and of this node. */
    settings(input: { readonly prefix?: string | undefined }): readonly Setting[]
    /** Returns a setting. */
    setting(input: { readonly name: string }): Setting
    /** Returns the most recent commands and other log records. */
    log(input: {
      readonly before?: number | undefined
      readonly limit?: number | undefined
      readonly service?: string | undefined
      readonly text?: string | undefined
      readonly renewals?: 'shown' | 'hidden' | undefined
    }): LogPage
    /** Returns a part of the state as it was after an entry. */
    logState(input: {
      readonly index: number
      readonly path?: readonly string[] | undefined
      readonly after?: string | undefined
      readonly limit?: number | undefined
    }): StatePart
    /** Finds the entries that changed a part of the state. */
    logChanges(input: {
      readonly path?: readonly string[] | undefined
      readonly before?: number | undefined
      readonly limit?: number | undefined
    }): ChangePage
    /** Returns the fields of the state of each service, and the sizes of its tables. */
    machine(input?: undefined): MachineShapes
    /** Returns the state, a field of it, or a row of a table. */
    value(input: {
      readonly service?: string | undefined
      readonly field?: string | undefined
      readonly key?: string | undefined
    }): {
      /** JSON as in the log: a Date is `{ $date }`, for example, and long values are shortened. */
      readonly value: unknown
    }
    /** Searches a table by key, or by an index. */
    rows(input: {
      readonly service?: string | undefined
      readonly search?: string | undefined
      readonly limit?: number | undefined
      readonly table: string
      readonly index?: string | undefined
    }): RowList
    /** Lists the pending timers, soonest first. */
    timers(input: {
      readonly service?: string | undefined
      readonly search?: string | undefined
      readonly limit?: number | undefined
    }): {
      readonly items: readonly TimerInfo[]
      /** True if the search stopped early, so more items may match. */
      readonly isCut: boolean
    }
    /** Lists the effects that have not finished, with their attempts and last errors. */
    effects(input: {
      readonly service?: string | undefined
      readonly search?: string | undefined
      readonly limit?: number | undefined
    }): {
      readonly items: readonly EffectInfo[]
      /** True if the search stopped early, so more items may match. */
      readonly isCut: boolean
    }
  }
  readonly watches: {
    /** Reports the status immediately, and then each second. */
    status(input?: undefined): Status
    /** Reports the events that this node has kept, and then new ones. */
    timeline(input?: undefined): TimelineUpdate
    /** Reports the records of new entries. */
    log(input?: undefined): LogUpdate
  }
}

/** The operations of the service with the namespace `locks`. */
export interface LocksOperations {
  readonly commands: {
    /** Opens a session. A repeated id returns the existing session. */
    openSession(input: {
      readonly id?: string | undefined
      readonly application?: string | undefined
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
    /** Releases what the request holds, or cancels its wait. */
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
    forceRelease(input: { readonly lock: string; readonly token?: number | undefined }): {
      /** Number of requests that held it. */
      readonly requests: number
    }
    /** Closes a session of any client. */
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
    isPaused(input?: undefined): boolean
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
    /** Reports the locks in use as `list` shows them, and then their changes. */
    locks(input: { readonly prefix?: string | undefined }): readonly Change<LockInfo>[]
    /** Reports the names of the locks that have changed. After `null`, any lock may have changed. */
    changes(input: { readonly prefix?: string | undefined }): readonly string[] | null
  }
}

/** The operations of the service with the namespace `store`. */
export interface StoreOperations {
  readonly commands: {
    /** Sets the value of a key. With ttlMs, the key expires. */
    put(input: {
      readonly key: string
      readonly condition?: Condition | undefined
      readonly value: string
      readonly encoding?: 'base64' | undefined
      readonly ttlMs?: number | undefined
      readonly keepLease?: boolean | undefined
    }): {
      /** Revision of the store at which the change was made. */
      readonly revision: number
    }
    /** Renews the lease of a key. Its revision stays. */
    renew(input: {
      readonly key: string
      readonly condition?: Condition | undefined
      readonly ttlMs: number
    }): {
      /** Revision of the store at which the change was made. */
      readonly revision: number
      /** Cluster time at which the key expires, in milliseconds since 1970; `null` if it does not. */
      readonly expiresAtMs: number | null
    }
    /** Deletes a key. */
    delete(input: {
      readonly key: string
      readonly condition?: Condition | undefined
      readonly dryRun?: boolean | undefined
    }): {
      /** Revision that the key had. */
      readonly revision: number
    }
    /** Sets the values of several keys, in one transaction. */
    putAll(input: { readonly keys: readonly KeyContent[]; readonly dryRun?: boolean | undefined }): {
      /** Revision of the store at which the change was made. */
      readonly revision: number
    }
    /** Adds keys and leases of an etcd with their revisions and ids, and compacts the whole history. */
    import(input: {
      readonly revision: number
      readonly leaseOwner?: string | undefined
      readonly leases: readonly ImportedLease[]
      readonly keys: readonly ImportedKey[]
    }): {
      /** New revision of the store. */
      readonly revision: number
    }
    /** Checks a part of an import, as if the keys with the prefix were deleted. checkRoom checks the quotas. */
    checkImport(input: {
      readonly revision: number
      readonly leaseOwner?: string | undefined
      readonly leases: readonly {
        /** Id of a lease, as a decimal number. */
        readonly id: string
        readonly ttlMs: number
        /** Number of its keys in all parts of the import. */
        readonly keys: number
      }[]
      readonly keys: readonly ImportedKey[]
      readonly prefix?: string | undefined
    }): undefined
    /** Deletes the keys that start with a prefix, as many as one request may change. */
    deletePrefix(input: { readonly prefix: string | null; readonly dryRun?: boolean | undefined }): {
      readonly deleted: number
      /** Keys that still have the prefix. Send another request to delete them. */
      readonly remaining: number
    }
    /** Drops the history of all keys before a revision. */
    compact(input: { readonly revision: number; readonly dryRun?: boolean | undefined }): {
      /** Oldest revision that the store keeps. */
      readonly compacted: number
    }
  }
  readonly queries: {
    /** Returns a key; `null` if it does not exist. */
    get(input: { readonly key: string }): KeyValue | null
    /** Lists the keys that start with a prefix, sorted by their bytes. */
    list(input: {
      readonly prefix?: string | undefined
      readonly exact?: boolean | undefined
      readonly cursor?: string | undefined
      readonly limit?: number | undefined
    }): KeyPage
    /** Lists the keys that start with a prefix, with one item for each subfolder. A slash ends a folder. */
    folder(input: {
      readonly prefix?: string | undefined
      readonly text?: string | undefined
      readonly cursor?: string | undefined
      readonly limit?: number | undefined
    }): Page<FolderItem>
    /** Lists the changes of a key that were not compacted, the newest first. */
    history(input: {
      readonly key: string
      readonly cursor?: string | undefined
      readonly limit?: number | undefined
    }): Page<KeyRevision>
    /** Checks that the quotas and the memory of the group have room for further keys and leases. */
    checkRoom(input: {
      readonly keys: number
      readonly bytes: number
      readonly keyBytes?: number | undefined
      readonly leases?: number | undefined
      readonly replaces?: string | undefined
    }): undefined
  }
  readonly watches: {
    /** Reports the current keys with a prefix, and then their changes. No transaction is split. */
    changes(input: {
      readonly prefix?: string | undefined
      readonly exact?: boolean | undefined
      readonly after?: number | undefined
      readonly historyId?: string | undefined
    }): readonly KeyChange[]
  }
}

/** The operations of the service with the namespace `jobs`. */
export interface JobsOperations {
  readonly commands: {
    /** Creates or replaces a job. */
    put(input: {
      readonly job: string
      readonly spec: JobSpec
      readonly condition?: Condition | undefined
      readonly paused?: boolean | undefined
    }): JobChange
    /** Deletes a job with its history, and stops its runs. */
    delete(input: { readonly job: string; readonly condition?: Condition | undefined }): undefined
    /** Pauses or resumes a job. A paused job starts only by hand. */
    pause(input: { readonly job: string; readonly paused: boolean }): undefined
    /** Lets a group that was restored from a backup run jobs. */
    resumeRestored(input?: undefined): {
      /** False if the jobs were not on hold. */
      readonly resumed: boolean
    }
    /** Starts a job now. */
    run(input: { readonly job: string }): {
      /** Ids of the new runs: several if the job runs on every node. */
      readonly runs: readonly number[]
    }
    /** Stops a run, if it has not finished yet. */
    stop(input: { readonly run: number }): undefined
    /** Renews the lease on a run. An application does this before it starts the run, and then regularly. */
    renewAttempt(input: {
      readonly run: number
      readonly token: number
      readonly node: number
      readonly output?: string | undefined
      readonly omitted?: number | undefined
    }): RunLease
    /** Reports how a run has ended. */
    endAttempt(input: {
      readonly run: number
      readonly token: number
      readonly node: number
      readonly output?: string | undefined
      readonly omitted?: number | undefined
      readonly ok: boolean
      readonly message?: string | undefined
    }): undefined
  }
  readonly queries: {
    /** Lists jobs by name, each with its next time and its last runs. */
    list(input: {
      readonly prefix?: string | undefined
      readonly text?: string | undefined
      readonly state?: 'running' | 'failed' | 'overdue' | 'paused' | undefined
      readonly relatedTo?: readonly string[] | undefined
      readonly cursor?: string | undefined
      readonly limit?: number | undefined
    }): Page<JobInfo>
    /** Returns a job with its next times and its runs. */
    get(input: { readonly job: string }): JobDetails
    /** Makes those checks of put or delete that do not depend on other jobs, and measures the change. */
    checkChange(input: {
      readonly job: string
      /** Default: the job would be deleted. */
      readonly spec?: JobSpec | undefined
    }): readonly QuotaUse[]
    /** Lists runs, the newest first. */
    runs(input: {
      readonly job?: string | undefined
      readonly status?: RunStatus | undefined
      readonly text?: string | undefined
      readonly cursor?: string | undefined
      readonly limit?: number | undefined
    }): Page<RunInfo>
    /** Returns a run with its attempts. */
    getRun(input: { readonly run: number }): RunDetails
    /** Returns the output of a run. Only the end of a long output is kept. */
    output(input: { readonly run: number; readonly from?: number | undefined }): string
    /** Returns what ran, what comes next, and what the nodes can run. */
    schedule(input: {
      readonly fromMs?: number | undefined
      readonly untilMs?: number | undefined
      readonly text?: string | undefined
      readonly limit?: number | undefined
    }): Schedule
    /** Counts the jobs in each state. A job can be in several. */
    totals(input?: undefined): JobTotals
  }
  readonly watches: {
    /** Reports the output of a run as it is written, and then its end. */
    output(input: {
      readonly run: number
      readonly from?: number | undefined
      readonly dueMs?: number | undefined
    }):
      | {
          readonly type: 'output'
          readonly text: string
          /** Position after the last character of `text`. */
          readonly end: number
        }
      | { readonly type: 'end'; readonly run: RunInfo }
    /** Reports the names of the jobs that have changed. After `null`, any job may have changed. */
    changes(input?: undefined): readonly string[] | null
    /** Assigns runs to an application, and asks it to stop them. */
    attempts(input: {
      readonly handlers: readonly string[]
    }): { readonly type: 'run'; readonly run: HandlerRun } | { readonly type: 'stop'; readonly run: number }
  }
}

/** The operations of the service with the namespace `cluster`. */
export interface ClusterOperations {
  readonly commands: {
    /** Registers a join token whose invitation root has written on this host. */
    createToken(input: { readonly proof: string }): {
      /** Names the token, also in the audit. */
      readonly id: string
    }
    /** Revokes a join token of any host. A host that has joined with it stays in the cluster. */
    revokeToken(input: { readonly id: string }): undefined
    /** Binds a join token to a host, and gives that host Corosync's configuration and key. */
    claimInvitation(input: { readonly proof: string; readonly secret: string }): {
      /** Corosync's configuration and key, encrypted with the join token. */
      readonly sealed: string
    }
    /** Adds a host that has a join token to the node list. */
    join(input: {
      readonly proof: string
      readonly secret: string
      readonly name: string
      readonly addresses: readonly (string | string)[]
    }):
      | {
          /** Node id of the new host. */
          readonly node: number
          /** Changes that the node list of the invitation may lack. */
          readonly changes: {
            readonly added: readonly {
              readonly nodeid: number
              readonly name: string
              readonly addresses: readonly string[]
            }[]
            readonly removed: readonly number[]
          }
        }
      | {
          /** The event that must happen first. Then send the command again. */
          readonly waitingFor: string
          /** The job runs that must finish, such as `run 7 of backup`. */
          readonly runs?: readonly string[] | undefined
        }
    /** Drains a node, and takes its vote. It then stops, and leaves the node list. */
    remove(input: { readonly node: number; readonly killJobs?: boolean | undefined }):
      | {
          /** The voters after the removal. */
          readonly voters: readonly number[]
        }
      | {
          /** The event that must happen first. Then send the command again. */
          readonly waitingFor: string
          /** The job runs that must finish, such as `run 7 of backup`. */
          readonly runs?: readonly string[] | undefined
        }
  }
  readonly queries: {
    /** Lists the join tokens of all hosts that are neither expired nor revoked. */
    tokens(input?: undefined): readonly JoinTokenInfo[]
    /** Lists the services that run on other hosts of the cluster, but not on this node's host. */
    absentServices(input?: undefined): readonly AbsentService[] | null
    /** Returns the hosts that have joined and left, as this node knows them. Only for other nodes. */
    roster(input: { readonly token: string }): {
      readonly added: readonly {
        readonly nodeid: number
        readonly name: string
        readonly addresses: readonly string[]
      }[]
      readonly removed: readonly number[]
    }
  }
  readonly watches: object
}

/** A service of the cluster that does not run on a host. */
export interface AbsentService {
  /** Name of its CLI. */
  readonly name: string
  /** True if its group counts on this host's vote. */
  readonly isVoter: boolean
}

/** An attempt of a run that has started on a node. */
export interface AttemptInfo {
  /** Number of the current or last attempt; 0 before the first. */
  readonly attempt: number
  /**
   * Node of the current or last attempt. Until the first attempt starts, the node that must run it, or `null`
   * if no particular node must run it.
   */
  readonly node: number | null
  /** Fencing token of the current or last attempt; 0 before the first. */
  readonly token: number
  readonly status: RunStatus
  /** Why it waits, was skipped or has failed; may be empty. */
  readonly message: string
  readonly endedMs: number | null
  readonly exitCode: number | null
  readonly startedMs: number
  /** Positions of the attempt's own part in the output of the run. */
  readonly output: { readonly start: number; readonly end: number }
}

/** Changes to a part of the state. */
export interface ChangePage {
  /** Oldest entry that this node still has. */
  readonly first: number
  /** For earlier changes, send this as `before`; `null` if there are none. */
  readonly before: number | null
  /** Newest first. If they are long, there may be fewer than `limit`. */
  readonly changes: readonly StateChange[]
}

/**
 * Condition for a change. `present` and `absent` say whether the thing must exist. A number is the revision that it
 * must have. If the condition is not met, the service rejects the change.
 */
export type Condition = 'any' | 'present' | 'absent' | number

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

/** Where a delegation can be used. */
export interface Delegation {
  /** Id of the node that responds. */
  readonly node: number
  /** All nodes, with their HTTPS URLs on Corosync's links. If no node has one, no token was created. */
  readonly nodes: readonly { readonly node: number; readonly urls: readonly string[] }[]
  /** The group's CA certificate in PEM; `null` with the operator's own certificates. */
  readonly ca: string | null
  /** The token expires after this time, unless the request is repeated. */
  readonly ttlMs: number
}

/** The reason why a run was started. An event of another job comes with a description for people. */
export type DescribedCause =
  | { readonly type: 'schedule' }
  | { readonly type: 'person'; readonly by: string }
  | {
      readonly type: 'job'
      readonly job: string
      /**
       * An event of a job after which other jobs can run. `broken`: its first failure, or the first since its last
       * success. `recovered`: its first success after a failure, or after it was overdue.
       */
      readonly on: JobEvent
      /** Run of that job; `null` for the event `overdue`, which has none. */
      readonly run: number | null
      readonly message: string
      /** Node on which the run started last; `null` if there is none. */
      readonly node: number | null
      /** Host name of that node. */
      readonly host: string | null
      /** The last lines of the run's output, at most 1,000 characters. Empty for the event `success`. */
      readonly output: string
      /** URL at which the web page shows the run, or else the job; `null` if there is no page. */
      readonly link: string | null
      /** Several lines that say what has happened, on which host, with `output` and `link`. */
      readonly text: string
    }

/** The state of a draining node, which takes no new work. */
export interface Drain {
  /** `resume`: an operator has drained the node. `restart`: it is stopping, or has stopped. */
  readonly until: 'resume' | 'restart'
  /**
   * Keys of the effects that the node still performs, such as runs of jobs. Empty for an identity with
   * prefixes.
   */
  readonly effects: readonly string[]
  /** True until the node has handed over its leadership. */
  readonly isLeading: boolean
}

/** A node and its drain. */
export interface DrainResponse {
  readonly node: number
  /** `null` unless the node is draining. */
  readonly drain: Drain | null
}

/** An effect that has started but not finished. */
export interface EffectInfo {
  readonly key: string
  readonly name: string
  /** JSON as in the log: a Date is `{ $date }`, for example, and long values are shortened. */
  readonly input: unknown
  /** Labels that a node needs to perform the effect. */
  readonly labels: readonly string[]
  /** Number of the current or last attempt; 0 before the first. */
  readonly attempt: number
  /** Node that performs it; `null` while it waits. */
  readonly node: number | null
  /** Milliseconds since 1970; `null` if it started before protocol version 3. */
  readonly startedMs: number | null
  /** Earliest time of the next attempt, in milliseconds since 1970; `null` while a node performs it. */
  readonly dueMs: number | null
  /** Reason for the most recent failed attempt; `null` if there was none. */
  readonly lastError: string | null
}

/** How clients reach a node over TLS. */
export interface EnabledTls {
  /** The CA's certificate in PEM. */
  readonly ca: string
  /** URL of this node for other hosts; null if they cannot reach it. */
  readonly url: string | null
  /** Whether this node uses the certificate of --tls-cert instead. */
  readonly hasOwnCertificate: boolean
}

/** The state of a group after a fencing report. */
export interface FencingOutcome {
  /** True if the group already worked without the node. */
  readonly wasWorking: boolean
  /** Why the group still cannot commit, and what to do; `null` if it can. */
  readonly obstacle: string | null
}

/** A key or a subfolder. */
export type FolderItem =
  | {
      readonly type: 'key'
      readonly key: string
      /** The exact key in base64. Present if it is not UTF-8: `key` then has replacement characters. */
      readonly keyBase64?: string | undefined
      /** Revision of the store at which the change was made. */
      readonly revision: number
      /** The first 100 bytes of the value. */
      readonly preview: {
        readonly value: string
        /** Present if the value is not UTF-8. `value` is then in base64: see `decodeValue`. */
        readonly encoding?: 'base64' | undefined
      }
    }
  | {
      readonly type: 'folder'
      /** Prefix of its keys, which ends with a slash. */
      readonly key: string
      /** Number of its keys, including those in its subfolders. */
      readonly count: number
    }

/** An event in the group, as one node observed it. */
export interface GroupEvent {
  /** Grows with each event of this node, and starts over when it restarts. */
  readonly id: number
  /** In milliseconds since 1970. */
  readonly timeMs: number
  /** Such as `ring`, `round`, `transfer`, `voters`, `problem` or `run`. */
  readonly kind: string
  readonly level: 'info' | 'warn'
  readonly message: string
  /** The values in the message, for applications. They depend on the kind. */
  readonly facts: Readonly<Record<string, unknown>>
}

/** A run as its application receives it. */
export interface HandlerRun {
  readonly run: number
  /** The node that has assigned this attempt. */
  readonly node: number
  readonly job: string
  readonly dueMs: number
  /** Number of this attempt, starting with 1. */
  readonly attempt: number
  readonly cause: DescribedCause
  readonly handler: string
  readonly input: unknown
  /** Fencing token of this attempt. */
  readonly token: number
  /** Fencing token of the job's `lock`; `null` if it has none. */
  readonly lockToken: number | null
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

/** A key as an etcd has it. */
export interface ImportedKey {
  readonly content: KeyContent
  readonly createRevision: number
  readonly modRevision: number
  /** etcd's version: the number of puts since the key was created. */
  readonly version: number
  /** Id of a lease, as a decimal number. */
  readonly lease?: string | undefined
}

/** A lease as an etcd has it. */
export interface ImportedLease {
  /** Id of a lease, as a decimal number. */
  readonly id: string
  readonly ttlMs: number
}

/** The result of creating or replacing a job. */
export interface JobChange {
  readonly revision: number
  readonly created: boolean
  /** False if the job was the same already. */
  readonly changed: boolean
}

/** A job with its next times and its last runs. */
export interface JobDetails extends JobInfo {
  /** The next times at which it is due. */
  readonly next: readonly number[]
  /** The newest runs first. */
  readonly runs: readonly RunInfo[]
}

/** Event of the job in `after` that starts this one. Default: success. */
export type JobEvent = 'success' | 'failure' | 'broken' | 'recovered' | 'overdue'

/** A job in a list. */
export interface JobInfo {
  readonly name: string
  readonly spec: JobSpec
  /** Grows with each change of the spec. */
  readonly revision: number
  /** Name of the client that has changed the job last. */
  readonly by: string
  readonly changedMs: number
  readonly isPaused: boolean
  /** Whether a run has failed since the last success, on any node. */
  readonly isBroken: boolean
  /** Whether the time `overdueAfter` has passed without a successful run. False while it is paused. */
  readonly isOverdue: boolean
  readonly lastSuccessMs: number | null
  /** When it is due next; `null` if it is paused or has no such time. */
  readonly nextMs: number | null
  /**
   * The newest run; a skipped one only if all recent runs were skipped. With `nodes: every`, the worst of the
   * newest runs of the nodes.
   */
  readonly last: RunInfo | null
  /** The last 10 runs at most, the oldest first. With `nodes: every`, the worst of each due time. */
  readonly recent: readonly { readonly id: number; readonly status: RunStatus }[]
  /** Number of runs that have not ended. */
  readonly running: number
  /** Present nodes that can run it. */
  readonly nodes: readonly number[]
  /** Why the event in `after` and `on` cannot occur, such as `there is no job 'dump'`; otherwise `null`. */
  readonly missingCause: string | null
}

/** Limits of each process of a command. */
export interface JobLimits {
  /** CPU time. The operating system counts whole seconds. */
  readonly cpu?: string | undefined
  /** Address space of each process: a number of MiB, or a size such as `2GiB`. */
  readonly memoryMb?: number | string | undefined
  /** From 0 to 19. It is added to the niceness of the service. */
  readonly nice?: number | undefined
}

/** A node that can run jobs. */
export interface JobNodeInfo {
  readonly nodeid: number
  /** Labels that jobs can need, such as `command` or `user backup`. */
  readonly labels: readonly string[]
  readonly isPresent: boolean
}

/** An HTTP request. It succeeds with a status from 200 to 299. */
export interface JobRequest {
  /** A request has exactly one of `url` and `urlFile`. */
  readonly url?: string | undefined
  /** Path of a file on the node that contains a secret URL. The job's `user` must be able to read it. */
  readonly urlFile?: string | undefined
  /** Default: POST. */
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE' | undefined
  readonly headers?: Readonly<Record<string, string>> | undefined
  /** Secret headers. Each value is the path of a file on the node, as for `urlFile`. */
  readonly headerFiles?: Readonly<Record<string, string>> | undefined
  readonly body?: string | undefined
}

/** A job. It needs exactly one of `command`, `request` and `handler`. Durations are strings such as `1h 30m`. */
export interface JobSpec {
  readonly description?: string | undefined
  /** Cron expression, such as `0 2 * * *`. */
  readonly cron?: string | undefined
  /** Time zone of `cron`, such as `Europe/Berlin`. Default: UTC. */
  readonly timeZone?: string | undefined
  /** Time between two starts, at least 1s. */
  readonly every?: string | undefined
  /** Runs once, at this time, such as `2027-01-01T02:00:00Z`. */
  readonly at?: string | undefined
  /** Runs after this other job, or after any other job (`*`). */
  readonly after?: string | '*' | undefined
  readonly on?: JobEvent | undefined
  /** Command line for `sh -c`. */
  readonly command?: string | undefined
  /** User who runs the command, and reads the files with secrets. Default: the node's first permitted user. */
  readonly user?: string | undefined
  /** Working directory of the command, as an absolute path. Default: the user's home. */
  readonly directory?: string | undefined
  readonly env?: Readonly<Record<string, string>> | undefined
  /**
   * Secret environment variables. Each value is the path of a file on the node, which `user` must be able to
   * read.
   */
  readonly envFiles?: Readonly<Record<string, string>> | undefined
  readonly limits?: JobLimits | undefined
  readonly request?: JobRequest | undefined
  /** Name of a function in an application that is connected to the service. */
  readonly handler?: string | undefined
  /** Argument of the handler. */
  readonly input?: unknown
  /** `any`: one node performs the run. `every`: each suitable node gets its own run. Default: any. */
  readonly nodes?: 'any' | 'every' | undefined
  /** Tag that a node must have to run the job. */
  readonly tag?: string | undefined
  /** Lock that a run holds. */
  readonly lock?: string | undefined
  /**
   * Rule for a run that is due while another run of the job has not ended. With `queue`, one run waits. With
   * `replace`, the other run is stopped first. Default: `skip`, or `allow` for a job with `after`. The last
   * time of a schedule, such as `at`, waits by default.
   */
  readonly overlap?: 'skip' | 'allow' | 'queue' | 'replace' | undefined
  /**
   * Rule for times at which the group could not run the job. `once`: one run makes up for all times of an
   * outage. `all`: each time gets its run, one after the other. `skip`: they get no run. A time is not missed
   * if its run is at most a minute late, and starts before the next time. Default: once.
   */
  readonly missed?: 'once' | 'skip' | 'all' | undefined
  /** Missed times that are longer ago than this get no run. Minimum: 1m. Default: 1d. */
  readonly missedFor?: string | undefined
  /** Number of retries after a failure. Default: 0, or 10 if `on` is not `success`. */
  readonly retries?: number | undefined
  /** Time before the first retry. It doubles with each further retry, up to an hour. Default: 10s. */
  readonly retryAfter?: string | undefined
  /** Longest time of an attempt. Default: 1d, or 5m for a request. */
  readonly timeout?: string | undefined
  /**
   * Rule for a run whose node dies. `retry`: the run starts again, on another node if possible. `fail`: the run
   * ends as lost. After five lost nodes, the run ends as lost even with `retry`. Default: retry.
   */
  readonly whenLost?: 'retry' | 'fail' | undefined
  /** Maximum of a random delay before each run, unless a person starts it. Default: 0s. */
  readonly delay?: string | undefined
  /** No run starts after this time. */
  readonly expires?: string | undefined
  /** The job is overdue if no run has succeeded for this long. Minimum: 1m. */
  readonly overdueAfter?: string | undefined
  /**
   * Number of ended runs to keep, and as many failed ones besides. With `nodes: every`, it counts for each
   * node. Default: 20.
   */
  readonly keepRuns?: number | undefined
  /** How long to keep ended runs. Default: 30d. */
  readonly keepFor?: string | undefined
}

/** Numbers of jobs. A job can count for several states. */
export interface JobTotals {
  readonly jobs: number
  /** Jobs with a run that has not ended. */
  readonly running: number
  /** Jobs with a failed run since their last success. */
  readonly failed: number
  readonly overdue: number
  readonly paused: number
}

/** A join token, without its secret. */
export interface JoinTokenInfo {
  /** Names the token, also in the audit. */
  readonly id: string
  /** Id of the node at which the token works. */
  readonly inviter: number
  /** In milliseconds since 1970. */
  readonly expiresAtMs: number
  /** True if a host has fetched Corosync's key with the token. */
  readonly isUsed: boolean
  /** Node id of that host; null until it is in the node list. */
  readonly node: number | null
}

/**
 * The changes of one transaction have the same `revision`. `current` means that all changes up to this revision of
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
  readonly revision: number
}

/** A part of a list of keys. */
export interface KeyPage {
  /** Revision of the store that all pages of this list show. */
  readonly revision: number
  /** Identifies the history to which the revision belongs. Pass both to the watch `changes`. */
  readonly historyId: string
  readonly items: readonly KeyValue[]
  /** Selects the next page; `null` on the last one. */
  readonly cursor: string | null
}

export interface KeyPut extends KeyContent {
  readonly type: 'put'
  /** Revision of the store at which the change was made. */
  readonly revision: number
}

/** A put or a deletion in the history of a key. */
export interface KeyRevision {
  /** Revision of the store at which the change was made. */
  readonly revision: number
  /** `null` for a deletion. */
  readonly value: string | null
  /** Present if the value is not UTF-8. `value` is then in base64: see `decodeValue`. */
  readonly encoding?: 'base64' | undefined
  /** True if the key did not exist before. */
  readonly created: boolean
  /** True if the value had a TTL or another lease. Nodes of version 0.2 do not send this field. */
  readonly hasLease?: boolean | undefined
  /** Time of day in milliseconds since 1970. */
  readonly timeMs: number
  /** Name of the identity that made the change; `null` if the key has expired. */
  readonly by: string | null
}

/** A key as the store returns it. */
export interface KeyValue extends KeyContent {
  /** Revision of the store at which the change was made. */
  readonly revision: number
  /** Cluster time at which the key expires, in milliseconds since 1970; `null` if it does not. */
  readonly expiresAtMs: number | null
  /** Id of the key's lease in hex. Present if a client of etcd's API granted it. */
  readonly lease?: string | undefined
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
  /** Highest fencing token of all holders, which `forceRelease` takes; `null` if there are none. */
  readonly highestToken: number | null
  /** Named values, which stay after the release. */
  readonly values: Readonly<Record<string, string>>
  /** The first holders, sorted by session and owner. */
  readonly holders: readonly RequestInfo[]
  /** The first waiters, in the order of the queue. */
  readonly waiters: readonly RequestInfo[]
}

/** The most recent log records. */
export interface LogPage {
  /** Oldest entry that this node still has. */
  readonly first: number
  /** Last applied entry. */
  readonly last: number
  /** For older records, send this as `before`; `null` if there are none. */
  readonly before: number | null
  /** Newest first. An entry is never split, so there may be a few more records than `limit`. */
  readonly records: readonly LogRecord[]
}

/** One thing that a log entry did. */
export interface LogRecord {
  /** Index of the log entry. */
  readonly index: number
  /** Position within the entry, starting at 0. */
  readonly place: number
  /** Time of day in the group, in milliseconds since 1970. */
  readonly timeMs: number
  readonly kind: 'command' | 'timer' | 'effect' | 'membership' | 'upgrade'
  /** Node at which the command was submitted; `null` for records of other kinds. */
  readonly node: number | null
  /** Identity on whose behalf the command was submitted, if any. */
  readonly caller?: string | undefined
  /** Part of the machine; `null` if the record concerns all of it. */
  readonly service: string | null
  readonly name: string
  /** Long values are shortened. */
  readonly input: unknown
  readonly outcome: 'done' | 'rejected' | 'failed'
  /** The result, or `{ code, message, data }` of a rejection, or `{ message }` of an error. */
  readonly detail: unknown
}

/** The records of new entries. */
export interface LogUpdate {
  /** True at the start of each stream. Entries before it may have been missed. */
  readonly isFirst: boolean
  /** Number of entries that were skipped before these records. */
  readonly missed: number
  /** True if the history has started over, so that indexes may repeat. */
  readonly restarted: boolean
  /** Newest first. */
  readonly records: readonly LogRecord[]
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

/** The fields of the state of each service. */
export interface MachineShapes {
  /** Whether the services are parts of a combined machine. A path in `logState` then starts with the service. */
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
  /** Version of the build. */
  readonly version: string | null
  /** A standby has all data, and can be added to the voters. A learner never votes. */
  readonly role: 'voter' | 'standby' | 'learner'
  /**
   * Whether the node serves clients: its replica's availability, or `silent` if the node has left, or has not
   * reported for three seconds. The other fields then describe its last report.
   */
  readonly availability:
    | 'serving'
    | 'agreeing'
    | 'catching-up'
    | 'blocked'
    | 'halted'
    | 'down'
    | 'stopped'
    | 'silent'
  /**
   * How the node takes part in the group. `ready` means that it is part of a majority and up to date, even if
   * it is halted.
   */
  readonly state: 'ready' | 'catching-up' | 'no-quorum' | 'silent'
  /** The problems that this node reports about itself, worst first. */
  readonly problems: readonly Problem[]
  /** Nodes whose services this node reaches, itself included. */
  readonly reaches: readonly number[]
  /** Nodes in the corosync.conf of this node, in ascending order; `null` if it follows no node list. */
  readonly nodeList: readonly number[] | null
  /**
   * Settings of this node that differ from their defaults, by name; `null` while it starts, and for an identity
   * with prefixes.
   */
  readonly settings: Readonly<Record<string, string>> | null
  /** Random id of the node's group, which a recovery keeps; `null` if it has no group. Default: null. */
  readonly groupId: number | null
  /** Time of the last recovery of the node's group, in milliseconds since 1970; `null` if none. Default: null. */
  readonly recoveredMs: number | null
  /** Index of the last entry that the node has applied. */
  readonly applied: number
  /** Entries up to this index are on the disk of the node; `null` without storage. */
  readonly stored: number | null
  /** Version of the replicated machine in the build. */
  readonly machineVersion: number
  /** Highest version of Quorate's protocol in the build. Default: 1. */
  readonly protocolVersion: number
  /** Commands applied in the last second. */
  readonly commitsPerSecond: number
  /** Recent latency of the commands submitted at this node, including those that failed. */
  readonly latencyMs: { readonly p50: number; readonly p99: number } | null
  /** Commands submitted at this node that have no response yet. */
  readonly openCommands: number
  /** Resident memory of the process. */
  readonly memoryBytes: number
  /** Time at which the node started, in milliseconds since 1970. */
  readonly startedMs: number
  /** `url`, and then the same URL on each other link of Corosync, if its host is a link's address. */
  readonly urls: readonly string[]
  /** `null` unless the node is draining. */
  readonly drain: Drain | null
  /** Age of the report in milliseconds; `null` without a report. Most fields are then placeholders. */
  readonly heardMs: number | null
}

/** Where and how long a token opens the web page. */
export interface PageAccess {
  /** URL of the web page; `null` if the node does not listen on a port. */
  readonly url: string | null
  /** Milliseconds since 1970. */
  readonly expiresAtMs: number
  /** Whether only this node accepts the token, because it has no majority. */
  readonly isLocal: boolean
}

/**
 * Prefixes of the names that an identity may use, by kind: `{ keys: ['app/'], locks: ['app/'] }`. It has no access
 * to kinds that are omitted.
 */
export type Prefixes = Readonly<Record<string, readonly string[]>>

/** Something that needs the attention of an operator. */
export interface Problem {
  /** Machine-readable problem code, such as `job-failing`. */
  readonly code: string
  /** The cause, without a full stop at the end. */
  readonly message: string
  /** The action that fixes the problem, without a full stop at the end. */
  readonly hint: string
  /** The node that has the problem; `null` if it concerns the whole group. */
  readonly node: number | null
  /** The affected object. For a job, for example, `kind` is `jobs`. */
  readonly subject?: { readonly kind: string; readonly name: string } | undefined
  /** True if a node or the group does not work. `Status.standing` is then not `ok`. */
  readonly isCritical: boolean
}

/** The effect of a changed job on one quota. */
export interface QuotaUse {
  /** Name of the quota, such as `jobsMax`. */
  readonly setting: string
  /** How much the change would add. Negative if it would make room. */
  readonly growth: number
  /** How much is left now. Negative if the quota is exceeded. */
  readonly room: number
}

/** The expected outcome of a recovery from one node. */
export interface RecoveryPlan {
  /** The last entry of this node's log, from which the group would continue. */
  readonly index: number
  /** The other nodes that run with data, and would need a reset. */
  readonly running: readonly number[]
  /** The nodes that may have more data, or could continue the old group. */
  readonly warnings: readonly string[]
}

/** A request that holds a lock or waits for it. */
export interface RequestInfo {
  readonly session: string
  /** Program and host that opened the session, as its client has stated them; `null` if it has not. */
  readonly application: string | null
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
  /** True if the search stopped early, so more items may match. */
  readonly isCut: boolean
}

/** A run with its attempts. */
export interface RunDetails extends RunInfo {
  /** The last attempts that have started, at most 11, the oldest first. */
  readonly attempts: readonly AttemptInfo[]
}

/** One run of a job. All times are milliseconds since 1970. */
export interface RunInfo {
  readonly id: number
  readonly job: string
  readonly dueMs: number
  /**
   * One run can stand for all missed or skipped due times from `dueMs` to `untilMs`. `null` if the run stands
   * only for `dueMs`.
   */
  readonly untilMs: number | null
  /** The reason why the run was started. */
  readonly cause:
    | { readonly type: 'schedule' }
    | { readonly type: 'person'; readonly by: string }
    | {
        readonly type: 'job'
        readonly job: string
        /**
         * An event of a job after which other jobs can run. `broken`: its first failure, or the first since its last
         * success. `recovered`: its first success after a failure, or after it was overdue.
         */
        readonly on: JobEvent
        /** Run of that job; `null` for the event `overdue`, which has none. */
        readonly run: number | null
        readonly message: string
      }
  readonly status: RunStatus
  /** Why it waits, was skipped or has failed; may be empty. */
  readonly message: string
  /**
   * Node of the current or last attempt. Until the first attempt starts, the node that must run it, or `null`
   * if no particular node must run it.
   */
  readonly node: number | null
  /** Number of the current or last attempt; 0 before the first. */
  readonly attempt: number
  /** When the next attempt starts, if the run waits for it. */
  readonly nextAttemptMs: number | null
  /** Fencing token of the current or last attempt; 0 before the first. */
  readonly token: number
  /** When the current or last attempt started. */
  readonly startedMs: number | null
  readonly endedMs: number | null
  readonly exitCode: number | null
  /** Positions in the output, in characters. Everything before `start` was dropped. */
  readonly output: { readonly start: number; readonly end: number }
}

/** The lease of an application on a run. */
export interface RunLease {
  /** How long the application may work, counted from when it sent its request. 0: ask again. */
  readonly leaseMs: number
  /** Whether the application must stop the handler now. */
  readonly isStopped: boolean
}

/**
 * The state of a run, or how it has ended. `waiting`: for its delay, for the end of another run, for a node or lock
 * that it needs, or for its next attempt. `lost`: its node, application or lock was lost, and it must not be
 * attempted again. `stopped`: by a person, or by the next run. `skipped`: not started, for example because another
 * run of the job had not finished, or the job was paused. `missed`: the group or its nodes could not start it in
 * time.
 */
export type RunStatus =
  'waiting' | 'running' | 'succeeded' | 'failed' | 'timed-out' | 'lost' | 'stopped' | 'skipped' | 'missed'

/** The load of a node in one second. */
export interface Sample {
  /** End of the second that this sample covers, in milliseconds since 1970. */
  readonly timeMs: number
  readonly commitsPerSecond: number
  /** Median latency in milliseconds; `null` if no command was submitted here. */
  readonly p50: number | null
  readonly p99: number | null
}

/** The runs and due times within a period. */
export interface Schedule {
  /** Runs that were due or in progress since `fromMs`, the newest first. */
  readonly past: readonly RunInfo[]
  /** Due times until `untilMs`, the earliest first. */
  readonly next: readonly { readonly job: string; readonly dueMs: number }[]
  readonly nodes: readonly JobNodeInfo[]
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
  readonly application: string | null
  readonly ttlMs: number
  /** Cluster time until which the session lasts at least. */
  readonly expiresAtMs: number
  readonly lockDelayMs: number
  /** Number of its requests, whether they hold locks or wait. */
  readonly requests: number
}

/** A setting of the group, or of one node. */
export interface Setting {
  /** Such as `locks.ttlMsMax`. A name that ends with `.*` stands for settings whose names the operator chooses. */
  readonly name: string
  /** Key in Corosync's map. */
  readonly key: string
  readonly description: string
  /** True if few operators need this setting. Listings show it last. */
  readonly isAdvanced: boolean
  readonly type: 'integer' | 'number' | 'boolean' | 'string'
  /** Whether the setting belongs to one node, or to the group. */
  readonly scope: 'node' | 'group'
  /** The node that the setting belongs to; `null` for a group setting. */
  readonly node: number | null
  /** `null` if the setting has no value by default. */
  readonly default: SettingValue | null
  /**
   * The effective value; `null` if there is none, or if an upgraded node cannot read it until the group
   * switches.
   */
  readonly value: SettingValue | null
  /**
   * Origin of the value. `command`: `config set` of the CLI, the web page, or an application. `file`:
   * corosync.conf. `map`: Corosync's map, for example by `corosync-cmapctl`. A per-node setting is always
   * `default` or `map`, because the map does not track origins.
   */
  readonly source: 'default' | 'command' | 'file' | 'map'
  /** The last change to a group setting; `null` if none is known. */
  readonly change: {
    /** Name of the identity; `null` if the change came from Corosync. */
    readonly by: string | null
    /** The node on which the change was made. */
    readonly node: number
    /** Milliseconds since 1970. */
    readonly atMs: number
  } | null
  /** Why the value in this node's map is not used; `null` if no value is rejected. */
  readonly rejection: string | null
}

/** The value of a setting. */
export type SettingValue = number | boolean | string

/** The worst problem that a node knows of, in one line. */
export interface Standing {
  readonly ok: boolean
  /** Machine-readable problem code; `ok` if there is none. */
  readonly code: string
  /** The problem, and what to do about it. */
  readonly message: string
}

/** How one entry changed a part of the state. */
export interface StateChange {
  readonly index: number
  readonly timeMs: number
  /** Records of this entry whose input contains a name from `path`. If there are none, all records of the entry. */
  readonly records: readonly LogRecord[]
  /** Missing if the state had no such part. */
  readonly before?: unknown
  /** Missing if the state has no such part. */
  readonly after?: unknown
}

/** A part of the replicated state, as it was after one entry. */
export interface StatePart {
  /** Index of the last entry that this state includes. */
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
  /** Id of the node that responds. */
  readonly node: number
  readonly group: string
  /** Parts of the replicated machine, such as `locks` and `store`. */
  readonly services: readonly string[]
  /** Time of this response, in milliseconds since 1970. */
  readonly timeMs: number
  /**
   * Cluster time of this response. It determines when leases expire, and differs from `timeMs` after clocks
   * were set.
   */
  readonly clusterTimeMs: number
  readonly standing: Standing
  /** Everything that needs attention, worst first. */
  readonly problems: readonly Problem[]
  /** Whether this node is part of a majority. */
  readonly quorum: boolean
  readonly voters: {
    readonly nodeids: readonly number[]
    readonly policy: 'majority' | 'votequorum'
    /** The new voters while the voters change; otherwise `null`. */
    readonly next: readonly number[] | null
  }
  readonly upgrade: UpgradeState
  /** Node id of the leader; `null` if there is none. */
  readonly leader: number | null
  /** Default TTL of a lease, such as a lock session. It follows Corosync's timeouts. */
  readonly leaseMs: number
  /** Corosync's ring; `null` while Corosync is down here. */
  readonly ring: { readonly id: string; readonly nodeids: readonly number[] } | null
  /** Oldest entry that the query `log` still has. */
  readonly first: number
  /** The voters, and all other nodes that this one lists or reaches, by node id. */
  readonly nodes: readonly NodeReport[]
}

/** An entry of a table. */
export interface TableRow {
  readonly key: string
  /** JSON as in the log: a Date is `{ $date }`, for example, and long values are shortened. */
  readonly value: unknown
}

/** A lock that is shown alone. */
export interface TaggedLock extends LockInfo {
  /** Changes with each change of the lock. */
  readonly tag: string
}

/** Events of one node, oldest first. */
export interface TimelineUpdate {
  /** True if these are all retained events, which replace those of an earlier stream. */
  readonly isFirst: boolean
  readonly events: readonly GroupEvent[]
}

/** A pending timer. */
export interface TimerInfo {
  readonly key: string
  /** Name of the function that the timer calls. */
  readonly name: string
  /** JSON as in the log: a Date is `{ $date }`, for example, and long values are shortened. */
  readonly input: unknown
  /** Milliseconds since 1970; `null` while the next time of a cron expression is not known. */
  readonly dueMs: number | null
  /** Cron expression of a repeating timer; `null` if it fires once. */
  readonly cron: string | null
}

/** The version that the group runs, and whether upgrades are on hold. */
export interface UpgradeState {
  /** Version of the machine that the group runs; 0 if the node does not know it yet. */
  readonly machineVersion: number
  /** Version of Quorate's protocol that the group runs; 0 if the node does not know it yet. */
  readonly protocolVersion: number
  /** Whether an operator keeps the group at this version. */
  readonly isHeld: boolean
}

/** A change to the voters. All lists contain node ids in ascending order. */
export interface VotersResponse {
  /** The voters before the change. */
  readonly from: readonly number[]
  /** The voters after the change. */
  readonly to: readonly number[]
  /** Nodes that must catch up before the change can start. */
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
