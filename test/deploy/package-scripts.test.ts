// Runs the Debian package's scripts in a temporary folder, with stubs that record the tools' arguments. The
// same steps run on booted hosts in hosts/guest.all.test.ts.

import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import { equal, is, match, not } from 'uvu/assert'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { root } from '../support/workspace.ts'

const stubbedTools = ['corosync-cmapctl', 'deb-systemd-invoke', 'getent', 'id', 'install', 'systemctl']

const readPackageFile = (name: string): string => readFileSync(join(root, 'debian', name), 'utf8')

/** Creates the files of a host whose Corosync runs without a sandbox, so that `quorate` fails. */
function createHost(): string {
  const host = temporaryFolder('host')
  for (const folder of ['bin', 'etc/corosync/uidgid.d', 'etc/default', 'run/systemd/system']) {
    mkdirSync(join(host, folder), { recursive: true })
  }
  writeFileSync(join(host, 'etc/corosync/authkey'), '')
  writeFileSync(join(host, 'calls'), '')

  for (const tool of [...stubbedTools, 'quorate']) {
    const script = `#!/bin/sh\necho ${tool} "$@" >>${host}/calls\nexit ${tool === 'quorate' ? 1 : 0}\n`
    writeFileSync(join(host, 'bin', tool), script, { mode: 0o755 })
  }
  return host
}

function runScript(host: string, name: string, ...args: string[]): string {
  const script = readPackageFile(name).replaceAll(/(?<![\w/])\/(etc|run|var)\//g, `${host}/$1/`)
  const env = { PATH: `${host}/bin:/usr/bin:/bin` }
  return execFileSync('sh', ['-c', script, name, ...args], { env, encoding: 'utf8' })
}

test("the package contains no file that admits a user to Corosync, and doesn't remove an earlier one", () => {
  not.match(readPackageFile('quorate.install'), 'uidgid')
  is(existsSync(join(root, 'debian/quorate.maintscript')), false)
})

test('installing leaves the admission to `cluster attach`, and says what to do if that fails', () => {
  const host = createHost()

  const printed = runScript(host, 'quorate.postinst', 'configure')

  const calls = readFileSync(join(host, 'calls'), 'utf8')
  not.match(calls, 'corosync-cmapctl')
  not.match(calls, /(start|stop|reload) corosync/)
  equal(calls.match(/^quorate .*/gm), ['quorate cluster attach --no-start'])
  match(printed, /sandbox.*quorate cluster attach/s)
})

test('an upgrade keeps the admission, and a removal or a purge deletes it', () => {
  for (const action of ['upgrade', 'remove', 'purge']) {
    const host = createHost()
    const accessFile = join(host, 'etc/corosync/uidgid.d/quorate')
    writeFileSync(accessFile, '')

    runScript(host, 'quorate.postrm', action)

    is(existsSync(accessFile), action === 'upgrade', action)
  }
})

test.run()
