// The options of `openNode`.

import type { Cmap, WritableMap } from '@quorate/cmap-config'
import type { ReplicaOptions, Storage, Transport } from '@quorate/core'
import type { FileStorage } from '@quorate/storage'
import type { OptionNames } from '@quorate/util'
import type { AccessOptions } from '../adapters/http/app.ts'
import type { HttpLimits } from '../overload/limits.ts'
import type { Log } from '../overload/log-limits.ts'

export interface NodeOptions extends AccessOptions {
  readonly group: string
  readonly transport: Transport

  /**
   * Node ids of a new group's voters. Default: the voters follow the node list of corosync.conf, if there is
   * a `map`.
   */
  readonly voters?: readonly number[]

  /** How a new group determines its quorum, as in `openReplica`. Default: `majority`. */
  readonly policy?: ReplicaOptions['policy']

  /**
   * A node on Corosync needs this option or `inMemory`. If it comes from `openStorage`, the metrics cover its
   * syncs, and the status reports its archives.
   */
  readonly storage?: (Storage & Partial<Pick<FileStorage, 'onSync' | 'archiveCount'>>) | undefined

  /** As in `openReplica`. */
  readonly inMemory?: ReplicaOptions['inMemory']

  /** As in `openReplica`. */
  readonly acceptHistory?: ReplicaOptions['acceptHistory']

  /** As in `openReplica`. */
  readonly guard?: ReplicaOptions['guard']

  /** As in `openReplica`. They become the defaults of the settings `limits.*` and `timeouts.*`. */
  readonly bounds?: Pick<ReplicaOptions, 'limits' | 'timeouts'>

  /** As in `openReplica`. */
  readonly clock?: ReplicaOptions['clock']

  /** Name of the node in the status. Default: the host name. */
  readonly name?: string | undefined

  /**
   * Limits the history of entries and past states, from which streams resume and which the web page shows.
   * Default: `defaultHistoryLimits`.
   */
  readonly history?: ReplicaOptions['history']

  /**
   * Configuration of this node, usually Corosync's map. It stays open when the node closes. Default: an empty
   * map in memory.
   */
  readonly map?: WritableMap

  /**
   * Corosync's statistics: `Cmap.open({ map: 'stats' })`. They stay open when the node closes. Without them,
   * the status and the metrics do not show Corosync's links.
   */
  readonly stats?: Pick<Cmap, 'get'>

  /** Prefix of the service's keys in the map. Default: `quorate.GROUP.` */
  readonly prefix?: string

  /** Initial values of the settings `http.*`. Ignored if there is a `map`, which then sets them. */
  readonly limits?: Partial<HttpLimits>

  /**
   * Memory that the node may use for calls from clients: long polls, streams, inputs, calls on WebSockets and
   * unread responses. Lower it if the process runs several nodes or needs its heap for other work. Default:
   * an eighth of the heap.
   */
  readonly callMemoryBytesMax?: number

  /**
   * Receives errors, the audit, and a line for each event of the timeline. `null` discards
   * them. Default: errors and warnings go to stdout as JSON.
   */
  readonly log?: Log | null | undefined

  /** If true, timeline events below the warning level are not logged. Default: false. */
  readonly isQuiet?: boolean | undefined

  /**
   * If true, the node exchanges its list of voters with the cluster's other services, so that a host cannot
   * be removed while it votes in this group. Only one node per process may do this, and `startNode` enables
   * it. Default: false.
   */
  readonly meetsOtherGroups?: boolean | undefined

  /** Cancels opening the replica, which otherwise waits as long as another process holds this node's vote. */
  readonly signal?: AbortSignal | undefined
}

export const nodeOptionNames: OptionNames<NodeOptions> = {
  group: true,
  transport: true,
  voters: true,
  policy: true,
  storage: true,
  inMemory: true,
  acceptHistory: true,
  guard: true,
  bounds: true,
  clock: true,
  name: true,
  history: true,
  map: true,
  stats: true,
  prefix: true,
  limits: true,
  callMemoryBytesMax: true,
  log: true,
  isQuiet: true,
  meetsOtherGroups: true,
  signal: true,
  insecure: true,
  allowedHosts: true,
  playgroundUrl: true,
  unreadMs: true,
  showsBugs: true,
  tls: true,
  advertise: true,
  addresses: true,
}
