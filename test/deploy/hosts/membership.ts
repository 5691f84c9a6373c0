// Hosts that join and leave. Continues with the hosts of failures.ts.

import type { Status } from '@quorate/client'
import { is, match } from 'uvu/assert'
import { waitUntil } from '../../support/wait-until.ts'
import {
  boot,
  cluster,
  greeting,
  host,
  hostSuite,
  invite,
  runCase,
  setSecondNetwork,
  untilLeft,
} from './set-up.ts'

const test = hostSuite('membership')

/** Returns the voters, and the node list of each node that runs: `1,2: 1,2,3 1,2,3`. */
async function readLists(hostId: number = 1): Promise<string> {
  const { stdout } = await host(hostId).exec('quorate members --json')
  if (stdout === '') return ''

  const { voters, nodes }: Status = JSON.parse(stdout)
  const lists = nodes.filter(({ state }) => state === 'ready').map(({ nodeList }) => `${nodeList}`)
  return `${voters.nodeids}: ${lists.join(' ')}`
}

/** Waits until these nodes vote, and `count` nodes run with this node list. */
async function waitForLists(
  voters: string,
  count: number,
  listed: string = voters,
  hostId: number = 1,
): Promise<void> {
  const expected = `${voters}: ${Array(count).fill(listed).join(' ')}`
  await waitUntil(async () => (await readLists(hostId)) === expected, expected)
}

test('an additional host finds its address in both networks, and becomes a voter', async () => {
  await boot(4)
  await runCase('add')
  is(await greeting(4), 'hello')

  await waitForLists('1,2,3,4', 4)
  match(await host(2).run('cat /etc/corosync/corosync.conf'), /aes128.*ring1_addr: 10\.0\.1\.4/s)
})

test('a removed host stops and keeps only an archive, while a node that only lost its vote stays a standby', async () => {
  await runCase('standby')
  await runCase('remove')

  await waitForLists('1,2', 3, '1,2,3')
  await untilLeft(4)

  await host(1).run('quorate members add c')
})

test('a voter that was off during two changes fetches the node list before its Corosync starts', async () => {
  await host(3).run('systemctl stop quorate corosync')
  await host(4).run(await invite(2))
  // Node ids are not reused, so host 4 is now node 5.
  await waitForLists('1,2,3,5', 3)

  await host(1).run('quorate cluster remove b')
  await waitForLists('1,3,5', 2)

  await host(3).run('systemctl start corosync')

  is(await host(3).run("corosync-cmapctl nodelist.node | sed -n 's/.*nodeid.* //p' | xargs"), '1 3 5\n')

  await host(3).run('systemctl start quorate')
  await waitForLists('1,3,5', 3)
})

test('a host that was removed while it was off leaves at its next start', async () => {
  await host(4).run('systemctl stop quorate corosync')
  await host(1).run('quorate cluster remove d')

  await host(4).run('systemctl start --no-block corosync quorate')
  await untilLeft(4)
})

test('two hosts join at the same time, through different hosts', async () => {
  await untilLeft(2)
  const commands = await Promise.all([invite(1), invite(3)])
  await Promise.all([2, 4].map((id, index) => host(id).run(`${commands[index]}`)))
  await waitForLists('1,3,6,7', 4)
})

/** Makes host 4 remove itself and rejoin with this node id, while host 3 lacks the first network, or both. */
async function rejoinAs(nodeid: number, lost: 'one link' | 'both links'): Promise<void> {
  await cluster.partition([[1, 2, 4], [3]])
  if (lost === 'both links') await setSecondNetwork(3, 'down')

  try {
    match(await host(4).run('quorate cluster remove d'), /is removed/)

    await untilLeft(4)
    await host(4).run(await invite(1))
    const conf = await host(3).run('cat /etc/corosync/corosync.conf')
    is(conf.includes(`nodeid: ${nodeid}`), lost === 'one link', conf)
  } finally {
    await cluster.heal()
    await setSecondNetwork(3, 'up')
  }

  // All four nodes must have a node list that equals the voters.
  const lists = new RegExp(`^(1,3,\\d,${nodeid}):( \\1){4}$`)
  await waitUntil(async () => lists.test(await readLists(3)), 'host 3 with the new node')
}

test('a host can remove itself and join again, while Corosync switches to the second link', () =>
  rejoinAs(8, 'one link'))

test('a host that was cut off during a change fetches the node list', async () => {
  await rejoinAs(9, 'both links')
  await host(1).run('quorate cluster remove d')
})

test('a host that was removed while it was off can rejoin immediately', async () => {
  await untilLeft(4)
  await host(4).run(await invite(1))
  await host(4).run('systemctl stop quorate corosync')
  await host(1).run('quorate cluster remove d')

  // The join above used node id 10.
  match(await host(4).run(await invite(1)), /node 11, a /)

  await host(1).run('quorate cluster remove d')
})

test('`init` and `join` reject a host with another configuration, other data, or another cluster', async () => {
  await untilLeft(4)
  const command = await invite(1)

  for (const [path, rejection] of [
    ['/etc/corosync/corosync.conf', /was not written by/],
    ['/etc/corosync/authkey', /key of another cluster/],
    ['/var/lib/quorate/storage', /data of another group/],
  ] as const) {
    host(4).write(path, 'mine')
    for (const attempt of [command, 'quorate cluster init']) {
      match((await host(4).exec(attempt)).stderr, rejection)
    }
    is(await host(4).run(`cat ${path}; rm ${path}`), 'mine')
  }

  match((await host(4).exec('quorate cluster init')).stderr, /--address.*10\.0\.0\.4, 10\.0\.1\.4/)

  await host(4).run('quorate cluster init --address 10.0.0.4 --patient')
  match(await host(4).run('corosync-cmapctl -g runtime.config.totem.token'), /= 5000$/m)
  match((await host(4).exec(command)).stderr, /part of another cluster/)
  match(await host(4).run('quorate cluster remove d'), /the last one/)

  await untilLeft(4)
})

test.run()
