// `--dev` and `npm start` on a developer's computer: restarts after edits, other web pages, and a system
// without /proc.

import { execSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from '@quorate/client'
import { test } from 'uvu'
import { equal, is, match, not, ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { waitUntil } from '../support/wait-until.ts'

const node = [process.execPath, ...process.execArgv]
const dev = [...node, 'test/support/programs/edited-service.ts', '--dev']

/**
 * A node rightly logs this if it waits more than a second for its first majority, as it can while another
 * process uses the disk. It says nothing about an edit, and an outage that lasts still fails the start.
 */
const slowStartWarning = /^WARN: Node \d: Nothing can be committed here/

async function start([binary = '', ...args]: readonly string[], edit = 'none') {
  const child = spawn(binary, [...args, '--port', '0'], { env: { ...process.env, EDIT: edit } })
  const exit = once(child, 'close')
  let output = ''

  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text))
  await waitUntil(() => output.includes('in a browser') || child.exitCode !== null)

  const [, url, page, token] = /Node 1 listens on (\S+).*Open (\S+)#token=(\S+)/s.exec(output) ?? []
  ok(token, output)

  const warnings = output.match(/(WARN|ERROR).*/g) ?? []
  const post = (headers = {}) => fetch(`${url}/commands/add`, { method: 'POST', headers })

  return {
    url,
    page,
    token,
    client: connect(url as string),
    post,
    warnings: warnings.filter((warning) => !slowStartWarning.test(warning)),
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

test('a save keeps the token and the data, and says which edits need a new version in production', async () => {
  const command = [...dev, '--storage', temporaryFolder('dev')]
  const tokens = new Set<string>()

  // Each row has an edit of edited-service.ts, the counter after one `add`, and the expected warning. `add`
  // normally adds 1, but 10 with `otherResult` and 100 with `newField`. It throws with `typo`, and
  // `nextVersion` migrates the counter to 1,000.
  for (const [edit, result, change] of [
    ['none', 1],
    ['none', 2],
    ['otherResult', 12, "changes reducer 'add'"],
    ['newCommand', 13, "adds reducer 'wait'"],
    ['newField', 113, "adds field 'step'"],
    ['newIndex', 114, 'changes initial'],
    ['lostField', 115, "removes field 'rows'"],
    ['typo', undefined, "changes reducer 'add'"],
    ['none', 116, "changes reducer 'add'"],
    ['nextVersion', 1001],
  ] as const) {
    await using run = await start(command, edit)

    tokens.add(run.token)
    is(await run.add(), result, edit)
    is(run.warnings.length, change ? 1 : 0, `${run.warnings}`)
    if (change) match(run.warnings.join(), new RegExp(`${change}.*version 2`))

    if (edit !== 'nextVersion') continue

    // Five runs have added a row, a timer and an effect, and so has this one.
    for (const [query, input] of [
      ['timers', {}],
      ['effects', {}],
    ] as const) {
      is((await run.client.admin.query[query](input)).items.length, 6, query)
    }
  }

  is(tokens.size, 1)
})

test('incompatible data is moved aside, and the advice restores it', async () => {
  for (const [firstEdit, edit, reason] of [
    ['nextVersion', 'none', 'version is lower'],
    ['none', 'noPrevious', "'previous' lacks"],
    ['none', 'otherType', "field 'value' was a number"],
    ['none', 'lostTimer', 'needs timers.remind'],
  ] as const) {
    const command = [...dev, '--storage', temporaryFolder('dev with space')]
    const add = async (editName: string) => {
      await using run = await start(command, editName)
      return { result: await run.add(), log: run.warnings.join('\n') }
    }

    await add(firstEdit)
    const { result, log } = await add(edit)
    is(result, 1, edit)
    match(log, reason)

    execSync(/and run: (.*)/.exec(log)?.[1] as string)
    is((await add(firstEdit)).result, 2, edit)
  }
})

test('edited code makes a copy of the data before it replays the log of a killed process', async () => {
  const folder = temporaryFolder('dev')

  for (const edit of ['none', 'typo']) {
    await using run = await start([...dev, '--storage', folder], edit)
    await run.add()
    run.kill()
  }

  // Replace the data with its copy, which must still have the first run's increment.
  const [data = '', copy = ''] = readdirSync(folder)
    .sort()
    .map((name) => join(folder, name))
  rmSync(data, { recursive: true })
  renameSync(copy, data)
  await using run = await start([...dev, '--storage', folder])

  is(await run.add(), 2)
})

test('a failed start keeps the data', async () => {
  const command = [...dev, '--storage', temporaryFolder('dev')]
  for (const result of [1, 2]) {
    {
      await using run = await start(command)
      is(await run.add(), result)
    }

    // `start` rejects with the output of the process.
    match(await start(command, 'badIndex').then(String, String), 'The saved data is unchanged')
  }
})

test("the data survives the playground's faults and SIGKILL", async () => {
  const command = [...dev, '--storage', temporaryFolder('dev')]
  for (const [index, actions] of [['2/wipe'], ['3/crash', '3/restart'], []].entries()) {
    await using run = await start(command)

    for (const action of actions) await run.act(action)

    is(await run.add(), index + 1)

    run.kill()
  }
})

test("quorate's playground shows a cluster's keys, and explains the framework's own commands", async () => {
  await using run = await start([...node, 'services/quorate/src/main.ts', 'serve', '--dev'])
  let text = ''

  for await (const chunk of (await fetch(`${run.page}playground/events?token=${run.token}`)).body ?? []) {
    text += Buffer.from(chunk)
    if (text.includes('endedRunsMax')) break
  }

  match(text, '"quorate.jobs.endedRunsMax"')
  // The framework's commands start with `$`, and must not appear under these raw names.
  not.match(text, '"name":"$')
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
const hideProc = ['unshare', '--mount', 'sh', '-c', 'mount -t tmpfs none /proc && exec "$@"', 'sh']

withoutProc('--dev keeps its data, even in a folder whose path is too long for a socket', async () => {
  const command = [...hideProc, ...dev, '--storage', join(temporaryFolder('dev'), 'x'.repeat(120))]
  for (const result of [1, 2]) {
    await using run = await start(command)
    is(await run.add(), result)
    // A second process on the same folder fails to start.
    match(await start(command).then(String, String), 'is in use by process')
  }
})

withoutProc('npm start serves its status and its metrics', async () => {
  await using run = await start([...hideProc, ...node, 'services/quorate/start/main.ts'])
  for (const path of ['queries/admin/status', 'metrics']) is((await fetch(`${run.url}/${path}`)).status, 200)
})

withoutProc.run()
