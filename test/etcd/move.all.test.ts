// "Move from etcd" in docs/services/etcd.md, step by step: Patroni and Traefik keep running while they move
// from an etcd to the store, and back. Both use the address of a TCP proxy.

import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { openSync, readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { equal, is, match, not, ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import { formatFlags } from '../support/etcd/real-etcd.ts'
import { findMissing, peers } from '../support/peers.ts'
import { certify } from '../support/self-signed-certificate.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'
import { Databases } from './databases.ts'
import { Hosts } from './hosts.ts'

const test = clusterTest(
  'a move from etcd and back',
  findMissing('patroni', 'postgres', 'traefik', 'etcd', 'etcdctl', 'etcdutl'),
)

const proxyAddress = '127.0.0.1:2379'

const proxyScript = `
  const [host, port] = process.argv[1].split(':')
  net.createServer((client) => stream.pipeline(client, net.connect(port, host), client, () => {})).listen(2379, '127.0.0.1')`

let hosts: Hosts
let databases: Databases
let etcd: ChildProcess
let proxy: ChildProcess

/** The store's tokens, which are also the passwords in etcd. */
const passwords: Record<string, string> = {}

/** The members that were seen outside of recovery. */
const primaries = new Set<number>()
let primaryMonitor: Promise<void> | undefined
let isOver = false

const etcdUrl = (): string => `http://${hosts.clientHost.address}:12379`

function spawn(name: string, binary: string, args: readonly string[]): ChildProcess {
  const log = openSync(hosts.file(`${name}.log`), 'a')
  return hosts.clientHost.spawn(binary, args, { stdio: ['ignore', log, log] })
}

async function stop(child: ChildProcess): Promise<void> {
  const exit = once(child, 'exit')
  child.kill('SIGKILL')
  await exit
}

const tryEtcdctl = (url: string, ...args: string[]) => {
  const timeout = `${hangLimitMs}ms`
  const options = { endpoints: url, cacert: hosts.file('both.pem'), 'command-timeout': timeout }
  return hosts.clientHost.exec(peers.etcdctl, [...formatFlags(options), ...args])
}

async function etcdctl(url: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await tryEtcdctl(url, `--user=root:${passwords['root']}`, ...args)
  is(code, 0, stderr)
  return stdout
}

/** A snapshot of the store has no users, so each start adds them. */
async function startEtcd(dataDir: string): Promise<void> {
  const urls = `${etcdUrl()},https://127.0.0.1:22379`
  const options = { 'data-dir': dataDir, 'listen-client-urls': urls, 'advertise-client-urls': urls }
  const tls = { 'cert-file': hosts.file('etcd.crt'), 'key-file': hosts.file('etcd.key') }

  etcd = spawn('etcd', peers.etcd, formatFlags({ ...options, ...tls, 'bcrypt-cost': 4 }))
  await waitUntil(async () => (await tryEtcdctl(etcdUrl(), 'endpoint', 'health')).code === 0, 'etcd runs')

  const users = Object.entries(passwords).flatMap(([name, password]) => [
    `user add ${name}:${password}`,
    `user grant-role ${name} root`,
  ])
  for (const args of ['role add root', ...users, 'auth enable']) {
    is((await tryEtcdctl(etcdUrl(), ...args.split(' '))).code, 0, args)
  }
}

function startProxy(target: string): void {
  proxy = spawn('proxy', process.execPath, ['-e', proxyScript, target])
}

/**
 * Changes a route and a PostgreSQL setting, and waits until the clients have applied both. Each call needs a
 * higher `marker`, which appears in the new values.
 */
async function expectClientsToFollow(url: string, marker: number): Promise<void> {
  const curl = async (...args: string[]) => (await hosts.clientHost.exec('curl', ['-sS', ...args])).stdout

  await etcdctl(url, 'put', 'traefik/http/services/shop/loadbalancer/servers/0/url', `http://shop-${marker}`)
  await waitUntil(
    async () => (await curl('127.0.0.1:8080/api/http/services')).includes(`shop-${marker}`),
    `Traefik has route ${marker}`,
  ).catch((error) => {
    throw new Error(`${error.message}\n${readFileSync(hosts.file('traefik.log'), 'utf8').slice(-4_000)}`)
  })

  const config = JSON.parse(await etcdctl(url, 'get', '--print-value-only', '/patroni/shop/config'))
  const changed = { ...config, postgresql: { parameters: { work_mem: `${marker}MB` } } }
  await etcdctl(url, 'put', '/patroni/shop/config', JSON.stringify(changed))
  for (const member of [1, 2]) await databases.waitForSql(member, 'show work_mem', `${marker}MB`)

  await databases.waitForSql(1, `insert into orders values (${marker})`, 'INSERT 0 1')
  await databases.waitForSql(2, 'select max(id) from orders', `${marker}`)
}

/** Returns the leader's key, with its lease and its revisions. */
const readLeader = async (url: string): Promise<unknown> =>
  JSON.parse(await etcdctl(url, 'get', '-w', 'json', '/patroni/shop/leader')).kvs

/** Waits until the leader has renewed its lease, which resets its TTL. */
async function waitForRenewal(): Promise<void> {
  // Patroni logs this phrase in each loop in which it leads.
  const count = (): number => databases.readLog(1).split('the leader with the lock').length
  const before = count()
  await waitUntil(async () => count() > before + 1, 'db1 has renewed its lease')
}

test('Patroni and Traefik run on etcd', async () => {
  hosts = await Hosts.start()
  for (const [name, ...permissions] of [
    ['root', '--role', 'operator'],
    ['patroni', '--role', 'client', '--keys', '/patroni/'],
    ['traefik', '--role', 'reader', '--keys', 'traefik', '--allow-longer-names'],
  ] as [string, ...string[]][]) {
    passwords[name] = (await hosts.quorate('token', 'create', name, ...permissions)).trim()
  }

  const trusted = [hosts.file('ca.pem'), certify(hosts.folder, 'etcd').cert]
  writeFileSync(hosts.file('both.pem'), trusted.map((file) => readFileSync(file, 'utf8')).join('\n'))
  await startEtcd(hosts.file('etcd'))
  startProxy('127.0.0.1:22379')

  const connection = { hosts: [proxyAddress], use_proxies: true, cacert: hosts.file('both.pem') }
  databases = new Databases(hosts, { ...connection, password: passwords['patroni'] })
  databases.start(1)
  await waitUntil(async () => databases.readLog(1).includes('the leader with the lock'), 'db1 leads')
  databases.start(2)
  is(await databases.sql(1, 'create table orders (id int)'), 'CREATE TABLE')

  const provider = { endpoints: proxyAddress, username: 'traefik', password: passwords['traefik'] }
  const flags = formatFlags({ ...provider, 'tls.ca': hosts.file('both.pem') })
  spawn('traefik', peers.traefik, [
    '--api.insecure',
    '--global.checkNewVersion=false',
    ...flags.map((flag) => flag.replace('--', '--providers.etcd.')),
  ])
  await expectClientsToFollow(etcdUrl(), 11)

  primaryMonitor = (async () => {
    for (; !isOver; await sleep(500)) {
      for (const member of [1, 2]) {
        if ((await databases.sql(member, 'select pg_is_in_recovery()')) === 'f') primaries.add(member)
      }
    }
  })()
})

test('after the import, both clients follow the store, and the leader keeps its key', async () => {
  const leader = await readLeader(etcdUrl())
  writeFileSync(hosts.file('password'), `${passwords['root']}`)
  await waitForRenewal()

  await stop(proxy)
  const source = { 'from-etcd': etcdUrl(), 'etcd-user': 'root', 'etcd-password-file': hosts.file('password') }
  await hosts.quorate(
    'kv',
    'import',
    ...formatFlags(source),
    '--lease-owner',
    'patroni',
    '--allow-token-over-http',
  )
  await stop(etcd)

  const [url = ''] = hosts.urls
  startProxy(new URL(url).host)
  await expectClientsToFollow(url, 12)

  await waitForRenewal()
  equal(await readLeader(url), leader)
})

test('after a snapshot is restored, both clients follow etcd again', async () => {
  const [url = ''] = hosts.urls
  const leader = await readLeader(url)

  await stop(proxy)
  await etcdctl(url, 'snapshot', 'save', hosts.file('snapshot.db'))
  const options = { 'data-dir': hosts.file('restored'), 'bump-revision': 1e9, 'mark-compacted': true }
  const restore = ['snapshot', 'restore', hosts.file('snapshot.db'), ...formatFlags(options)]
  is((await hosts.clientHost.exec(peers.etcdutl, restore)).code, 0)

  await startEtcd(hosts.file('restored'))
  startProxy('127.0.0.1:22379')
  await expectClientsToFollow(etcdUrl(), 13)

  await waitForRenewal()
  equal(await readLeader(etcdUrl()), leader)
})

test('PostgreSQL never had two primaries', async () => {
  isOver = true
  await primaryMonitor

  equal([...primaries], [1])
  not.match(databases.readLog(2), /promot/i)
})

test('a node that restarts still lists a dead member, so the cluster is not reported as healthy', async () => {
  const [url = '', , dead = ''] = hosts.urls

  await hosts.kill(3)
  await hosts.restart(1)
  ok((await etcdctl(url, 'member', 'list')).includes(dead))

  const health = [
    `--user=root:${passwords['root']}`,
    '--command-timeout=5s',
    'endpoint',
    'health',
    '--cluster',
  ]

  const { code, stderr } = await tryEtcdctl(url, ...health)
  is(code, 1)
  match(stderr, `${dead} is unhealthy`)
})

test.after(async () => {
  isOver = true
  await primaryMonitor
  await hosts?.[Symbol.asyncDispose]()
})

test.run()
