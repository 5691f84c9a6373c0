// The files of a daemon, and the options from which they are made. The paths are Corosync's defaults.

import { CorosyncConf } from './corosync-conf.ts'

/** Directories that each node has for itself. They are empty at first. */
export const privateDirectories: readonly string[] = [
  '/run',
  '/dev/shm',
  '/etc/corosync',
  '/var/lib/corosync',
  '/var/log/corosync',
]

export const confFile = '/etc/corosync/corosync.conf'
export const authkeyFile = '/etc/corosync/authkey'
export const logFile = '/var/log/corosync/corosync.log'

/** Options of votequorum(5). */
export interface QuorumOptions {
  /**
   * One of two nodes stays quorate without the other. Corosync then enables `waitForAll` unless it is given.
   */
  readonly twoNode?: boolean
  /** After a cold start, the cluster becomes quorate only when all nodes are present. */
  readonly waitForAll?: boolean
  /** Expected votes decrease when nodes are lost and the rest is quorate. */
  readonly lastManStanding?: boolean
  /** Time in ms that a new membership must last before expected votes decrease. */
  readonly lastManStandingWindowMs?: number
  /** Default: the sum of the nodes' votes. */
  readonly expectedVotes?: number
  /** Votes of single nodes, by nodeid; 1 for all others. */
  readonly votes?: Readonly<Record<number, number>>
}

export interface ConfOptions {
  /** Time in ms without a token after which a node counts as lost. */
  readonly tokenMs: number
  /** Time in ms to agree on a new membership; 1.2 times `tokenMs` by default. */
  readonly consensusMs?: number
  readonly quorum?: QuorumOptions
  /** Whether nodes encrypt and authenticate their messages. */
  readonly crypto?: boolean
  /**
   * Whether the daemons have real-time priority; true by default (system.sched_rr in corosync.conf(5)).
   * Corosync is made for one daemon per host. On a small host, several daemons with this priority can leave
   * each other no CPU time while they form a ring. Without root, the daemons have the normal priority.
   */
  readonly realtime?: boolean
}

export function corosyncConf(
  ids: readonly number[],
  { tokenMs, consensusMs, quorum = {}, crypto = false, realtime = true }: ConfOptions,
): CorosyncConf {
  const values = {
    'totem.version': 2,
    'totem.cluster_name': 'testkit',
    'totem.transport': 'knet',
    'totem.token': tokenMs,
    // By default Corosync adds 650 ms to the token timeout for each node after the second.
    'totem.token_coefficient': 0,
    'totem.consensus': consensusMs,
    ...(crypto && { 'totem.crypto_cipher': 'aes256', 'totem.crypto_hash': 'sha256' }),
    'quorum.provider': 'corosync_votequorum',
    'quorum.two_node': flag(quorum.twoNode),
    'quorum.wait_for_all': flag(quorum.waitForAll),
    'quorum.last_man_standing': flag(quorum.lastManStanding),
    'quorum.last_man_standing_window': quorum.lastManStandingWindowMs,
    'quorum.expected_votes': quorum.expectedVotes,
    ...(!realtime && { 'system.sched_rr': 'no', 'system.priority': 0 }),
    'system.move_to_root_cgroup': 'no',
    // Only real root may give knet's sockets larger buffers than net.core.rmem_max allows.
    'system.allow_knet_handle_fallback': 'yes',
    // Stderr goes into the log file. So the file also has messages from before the logging is set up.
    'logging.to_stderr': 'yes',
    'logging.to_logfile': 'no',
    'logging.to_syslog': 'no',
    'logging.timestamp': 'hires',
  }
  const conf = new CorosyncConf()
  for (const [place, id] of ids.entries()) {
    const node = `nodelist.node.${place}`
    conf
      .set(`${node}.nodeid`, id)
      .set(`${node}.name`, hostnameOf(id))
      .set(`${node}.ring0_addr`, addressOf(id))
    const votes = quorum.votes?.[id]
    if (votes !== undefined) conf.set(`${node}.quorum_votes`, votes)
  }
  for (const [key, value] of Object.entries(values)) if (value !== undefined) conf.set(key, value)
  return conf
}

/**
 * Returns whether a stopped cluster of the nodes `ids` becomes quorate if only the nodes in `present` start.
 */
export function isQuorum(
  present: readonly number[],
  ids: readonly number[],
  quorum: QuorumOptions = {},
): boolean {
  const votesOf = (nodes: readonly number[]): number =>
    nodes.reduce((sum, id) => sum + (quorum.votes?.[id] ?? 1), 0)
  if (present.length < ids.length && (quorum.waitForAll ?? quorum.twoNode ?? false)) return false
  if (quorum.twoNode === true) return true
  return 2 * votesOf(present) > (quorum.expectedVotes ?? votesOf(ids))
}

export function hostnameOf(id: number): string {
  return `node${id}`
}

const flag = (value: boolean | undefined): number | undefined => (value === undefined ? value : Number(value))

/** Number of the switch that connects all nodes. It is not a member of the cluster. */
export const switchId = 254

/** Limit of CPG (CPG_MEMBERS_MAX in Corosync). */
export const nodesMax = 128

export function addressOf(id: number): string {
  return `10.0.0.${id}`
}

export function idOf(address: string): number {
  return Number(address.slice(address.lastIndexOf('.') + 1))
}

export function hardwareAddressOf(id: number): string {
  return `02:00:00:00:00:${id.toString(16).padStart(2, '0')}`
}

/** A hardware address that nobody has. Packets to it are silently lost. */
export const nobody: string = hardwareAddressOf(255)
