// Runs etcd's own CLI against three nodes in this process.

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { DevGroup } from '@quorate/server'
import { openOperatorSocket } from '@quorate/server/internal'
import { type Services, service } from 'quorate'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { findMissing, peers } from '../support/peers.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'

const tests = suite('etcdctl')
const missing = findMissing('etcdctl', 'oldEtcdctl', 'etcdutl')
if (missing !== null) console.log(`"etcdctl" is skipped. ${missing}`)
const test = missing === null ? tests : tests.skip

const folder = temporaryFolder('etcdctl')
let group: DevGroup<Services>
let env: NodeJS.ProcessEnv

tests.before(async () => {
  group = await DevGroup.open(service, { insecure: false, log: null, limits: { deadlineMs: hangLimitMs } })
  await group.createToken('root', { role: 'operator', token: 'secret' })
  const timeout = `${hangLimitMs}ms`

  env = {
    ETCDCTL_ENDPOINTS: [1, 2, 3].map((nodeid) => group.url(nodeid)).join(),
    ETCDCTL_USER: 'root:secret',
    ETCDCTL_DIAL_TIMEOUT: timeout,
    ETCDCTL_COMMAND_TIMEOUT: timeout,
  }
})

tests.after(() => group.close())

/** Runs a binary, and returns its stdout followed by its stderr. */
const run = (binary: string, args: readonly string[], input = '', extraEnv = {}): Promise<string> =>
  new Promise((resolve) =>
    execFile(binary, args, { env: { ...env, ...extraEnv } }, (_, out, errors) =>
      resolve(`${out}${errors}`.trim()),
    ).stdin?.end(input),
  )

const etcdctl = (args: string, input?: string, extraEnv?: object) =>
  run(peers.etcdctl, args.split(' '), input, extraEnv)

/** Starts a command that runs until it is interrupted. */
function start(args: string) {
  const child = spawn(peers.etcdctl, args.split(' '), { env })
  const exit = once(child, 'exit')
  let output = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (bytes) => {
      output += bytes
    })
  }

  return {
    output: () => output,
    async shows(expected: RegExp): Promise<void> {
      await waitUntil(
        () => expected.test(output) || child.exitCode !== null,
        () => output,
      )
      match(output, expected)
    },
    async stop(): Promise<void> {
      child.kill('SIGINT')
      await exit
    },
  }
}

const countKeys = (prefix: string): number =>
  [...group.node(1).replica.state.store.keys.prefix(prefix)].length

test('put, get, txn, del, watch and compaction work', async () => {
  const watch = start('watch --prefix a/ --rev 1')

  is(await etcdctl('put a/1 one'), 'OK')
  // The input has three blocks: the comparison, the requests on success, and those on failure.
  match(await etcdctl('txn', 'value("a/1") = "one"\n\nput a/2 two\n\nput a/2 wrong\n\n'), /^SUCCESS/)
  is(await etcdctl('get --prefix a/'), 'a/1\none\na/2\ntwo')
  is(await etcdctl('del a/1'), '1')

  await watch.shows(/^PUT\na\/1\none\nPUT\na\/2\ntwo\nDELETE\na\/1\n/)
  await watch.stop()

  // An empty store has revision 1, so the put, the txn and the del made revisions 2, 3 and 4.
  is(await etcdctl('get a/1 --rev 2'), 'a/1\none')
  is(await etcdctl('compaction 4'), 'compacted revision 4')
  match(await etcdctl('get a/1 --rev 2'), /Error: etcdserver: mvcc: required revision has been compacted/)
  match(await etcdctl('watch a/1 --rev 2'), /required revision has been compacted/)
})

test('a lease can be granted, renewed, listed and revoked', async () => {
  const [, id] = /^lease (\w+) granted with TTL\(600s\)/.exec(await etcdctl('lease grant 600')) ?? []

  await etcdctl(`put leased x --lease ${id}`)

  is(await etcdctl(`lease keep-alive --once ${id}`), `lease ${id} keepalived with TTL(600)`)
  match(await etcdctl(`lease timetolive --keys ${id}`), /remaining\(\d+s\), attached keys\(\[leased\]\)/)
  is(await etcdctl('lease list'), `found 1 leases\n${id}`)
  is(await etcdctl(`lease revoke ${id}`), `lease ${id} revoked`)
  is(await etcdctl('get leased'), '')
})

