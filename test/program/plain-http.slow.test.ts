// Tests that the CLI sends credentials in clear text only if the user has allowed it. The name `node.example`
// stands for another host, and resolves to a server of this test.

import dns from 'node:dns'
import { openMemoryStage, servePlayground } from '@quorate/server/internal/playground'
import { createStandIn, listen } from '@quorate/test-support/stand-in'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { finish } from '../../services/quorate/src/program.test-support.ts'
import { examples, service } from '../../services/quorate/src/serve.ts'

const usageExitCode = 2
const hint = /https:.*--allow-token-over-http.*QUORATE_ALLOW_TOKEN_OVER_HTTP/
const { lookup } = dns

let connectionCount = 0
let lastAuthorization: string | undefined
let remoteUrl = ''
let localUrl = ''

const server = createStandIn(({ headers }, response) => {
  lastAuthorization = headers.authorization
  response.setHeader('content-type', 'application/json').end('{"result": {"items": []}}')
}).on('connection', () => connectionCount++)

test.before(async () => {
  localUrl = await listen(server)
  remoteUrl = localUrl.replace('127.0.0.1', 'node.example')

  const lookupLoopback = (_host: string, options: dns.LookupOptions, callback: () => void) =>
    lookup('127.0.0.1', options, callback)
  Object.assign(dns, { lookup: lookupLoopback })
})

test.before.each(() => {
  connectionCount = 0
  delete process.env['QUORATE_ALLOW_TOKEN_OVER_HTTP']
})

test.after(() => {
  Object.assign(dns, { lookup })
  server.close().closeAllConnections()
})

test('a command rejects a token for plain HTTP to another host before it connects', async () => {
  process.env['QUORATE_ALLOW_TOKEN_OVER_HTTP'] = '0'

  for (const command of [['kv', 'ls'], ['status'], ['backup', '-'], ['lock', 'ls']]) {
    const { code, problems } = await finish(...command, '--url', remoteUrl, '--token', 'secret')

    is(code, usageExitCode, command.join(' '))
    match(problems.join(), hint)
  }

  is(connectionCount, 0)
})

test('the flag and the variable each allow it, and a command without a token needs neither', async () => {
  const list = async (...options: string[]) => {
    const { code } = await finish('kv', 'ls', '--url', remoteUrl, ...options)
    return [code, lastAuthorization]
  }

  equal(await list(), [0, undefined])
  equal(await list('--token', 'one', '--allow-token-over-http'), [0, 'Bearer one'])

  process.env['QUORATE_ALLOW_TOKEN_OVER_HTTP'] = '1'
  equal(await list('--token', 'two'), [0, 'Bearer two'])
})

test('kv import rejects a password for an etcd on another host without TLS', async () => {
  const login = ['--etcd-user', 'root', '--etcd-password-file', '/dev/null']

  const { code, problems } = await finish(
    'kv',
    'import',
    '--from-etcd',
    remoteUrl,
    ...login,
    '--url',
    localUrl,
  )

  is(code, usageExitCode)
  match(problems.join(), hint)
  is(connectionCount, 0)
})

test('the commands that a playground prints work if its nodes have --host', async () => {
  const stop = new AbortController()
  const lines: string[] = []
  let exitCode: number | undefined

  await servePlayground({
    port: 0,
    log: { info: (line: string) => lines.push(line) } as never,
    signal: stop.signal,
    examples,
    openStage: (playgroundUrl) =>
      openMemoryStage(service, {
        log: null,
        playgroundUrl,
        host: 'node.example',
        limits: { deadlineMs: 60_000 },
      }),
    async load() {
      for (const [, name = '', value = ''] of lines.join(' ').matchAll(/(QUORATE_\w+)=("[^"]*"|\S+)/g)) {
        process.env[name] = value.replaceAll('"', '')
      }

      exitCode = (await finish('kv', 'put', 'app/size', '10')).code
      stop.abort()
    },
  })

  match(lines.join(' '), 'QUORATE_URL="http://node.example:')
  is(exitCode, 0)
})

test.run()
