// `--dev` and `npm start` on a developer's computer: restarts after edits, other web pages, and a system without /proc.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { test } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { temporaryFolder } from '../../scripts/temporary-folder.ts'
import { clusterTest } from '../support/cluster-test.ts'
import { waitUntil } from '../support/wait-until.ts'

const node = [process.execPath, ...process.execArgv]
const dev = [...node, 'test/support/programs/edited-service.ts', '--dev']

async function start([program = '', ...args]: readonly string[], edit = 'none') {
  const child = spawn(program, [...args, '--port', '0'], { env: { ...process.env, EDIT: edit } })
  const exit = once(child, 'close')
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text))
  await waitUntil(() => output.includes('in a browser') || child.exitCode !== null)
  const [, url, page, token] = /Node 1 listens on (\S+).*Open (\S+)#token=(\S+)/s.exec(output) ?? []
  ok(token, output)
  const post = (headers = {}) => fetch(`${url}/commands/add`, { method: 'POST', headers })
  return {
    url,
    token,
    post,
    warnings: output.match(/(WARN|ERROR).*/g) ?? [],
    add: async () => ((await (await post()).json()) as { result: number }).result,
    act: async (path: string) =>
      is((await fetch(`${page}playground/nodes/${path}?token=${token}`, { method: 'POST' })).status, 200),
    kill: () => child.kill('SIGKILL'),
    async [Symbol.asyncDispose]() {
      const expected = child.killed ? [null, 'SIGKILL'] : [0, null]
      child.kill('SIGTERM')
      equal(await exit, expected, output)
    },
  }
}

test('a restart keeps the token, and keeps the data as long as the machine fits it', async () => {
  const command = [...dev, '--storage', temporaryFolder('dev')]
  const tokens = new Set<string>()
  for (const [edit, result, reason] of [
    ['none', 1],
    ['none', 2],
    ['nextVersion', 3],
    ['none', 1, 'version is lower'],
    ['otherResult', 10, 'without a new version'],
    ['newCommand', 1, 'without a new version'],
    ['noPrevious', 1, "'previous' lacks"],
    ['otherName', 1],
  ] as const) {
    await using run = await start(command, edit)
    tokens.add(run.token)
    is(await run.add(), result, edit)
    const lines = run.warnings.filter((line) => line.includes('afresh'))
    is(lines.length, reason ? 1 : 0, edit)
    if (reason) match(lines.join(), reason)
  }
  is(tokens.size, 1)
})

test('the data survives the faults of the playground, and SIGKILL', async () => {
  const command = [...dev, '--storage', temporaryFolder('dev')]
  for (const [place, actions] of [['2/wipe'], ['3/crash', '3/restart'], []].entries()) {
    await using run = await start(command)
    for (const action of actions) await run.act(action)
    is(await run.add(), place + 1)
    run.kill()
  }
})

test('pages on localhost may use the nodes, and other pages may not', async () => {
  await using run = await start(dev)
  for (const [origin, isAllowed] of [
    ['http://localhost:5173', true],
    ['http://127.0.0.1:3000', true],
    ['http://localhost.example:5173', false],
    ['null', false],
  ] as const) {
    const { status, headers } = await run.post({ origin, 'sec-fetch-site': 'cross-site' })
    equal([status, headers.get('access-control-allow-origin')], isAllowed ? [200, origin] : [403, null])
  }
})

test.run()

// Like a cluster, a mount namespace needs root on Linux.
const withoutProc = clusterTest('without /proc')
const hide = ['unshare', '--mount', 'sh', '-c', 'mount -t tmpfs none /proc && exec "$@"', 'sh']

withoutProc('--dev keeps its data, also in a folder whose path is too long for a socket', async () => {
  const command = [...hide, ...dev, '--storage', join(temporaryFolder('dev'), 'x'.repeat(120))]
  for (const result of [1, 2]) {
    await using run = await start(command)
    is(await run.add(), result)
    match(await start(command).then(String, String), 'is in use by process')
  }
})

withoutProc('npm start serves its status and its metrics', async () => {
  await using run = await start([...hide, ...node, 'services/quorate/start/main.ts'])
  for (const path of ['queries/admin/status', 'metrics']) is((await fetch(`${run.url}/${path}`)).status, 200)
})

withoutProc.run()
