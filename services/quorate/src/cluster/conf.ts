// Defines the paths and the initial corosync.conf of a managed cluster, which is one that
// `quorate cluster init` created. A marker comment in corosync.conf tells such a cluster apart from those
// that other tools have set up.

import { managedMark, type NodeEntry } from '@quorate/privileged'
import { corosyncPaths } from '@quorate/server/internal/commands'

/** Paths on a host with the Debian package. Tests substitute their own. */
export const hostPaths = {
  ...corosyncPaths,
  jobUsers: '/etc/quorate/job-users',

  /** The systemd drop-in that confines corosync.service, once `sandboxCommand` has installed it. */
  sandbox: '/etc/quorate/corosync-sandbox.conf',

  /** The service's data directory. */
  storage: '/var/lib/quorate',

  /** Directory for invitations (see invitation.ts). The service reads it, but only root can write to it. */
  invitations: '/var/lib/quorate-join',

  /** The service's `PeerAccess`, as JSON. */
  peerAccess: '/var/cache/quorate/peers.json',

  /** Socket of the editor, the privileged process that changes the node list in corosync.conf. */
  editor: '/run/quorate-nodelist',
}

export type HostPaths = Readonly<typeof hostPaths>

const dropInDirectory = '/etc/systemd/system/corosync.service.d'

/** Shell command that installs Corosync's sandbox. It uses a symlink, so package upgrades take effect. */
export const sandboxCommand: string = `mkdir -p ${dropInDirectory} && ln -sf ${hostPaths.sandbox} ${dropInDirectory}/quorate.conf`

/** Matches the node names that both Corosync and the editor accept without quoting. */
export const nodeNamePattern: RegExp = /^\w[\w.-]{0,63}$/

/**
 * How long a removed node that is still running stays in the node list. This gives it time to drain, which
 * may take 60 s, and to stop Corosync cleanly. Cutting it off would stall the group for a token timeout.
 */
export const leaveTimeoutMs = 90_000

export const formatClusterName = (clusterId: string): string => `quorate-${clusterId}`

/** Returns the cluster id in a corosync.conf, or `null` if `quorate cluster` does not manage that file. */
export function findClusterId(conf: string): string | null {
  const isManaged = conf.split('\n').some((line) => line.startsWith(managedMark))
  if (!isManaged) return null

  const match = /^\s*cluster_name\s*:\s*quorate-([0-9a-f]{8})\s*$/m.exec(conf)
  return match?.[1] ?? null
}

/**
 * The `totem` section of a new cluster (see corosync.conf(5)). With these timeouts, a dead host blocks two
 * others for 2.5 s.
 */
export const totemSettings = {
  crypto_cipher: 'aes256',
  crypto_hash: 'sha256',
  token: 1_000,
  token_coefficient: 125,

  // The token pauses after this many rotations without a message. With Corosync's default of 30, it would
  // keep a core busy while the replicas apply and sync.
  seqno_unchanged_const: 1,

  // A fixed packet size that also fits through tunnels. With MTU discovery, the group stalls for minutes when
  // a path's MTU shrinks. Corosync 3.1.6 ignores this key, so hosts of any version can share the file.
  knet_mtu: 1200,

  // A host that keeps missing a message stalls the group, and forms a new ring after this many rotations of
  // the token. Nothing else repairs a half-formed ring, and Corosync's default of 2,500 takes over 8 minutes.
  fail_recv_const: 100,
}

/**
 * Interval of knet's pings on each link of a new cluster, in milliseconds. With Corosync's default, a quarter
 * of `token`, a host that freezes for 450 ms often loses its link, and the group stalls for twice as long.
 * `knet_ping_timeout` keeps its default, because a longer timeout would delay the switch to a second link.
 */
export const pingIntervalMs = 100

/**
 * Returns the corosync.conf of a new cluster.
 *
 * The file deliberately has no `config_version`. With one, Corosync would exit on a host that has missed a
 * change, and the service could then not start in order to fetch that change.
 *
 * @param tokenMs Corosync's token timeout for one or two nodes
 */
export function formatFirstConf(
  clusterId: string,
  { nodeid, name, addresses }: NodeEntry,
  tokenMs: number,
): string {
  const settings = { ...totemSettings, token: tokenMs }
  const totem = Object.entries(settings).map(([key, value]) => `  ${key}: ${value}`)
  const interfaces = addresses.map((_, link) => formatInterface(link))
  const links = addresses.map((address, link) => `    ring${link}_addr: ${address}`)

  return `${managedMark}, which adds and removes nodes. Without this line, it never edits the file.
# You may change everything else, in the same way on all hosts.
totem {
  version: 2
  cluster_name: ${formatClusterName(clusterId)}
${[...totem, ...interfaces].join('\n')}
}
nodelist {
  node {
    nodeid: ${nodeid}
    name: ${name}
${links.join('\n')}
  }
}
quorum {
  provider: corosync_votequorum
}
logging {
  to_syslog: yes
}
`
}

function formatInterface(link: number): string {
  return `  interface {
    linknumber: ${link}
    knet_ping_interval: ${pingIntervalMs}
  }`
}
