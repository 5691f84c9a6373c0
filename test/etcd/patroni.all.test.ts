// Patroni keeps its leader in the store, through the gateway, with a token that is restricted to its prefix.
// It uses the settings that the store's README recommends.

import type { ChildProcess } from 'node:child_process'
import { setTimeout as sleep } from 'node:timers/promises'
import { equal, is, not } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import { findMissing, peers } from '../support/peers.ts'
import { waitUntil } from '../support/wait-until.ts'
import { Databases, timeouts } from './databases.ts'
import { Hosts, nodeids } from './hosts.ts'

const test = clusterTest('Patroni', findMissing('patroni', 'postgres'))

let hosts: Hosts
let databases: Databases
let first: ChildProcess

test('the first database leads, and the second follows it', async () => {
  hosts = await Hosts.start()
  const token = (
    await hosts.quorate('token', 'create', 'patroni', '--role', 'client', '--keys', '/patroni/')
  ).trim()
  const addresses = hosts.urls.map((url) => new URL(url).host)
  databases = new Databases(hosts, { hosts: addresses, cacert: hosts.file('ca.pem'), password: token })

  first = databases.start(1)
  await waitUntil(async () => databases.readLog(1).includes('the leader with the lock'), 'db1 leads')
  databases.start(2)

  is(await databases.sql(1, 'create table orders as select 7 as id'), 'SELECT 1')

  await databases.waitForSql(2, 'select id from orders', '7')
})

// Patroni talks to any one of the hosts, so each dies in turn.
test('losing any one host causes no database failover', async () => {
  const startedAt = await databases.sql(1, 'select pg_postmaster_start_time()')
  const countLoops = (): number => databases.readLog(1).split('the leader with the lock').length

  for (const nodeid of nodeids) {
    await hosts.kill(nodeid)

    // The loop that hits the dead host finishes within `retry_timeout`. Then the leader renews its lease, or
    // steps down.
    await sleep(1_000 * timeouts.loop_wait)
    const loops = countLoops()
    await waitUntil(
      async () => countLoops() >= loops + 2 || /demot/i.test(databases.readLog(1)),
      'db1 leads again',
    )

    not.match(databases.readLog(1), /demot/i)

    await hosts.revive(nodeid)
  }

  // db1 was never restarted, and db2 is still a standby ('t' is PostgreSQL's true).
  equal(
    [
      await databases.sql(1, 'select pg_postmaster_start_time()'),
      await databases.sql(2, 'select pg_is_in_recovery()'),
    ],
    [startedAt, 't'],
  )
})

test('when the leader dies, its lease expires, and the other database takes over with all data', async () => {
  first.kill('SIGKILL')
  const stopArgs = [
    '-u',
    'postgres',
    '--',
    `${peers.postgres}/pg_ctl`,
    'stop',
    '-m',
    'immediate',
    '-D',
    hosts.file('db1/data'),
  ]

  is((await hosts.clientHost.exec('runuser', stopArgs)).code, 0)

  await databases.waitForSql(2, 'insert into orders values (8)', 'INSERT 0 1')
  // The sum includes row 7, which db1 wrote.
  is(await databases.sql(2, 'select sum(id) from orders'), '15')
  is(await hosts.quorate('kv', 'get', '/patroni/shop/leader'), 'db2')
})

test.after(() => hosts?.[Symbol.asyncDispose]())

test.run()
