// `quorate kv import --from-etcd` against a real etcd, and migration back to etcd.

import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { openGateway } from '@quorate/test-support/etcd/interfaces'
import { startEtcd } from '@quorate/test-support/etcd/real-etcd'
import type { Message } from '@quorate/test-support/etcd/requests'
import { findMissing, peers } from '@quorate/test-support/peers'
import { certify } from '@quorate/test-support/self-signed-certificate'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { hangLimitMs } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { finish, openNodes, start } from '../program.test-support.ts'
import { putKey } from './keys.test-support.ts'

const usageExitCode = 2
const notFoundExitCode = 3

const tests = suite('import from etcd')
const missing = findMissing('etcd', 'etcdctl', 'etcdutl')
if (missing !== null) console.log(`"import from etcd" is skipped. ${missing}`)
const test = missing === null ? tests : tests.skip

const base64 = (bytes: string): string => Buffer.from(bytes, 'latin1').toString('base64')

// Each etcd has a temporary folder, and each folder registers an exit listener.
process.setMaxListeners(30)

const run = promisify(execFile)

/** Returns the revision that a watch from `start_revision` is told to start over at. */
async function findCompacted(url: string, start_revision: number): Promise<number> {
  const watch = openGateway(url).open('Watch/Watch', { create_request: { key: 'YQ==', start_revision } })
  await watch.next()
  const { compact_revision } = await watch.next()
  watch.close()
  return Number(compact_revision)
}

