// Output and exit codes of `quorate kv`, with three nodes in this process.

import { randomBytes } from 'node:crypto'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { finish, type Nodes, openNodes, start, urlsOf } from '../program.test-support.ts'

const usageExitCode = 2
const notFoundExitCode = 3
const conflictExitCode = 4
const sigintExitCode = 128 + 2

const test = suite<{ nodes: Nodes }>('quorate kv')

test.before(async (context) => {
  context.nodes = await openNodes()
  process.env['QUORATE_URL'] = urlsOf(context.nodes).join(' ')
})

test.after(({ nodes }) => nodes.close())

/** Runs a command that must succeed. Returns its output. */
async function kvCommand(...args: string[]): Promise<readonly string[]> {
  const { code, out, problems } = await finish('kv', ...args)
  equal([code, problems], [0, []])
  return out
}

/** Returns what `get` writes into a pipe. */
async function readText(key: string): Promise<string> {
  const running = start(['kv', 'get', key])
  is(await running.code, 0)
  return running.stdout()
}

test('a key can be put, read, listed and deleted', async () => {
  match((await kvCommand('put', 'app/size', '10'))[0] ?? '', /^app\/size: revision \d+$/)
  equal(await kvCommand('get', 'app/size'), ['10'])
  equal(await kvCommand('ls', 'app/'), ['app/size = 10'])

  const { revision, ...rest } = JSON.parse((await kvCommand('get', 'app/size', '--json'))[0] ?? '')
  equal([revision > 0, rest], [true, { key: 'app/size', value: '10', expiresAtMs: null }])

  equal(await kvCommand('delete', 'app/size'), ['app/size: deleted'])
  equal(await kvCommand('ls', 'app/'), [])
})

test('exit codes distinguish a missing key from a revision mismatch', async () => {
  for (const command of ['get', 'delete']) {
    equal(await finish('kv', command, 'no/key'), {
      code: notFoundExitCode,
      out: [],
      problems: ["There is no key 'no/key'"],
    })
  }

  const { revision } = JSON.parse((await kvCommand('put', 'cas', 'a', '--if-absent', '--json'))[0] ?? '')
  const late = await finish('kv', 'put', 'cas', 'b', '--if-absent')
  equal([late.code, late.problems], [conflictExitCode, [`The key has revision ${revision}`]])

  await kvCommand('put', 'cas', 'b', '--if-revision', `${revision}`)
  is((await finish('kv', 'delete', 'cas', '--if-revision', `${revision}`)).code, conflictExitCode)
  equal(await kvCommand('get', 'cas'), ['b'])
})

test('a key that browsers would remove from URLs can be used', async () => {
  for (const key of ['.', '..', '...']) {
    await kvCommand('put', key, `is ${key}`)
    equal(await kvCommand('get', key), [`is ${key}`])
  }
})

test('empty standard input is rejected, because the value may have been forgotten', async () => {
  is((await finish('kv', 'put', 'kept', 'a')).code, 0)
  is((await finish('kv', 'put', 'kept')).code, usageExitCode)
  equal((await finish('kv', 'get', 'kept')).out, ['a'])
  is((await finish('kv', 'put', 'kept', '')).code, 0)
})

test('text from standard input is printed back unchanged', async () => {
  is(await start(['kv', 'put', 'file'], { input: 'a\nb\n' }).code, 0)
  is(await readText('file'), 'a\nb\n')

  is(await start(['kv', 'put', 'marked'], { input: '\ufeffa' }).code, 0)
  is(await readText('marked'), '\ufeffa')

  const typed = start(['kv', 'put', 'file'], { isStdinTerminal: true })
  equal([await typed.code, typed.problems[0]], [usageExitCode, 'VALUE is missing.'])
})

const binary = Buffer.concat([Buffer.of(0xff), randomBytes(299_999)])

async function readBytes(key: string): Promise<Buffer> {
  const running = start(['kv', 'get', key])
  is(await running.code, 0)
  return running.bytes()
}

test('a large binary file comes back byte for byte, even after a rollback', async () => {
  is(await start(['kv', 'put', 'binary'], { input: binary }).code, 0)
  equal(await kvCommand('ls', 'binary'), ['binary = (300,000 bytes of binary data)'])

  await kvCommand('put', 'binary', 'text')
  await kvCommand('rollback', 'binary')
  is(binary.equals(await readBytes('binary')), true)
})

