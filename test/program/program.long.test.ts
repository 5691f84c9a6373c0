// Tests the CLI as a whole: connection options, errors, help and completion.

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import type { IncomingHttpHeaders } from 'node:http'
import { homedir, tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { listen, openOperatorSocket } from '@quorate/server/internal'
import { createStandIn } from '@quorate/test-support/stand-in'
import { test } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { examples } from '../../services/quorate/src/examples.ts'
import { finish, openNodes, start, token, urlsOf } from '../../services/quorate/src/program.test-support.ts'

const usageExitCode = 2

const folder = mkdtempSync(join(tmpdir(), 'quorate-program-'))
const writeTempFile = (name: string, text: string): string => {
  writeFileSync(join(folder, name), text)
  return join(folder, name)
}

/** Runs a command with environment variables. */
async function runWithEnv(environment: Readonly<Record<string, string>>, ...args: string[]) {
  Object.assign(process.env, environment)
  try {
    return await finish(...args)
  } finally {
    for (const name of Object.keys(environment)) delete process.env[name]
  }
}

test('the command line takes precedence over the environment', async () => {
  const seen: IncomingHttpHeaders[] = []
  const server = createStandIn(({ headers }, response) => {
    seen.push(headers)
    response.setHeader('content-type', 'application/json').end('{"result": {"items": []}}')
  })
  const url = `http://127.0.0.1:${await listen(server, 0)}`
  const first = writeTempFile('first', 'one\n')
  const second = writeTempFile('second', 'two\n')

  const calls: [environment: Record<string, string>, args: string[], token: string | undefined][] = [
    [{ QUORATE_URL: ` ${url} ` }, [], undefined],
    [{ QUORATE_URL: 'http://127.0.0.1:1', QUORATE_TOKEN: 'three' }, ['--url', url], 'three'],
    [{ QUORATE_URL: url, QUORATE_TOKEN_FILE: first }, [], 'one'],
    [{ QUORATE_URL: url, QUORATE_TOKEN_FILE: first, QUORATE_TOKEN: 'three' }, ['--token', 'four'], 'four'],
    [{ QUORATE_URL: url, QUORATE_TOKEN: 'three' }, ['--token-file', second], 'two'],
    [{ QUORATE_URL: url, QUORATE_TOKEN: '', QUORATE_CA: '' }, [], undefined],
  ]

  for (const [environment, args, expectedToken] of calls) {
    equal(await runWithEnv(environment, 'kv', 'ls', ...args), { code: 0, out: [], problems: [] })
    is(seen.pop()?.authorization, expectedToken && `Bearer ${expectedToken}`)
  }
  is(seen.length, 0)

  server.closeAllConnections()
  server.close()
})

test('the error about an invalid connection option names the option, variable or file', async () => {
  for (const [environment, args, message] of [
    [{}, ['--url', 'localhost:8090'], /'localhost:8090' is invalid\. It must be a URL such as https:/],
    [{ QUORATE_URL: 'x' }, [], /'x' from env 'QUORATE_URL' is invalid/],
    [{}, ['--url', ''], /'' is invalid/],
    [{}, ['--token', 'two words'], /^The access token must be a single word/],
    [{}, ['--token-file', writeTempFile('empty', '')], /^The access token in \S+empty must be a single word/],
    [{}, ['--ca', '/nowhere'], /^Cannot read \/nowhere: /],
    [{ QUORATE_CERT: '/nowhere' }, [], /^--cert and --key must be given together/],
    [
      {},
      ['--cert', writeTempFile('cert', 'x'), '--key', writeTempFile('key', 'x')],
      /^Cannot use certificate \S+cert with key/,
    ],
  ] as const) {
    const { code, problems } = await runWithEnv(environment, 'kv', 'ls', ...args)
    equal([code, problems.at(-1)], [usageExitCode, 'See quorate kv ls --help.'])
    match(problems.join('\n'), message)
  }
})

test('serve also reads its options from environment variables', async () => {
  const { code, problems } = await runWithEnv({ QUORATE_PORT: 'x' }, 'serve', '--dev')

  is(code, usageExitCode)
  match(problems[0] ?? '', /'x' from env 'QUORATE_PORT' is invalid/)
})

test('serve does not start a node if a signal arrives while its code is being loaded', async () => {
  const { code, interrupt } = start(['serve', '--dev', '--port', '0'])

  interrupt()

  // SIGINT is signal 2.
  is(await code, 128 + 2)
})

test('a user who can open the socket of the node on this host needs no token', async () => {
  const nodes = await openNodes()
  const path = join(folder, 'operator')
  await using _ = await openOperatorSocket(nodes.node(1).app, path)

  const { code } = await runWithEnv({ QUORATE_OPERATOR: path }, 'job', 'add', 'x', '--', 'true')

  is(code, 0)

  await nodes.close()
})

test('a signal stops the CLI while it reads standard input', async () => {
  const cli = [
    ...process.execArgv,
    fileURLToPath(new URL('../../services/quorate/src/main.ts', import.meta.url)),
  ]
  const child = spawn(process.execPath, [...cli, 'kv', 'put', 'x'], {
    stdio: ['pipe', 'ignore', 'inherit'],
  })

  // A pipe cannot hold a megabyte, so this write completes only after the CLI has started to read.
  await new Promise((resolve) => child.stdin.write(Buffer.alloc(2 ** 20), resolve))
  child.kill('SIGTERM')

  // 143 is 128 + SIGTERM.
  equal(await once(child, 'exit'), [143, null])
})

test('if no node responds, the error lists the addresses and suggests quorate doctor', async () => {
  const urls = ['--url', 'http://localhost:1', '--url', 'http://127.0.0.1:2']

  const { code, problems } = await finish('lock', 'ls', ...urls)

  is(code, 1)
  match(
    problems[0] ?? '',
    /http:\/\/localhost:1: connect ECONNREFUSED.* http:\/\/127\.0\.0\.1:2: .*"quorate doctor"/,
  )
})

test('each command has examples, and its help shows them', async () => {
  const { out } = await finish('complete', '')
  ok(out.length > 8)

  for (const name of out) {
    const { out: subcommands } = ['lock', 'kv', 'job'].includes(name)
      ? await finish('complete', name, '')
      : { out: [''] }
    for (const command of subcommands) {
      const words = [name, command].filter(Boolean)
      const help = (await finish(...words, '--help')).out.join('\n')
      match(help, `\n\nExamples:\n  ${examples[['quorate', ...words].join(' ')]?.[0]}`)
    }
  }
})

test('the arguments in all examples are valid', async () => {
  const lines = Object.values(examples).flat()
  ok(lines.length > 30)

  for (const line of lines) {
    const [, args = ''] = /\bquorate ((?:'[^']*'|[^'|<>)])+)/.exec(line) ?? []

    // `serve` would start a node.
    if (args.startsWith('serve')) continue

    const words = [...args.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word)
    const { code, problems, interrupt } = start(words, { input: 'text' })
    interrupt()

    ok((await code) !== usageExitCode, `${line}: ${problems.join(' ')}`)
  }
})

