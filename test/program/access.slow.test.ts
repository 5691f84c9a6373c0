// Tests `quorate token` and `quorate page` against three in-process nodes that require tokens.

import { join } from 'node:path'
import { typedJson } from '@quorate/client/internal'
import { DevGroup, type DevOptions } from '@quorate/server'
import { openOperatorSocket } from '@quorate/server/internal'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { finish, type Nodes } from '../../services/quorate/src/program.test-support.ts'
import { service } from '../../services/quorate/src/serve.ts'

const test = suite<{ nodes: Nodes; socket: AsyncDisposable }>('quorate token and quorate page')

const usageExitCode = 2
const notFoundExitCode = 3
const dayMs = 86_400_000

const path = join(temporaryFolder('access'), 'operator')

test.before(async (context) => {
  context.nodes = await DevGroup.open(service, { insecure: false, log: null, limits: { deadlineMs: 60_000 } })
  context.socket = await openOperatorSocket(context.nodes.node(1).app, path)
})

test.after(async ({ nodes, socket }) => {
  await socket[Symbol.asyncDispose]()
  await nodes.close()
})

const asRoot = (...args: string[]) => finish(...args, '--url', `unix:${path}`)

test('root can create, list and revoke a token, but other users are denied', async ({ nodes }) => {
  const put = (...options: string[]) => finish('kv', 'put', 'shop/a', '1', '--url', nodes.url(2), ...options)

  match((await put()).problems.join(), /^This request needs an access token\. Give .*--token-file.* as root/)

  const options = [
    '--role',
    'client',
    '--keys',
    'shop/',
    '--keys',
    'all/',
    '--locks',
    '*',
    '--expires',
    '90d',
  ]
  const [token = ''] = (await asRoot('token', 'create', 'shop', ...options)).out
  is((await put('--token', token)).code, 0)

  const [, row] = (await asRoot('token', 'ls')).out.join().split('\n')
  match(row ?? '', /^shop +\w{12} +token +client +keys all\/ shop\/, locks \* +\S+Z by operator +\S+Z$/)

  const [{ credentials }] = JSON.parse((await asRoot('token', 'ls', '--json')).out.join())
  is(Math.round((credentials[0].expiresAtMs - credentials[0].createdAtMs) / dayMs), 90)
  is((await finish('token', 'ls', '--url', nodes.url(2), '--token', token)).code, 1)

  is((await asRoot('token', 'revoke', 'shop')).code, 0)
  await nodes.node(2).service.barrier()
  match((await put('--token', token)).problems.join(), /^The token is unknown, or was revoked/)
  is((await asRoot('token', 'revoke', 'shop')).code, notFoundExitCode)
})

test("the audit log records an operator's job changes and runs, but no variables or client runs", async () => {
  const lines: string[] = []
  const recordLine = (fields: object): unknown => lines.push(JSON.stringify(fields))
  const levels = Object.fromEntries(
    ['fatal', 'error', 'warn', 'info', 'debug', 'trace'].map((level) => [level, recordLine]),
  )
  const log: object = { ...levels, child: () => log }
  await using nodes = await DevGroup.open(service, { log: log as DevOptions['log'] })

  const submitAs = async (name: 'operator' | 'client', command: string, input: object, status = 200) => {
    const authorization = `Bearer ${await nodes.createToken(`the-${name}`, { role: name })}`
    const headers = { authorization, 'content-type': typedJson.mediaType }

    const request = {
      method: 'POST',
      url: `/commands/jobs/${command}`,
      headers,
      payload: JSON.stringify(input),
    } as const

    is((await nodes.node(1).app.inject(request)).statusCode, status)
  }

  const spec = { command: `: ${'x'.repeat(3_000)}`, overlap: 'allow', env: { PASSWORD: 'secret' } }

  // The `$object` encoding must not hide the fields from the audit log.
  await submitAs('operator', 'put', { job: 'a', spec: { $object: Object.entries(spec) } })

  // An invalid request is not audited.
  await submitAs('operator', 'put', { job: 'not valid', spec }, 400)
  for (const name of ['operator', 'client'] as const) await submitAs(name, 'run', { job: 'a' })

  // Each action has two lines. Keep the first, which has no status yet.
  const audits = lines.map((line) => JSON.parse(line).audit).filter((audit) => audit && !audit.status)
  equal(
    audits.map(({ identity, url, body }) => [identity, url, Object.keys(body), body['spec.command']?.length]),
    [
      // The long command is truncated, and `length` is that of its JSON: 3,002 characters and two quotes.
      ['the-operator', '/commands/jobs/put', ['job', 'spec.command'], 3_004],
      ['the-operator', '/commands/jobs/run', ['job'], undefined],
    ],
  )
})

test('a prefix that ends in a letter needs --allow-longer-names, but only for a new identity', async () => {
  const permissions = ['app', '--role', 'client', '--keys', 'app']
  const createToken = ['token', 'create', ...permissions]
  const issueCertificate = (name: string) => ['tls', 'client', ...permissions, '--out', `${path}-${name}`]
  is((await asRoot('tls', 'enable')).code, 0)

  for (const args of [createToken, issueCertificate('first')]) {
    const { code, out, problems } = await asRoot(...args)
    equal([code, out], [usageExitCode, []])
    match(problems.join(), /'app\/'.*--allow-longer-names/)
  }

  is((await asRoot(...issueCertificate('second'), '--allow-longer-names')).code, 0)
  for (const args of [createToken, ['token', 'create', 'app'], issueCertificate('third')]) {
    is((await asRoot(...args)).code, 0)
  }

  await asRoot('token', 'revoke', 'app')
  is((await asRoot(...createToken, '--allow-longer-names')).code, 0)
  await asRoot('token', 'revoke', 'app')
  await asRoot('tls', 'disable')
})

test('an identity can have the maximum number of the longest prefixes', async () => {
  const prefixes = Array.from({ length: 100 }, (_, index) => ['--keys', `${index}`.padEnd(1_024, '/')])

  const { problems } = await asRoot('token', 'create', 'wide', '--role', 'client', ...prefixes.flat())

  equal(problems, [])
  await asRoot('token', 'revoke', 'wide')
})

test('invalid arguments create no token', async () => {
  for (const [args, code] of [
    [['new'], notFoundExitCode],
    [['new', '--keys', 'a/'], usageExitCode],
    [['new', '--role', 'client', '--keys', ''], usageExitCode],
    [['new', '--role', 'king'], usageExitCode],
    [['new', '--role', 'client', '--expires', '0d'], usageExitCode],
    [['a:b', '--role', 'client'], usageExitCode],
    [['..', '--role', 'client'], usageExitCode],
  ] as const) {
    const result = await asRoot('token', 'create', ...args)
    equal([result.code, result.out], [code, []], `${args}: ${result.problems}`)
  }

  equal((await asRoot('token', 'ls', '--json')).out, ['[]'])
})

test('the link from quorate page works on all nodes, and on its own node even without a majority', async ({
  nodes,
}) => {
  const statusAt = async (nodeid: number): Promise<number> => {
    const [url, token] = (await asRoot('page')).out.join().split('/#token=')
    is(url, nodes.url(1))

    return (
      await fetch(`${nodes.url(nodeid)}/queries/admin/log`, {
        method: 'POST',
        headers: { authorization: `Bearer ${token}` },
      })
    ).status
  }

  is(await statusAt(3), 200)

  nodes.network.partition([[1], [2, 3]])
  await waitUntil(() => !nodes.node(1).replica.status.primary)
  equal([await statusAt(1), await statusAt(3)], [200, 401])
})

test.run()
