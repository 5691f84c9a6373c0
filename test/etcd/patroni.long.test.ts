// Patroni keeps its leader in the store, through the gateway, with a token that is restricted to its prefix. Its settings
// are those that the README of the store recommends.

import type { ChildProcess } from 'node:child_process'
import { execFileSync } from 'node:child_process'
import { mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { equal, is, not } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import { findMissing, peers } from '../support/peers.ts'
import { Hosts, nodeids, until } from './hosts.ts'

const test = clusterTest('Patroni', findMissing('patroni', 'postgres'))

const timeouts = { ttl: 60, loop_wait: 5, retry_timeout: 25 }

let hosts: Hosts
const patronis = new Map<number, ChildProcess>()

function start(member: number, token: string): void {
  const folder = hosts.file(`db${member}`)
  mkdirSync(folder)
  const user = (username: string) => ({ username, password: 'x' })
  const config = {
    ...{ scope: 'shop', namespace: '/patroni/', name: `db${member}` },
    restapi: { listen: `127.0.0.1:800${member}`, connect_address: `127.0.0.1:800${member}` },
    etcd3: {
      ...{
        hosts: hosts.urls.map((url) => new URL(url).host),
        protocol: 'https',
        cacert: hosts.file('ca.pem'),
      },
      ...{ username: 'patroni', password: token },
    },
    bootstrap: { dcs: timeouts, initdb: ['no-sync', { auth: 'trust' }] },
    postgresql: {
      ...{
        listen: `127.0.0.1:500${member}`,
        connect_address: `127.0.0.1:500${member}`,
        bin_dir: peers.postgres,
      },
      ...{ data_dir: `${folder}/data`, pgpass: `${folder}/pgpass` },
      authentication: { superuser: user('postgres'), replication: user('replicator') },
      parameters: {
        unix_socket_directories: folder,
        dynamic_shared_memory_type: 'mmap',
        shared_buffers: '16MB',
      },
    },
  }
  writeFileSync(`${folder}/patroni.yml`, JSON.stringify(config))
  execFileSync('chown', ['-R', 'postgres', folder])
  const log = openSync(hosts.file(`db${member}.log`), 'a')
  const asPostgres = ['--reuid=postgres', '--regid=postgres', '--clear-groups']
  const args = [...asPostgres, peers.patroni, `${folder}/patroni.yml`]
  patronis.set(member, hosts.clientHost.spawn('setpriv', args, { stdio: ['ignore', log, log], cwd: folder }))
}

const logOf = (member: number): string => readFileSync(hosts.file(`db${member}.log`), 'utf8')

/** Returns the output of a statement, or its error. */
async function sql(member: number, statement: string): Promise<string> {
  const args = ['-h', '127.0.0.1', '-p', `500${member}`, '-U', 'postgres', '-Atc', statement]
  const { stdout, stderr } = await hosts.clientHost.exec(`${peers.postgres}/psql`, args)
  return (stdout + stderr).trim()
}

const untilSql = (member: number, statement: string, expected: string): Promise<void> =>
  until(`${statement} gives ${expected}`, async () => (await sql(member, statement)) === expected).catch(
    (error) => {
      throw new Error(`${error.message}\n${logOf(member).slice(-4_000)}`)
    },
  )

test('the first database leads, and the second follows it', async () => {
  hosts = await Hosts.start()
  const token = (
    await hosts.quorate('token', 'create', 'patroni', '--role', 'client', '--keys', '/patroni/')
  ).trim()
  start(1, token)
  await until('db1 leads', async () => logOf(1).includes('the leader with the lock'))
  start(2, token)
  is(await sql(1, 'create table orders as select 7 as id'), 'SELECT 1')
  await untilSql(2, 'select id from orders', '7')
})

// Patroni talks to any one of the hosts, so each dies in turn.
test('the death of any one host causes no fail-over of the database', async () => {
  const startedAt = await sql(1, 'select pg_postmaster_start_time()')
  const countLoops = (): number => logOf(1).split('the leader with the lock').length
  for (const nodeid of nodeids) {
    await hosts.kill(nodeid)
    // The loop that meets the dead host ends within `retry_timeout`. Then the leader renews its lease, or steps down.
    await sleep(1_000 * timeouts.loop_wait)
    const loops = countLoops()
    await until('db1 leads again', async () => countLoops() >= loops + 2 || /demot/i.test(logOf(1)))
    not.match(logOf(1), /demot/i)
    await hosts.revive(nodeid)
  }
  equal(
    [await sql(1, 'select pg_postmaster_start_time()'), await sql(2, 'select pg_is_in_recovery()')],
    [startedAt, 't'],
  )
})

test('after the death of the leader, its lease expires, and the other database takes over with all data', async () => {
  patronis.get(1)?.kill('SIGKILL')
  const stop = [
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
  is((await hosts.clientHost.exec('runuser', stop)).code, 0)
  await untilSql(2, 'insert into orders values (8)', 'INSERT 0 1')
  is(await sql(2, 'select sum(id) from orders'), '15')
  is(await hosts.quorate('kv', 'get', '/patroni/shop/leader'), 'db2')
})

test.after(() => hosts?.[Symbol.asyncDispose]())

test.run()
