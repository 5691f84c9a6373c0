// Removing and installing the package. Continues with the hosts of membership.ts.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { sandboxCommand } from 'quorate'
import { is, match } from 'uvu/assert'
import { waitUntil } from '../../support/wait-until.ts'
import { root } from '../../support/workspace.ts'
import { host, hostSuite, replace, runCase, runJob } from './set-up.ts'

const test = hostSuite('package')

test('removing the package keeps the data, and purging it leaves nothing', async () => {
  await host(3).run('apt remove quorate')
  match(await host(3).run('ls /var/lib/quorate'), /^storage$/m)

  await host(3).run('apt purge quorate')
  const findLeftovers = 'find / -xdev -name "*quorate*" -not -path "$HOME/*"'
  is(await host(3).run(findLeftovers), '')
})

test('a host whose Corosync runs in a sandbox needs nothing but the package', async () => {
  // The purge removed the sandbox.
  host(3).write(
    '/etc/quorate/corosync-sandbox.conf',
    readFileSync(join(root, 'debian/corosync-sandbox.conf')),
  )
  await host(3).run(`${sandboxCommand}; systemctl daemon-reload; systemctl restart corosync`)
  await host(3).run('apt install ./quorate_0.4.0_amd64.deb')

  is(await host(3).run('systemctl is-active quorate'), 'active\n')
})

test('deploy.md lets jobs run as other users, even on a host that replaces a dead one', async () => {
  await runCase('jobs')
  await host(3).powerOff()
  await replace(3)

  const runsAsBackup = async (): Promise<boolean> =>
    /^c backup$/m.test((await runJob('echo $(hostname) $(id -un)', { user: 'backup', nodes: 'every' }))[1])
  await waitUntil(runsAsBackup, 'a command of backup on the new host')
})

test.run()