test('a lock and an election pass to the next contender', async () => {
  for (const command of ['lock --ttl 600 m', 'elect e value']) {
    const prefix = command.startsWith('lock') ? 'm/' : 'e/'
    const first = start(command)
    await first.shows(new RegExp(`^${prefix}`))

    const second = start(command)
    await waitUntil(() => countKeys(prefix) === 2)

    is(second.output(), '')

    await first.stop()
    await second.shows(new RegExp(`^${prefix}`))
    await second.stop()
  }
})

test('the commands for members, status, health, hashes, alarms and defragmentation work', async () => {
  equal((await etcdctl('member list')).match(/http:\S+(?=,)/g), env['ETCDCTL_ENDPOINTS']?.split(','))
  // Each of the three nodes reports itself as etcd 3.5.16.
  is((await etcdctl('endpoint status')).match(/, 3\.5\.16, /g)?.length, 3)
  is((await etcdctl('endpoint health')).match(/is healthy/g)?.length, 3)

  await Promise.all(group.nodes.map(({ replica }) => replica.barrier()))
  // All nodes report the same hash.
  equal([...new Set((await etcdctl('endpoint hashkv')).match(/(?<=, )\d+/g))].length, 1)
  is((await etcdctl('defrag')).match(/Finished/g)?.length, 3)
  is(await etcdctl('alarm list'), '')

  await group.node(1).replica.part('store').submit.setAlarm(true)
  match(await etcdctl('alarm list'), /alarm:NOSPACE/)
  match(await etcdctl('put a b'), /Error: etcdserver: mvcc: database space exceeded/)
  match(await etcdctl('alarm disarm'), /alarm:NOSPACE/)
  is(await etcdctl('put a b'), 'OK')
  // etcd's user management is not implemented, and the error names the replacement.
  match(await etcdctl('user list'), /Unimplemented.*"quorate token"/)
})

/** Returns the first example after a heading of the page that uses the socket, for a socket in `folder`. */
function readExample(heading: string): string {
  const page = readFileSync(new URL('../../docs/services/etcd.md', import.meta.url), 'utf8')
  const text = page.slice(page.indexOf(heading))
  const [, example = 'false'] = /```sh\n([^`]*unix:[^`]*)```/.exec(text) ?? []
  return example.replaceAll('/run/quorate', folder).replace(/^quorate .*/m, '')
}

for (const binary of ['etcdctl', 'oldEtcdctl'] as const) {
  test(`root needs no token at the socket: the page's examples work with ${binary}`, async () => {
    await using _ = await openOperatorSocket(group.node(1).app, join(folder, 'operator'))
    const home = temporaryFolder('home')
    const PATH = `${dirname(peers[binary])}:${process.env['PATH']}`
    const extraEnv = { PATH, HOME: home, ETCDCTL_ENDPOINTS: undefined, ETCDCTL_USER: undefined }
    const runExample = (heading: string) => run('sh', ['-ec', `cd; ${readExample(heading)}`], '', extraEnv)

    is(await runExample("# etcd's API"), 'OK')
    match(await runExample('### Go back'), /^Snapshot saved/)

    const status = await run(peers.etcdutl, ['snapshot', 'status', '-w', 'json', join(home, 'store.db')])
    is(JSON.parse(status).revision, group.node(1).replica.part('store').state.revision)
  })
}

test('a wrong password, a missing user and a foreign prefix are rejected', async () => {
  await group.createToken('ann', { role: 'client', prefixes: { keys: ['ann/'] }, token: 'hers' })
  const runAs = (user: string, args: string) => etcdctl(args, '', { ETCDCTL_USER: user })

  match(await runAs('root:hers', 'get a'), /Error: etcdserver: authentication failed/)
  match(await runAs('', 'get a'), /Error: etcdserver: user name is empty/)
  match(await runAs('ann:hers', 'get --prefix a'), /Error: etcdserver: permission denied/)
  match(await runAs('ann:hers', 'watch a'), /permission denied/)
  is(await runAs('ann:hers', 'put ann/a x'), 'OK')
})

tests.run()
