// A dedicated disk, a changed address, and the loss of all hosts.

import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { equal, is, match, ok } from 'uvu/assert'
import { home } from '../../support/deploy/host.ts'
import { temporaryFolder } from '../../support/temporary-folder.ts'
import { run } from '../../support/tools.ts'
import { waitUntil } from '../../support/wait-until.ts'
import {
  bootFresh,
  cluster,
  freshCluster,
  greeting,
  host,
  hostSuite,
  hosts,
  invite,
  runCase,
  untilLeft,
  untilReady,
} from './set-up.ts'

const test = hostSuite('recovery')

test.before(freshCluster)

/** Mounts a fresh ext4 file system as the data directory. */
async function mountDisk(id: number): Promise<void> {
  const image = join(temporaryFolder('disk'), 'image')
  await run('mkfs.ext4', ['-q', image, '64M'])
  const device = execFileSync('losetup', ['--find', '--show', image], { encoding: 'utf8' }).trim()

  try {
    // Loop devices have the major number 7.
    await host(id).run(
      `mknod /dev/disk1 b 7 ${device.replace(/\D/g, '')}; mount --mkdir /dev/disk1 /var/lib/quorate`,
    )
  } finally {
    // The kernel keeps the device until it is unmounted.
    await run('losetup', ['--detach', device])
  }
}

test('a host with a dedicated disk joins, and says what it waits for while UDP is blocked', async () => {
  await host(1).run('quorate cluster remove c')
  await mountDisk(3)
  const blackholeRule = (verb: string) =>
    cluster.node(3).exec('ip', ['rule', verb, 'ipproto', 'udp', 'blackhole'], { cwd: '/' })

  await blackholeRule('add')
  const joined = host(3).exec(`${await invite(1)} --address 10.0.0.3 2>join.log`)
  await waitUntil(async () => /Allow port 5405/.test((await host(3).exec('cat join.log')).stdout), 'a hint')
  await blackholeRule('del')

  is((await joined).code, 0, await host(3).run('cat join.log'))
  is(await greeting(3), 'hello')
})

test('`doctor` and `status` name a full disk', async () => {
  await host(3).exec('cat /dev/zero >/var/lib/quorate/filler')

  // The log has preallocated two segments of 4 MiB.
  await host(1).run('for _ in $(seq 20); do head -c 700000 /dev/urandom | quorate kv put filler; done')
  await waitUntil(
    async () => /keeps failing.*full/.test((await host(3).exec('quorate status')).stderr),
    'the cause',
  )

  match((await host(3).exec('quorate doctor')).stdout, /^FAILED +disk .*is full/m)

  await host(3).run('rm /var/lib/quorate/filler; systemctl restart quorate')
  await untilReady()
})

test('`cluster remove` fails until the host can archive its data, after which the host leaves and can rejoin', async () => {
  await host(3).run('mv /usr/bin/cp /usr/bin/cp.away')
  const { code, stderr } = await host(1).exec('quorate cluster remove c')
  is(code, 1)
  match(stderr, /cannot leave its cluster: Cannot copy/)

  await host(3).run('mv /usr/bin/cp.away /usr/bin/cp; systemctl restart --no-block quorate')
  await untilLeft(3)
  is(await host(3).run('ls -A /var/lib/quorate'), 'lost+found\n')

  await host(3).run(await invite(1))
  is(await greeting(3), 'hello')
})

test('a removed host can join again while it is still leaving', async () => {
  await host(3).run('systemctl stop quorate corosync')
  await host(1).run('quorate cluster remove c')

  // This holds up the editor after it has archived the data, and before it deletes corosync.conf.
  host(3).write(
    '/usr/local/bin/systemctl',
    '#!/bin/sh\nwhile [ "$1" = disable -a -e "$0" ]; do sleep 0.1; done; exec /usr/bin/systemctl "$@"',
  )
  await host(3).run(`chmod +x /usr/local/bin/systemctl; systemctl start --no-block corosync quorate
    while [ -e /var/lib/quorate/storage ]; do sleep 0.1; done`)
  const joined = host(3).exec(await invite(1))

  // The service has started the first editor, and `join` starts the second.
  await host(3).run(`until [ $(systemctl list-units --no-legend 'quorate-nodelist@*' | wc -l) -ge 2 ]
    do sleep 0.1; done; rm /usr/local/bin/systemctl`)
  const { code, stderr } = await joined

  is(code, 0, stderr)
  is(await greeting(3), 'hello')
})

