// `quorate kv import --from-etcd` against a real etcd.

import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { temporaryFolder } from '../../../../scripts/temporary-folder.ts'
import { startEtcd } from '../../../../test/etcd/real-etcd.ts'
import { findMissing, peers } from '../../../../test/support/peers.ts'
import { certify } from '../../../../test/support/self-signed-certificate.ts'
import { hangLimitMs } from '../../../../test/support/wait-until.ts'
import { finish, openNodes, start } from '../program.test-support.ts'

const tests = suite('import from etcd')
const missing = findMissing('etcd', 'etcdctl')
if (missing !== null) console.log(`"import from etcd" is skipped. ${missing}`)
const test = missing === null ? tests : tests.skip

const base64 = (bytes: string): string => Buffer.from(bytes, 'latin1').toString('base64')

test('all keys without a lease arrive exactly, from one revision, and as a user of etcd', async () => {
  const folder = temporaryFolder('import')
  const [server, root] = [certify(folder, 'server'), certify(folder, 'root')]
  await using etcd = await startEtcd({
    'cert-file': server.cert,
    'key-file': server.key,
    'trusted-ca-file': root.cert,
    'client-cert-auth': 'true',
  })
  const nodes = await openNodes()
  await using _ = { [Symbol.asyncDispose]: () => nodes.close() }
  process.env['QUORATE_URL'] = nodes.url(1)
  const post = async (path: string, body: object): Promise<void> => {
    const answer = await fetch(`${etcd.url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })
    is(answer.status, 200, await answer.text())
  }
  const put = (key: string, value: string, lease = 0) => ({ key: base64(key), value: base64(value), lease })
  for (let first = 0; first < 3_200; first += 100) {
    const success = Array.from({ length: 100 }, (_, place) => ({
      request_put: put(`many/${first + place}`, 'x'),
    }))
    await post('kv/txn', { success })
  }
  await post('lease/grant', { ID: 7, TTL: 3_600 })
  for (const each of [put('odd/empty', ''), put('odd/\xff', '\xfe\0'), put('odd/lock', 'x', 7)])
    await post('kv/put', each)

  // This key arrives after the first pages, and before the last.
  let late: Promise<void> | undefined
  const progress = (): void => {
    late ??= post('kv/put', put('zz', 'late'))
  }
  const running = start(['kv', 'import', '--from-etcd', etcd.url], { progress })
  equal(
    [await running.code, running.out, running.problems],
    [0, ['Imported 3,202 keys'], ['Left out 1 key with a lease']],
  )
  await late
  equal(
    (await finish('kv', 'export', 'odd/')).out.map((line) => JSON.parse(line)),
    [
      { key: 'odd/empty', value: '' },
      { key: 'odd/\ufffd', keyBase64: base64('odd/\xff'), value: base64('\xfe\0'), encoding: 'base64' },
    ],
  )
  is((await finish('kv', 'ls', 'many/')).out.length, 3_200)

  for (const args of ['user add root:word', 'role add root', 'user grant-role root root', 'auth enable'])
    await promisify(execFile)(peers.etcdctl, [
      `--endpoints=${etcd.url}`,
      `--command-timeout=${hangLimitMs}ms`,
      ...args.split(' '),
    ])
  const args = ['kv', 'import', '--from-etcd', etcd.url, '--etcd-prefix', 'z']
  match((await finish(...args)).problems.join(), /etcdserver: user name is empty/)
  const file = join(folder, 'password')
  writeFileSync(file, 'word\n')
  equal((await finish(...args, '--etcd-user', 'root', '--etcd-password-file', file)).out, ['Imported 1 key'])

  const secure = [
    'kv',
    'import',
    '--from-etcd',
    etcd.secureUrl,
    '--etcd-prefix',
    'z',
    '--etcd-ca',
    server.cert,
  ]
  const withCertificate = (key: string) => finish(...secure, '--etcd-cert', root.cert, '--etcd-key', key)
  equal(await withCertificate(root.key), { code: 0, out: ['Imported 1 key'], problems: [] })
  is((await withCertificate(server.key)).code, 2)
  match((await finish(...secure)).problems.join(), /does not answer/)
})

tests.run()