test('completion offers commands, options, choices and names, and leaves file names to the shell', async () => {
  const nodes = await openNodes()
  const environment = { QUORATE_URL: urlsOf(nodes)[0] ?? '' }
  for (const key of ['app/size', 'app/$(reboot)', 'db:main', 'other']) {
    is((await runWithEnv(environment, 'kv', 'put', key, '1')).code, 0)
  }

  const add = ['job', 'add', 'backup', '--', 'true']
  is((await runWithEnv({ ...environment, QUORATE_TOKEN: token }, ...add)).code, 0)

  for (const [words, candidates] of [
    [['l'], ['lock', 'log']],
    [['lock', 're'], ['release']],
    [['lock', 'run', '--ti'], ['--timeout']],
    [
      ['completion', ''],
      ['bash', 'fish', 'zsh'],
    ],
    [['restore', '--policy', 'm'], ['majority']],
    // Completion leaves out 'app/$(reboot)', which a shell would execute.
    [['kv', 'get', 'app/'], ['app/size']],
    [['kv', 'get', 'db'], ['db:main']],
    [['kv', 'get', '--token', 'x', 'o'], ['other']],
    // Completion asks the node that the typed `--url` names, and not the one in QUORATE_URL.
    [['kv', 'get', '--url', 'http://127.0.0.1:1', 'o'], []],
    // The shell passes the words as they were typed.
    [['kv', 'get', '--url', '"$QUORATE_URL"', 'o'], ['other']],
    [
      ['kv', 'get', '--token-file', `~/${relative(homedir(), writeTempFile('token', token))}`, 'o'],
      ['other'],
    ],
    [['kv', 'put', 'other', ''], []],
    [['job', 'history', '-n', '5', 'b'], ['backup']],
    [['inspect', ''], []],
    [['lock', 'run', 'x', '--', 'l'], []],
  ] as const) {
    equal((await runWithEnv(environment, 'complete', '--', ...words)).out, candidates, words.join(' '))
  }

  await nodes.close()
})

test('bash completion works with arguments that contain @ or =, although bash splits words there', async () => {
  const { out } = await finish('completion', 'bash')

  // This fake `quorate` prints one candidate: its last argument, followed by the number of its arguments.
  const quorate = `quorate() { echo "\${@: -1}$#"; }`
  const script = [quorate, ...out, `_quorate quorate "$1"; echo "\${COMPREPLY[@]}"`].join('\n')

  for (const [line, replaced, reply] of [
    ['quorate lock release ann@h', '@h', '@h5'],
    ['quorate lock release --url=http://x ', '', '6'],
    [String.raw`quorate lock release ann\@h`, String.raw`ann\@h`, String.raw`ann\@h5`],
  ] as const) {
    const env = { ...process.env, COMP_LINE: line, COMP_POINT: `${line.length}` }
    is(execFileSync('bash', ['-c', script, 'bash', replaced], { encoding: 'utf8', env }), `${reply}\n`)
  }
})

test.after(() => rmSync(folder, { recursive: true }))

test.run()