test('keys and leases migrate from etcd and back with their revisions, also with etcd authentication', async () => {
  const folder = temporaryFolder('import')
  const server = certify(folder, 'server')
  const root = certify(folder, 'root')
  // etcd's gateway may connect to the secure port, with the server's certificate.
  const trusted = join(folder, 'trusted.pem')
  writeFileSync(trusted, Buffer.concat([root.cert, server.cert].map((file) => readFileSync(file))))
  await using etcd = await startEtcd({
    'cert-file': server.cert,
    'key-file': server.key,
    'trusted-ca-file': trusted,
    'client-cert-auth': 'true',
  })

  const nodes = await openNodes()
  await using _ = { [Symbol.asyncDispose]: () => nodes.close() }
  process.env['QUORATE_URL'] = nodes.url(1)

  const post = async (path: string, body: object, url = etcd.url): Promise<Message> => {
    const response = await fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })
    const text = await response.text()
    is(response.status, 200, text)
    return JSON.parse(text)
  }

  const readAll = async (url: string) => {
    const { leases } = await post('lease/leases', {}, url)
    const ttls = leases.map(async ({ ID }: Message) => [
      ID,
      (await post('lease/timetolive', { ID }, url))['grantedTTL'],
    ])

    // A range from NUL to NUL (`AA==` in base64) is etcd's notation for all keys.
    const { kvs } = await post('kv/range', { key: 'AA==', range_end: 'AA==' }, url)
    return { kvs, ttls: Object.fromEntries(await Promise.all(ttls)) }
  }

  const put = (key: string, value: string, lease = 0) => ({ key: base64(key), value: base64(value), lease })
  for (let first = 0; first < 3_200; first += 100) {
    const success = Array.from({ length: 100 }, (_, index) => ({
      request_put: put(`many/${first + index}`, 'x'),
    }))
    await post('kv/txn', { success })
  }

  for (const ID of [7, '9007199254740993']) await post('lease/grant', { ID, TTL: 3_600 })
  const edgeCases = [
    put('odd/empty', ''),
    put('odd/\xff', '\xfe\0'),
    put('odd/lock', 'x', 7),
    put('many/7', 'again'),
  ]
  for (const request of [...edgeCases, put('odd/long', 'x'.repeat(1_400_000))]) await post('kv/put', request)

  // Mistaken imports and dry runs must leave the store unchanged.
  const from = ['kv', 'import', '--from-etcd', etcd.url]
  match((await finish(...from)).problems.join(), /--lease-owner/)

  await nodes.createToken('shop', { role: 'client' })
  from.push('--lease-owner', 'shop')
  await finish('kv', 'put', 'own', 'x')
  for (const [mistake, expected] of [
    [[], /already has keys/],
    [['--replace', '--from-etcd', nodes.url(1)], /is a node of Quorate/],
    [['--replace', '--etcd-prefix', 'own'], /has no keys/],
    [['--replace', '--lease-owner', 'nobody'], /is no identity/],
    [['--dry-run'], /already has keys/],
  ] as const) {
    match((await finish(...from, ...mistake)).problems.join(), expected)
    is((await finish('kv', 'get', 'own')).code, 0)
  }

  const { out: preview } = await finish(...from, '--replace', '--dry-run')
  match(preview.join('\n'), /^own\nWould delete 1 key\nWould import 3,\d+ keys$/)
  is((await finish('kv', 'get', 'own')).code, 0)

  // The quota has room for the keys, but not for those of an earlier attempt as well.
  await nodes.node(1).replica.part('store').submit.$settings({ bytesMax: 5_000_000 })

  // An import fails if etcd changes meanwhile. Each change comes after the first batch of a step, and before
  // its last.
  for (const [step, path, change, expected] of [
    ['Checked', 'kv/put', put('many/0', 'early'), /'many\/0' was put.*The store is unchanged/],
    ['Imported', 'kv/put', put('many/0', 'late'), /'many\/0' was put.*out of date/],
    ['Imported', 'kv/deleterange', { key: base64('many/1') }, /A key was deleted/],
  ] as const) {
    let late: Promise<unknown> | undefined
    const progress = (message: string): void => {
      if (message.startsWith(step)) late ??= post(path, change)
    }

    const running = start([...from, '--replace'], { progress })
    is(await running.code, 1)
    match(running.problems.join(), expected, running.problems.join())

    await late
    is((await finish('kv', 'get', 'own')).code, step === 'Checked' ? 0 : notFoundExitCode)
  }

  // An undisturbed import copies everything: 3,199 keys under `many/`, four under `odd/`, and `zz`.
  const { header } = await post('kv/put', put('zz', 'last'))
  const [line = ''] = (await finish(...from, '--replace', '--json')).out
  const { revision, ...counts } = JSON.parse(line)
  equal(counts, { imported: 3_204, leases: 2, sourceRevision: Number(header.revision) })
  equal(await readAll(nodes.url(1)), await readAll(etcd.url))
  is(await findCompacted(nodes.url(1), counts.sourceRevision + 1), revision)

  // Migrate back to etcd.
  await post('kv/put', put('many/8', 'in the store'), nodes.url(1))
  await post('kv/deleterange', { key: base64('many/9') }, nodes.url(1))
  const snapshot = join(folder, 'snapshot.db')
  await run(peers.etcdctl, [`--endpoints=${nodes.url(1)}`, 'snapshot', 'save', snapshot])

  for (const bump of [0, 1_000]) {
    await using restored = await startEtcd(undefined, { snapshot, bump })

    equal(await readAll(restored.url), await readAll(nodes.url(1)))
    is(await findCompacted(restored.url, revision + 2), revision + 2 + (bump || 1))

    await post('lease/revoke', { ID: 7 }, restored.url)
    is((await post('kv/range', { key: base64('odd/lock') }, restored.url))['kvs'], undefined)

    // This makes bbolt merge the pages that we wrote.
    const { header } = await post('kv/deleterange', { key: 'AA==', range_end: 'AA==' }, restored.url)
    await post(
      'kv/compaction',
      { revision: (await post('kv/put', put('a', 'b'), restored.url))['header'].revision, physical: true },
      restored.url,
    )
    ok(header.revision > revision)

    await post('maintenance/defragment', {}, restored.url)
  }

  // With authentication enabled, the import needs a password or a client certificate.
  for (const args of ['user add root:word', 'role add root', 'user grant-role root root', 'auth enable']) {
    await run(peers.etcdctl, [
      `--endpoints=${etcd.url}`,
      `--command-timeout=${hangLimitMs}ms`,
      ...args.split(' '),
    ])
  }

  const selection = ['--etcd-prefix', 'z', '--lease-owner', 'shop', '--replace']
  const args = ['kv', 'import', '--from-etcd', etcd.url, ...selection]
  match((await finish(...args)).problems.join(), /etcdserver: user name is empty/)

  const file = join(folder, 'password')
  writeFileSync(file, 'word\n')
  match(
    (await finish(...args, '--etcd-user', 'root', '--etcd-password-file', file)).out.join(),
    'Imported 1 key and 0 leases',
  )
  is((await finish('kv', 'get', 'many/8')).code, 0)

  const secure = ['kv', 'import', '--from-etcd', etcd.secureUrl, ...selection, '--etcd-ca', server.cert]
  const withCertificate = (key: string) => finish(...secure, '--etcd-cert', root.cert, '--etcd-key', key)
  is((await withCertificate(root.key)).code, 0)
  is((await withCertificate(server.key)).code, usageExitCode)
  match((await finish(...secure)).problems.join(), /does not respond/)
})

