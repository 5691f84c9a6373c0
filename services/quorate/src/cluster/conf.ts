// The files of a cluster that `quorate cluster` manages, and the corosync.conf with which it starts.

import { lookup } from 'node:dns/promises'
import { chmodSync, existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { networkInterfaces } from 'node:os'
import { managedMark, type NodeEntry } from '@quorate/privileged'

/** Places on a host with the Debian package. Tests provide others. */
export const hostPaths = {
  conf: '/etc/corosync/corosync.conf',
  key: '/etc/corosync/authkey',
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

/** Shell command that installs the sandbox of Corosync. It makes a link, so that upgrades of the package take effect. */
export const sandboxCommand: string = `mkdir -p ${dropIns} && ln -sf ${hostPaths.sandbox} ${dropIns}/quorate.conf`

/** Corosync accepts these characters in a name without quoting, and so does the editor. */
export const nodeNamePattern: RegExp = /^\w[\w.-]{0,63}$/

/** Corosync supports this many networks between the nodes. */
export const linksMax = 8

/**
 * How long a removed node stays in the list while it still runs, in milliseconds. It may drain for 60 s. If its
 * Corosync were cut off instead of stopped, the group would stall for a token timeout.
 */
export const leavingMs = 90_000

export const formatClusterName = (clusterId: string): string => `quorate-${clusterId}`

/** Returns the content of a file; `null` if it does not exist. */
export function readIfExists(path: string): Buffer | null {
  try {
    return readFileSync(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw error
  }
}

/** Replaces a file atomically, whatever the umask is. */
export function replaceFile(path: string, content: string | Uint8Array, mode: number): void {
  const temporary = `${path}.${process.pid}.new`
  writeFileSync(temporary, content, { mode, flush: true })
  chmodSync(temporary, mode)
  renameSync(temporary, path)
}

/** Returns the id of the cluster in a corosync.conf; `null` unless `quorate cluster` manages that file. */
export function findClusterId(conf: string): string | null {
  const isManaged = conf.split('\n').some((line) => line.startsWith(managedMark))
  return (isManaged && /^\s*cluster_name\s*:\s*quorate-([0-9a-f]{8})\s*$/m.exec(conf)?.[1]) || null
}

/** Returns the values of all keys in a corosync.conf whose name matches. */
export const listValues = (conf: string, { source }: RegExp): string[] =>
  [...conf.matchAll(new RegExp(`^\\s*${source}\\s*:\\s*(\\S+)`, 'gm'))].map(([, value]) => value as string)

/** Returns the addresses of the first node in a corosync.conf, in the order of their links. */
export const listLinks = (conf: string): string[] =>
  Array.from({ length: linksMax }, (_, link) =>
    listValues(conf, new RegExp(`ring${link}_addr`)).slice(0, 1),
  ).flat()

/** A node in a corosync.conf. */
export interface ListedNode {
  readonly nodeid: number
  /** The addresses of its links. pcs and Proxmox may write host names. */
  readonly addresses: readonly string[]
  /** Those that this host does not have. */
  readonly foreign: readonly string[]
}

/** Returns the nodes in this host's corosync.conf. Empty if the host is not part of a cluster, or this user cannot read it. */
export async function readNodeList(): Promise<ListedNode[]> {
  const conf = await readFile(hostPaths.conf, 'utf8').catch(() => '')
  if (!existsSync(hostPaths.key)) return []
  const own = Object.values(networkInterfaces()).flatMap((each = []) => each.map(({ address }) => address))
  const isOwn = async (host: string): Promise<boolean> =>
    (await lookup(host, { all: true }).catch(() => [])).some(({ address }) =>
      own.some((each) => normalize(each) === normalize(address)),
    )
  const blocks = conf.replaceAll(/^\s*#.*/gm, '').match(/^\s*node\s*\{[^}]*/gm) ?? []
  const readNode = async (block: string): Promise<ListedNode> => {
    const addresses = listLinks(block)
    const areOwn = await Promise.all(addresses.map(isOwn))
    const foreign = addresses.filter((_, link) => !areOwn[link])
    return { nodeid: Number(listValues(block, /nodeid/)[0]), addresses, foreign }
  }
  return (await Promise.all(blocks.map(readNode))).sort((a, b) => a.nodeid - b.nodeid)
}

/** An IPv6 address can be written in several ways. */
const normalize = (address: string): string =>
  URL.canParse(`http://[${address}]`) ? new URL(`http://[${address}]`).hostname : address

/** Returns the node of this host: the one that has at least one of its addresses. */
export const findOwnEntry = (nodes: readonly ListedNode[]): ListedNode | undefined =>
  nodes.find(({ addresses, foreign }) => foreign.length < addresses.length)

/** Settings of the section `totem` in a new cluster: see corosync.conf(5). A dead host blocks two others for 2.5 s. */
export const totemSettings = {
  crypto_cipher: 'aes256',
  crypto_hash: 'sha256',
  token: 1_000,
  token_coefficient: 125,
  // The token rests after this many rotations without a message. With Corosync's 30, it would keep a core busy
  // while the replicas apply and sync.
  seqno_unchanged_const: 1,
}

/**
 * Returns the corosync.conf of a new cluster. It has no `config_version`. With one, the Corosync of a host that has
 * missed a change would exit, and its service could not start to fetch the change.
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
  return `${managedMark}, which adds and removes nodes. Without this line, it never edits the file.
# You may change everything else, in the same way on all hosts.
totem {
  version: 2
  cluster_name: ${formatClusterName(clusterId)}
${totem.join('\n')}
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