test('`doctor` names a changed address, and cluster.md brings the host back', async () => {
  // Host 3 moves to 10.0.0.13, and hosts 1 and 2 get a static ARP entry for that address.
  const neighbour = 'ip neighbour replace 10.0.0.13 lladdr 02:00:00:00:00:03 dev eth0'
  const change = `ip address flush dev eth0; ip address add 10.0.0.13/24 dev eth0
    for id in 1 2; do ip neighbour replace 10.0.0.$id lladdr 02:00:00:00:00:0$id dev eth0; done`

  for (const [index, script] of [neighbour, neighbour, change].entries()) {
    is((await cluster.node(index + 1).exec('sh', ['-ec', script], { cwd: '/' })).stderr, '')
  }
  match(
    (await host(3).exec('quorate doctor')).stdout,
    /^FAILED +configuration .*does not have .* It has 10\.0\.0\.13/m,
  )

  await waitUntil(async () => /silent/.test((await host(1).exec('quorate status')).stdout), 'a silent node')
  await runCase('address')
  await untilReady()
  match(await host(1).run('quorate members'), /ready .*10\.0\.0\.13:8090/)
})

test('a backup goes through pipes to a new cluster with other node ids, which runs jobs only when it is resumed', async () => {
  await host(1).run('quorate job add tick --every 2s -- true')
  const backup = await host(1).run('set -o pipefail; quorate backup - | gzip | base64; test ! -e ./-')

  await bootFresh([1, 2, 3])
  await Promise.all(hosts.map((target) => target.run('apt install ./quorate_0.3.0_amd64.deb')))
  await mountDisk(1)
  host(1).write(`${home}/backup.txt`, backup)
  await host(1).run('base64 -d backup.txt | gunzip | tee quorate.backup | quorate restore - /tmp/trial')

  // An empty backup is rejected before corosync.conf is touched.
  const readConf = async () => (await host(1).exec('cat /etc/corosync/corosync.conf')).stdout
  const conf = await readConf()
  const empty = await host(1).exec('quorate cluster init --from-backup - < /dev/null')
  ok(empty.code !== 0, empty.stdout)
  is(await readConf(), conf)

  await runCase('disaster')
  for (const id of [2, 3]) await host(id).run(await invite(1))
  is(await greeting(3), 'hello')
  match(await host(3).run('quorate status'), /restored from a backup/)

  const readLastSuccess = async (): Promise<number> =>
    JSON.parse(await host(2).run('quorate job show tick --json')).lastSuccessMs
  const before = await readLastSuccess()
  await sleep(5_000)
  is(await readLastSuccess(), before)
  match(
    (await host(1).exec('quorate cluster init --from-backup quorate.backup')).stderr,
    /nothing was restored/,
  )

  await host(2).run('quorate cluster resume')
  await waitUntil(async () => (await readLastSuccess()) > before, 'a run')
  await untilReady()
})

test('`restore` takes its node and its voters from the node list: at most five, or all with votequorum', async () => {
  // Node 16 has this host's address, so it is the local node and must be among the voters.
  const nodes = [11, 12, 13, 14, 15, 16].map(
    (id) => `node {\n nodeid: ${id}\n ring0_addr: 10.0.0.${id === 16 ? 1 : id}\n}`,
  )
  host(1).write(`${home}/six.conf`, `nodelist {\n${nodes.join('\n')}\n}\n`)

  for (const [policy, expected] of [
    ['majority', [11, 12, 13, 14, 16]],
    ['votequorum', [11, 12, 13, 14, 15, 16]],
  ]) {
    const { owner, voters } = JSON.parse(
      await host(1).run(`unshare --mount sh -ec 'mount --bind six.conf /etc/corosync/corosync.conf
        quorate backup - | quorate restore - /tmp/${policy} --policy ${policy} --json'`),
    )
    equal([owner.nodeid, voters.nodeids], [16, expected])
  }
})

test('purging the package empties a dedicated disk', async () => {
  await host(1).run('apt purge quorate')
  is(await host(1).run('ls -A /var/lib/quorate'), 'lost+found\n')
})

test.run()