/** Each case has the data to add to etcd besides the key `a`, the store settings, and the expected error. */
const unimportable: Record<string, [(ctl: Etcdctl) => Promise<unknown>, object, RegExp]> = {
  'a long key': [(ctl) => ctl('put', `z/${'k'.repeat(1_200)}`, 'x'), {}, /'z\/k+.*1 to 1000 bytes/],
  'a large value': [
    (ctl) => ctl('put', 'z', 'x'.repeat(2_000)),
    { requestBytesMax: 1_000 },
    /'z' cannot be imported.* at most 1000 bytes/,
  ],
  'more than the quota': [(ctl) => ctl('put', 'z', 'x'.repeat(9_000)), { bytesMax: 9_000 }, /store.bytesMax/],
  'a lease with too many keys': [
    async (ctl) => {
      const [, id] = (await ctl('lease', 'grant', '3600')).split(' ')
      for (const key of ['x', 'y', 'z']) await ctl('put', key, 'x', `--lease=${id}`)
    },
    { keysPerRequestMax: 2 },
    /lease \w+ would have 3 keys/,
  ],
}

type Etcdctl = (...args: string[]) => Promise<string>

/** Starts an etcd with the key `a`, and a store that has `a/own` with a history. */
async function openBoth(config: object) {
  const [etcd, nodes] = await Promise.all([startEtcd(), openNodes()])
  const ctl: Etcdctl = async (...args) =>
    (await run(peers.etcdctl, [`--endpoints=${etcd.url}`, `--command-timeout=${hangLimitMs}ms`, ...args]))
      .stdout
  await ctl('put', 'a', 'x')

  const store = nodes.node(1).replica.part('store')
  for (const value of ['1', '2']) await putKey(store, 'a/own', value)
  await store.submit.$settings(config)

  const args = [
    'kv',
    'import',
    '--url',
    nodes.url(1),
    '--from-etcd',
    etcd.url,
    '--lease-owner',
    'ann',
    '--replace',
  ]

  return {
    ctl,
    store,
    args,
    /** The import and its dry run must fail in the same way, and leave even the history unchanged. */
    async checkFailure(expected: RegExp, ...extraArgs: string[]): Promise<void> {
      const before = store.state.revision

      const dry = await finish(...args, ...extraArgs, '--dry-run')
      const real = await finish(...args, ...extraArgs)

      equal([store.state.revision, store.state.compacted], [before, 0])
      match(real.problems.join(), expected)
      ok(real.code !== 0)
      equal(dry, real)
    },
    [Symbol.asyncDispose]: async () => void (await Promise.all([etcd[Symbol.asyncDispose](), nodes.close()])),
  }
}

for (const [name, [prepare, config, expected]] of Object.entries(unimportable)) {
  test(`an import of ${name} fails before it changes anything`, async () => {
    await using both = await openBoth(config)
    await prepare(both.ctl)
    await both.checkFailure(expected)
  })
}

test('an unknown owner, an alarm or a conflicting lease fails the import before it changes anything', async () => {
  await using both = await openBoth({})
  const { ctl, store, args, checkFailure } = both

  await checkFailure(/is no identity/, '--lease-owner', 'nobody')

  await store.submit.setAlarm(true)
  await checkFailure(/NOSPACE/)
  await store.submit.setAlarm(false)

  const [, hex] = (await ctl('lease', 'grant', '3600')).split(' ')
  await ctl('put', 'a', 'x', `--lease=${hex}`)
  const id = BigInt(`0x${hex}`)
  const caller = { name: 'bob', hasShare: false }
  await store.submit.grant({ id, ttlMs: 3_600_000, caller })
  const put = { type: 'put', key: 'b', value: Buffer.of(), lease: id } as const
  await store.submit.transact({ comparisons: [], success: [put], failure: [], caller })
  await checkFailure(/belongs to 'bob'/, '--etcd-prefix', 'a')

  // Without the prefix, the lease loses its key first.
  is((await finish(...args)).code, 0)
})

test('leases without keys are imported even if they do not fit in one request', async () => {
  await using both = await openBoth({ keysPerRequestMax: 2 })

  for (let count = 0; count < 3; count++) await both.ctl('lease', 'grant', '3600')

  match((await finish(...both.args)).out.join(), 'Imported 1 key and 3 leases')
})

tests.run()
