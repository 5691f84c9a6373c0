// Paths of the third-party software for tests and benchmarks. scripts/install-peers.sh installs it.

import { existsSync } from 'node:fs'

const folder = '/opt/quorate-peers'

export const peers = {
  etcd: `${folder}/etcd/usr/bin/etcd`,
  etcdctl: `${folder}/etcd/usr/bin/etcdctl`,
  etcdutl: `${folder}/etcd/usr/bin/etcdutl`,

  /** Debian 12's own version, 3.4. */
  oldEtcdctl: `${folder}/etcd-3.4/usr/bin/etcdctl`,

  /** The folder of etcd's sources, with its .proto files. */
  etcdSources: `${folder}/etcd/usr/share/gocode/src/go.etcd.io/etcd`,

  /** The root of the unpacked packages of hashicorp/raft and Go. */
  raft: `${folder}/raft`,

  apiserver: `${folder}/kubernetes/bin/kube-apiserver`,
  controllerManager: `${folder}/kubernetes/bin/kube-controller-manager`,
  kubectl: `${folder}/kubernetes/bin/kubectl`,
  traefik: `${folder}/traefik/bin/traefik`,
  pythonEtcd3: '/usr/lib/python3/dist-packages/etcd3',
  pythonEtcd3gw: '/usr/lib/python3/dist-packages/etcd3gw',
  patroni: '/usr/bin/patroni',

  /** The folder of PostgreSQL's binaries. */
  postgres: '/usr/lib/postgresql/15/bin',
}

/** Returns a message that says what to install, or `null` if all of these peers are installed. */
export function findMissing(...names: (keyof typeof peers)[]): string | null {
  const missing = names.filter((name) => !existsSync(peers[name]))
  if (missing.length === 0) return null

  return `It needs ${missing.join(' and ')}: run scripts/install-peers.sh as root.`
}
