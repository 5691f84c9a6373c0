// The files of a cluster that `quorate cluster` manages, and the corosync.conf with which it starts.

import { managedMark, type NodeEntry } from '@quorate/privileged'
import { corosyncPaths } from '@quorate/server/internal/commands'

/** Places on a host with the Debian package. Tests provide others. */
export const hostPaths = {
  ...corosyncPaths,
  jobUsers: '/etc/quorate/job-users',
  /** Drop-in that confines corosync.service. It takes effect after `sandboxCommand`. */
  sandbox: '/etc/quorate/corosync-sandbox.conf',
  storage: '/var/lib/quorate',
  /** Folder of the invitations. Only root writes it, and the service reads it. */
  invitations: '/var/lib/quorate-join',
  /** The service's `PeerAccess`, as JSON. */
  peerAccess: '/var/cache/quorate/peers.json',
  /** Socket of the privileged editor of the node list. */
  editor: '/run/quorate-nodelist',
}

export type HostPaths = Readonly<typeof hostPaths>

const dropIns = '/etc/systemd/system/corosync.service.d'

/**
 * Shell command that installs the sandbox of Corosync. It makes a link, so that upgrades of the package take
 * effect.
 */
export const sandboxCommand: string = `mkdir -p ${dropIns} && ln -sf ${hostPaths.sandbox} ${dropIns}/quorate.conf`

/** Corosync accepts these characters in a name without quoting, and so does the editor. */
export const nodeNamePattern: RegExp = /^\w[\w.-]{0,63}$/

/**
 * How long a removed node stays in the list while it still runs, in milliseconds. It may drain for 60 s. If
 * its Corosync were cut off instead of stopped, the group would stall for a token timeout.
 */
export const leavingMs = 90_000

export const formatClusterName = (clusterId: string): string => `quorate-${clusterId}`

/** Returns the id of the cluster in a corosync.conf; `null` unless `quorate cluster` manages that file. */
export function findClusterId(conf: string): string | null {
  const isManaged = conf.split('\n').some((line) => line.startsWith(managedMark))
  return (isManaged && /^\s*cluster_name\s*:\s*quorate-([0-9a-f]{8})\s*$/m.exec(conf)?.[1]) || null
}

/**
 * Settings of the section `totem` in a new cluster: see corosync.conf(5). A dead host blocks two others for
 * 2.5 s.
 */
export const totemSettings = {
  crypto_cipher: 'aes256',
  crypto_hash: 'sha256',
  token: 1_000,
  token_coefficient: 125,
  // The token rests after this many rotations without a message. With Corosync's 30, it would keep a core
  // busy while the replicas apply and sync.
  seqno_unchanged_const: 1,
  // A fixed packet size that also fits through tunnels. With MTU discovery, the group stalls for minutes when
  // a path's MTU shrinks. Corosync 3.1.6 ignores this key, so all hosts can share the file, whatever their
  // version.
  knet_mtu: 1200,
}

/**
 * Interval of knet's pings on each link of a new cluster, in milliseconds. With Corosync's default, a quarter
 * of `token`, a host that freezes for 450 ms often loses its link, and the group stalls for twice as long.
 * `knet_ping_timeout` keeps its default, because a longer timeout would delay the switch to a second link.
 */
export const pingIntervalMs = 100

/**
 * Returns the corosync.conf of a new cluster. It has no `config_version`. With one, the Corosync of a host
 * that has missed a change would exit, and its service could not start to fetch the change.
 *
 * @param tokenMs Corosync's token timeout for one or two nodes
 */
export function formatFirstConf(
  clusterId: string,
  { nodeid, name, addresses }: NodeEntry,
  tokenMs: number,
): string {
  const links = addresses.map((address, link) => `    ring${link}_addr: ${address}`)
  const totem = Object.entries({ ...totemSettings, token: tokenMs }).map(
    ([key, value]) => `  ${key}: ${value}`,
  )
  const interfaces = addresses.map(
    (_, link) => `  interface {\n    linknumber: ${link}\n    knet_ping_interval: ${pingIntervalMs}\n  }`,
  )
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