test('history shows each change, and rollback returns to any of them until they are compacted', async () => {
  await kvCommand('put', 'old', 'a')
  equal(await kvCommand('rollback', 'old'), ['old: deleted'])

  await kvCommand('rollback', 'old')
  await kvCommand('put', 'old', 'b')
  const rows = (await kvCommand('history', 'old')).map((line) => line.split(/ +/))
  equal(
    rows.map(([, , by, value]) => `${by} ${value}`),
    ['BY VALUE', 'anybody b', 'anybody a', 'anybody (deleted)', 'anybody a'],
  )
  equal(rows[0], ['REVISION', 'TIME', 'BY', 'VALUE'])

  const first = `${rows[4]?.[0]}`
  await kvCommand('rollback', 'old', '--to', first)
  equal(await kvCommand('get', 'old'), ['a'])

  await kvCommand('compact')
  is((await kvCommand('history', 'old', '--json')).length, 1)
  for (const args of [
    ['rollback', 'old'],
    ['rollback', 'old', '--to', first],
    ['history', 'never'],
  ]) {
    is((await finish('kv', ...args)).code, notFoundExitCode)
  }
  equal(await kvCommand('get', 'old'), ['a'])
})

test('rollback brings back a value that had a TTL only with a new TTL', async () => {
  await kvCommand('put', 'brief', 'a', '--ttl', '600')
  await kvCommand('delete', 'brief')

  const { code, problems } = await finish('kv', 'rollback', 'brief')
  is(code, 1)
  match(problems[0] ?? '', '--ttl')
  equal(await kvCommand('ls', 'brief'), [])

  await kvCommand('rollback', 'brief', '--ttl', '10m')
  const { value, expiresAtMs } = JSON.parse((await kvCommand('get', 'brief', '--json'))[0] ?? '')
  equal([value, typeof expiresAtMs], ['a', 'number'])
})

test('rollback to a value without a TTL removes the TTL', async () => {
  await kvCommand('put', 'lasting', 'a')
  await kvCommand('put', 'lasting', 'b', '--ttl', '600')

  await kvCommand('rollback', 'lasting')

  const { value, expiresAtMs } = JSON.parse((await kvCommand('get', 'lasting', '--json'))[0] ?? '')
  equal([value, expiresAtMs], ['a', null])
})

test('rollback rejects a TTL for a key that it would delete', async () => {
  await kvCommand('put', 'newborn', 'a')

  is((await finish('kv', 'rollback', 'newborn', '--ttl', '10m')).code, 1)

  equal(await kvCommand('get', 'newborn'), ['a'])
})

test('export reproduces imported keys exactly, and omits keys that have a lease', async ({ nodes }) => {
  const lines = [
    { key: 'copy/a', value: '' },
    { key: 'copy/b', value: '/wA=', encoding: 'base64' },
    { key: 'copy/\ufffd', keyBase64: Buffer.from('copy/\xff', 'latin1').toString('base64'), value: 'é\n' },
  ].map((line) => JSON.stringify(line))

  const store = nodes.node(1).replica.part('store')
  const { settings } = store.state

  // This limit forces the import to use small batches.
  await store.submit.$settings({ keysPerRequestMax: 2 })
  const imported = start(['kv', 'import', '-'], { input: lines.join('\n') })
  equal([await imported.code, imported.out], [0, ['Imported 3 keys']])

  await kvCommand('put', 'copy/lock', 'x', '--ttl', '600')
  await kvCommand('put', 'copy/lock', 'y', '--ttl', '600')

  // A rollback keeps the lease.
  await kvCommand('rollback', 'copy/lock')
  equal(await finish('kv', 'export', 'copy/'), {
    code: 0,
    out: lines,
    problems: ['Left out 1 key with a lease'],
  })
  equal(await kvCommand('delete', '--prefix', 'copy/'), ['Deleted 4 keys'])

  await store.submit.$settings(settings)
})

test('importing a file with an invalid line changes nothing', async () => {
  for (const invalid of ['{"key":"b","val', '{"key":"b"}', '{"key":"b","value":"?","encoding":"base64"}']) {
    const running = start(['kv', 'import', '-'], { input: `{"key":"unwanted","value":""}\n${invalid}` })
    is(await running.code, 1)
    match(running.problems[0] ?? '', /^The standard input, line 2: /)
  }
  equal(await kvCommand('ls', 'unwanted'), [])
})

test('a key with a TTL expires', async () => {
  await kvCommand('put', 'short', 'x', '--ttl', '0.05')
  await waitUntil(async () => (await finish('kv', 'get', 'short')).code === notFoundExitCode)
})

test('watch prints keys and their changes', async () => {
  await kvCommand('put', 'watched/a', '1')
  const watch = start(['kv', 'watch', 'watched/'])
  await waitUntil(() => watch.out.length === 1)

  await kvCommand('put', 'watched/a', 'two\nlines')
  await waitUntil(() => watch.out.length === 2)
  await kvCommand('delete', 'watched/a')
  await waitUntil(() => watch.out.length === 3)
  watch.interrupt()

  equal(
    [await watch.code, watch.out],
    [sigintExitCode, ['watched/a = 1', 'watched/a = two lines', 'watched/a deleted']],
  )
})

test.run()
