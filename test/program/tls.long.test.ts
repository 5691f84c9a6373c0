// Tests `quorate tls` against three in-process nodes that require tokens, with the CLI and curl as clients.

import { execFile } from 'node:child_process'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { DevGroup } from '@quorate/server'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { finish, type Nodes, token } from '../../services/quorate/src/program.test-support.ts'
import { service } from '../../services/quorate/src/serve.ts'

const folder = temporaryFolder('tls')
const file = (name: string): string => join(folder, name)
let nodes: Nodes
let url: string

test.before(async () => {
  nodes = await DevGroup.open(service, { insecure: false, log: null, limits: { deadlineMs: 60_000 } })
  await nodes.createToken('ann', { role: 'operator', token })
  url = nodes.url(1).replace('http:', 'https:')
})

test.after(() => nodes.close())

const asOperator = (...args: string[]) => finish(...args, '--url', nodes.url(1), '--token', token)

const shell = async (commands: string): Promise<string> =>
  (await promisify(execFile)('sh', ['-ec', commands], { cwd: folder })).stdout

test('a rejected certificate request leaves no files', async () => {
  const { code, problems } = await asOperator(
    'tls',
    'client',
    'shop',
    '--role',
    'client',
    '--out',
    file('shop'),
  )

  equal([code, readdirSync(folder)], [1, []])
  match(problems.join(), /tls enable/)
})

test('the commands that `tls enable` prints fetch the CA certificate and detect tampering', async () => {
  const { out } = await asOperator('tls', 'enable')
  // Enabling TLS again prints the same commands.
  equal((await asOperator('tls', 'enable')).out, out)

  const [fetchCommand = '', checkCommand = ''] = out.join().match(/^ {2}.*/gm) ?? []
  is(await shell(`${fetchCommand}\n${checkCommand}`), 'ca.pem: OK\n')

  const ca = readFileSync(file('ca.pem'), 'utf8')
  is(`${(await finish('tls', 'ca', '--url', nodes.url(1))).out}\n`, ca)

  writeFileSync(file('ca.pem'), ca + ca)
  is(await shell(`${checkCommand} || true`), 'ca.pem: FAILED\n')

  writeFileSync(file('ca.pem'), ca)
})

test('`quorate` recommends --ca if it does not trust a node', async () => {
  const { problems } = await finish('kv', 'get', 'shop/size', '--url', url)

  match(problems.join(), /Give the certificate of the CA with --ca/)
})

test('`quorate` and curl use a client certificate until it is revoked', async () => {
  const create = ['tls', 'client', 'shop', '--role', 'client', '--keys', 'shop/', '--out', file('shop')]
  is((await asOperator(...create)).code, 0)
  is(statSync(file('shop.key')).mode & 0o777, 0o600)
  match((await asOperator(...create)).problems.join(), /shop\.key: it exists already/)
  match((await asOperator('token', 'ls')).out.join(), /^shop +\w+ +certificate +client +keys shop\/ /m)

  const files = ['--ca', file('ca.pem'), '--cert', file('shop.crt'), '--key', file('shop.key')]
  const put = () => finish('kv', 'put', 'shop/size', '10', '--url', url, ...files)
  is((await put()).code, 0)
  match(
    await shell(`curl --cacert ca.pem --cert shop.crt --key shop.key ${url}/queries/admin/identity`),
    '"name":"shop"',
  )

  await asOperator('token', 'revoke', 'shop')
  match((await put()).problems.join(), /^The certificate is unknown, or was revoked/)
})

test('after `tls disable`, there is no CA', async () => {
  is((await asOperator('tls', 'disable')).code, 0)
  match((await asOperator('tls', 'ca')).problems.join(), /no certificate authority/)
})

test.run()
