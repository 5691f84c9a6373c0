// Runs the README's tests on real daemons, on a minimal Debian 13 with only our Node.js, and without Corosync
// or `ip`. The system is mounted read-only, so the run fails if it tries to install anything.

import { chmodSync, copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { match } from 'uvu/assert'
import { hostTools, missingPackages } from '../../scripts/install-packages.ts'
import { clusterTest, needsRoot } from '../support/cluster-test.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { run } from '../support/tools.ts'
import { root } from '../support/workspace.ts'

const missing = missingPackages(hostTools)
const test = clusterTest(
  'a fresh Debian 13',
  missing.length === 0 ? needsRoot : `It needs these Debian packages: ${missing.join(', ')}`,
)

const system = temporaryFolder('debian')

/** Uses pivot_root, because the kernel forbids user namespaces in a chroot. */
const enterScript = `
  system=$1 workspace=$2 uid=$3; shift 3
  mount --bind -o ro "$system" "$system"
  cd "$system"
  for directory in dev proc sys; do mount --rbind "/$directory" "$directory"; done
  mount --bind -o ro "$workspace" srv
  for directory in tmp srv/node_modules/.cache; do mount -t tmpfs tmpfs "$directory"; done
  pivot_root . mnt
  cd /srv
  exec setpriv --reuid="$uid" --regid="$uid" --clear-groups env -i PATH=/usr/bin HOME=/tmp "$@"`

test.before(async () => {
  await run('mmdebstrap', [
    '--variant=apt',
    '--include=libatomic1,mount',
    '--dpkgopt=force-unsafe-io',
    'trixie',
    system,
  ])

  chmodSync(system, 0o755)
  copyFileSync(process.execPath, join(system, 'usr/bin/node'))
  copyFileSync('/etc/hosts', join(system, 'etc/hosts'))
})

for (const [user, uid] of Object.entries({ root: 0, nobody: 65_534 })) {
  test(`${user} runs real daemons and compares the C headers, and no test is skipped`, async () => {
    const npmTest = ['node', 'scripts/run.mjs', 'test', 'test/smoke/', 'packages/corosync-ffi/']

    const output = await run('unshare', [
      '--mount',
      'sh',
      '-ec',
      enterScript,
      'sh',
      system,
      root,
      `${uid}`,
      ...npmTest,
    ])

    match(output, /\n\d+ passed, 0 failed\n$/)
  })
}

test.run()
