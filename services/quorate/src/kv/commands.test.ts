// Output and exit codes of `quorate kv`, with three nodes in this process.

import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { finish, type Nodes, openNodes, start, until, urlsOf } from '../program.test-support.ts'

const test = suite<{ nodes: Nodes }>('quorate kv')

test.before(async (context) => {
  context.nodes = await openNodes()
  process.env['QUORATE_URL'] = urlsOf(context.nodes).join(' ')
})
test.after(({ nodes }) => nodes.close())

/** Runs a command that must succeed. Returns its output. */
async function done(...args: string[]): Promise<readonly string[]> {
  const { code, out, problems } = await finish('kv', ...args)
  equal([code, problems], [0, []])
  return out
}

/** Returns what `get` writes into a pipe. */
async function printed(key: string): Promise<string> {
  const running = start(['kv', 'get', key])
  is(await running.code, 0)
  return running.stdout()
}

test('a key can be put, read, listed and deleted', async () => {
  match((await done('put', 'app/size', '10'))[0] ?? '', /^app\/size: version \d+$/)
  equal(await done('get', 'app/size'), ['10'])
  equal(await done('ls', 'app/'), ['app/size = 10'])
  const { version, ...rest } = JSON.parse((await done('get', 'app/size', '--json'))[0] ?? '')
  equal([version > 0, rest], [true, { key: 'app/size', value: '10', expiresAtMs: null }])
  equal(await done('delete', 'app/size'), ['app/size: deleted'])
  equal(await done('ls', 'app/'), [])
})

test('exit codes say whether a key is missing or has another version', async () => {
  for (const command of ['get', 'delete'])
    equal(await finish('kv', command, 'no/key'), {
      code: 3,
      out: [],
      problems: ["There is no key 'no/key'"],
    })
  const { version } = JSON.parse((await done('put', 'cas', 'a', '--if-absent', '--json'))[0] ?? '')
  const late = await finish('kv', 'put', 'cas', 'b', '--if-absent')
  equal([late.code, late.problems], [4, [`The key has version ${version}`]])
  await done('put', 'cas', 'b', '--if-version', `${version}`)
  is((await finish('kv', 'delete', 'cas', '--if-version', `${version}`)).code, 4)
  equal(await done('get', 'cas'), ['b'])
})

test('a key that browsers would remove from URLs is refused', async () => {
  for (const key of ['.', '..']) {
    const { code, problems } = await finish('kv', 'put', key, 'x')
    is(code, 2)
    match(problems[0] ?? '', /^A key must not be /)
  }
  await done('put', '...', 'x')
})

test('an empty standard input is refused, because the value may have been forgotten', async () => {
  is((await finish('kv', 'put', 'kept', 'a')).code, 0)
  is((await finish('kv', 'put', 'kept')).code, 2)
  equal((await finish('kv', 'get', 'kept')).out, ['a'])
  is((await finish('kv', 'put', 'kept', '')).code, 0)
})

test('a text file that is put from the standard input is printed as it was', async () => {
  is(await start(['kv', 'put', 'file'], { input: 'a\nb\n' }).code, 0)
  is(await printed('file'), 'a\nb\n')
  is(await start(['kv', 'put', 'marked'], { input: '\ufeffa' }).code, 0)
  is(await printed('marked'), '\ufeffa')
  const binary = start(['kv', 'put', 'file'], { input: Buffer.of(0x89, 0x50) })
  equal([await binary.code, await done('get', 'file')], [1, ['a\nb']])
  match(binary.problems[0] ?? '', /base64/)
  const typed = start(['kv', 'put', 'file'], { isStdinTerminal: true })
  equal([await typed.code, typed.problems[0]], [2, 'VALUE is missing.'])
})

test('a key with a time to live expires', async () => {
  await done('put', 'short', 'x', '--ttl', '0.05')
  await until(async () => (await finish('kv', 'get', 'short')).code === 3)
})

test('watch prints keys and their changes', async () => {
  await done('put', 'watched/a', '1')
  const watch = start(['kv', 'watch', 'watched/'])
  await until(() => watch.out.length === 1)
  await done('put', 'watched/a', 'two\nlines')
  await until(() => watch.out.length === 2)
  await done('delete', 'watched/a')
  await until(() => watch.out.length === 3)
  watch.interrupt()
  equal(
    [await watch.code, watch.out],
    [128 + 2, ['watched/a = 1', 'watched/a = two lines', 'watched/a deleted']],
  )
})

test.run()
