// Generates the corosync.conf for a test cluster, and defines each node's file paths, host name and
// addresses. The paths are Corosync's defaults.

import { CorosyncConf } from './corosync-conf.ts'

/** Each node gets its own, initially empty, copy of these directories. */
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

/** Maximum number of members in a Corosync process group (CPG_MEMBERS_MAX). */
export const nodesMax = 128

/** The id from which the network switch derives its addresses. The switch is not a cluster member. */
export const switchId = 254

/** A hardware address that no device has, so that packets sent to it are silently lost. */
export const blackHoleAddress: string = hardwareAddressOf(255)

/** See votequorum(5). */
export interface QuorumOptions {
  /** Lets one of two nodes stay quorate without the other. `waitForAll` then defaults to true. */
  readonly twoNode?: boolean

  /** After a cold start, the cluster becomes quorate only when all nodes are present. */
  readonly waitForAll?: boolean

  /** Lowers the expected votes when nodes are lost, provided that the remaining nodes are quorate. */
  readonly lastManStanding?: boolean

  /** How long a new membership must last before the expected votes are lowered. */
  readonly lastManStandingWindowMs?: number

  /** Default: the sum of the nodes' votes. */
  readonly expectedVotes?: number

  /** Number of votes by nodeid. A node that is not listed has one vote. */
  readonly votes?: Readonly<Record<number, number>>
}

export interface ConfOptions {
  /** How long Corosync waits for its token before it assumes that a node is lost. */
  readonly tokenMs: number

  /** How long the nodes may take to agree on a new membership; 1.2 times `tokenMs` by default. */
  readonly consensusMs?: number

  readonly quorum?: QuorumOptions

  /** Whether nodes encrypt and authenticate their messages. */
  readonly crypto?: boolean

  /**
   * Whether the daemons have real-time priority; true by default (system.sched_rr in corosync.conf(5)).
   * Corosync is designed for one daemon per host, and on a small host several real-time daemons can starve
   * each other of CPU time while they form a ring. Without root, the daemons always have normal priority.
   */
  readonly realtime?: boolean
}

/** Values by their path in corosync.conf. An `undefined` value leaves Corosync's default in place. */
type Settings = Record<string, string | number | undefined>

export function createCorosyncConf(ids: readonly number[], options: ConfOptions): CorosyncConf {
  const conf = new CorosyncConf()

  for (const [index, id] of ids.entries()) {
    const nodePath = `nodelist.node.${index}`
    applySettings(conf, {
      [`${nodePath}.nodeid`]: id,
      [`${nodePath}.name`]: hostnameOf(id),
      [`${nodePath}.ring0_addr`]: addressOf(id),
      [`${nodePath}.quorum_votes`]: options.quorum?.votes?.[id],
    })
  }

  applySettings(conf, createClusterSettings(options))
  return conf
}

function applySettings(conf: CorosyncConf, settings: Settings): void {
  for (const [path, value] of Object.entries(settings)) {
    if (value !== undefined) conf.set(path, value)
  }
}

function createClusterSettings(options: ConfOptions): Settings {
  const { tokenMs, consensusMs, quorum = {}, crypto = false, realtime = true } = options

  return {
    'totem.version': 2,
    'totem.cluster_name': 'testkit',
    'totem.transport': 'knet',
    'totem.token': tokenMs,
    // By default Corosync adds 650 ms to the token timeout for each node after the second.
    'totem.token_coefficient': 0,
    'totem.consensus': consensusMs,
    ...(crypto && { 'totem.crypto_cipher': 'aes256', 'totem.crypto_hash': 'sha256' }),

    'quorum.provider': 'corosync_votequorum',
    'quorum.two_node': toFlag(quorum.twoNode),
    'quorum.wait_for_all': toFlag(quorum.waitForAll),
    'quorum.last_man_standing': toFlag(quorum.lastManStanding),
    'quorum.last_man_standing_window': quorum.lastManStandingWindowMs,
    'quorum.expected_votes': quorum.expectedVotes,

    ...(!realtime && { 'system.sched_rr': 'no', 'system.priority': 0 }),
    'system.move_to_root_cgroup': 'no',
    // Only the host's root user may give knet's sockets larger buffers than net.core.rmem_max allows.
    'system.allow_knet_handle_fallback': 'yes',

    // We redirect stderr to the log file, which also captures messages from before logging is set up.
    'logging.to_stderr': 'yes',
    'logging.to_logfile': 'no',
    'logging.to_syslog': 'no',
    'logging.timestamp': 'hires',
  }
}

function toFlag(value: boolean | undefined): number | undefined {
  return value === undefined ? undefined : Number(value)
}

/** Predicts whether a stopped cluster becomes quorate if only the nodes in `startedIds` are started. */
export function isQuorateAfterColdStart(
  startedIds: readonly number[],
  allIds: readonly number[],
  quorum: QuorumOptions = {},
): boolean {
  const { twoNode = false, waitForAll = twoNode } = quorum
  if (waitForAll && startedIds.length < allIds.length) return false
  if (twoNode) return true

  const expectedVotes = quorum.expectedVotes ?? countVotes(allIds, quorum)
  return countVotes(startedIds, quorum) > expectedVotes / 2
}

function countVotes(ids: readonly number[], { votes }: QuorumOptions): number {
  return ids.reduce((sum, id) => sum + (votes?.[id] ?? 1), 0)
}

export function hostnameOf(id: number): string {
  return `node${id}`
}

export function addressOf(id: number): string {
  return `10.0.0.${id}`
}

/** The inverse of `addressOf`. */
export function idOf(address: string): number {
  return Number(address.slice(address.lastIndexOf('.') + 1))
}

export function hardwareAddressOf(id: number): string {
  return `02:00:00:00:00:${id.toString(16).padStart(2, '0')}`
}
