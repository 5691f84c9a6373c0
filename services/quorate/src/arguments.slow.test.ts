// The CLI neither misreads a dash, nor prints a secret that ended up in the wrong argument.

import { generateKeyPairSync } from 'node:crypto'
import { gzipSync } from 'node:zlib'
import { suite } from 'uvu'
import { equal, is, match, not } from 'uvu/assert'
import { finish, type Nodes, openNodes, start, token, urlsOf } from './program.test-support.ts'

const test = suite<{ nodes: Nodes }>('arguments')

test.before(async (context) => {
  context.nodes = await openNodes()
  process.env['QUORATE_URL'] = urlsOf(context.nodes).join(' ')
  process.env['QUORATE_TOKEN'] = token
})

test.after(({ nodes }) => nodes.close())

async function readKey(key: string): Promise<string> {
  const running = start(['kv', 'get', key])
  is(await running.code, 0)
  return running.stdout()
}

test('`kv put KEY -` stores the standard input', async () => {
  for (const input of ['a\nb\n', '-']) {
    is(await start(['kv', 'put', 'piped', '-'], { input }).code, 0)
    is(await readKey('piped'), input)
  }
})

test('`kv put KEY -` keeps the value if nothing is piped, and says how to store a dash', async () => {
  await finish('kv', 'put', 'kept', 'old')

  for (const isStdinTerminal of [true, false]) {
    const { code, problems } = start(['kv', 'put', 'kept', '-'], { isStdinTerminal })

    is(await code, 2)
    match(problems.join(), 'printf - |')
    is(await readKey('kept'), 'old')
  }
})

for (const command of [
  'config set jobs.jobsMax -',
  'lock elect leader -',
  'kv follow app/ --to - --exec-timeout 0s',
  'tls client shop --role reader --out -',
  'restore some.backup -',
]) {
  test(`\`${command}\` does not take the dash for a name or a value`, async () => {
    const running = start(command.split(' '), { printed: async () => running.interrupt() })

    is(await running.code, 2)
    match(running.problems.join(), /standard input or output/)
  })
}

const { privateKey } = generateKeyPairSync('ed25519')
const pem = `${privateKey.export({ type: 'pkcs8', format: 'pem' })}`.trim()
const secret = `${pem.split('\n')[1]}`

for (const [name, args, hint] of [
  ['a private key as a value', ['kv', 'put', 'key', pem], /'-----BEGIN…'.* after --/s],
  ['a password that starts with a dash', ['kv', 'put', 'key', `-${secret}`], /'-M…'.* after --/s],
  ['the value of an unknown option', ['kv', 'get', 'key', `--tokn=${secret}`], /'--tokn…'/],
  ['an unquoted value', ['kv', 'put', 'key', 'Bearer', secret], /too many arguments.*quotes/s],
  ['a private key in place of its file', ['kv', 'get', 'key', '--cert', pem, '--key', pem], /must be a path/],
  ['a document in place of its file', ['job', 'apply', `a:\n  command: login ${secret}`], /must be a path/],
] as const) {
  test(`the error about ${name} does not repeat it`, async () => {
    const { code, problems } = await finish(...args)

    not.match(problems.join('\n'), secret.slice(0, 8))
    match(problems.join('\n'), hint)
    is(code, 2)
  })
}

test('after --, a value may start with a dash', async () => {
  is((await finish('kv', 'put', 'key', '--', pem)).code, 0)
  is(await readKey('key'), pem)
})

test('a command that reads a file says how to pipe a compressed one', async () => {
  for (const command of ['kv import -', 'job apply -', 'job import crontab - --user ann']) {
    const { code, problems } = start(command.split(' '), { input: gzipSync('{}\n') })

    is(await code, 1)
    match(problems.join(), /compressed with gzip.*"gzip -dc"/)
  }
})

test('`kv put` stores a compressed file as it is', async () => {
  const input = gzipSync('a')
  is(await start(['kv', 'put', 'compressed', '-'], { input }).code, 0)

  const running = start(['kv', 'get', 'compressed'])
  equal([await running.code, running.bytes()], [0, input])
})

test.run()
