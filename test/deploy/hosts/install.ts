// Follows docs/operate/deploy.md: installs three hosts, opens them to the network, and upgrades them.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { equal, is, match, ok, throws } from 'uvu/assert'
import { readBlocks } from '../../support/deploy/page-blocks.ts'
import { waitUntil } from '../../support/wait-until.ts'
import { root } from '../../support/workspace.ts'
import { attackService } from './attacks.ts'
import {
  backupsPage,
  deployPage,
  greeting,
  host,
  hostSuite,
  hosts,
  installCluster,
  listRuns,
  opening,
  pidOf,
  readJoinCommand,
  runCase,
  runPage,
  untilReady,
} from './set-up.ts'

const test = hostSuite('install')

test('a code block with a missing or unknown marker is rejected', () => {
  throws(() => readBlocks('```sh\nls\n```\n'), /no test runs it/)
  throws(() => readBlocks('```sh nodes=1\nls\n```\n'), /no test runs it/)
})

test('deploy.md sets up three hosts', async () => {
  await installCluster()
  is(await greeting(3), 'hello')
})

test('section 1 needs only `apt install` and one more command on each host', () => {
  const blocks = deployPage.slice(
    0,
    deployPage.findIndex(({ text }) => text === 'quorate status\n'),
  )

  for (const id of ['1', '2', '3']) {
    const hostBlocks = blocks.filter(({ node, file }) => node === 'all' || node === id || file !== undefined)
    match(hostBlocks.map(({ text }) => text).join(''), /^apt update\napt install \S+\nquorate cluster .*\n$/)
  }
})

test("the service cannot read Corosync's key or a copy of it, and the logs do not contain the key", async () => {
  const search = `key=$(base64 -w0 /etc/corosync/authkey | cut -c1-40)
    grep -rlF "$key" /var/lib/quorate /var/lib/quorate-join /var/cache/quorate /var/log || true`

  for (const target of hosts) is(await target.run(search), '')

  const asService = 'setpriv --reuid=quorate --regid=quorate --clear-groups'
  for (const attack of [
    'cat /etc/corosync/authkey',
    'cat /var/lib/quorate-join/secret',
    'touch /var/lib/quorate-join/a',
  ]) {
    match((await host(2).exec(`${asService} ${attack}`)).stderr, /Permission denied/)
  }
})

test('repeating `init` and `join` restarts nothing', async () => {
  const readPids = (): Promise<string[]> =>
    Promise.all(hosts.map((target) => target.run('systemctl show --property=MainPID corosync quorate')))
  const before = await readPids()

  const command = readJoinCommand(await host(1).run('quorate cluster init'))

  for (const _ of [1, 2]) match(await host(2).run(command), /node 2, a voter/)
  match((await host(3).exec(command)).stderr, /Another host has used this join token/)
  equal(await readPids(), before)
})

test('without TLS, other hosts cannot connect, and a default job and `nobody` get nothing', async () => {
  await host(1).run('quorate tls disable')
  // curl exits with 7 if it cannot connect.
  is((await host(2).exec('curl http://10.0.0.1:8090/healthz')).code, 7)

  await attackService('http://127.0.0.1:8090')
  match((await host(1).exec('quorate lock run big -- true')).stderr, /cannot fail over.*needs TLS/)
  match((await host(1).exec('quorate tls ca')).stderr, /no certificate authority/)
})

test('section 2 has at most five commands', () => {
  const page = readFileSync(join(root, 'docs/operate/deploy.md'), 'utf8')
  const blocks = readBlocks(page.slice(page.indexOf('\n## 2.'), page.indexOf('\n## 3.')))

  const commands = blocks.flatMap(({ node, text }) => (node ? text.trim().split(/(?<!\\)\n/) : []))

  ok(commands.length > 0 && commands.length <= 5, commands.join('\n'))
})

test('deploy.md opens the hosts to the network and upgrades them, and backups.md backs them up', async () => {
  await runPage(deployPage.slice(opening))
  await runPage(backupsPage)
  is(await greeting(3), 'hello')
  match(await host(1).run('quorate members'), /^3 .* ready .* 0\.4\.0 /m)
})

test('an upgrade lets a running job finish, and the drain timeout can be raised', async () => {
  await host(1).run('quorate job add slow --nodes every --when-lost fail -- sleep 15')
  await host(1).run('quorate job run slow')
  const runs = (): Promise<string[]> => listRuns('slow')
  await waitUntil(async () => `${await runs()}` === 'running,running,running', 'three runs')

  await Promise.all([
    host(3).run('apt install --reinstall ./quorate_0.4.0_amd64.deb'),
    runCase('drain-timeout'),
  ])
  await waitUntil(async () => !(await runs()).includes('running'), 'ended runs')

  equal(await runs(), ['succeeded', 'succeeded', 'succeeded'])
  match(await host(2).run('systemctl show quorate'), /^TimeoutStopUSec=10min 20s$/m)

  await untilReady()
  await host(1).run('quorate job delete slow')
})

test('the service runs without root', async () => {
  const status = await host(1).run(`cat /proc/${await pidOf(1)}/status`)
  match(status, /^Uid:\t(?!0)/m)
  match(status, /^CapBnd:\t0+$/m)
})

test.run()
