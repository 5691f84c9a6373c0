// `quorate kv import --from-etcd` against a real etcd, and the way back.

import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { temporaryFolder } from '../../../../scripts/temporary-folder.ts'
import { openGateway } from '../../../../test/etcd/interfaces.ts'
import { startEtcd } from '../../../../test/etcd/real-etcd.ts'
import type { Message } from '../../../../test/etcd/requests.ts'
import { findMissing, peers } from '../../../../test/support/peers.ts'
import { certify } from '../../../../test/support/self-signed-certificate.ts'
import { hangLimitMs } from '../../../../test/support/wait-until.ts'
import { finish, openNodes, start } from '../program.test-support.ts'

const tests = suite('import from etcd')
const missing = findMissing('etcd', 'etcdctl', 'etcdutl')
if (missing !== null) console.log(`"import from etcd" is skipped. ${missing}`)
const test = missing === null ? tests : tests.skip

const base64 = (bytes: string): string => Buffer.from(bytes, 'latin1').toString('base64')

const run = promisify(execFile)

/** Returns the revision that a watch from `start_revision` is told to start over at. */
async function findCompacted(url: string, start_revision: number): Promise<number> {
  const watch = openGateway(url).open('Watch/Watch', { create_request: { key: 'YQ==', start_revision } })
  await watch.next()
  const { compact_revision } = await watch.next()
  watch.close()
  return Number(compact_revision)
}

test('keys and leases move with their revisions, from an etcd and back, also as a user of etcd', async () => {
  const folder = temporaryFolder('import')
  const [server, root] = [certify(folder, 'server'), certify(folder, 'root')]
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
    const { kvs } = await post('kv/range', { key: 'AA==', range_end: 'AA==' }, url)
    return { kvs, ttls: Object.fromEntries(await Promise.all(ttls)) }
  }
  const put = (key: string, value: string, lease = 0) => ({ key: base64(key), value: base64(value), lease })
  for (let first = 0; first < 3_200; first += 100) {
    const success = Array.from({ length: 100 }, (_, place) => ({
      request_put: put(`many/${first + place}`, 'x'),
    }))
    await post('kv/txn', { success })
  }
  for (const ID of [7, '9007199254740993']) await post('lease/grant', { ID, TTL: 3_600 })
  const odd = [
    put('odd/empty', ''),
    put('odd/\xff', '\xfe\0'),
    put('odd/lock', 'x', 7),
    put('many/7', 'again'),
  ]
  for (const each of [...odd, put('odd/long', 'x'.repeat(1_400_000))]) await post('kv/put', each)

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
  await nodes.node(1).replica.part('store').submit.configure({ bytesMax: 4_000_000 })

  // Each change comes after the first part, and before the last.
  for (const [path, change, expected] of [
    ['kv/put', put('many/0', 'late'), /'many\/0' was put in etcd during the import/],
    ['kv/deleterange', { key: base64('many/1') }, /A key was deleted/],
  ] as const) {
    let late: Promise<unknown> | undefined
    const progress = (): void => {
      late ??= post(path, change)
    }
    const running = start([...from, '--replace'], { progress })
    is(await running.code, 1)
    match(running.problems.join(), expected)
    await late
  }

  const { header } = await post('kv/put', put('zz', 'last'))
  const [line = ''] = (await finish(...from, '--replace', '--json')).out
  const { revision, ...counts } = JSON.parse(line)
  equal(counts, { imported: 3_204, leases: 2, sourceRevision: Number(header.revision) })
  equal(await readAll(nodes.url(1)), await readAll(etcd.url))
  is(await findCompacted(nodes.url(1), counts.sourceRevision + 1), revision)

  // The way back.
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

  for (const args of ['user add root:word', 'role add root', 'user grant-role root root', 'auth enable'])
    await run(peers.etcdctl, [
      `--endpoints=${etcd.url}`,
      `--command-timeout=${hangLimitMs}ms`,
      ...args.split(' '),
    ])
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
  is((await withCertificate(server.key)).code, 2)
  match((await finish(...secure)).problems.join(), /does not respond/)
})

tests.run()
