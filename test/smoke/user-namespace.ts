// Tests clusters started by a user who may not create network namespaces. Root needs no user namespace, so
// the other tests would not notice if this broke when they run as root.

import { spawnSync } from 'node:child_process'
import { match } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import { programArgs } from '../support/node-programs.ts'
import { unlessSample } from '../support/sample.ts'
import { run } from '../support/tools.ts'

const userNamespace = ['--user', '--map-root-user']
const dropCapabilities = ['setpriv', '--bounding-set=-sys_admin,-net_admin', '--inh-caps=-all']

const isAllowed =
  spawnSync('unshare', [...userNamespace, ...dropCapabilities, 'unshare', ...userNamespace, 'true'])
    .status === 0
const test = clusterTest('clusters without root', isAllowed ? null : 'This system forbids user namespaces.')

/**
 * Starts a cluster without capabilities, after a shell command. An outer user namespace isolates its effects
 * from the host.
 */
function startClusterAfter(command: string): Promise<string> {
  const args = [...dropCapabilities, process.execPath, ...programArgs('unprivileged-cluster')]
  return run('unshare', [...userNamespace, 'sh', '-ec', `${command}; exec "$@"`, 'sh', ...args])
}

const limitUserNamespaces = (count: number): string => `echo ${count} >/proc/sys/user/max_user_namespaces`

unlessSample(test)(
  'if user namespaces are forbidden, the reason names the setting that allows them',
  async () => {
    const reason = await startClusterAfter(limitUserNamespaces(0))
    match(reason, /forbids user namespaces .* sysctl user.max_user_namespaces=10000$/m)
  },
)

unlessSample(test)(
  'if user namespaces are allowed, daemons form an encrypted ring, and each node has its own host name and temporary files',
  async () => {
    const output = await startClusterAfter(limitUserNamespaces(10_000))

    match(output, /^node2$/m)
    match(output, /^Temporary files are on the node$/m)
  },
)

test.run()
