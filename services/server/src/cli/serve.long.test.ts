// Tests a service's CLI as a child process. None of these tests needs Corosync.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { QuorateError, type Replica } from '@quorate/core'
import { occupyPort } from '@quorate/test-support/occupy-port'
import { temporaryFolder } from '@quorate/test-support/temporary-folder'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { waitForShutdown } from './start/on-corosync.ts'

const script = fileURLToPath(new URL('./serve.test-support.ts', import.meta.url))
const start = (...options: string[]) => spawn(process.execPath, [...process.execArgv, script, ...options])

async function run(...options: string[]): Promise<readonly [code: number, output: string]> {
  const child = start(...options)
  const exit = once(child, 'exit')
  const output = await Promise.all([text(child.stdout), text(child.stderr)])
  const [code] = await exit
  return [code, output.join('')]
}

test('an invalid command line is reported before anything is opened', async () => {
  // Each case has the arguments, the exit code (1 for a failure, 2 for a usage error) and the output.
  const cases = [
    [['--help'], 0, /--group.*--port.*--storage.*--insecure.*--operator.*--dev/s],
    [['--dev', '--operator', 'x'], 2, /'--dev' cannot be used with option '--operator/],
    [['--tls-cert', 'x'], 2, /^--tls-cert and --tls-key must be given together/],
    // The message is one line without a stack trace.
    [['--tls-cert', '/nowhere', '--tls-key', '/nowhere'], 1, /^Cannot use certificate \/nowhere[^\n]*\n$/],
    // The name is invalid, so that the process fails even if Corosync runs on this host.
    [['--group', 'x'.repeat(200)], 1, /^[^\n]+\n$/],
    // The verbs would ignore these options, and act on another group.
    [['--group', 'other', 'reset', '--yes'], 2, /^--group is an option for running a node/],
    [['--port', '1', '--greeting', 'Hi', 'status'], 2, /^--greeting is an option for running a node/],
    [['stauts'], 2, /unknown command 'stauts'/],
    [['doctor', '--json'], 2, /unknown command 'doctor'/],
    [['--storage', ''], 2, /^--storage is empty/],
  ] as const

  const results = await Promise.all(cases.map(([options]) => run(...options)))

  for (const [index, [options, expected, message]] of cases.entries()) {
    const [code, output] = results[index] ?? []
    is(code, expected, `${options.join(' ')}: ${output}`)
    match(output ?? '', message)
  }
})

test('a node that hangs is reported as such, without the advice to start one', async () => {
  const socket = join(temporaryFolder('serve'), 'operator')
  const silentNode = createServer().listen(socket).unref()
  await once(silentNode, 'listening')

  const env = { ...process.env, QUORATE_OPERATOR: socket }
  const output = await text(spawn(process.execPath, [...process.execArgv, script, 'status'], { env }).stderr)
  silentNode.close()

  match(output, /runs, but does not respond\. See "journalctl --unit=counter"\n$/)
})

test('--dev runs three nodes without Corosync, and responds to waiting clients on shutdown', async () => {
  const child = start('--dev', '--port', '0')
  const urls: string[] = []
  for await (const line of createInterface(child.stdout)) {
    const [, url] = / listens on (.*)/.exec(line) ?? []
    if (url !== undefined && urls.push(url) === 3) break
  }

  const headers = { 'content-type': 'application/json' }
  is((await fetch(`${urls[0]}/value`, { method: 'POST', headers, body: '{"by":0}' })).status, 200)

  // The process has loaded neither the FFI module nor Corosync's library.
  is(/koffi|libcpg/.test(readFileSync(`/proc/${child.pid}/maps`, 'utf8')), false)

  const longPoll = fetch(`${urls[1]}/queries/counted?holdMs=50000`, { headers })
  // The request has arrived once the node reports it.
  await waitUntil(async () => /quorate_polls 1/.test(await (await fetch(`${urls[1]}/metrics`)).text()))

  const exit = once(child, 'exit')
  child.kill('SIGTERM')
  // A second signal must not interrupt the shutdown: npm, timeout(1) and a terminal may each send one.
  child.kill('SIGTERM')

  equal(await (await longPoll).json(), { result: { value: 0 } })
  equal(await exit, [0, null])
})

test("--dev prints a token that authenticates the client, and routes get their service's custom options", async () => {
  const child = start('--dev', '--port', '0', '--greeting', 'Good morning')
  let [url, token]: (string | undefined)[] = []
  let printed = ''

  for await (const line of createInterface(child.stdout)) {
    printed += line
    ;[, url, token] = /Node 1 listens on ([^[]+).*#token=(\w+) in a browser/.exec(printed) ?? []
    if (token !== undefined) break
  }

  match(printed, `curl -H "authorization: Bearer ${token}" ${url}/greeting`)

  const service = { greeting: 'Good morning', dev: true }
  const fetchGreeting = async (headers: Record<string, string>) =>
    (await fetch(`${url}/greeting`, { headers })).json()
  const developer = { name: 'developer', role: 'operator', prefixes: null, isProven: true }
  equal(await fetchGreeting({ authorization: `Bearer ${token}` }), { ...service, identity: developer })

  const anybody = { name: 'anybody', role: 'operator', prefixes: null, isProven: false }
  equal(await fetchGreeting({}), { ...service, identity: anybody })
  equal(await fetchGreeting({ authorization: 'Bearer old' }), { ...service, identity: anybody })

  const exit = once(child, 'exit')
  child.kill('SIGTERM')
  equal(await exit, [0, null])
})

test('--dev stops its nodes and exits if its start fails after they are open', async () => {
  const [code, output] = await run('--dev', '--port', '0', '--greeting', 'fail')
  is(code, 1)
  match(output, /Node 3 listens on .*The examples have failed/s)
})

test('the process fails if its replica stops during startup', async () => {
  const ended = new QuorateError('StorageFailed', 'The disk is full')
  const replica = { status: { ended }, on: () => () => {} } as unknown as Replica

  is(await waitForShutdown(replica, new AbortController().signal).catch((error) => error), ended)
})

test('a signal during startup stops the process', async () => {
  const replica = { status: { ended: null }, on: () => () => {} } as unknown as Replica
  await waitForShutdown(replica, AbortSignal.abort())
})

test('the error for a port that is in use says what to do', async () => {
  const { port, other } = await occupyPort()

  equal(await run('--dev', '--port', `${port}`), [
    1,
    `Port ${port} is already in use. Choose another one with --port\n`,
  ])

  other.close()
})

test.run()
