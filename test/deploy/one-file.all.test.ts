// Runs the command in docs/services/write-a-service.md, which bundles a service with the packages as they
// would be published. The bundle then runs without access to any node_modules.

import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import {
  copyFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { isBuiltin } from 'node:module'
import { join } from 'node:path'
import { CorosyncCluster } from '@quorate/testkit'
import { test } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { install } from '../../scripts/checks/packages/installed.ts'
import { packCopy } from '../../scripts/checks/packages/tarballs.ts'
import { clusterTest } from '../support/cluster-test.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { run } from '../support/tools.ts'
import { waitUntil } from '../support/wait-until.ts'
import { root } from '../support/workspace.ts'

const service = `
import { defineMachine } from '@quorate/core'
import { defineService, serve } from '@quorate/server'
import { z } from 'zod'

const machine = defineMachine({
  name: 'counter',
  version: 1,
  initial: () => ({ count: 0 }),
  inputs: { add: z.void() },
  reducers: { add: (state) => ++state.count },
})

// Stands for a database client. It must not keep the process alive.
setInterval(() => {}, 1_000)

await serve(defineService({ machine, commands: { add: 'client' } }))
`

/** Returns the path of the bundle, which is alone in its folder. */
async function bundle(): Promise<string> {
  const page = readFileSync(join(root, 'docs/services/write-a-service.md'), 'utf8')
  const [command] = /^npx quorate-build [^`]*/m.exec(page) ?? []
  ok(command, 'the page has the command')

  const { workspace, tarballs } = await packCopy()
  const project = temporaryFolder('project')
  await install(tarballs, project, workspace)
  symlinkSync(realpathSync(join(root, 'node_modules/zod')), join(project, 'node_modules/zod'))

  writeFileSync(join(project, 'main.ts'), service)
  await run('sh', ['-ec', command], project)

  const path = join(temporaryFolder('host'), 'service.mjs')
  copyFileSync(join(project, 'votes.mjs'), path)
  return path
}

const bundlePath = await bundle()

/** Omits the test run's variables, such as NODE_PATH. */
const env = { PATH: process.env['PATH'] }

/** Waits until the process prints `expected` or exits. Returns the first capture group. */
async function waitForOutput(child: ChildProcess, expected: RegExp): Promise<string | undefined> {
  let output = ''
  let hasExited = false

  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (text) => (output += text))
  child.on('close', () => (hasExited = true))
  await waitUntil(
    () => hasExited || expected.test(output),
    () => output,
  )

  match(output, expected, output)

  return expected.exec(output)?.[1]
}

async function stop(child: ChildProcess): Promise<void> {
  if (child.exitCode === null && child.kill()) await once(child, 'exit')
}

test('with --dev, the bundle responds to commands, and serves the page with its assets', async () => {
  const child = spawn(process.execPath, [bundlePath, '--dev', '--port', '0'], { env, cwd: '/' })

  try {
    const url = await waitForOutput(child, /Node 1 listens on (http:\S+)/)

    equal(await (await fetch(`${url}/commands/add`, { method: 'POST' })).json(), { result: 1 })
    is((await fetch(`${url}/openapi.json`)).status, 200)

    const page = await (await fetch(`${url}/`)).text()
    for (const [extension, type] of [
      ['js', 'text/javascript'],
      ['css', 'text/css'],
    ]) {
      const response = await fetch(`${url}/${new RegExp(`assets/[\\w-]+\\.${extension}`).exec(page)}`)
      is(response.headers.get('content-type'), `${type}; charset=utf-8`)
      ok((await response.text()).length > 1000)
    }
  } finally {
    await stop(child)
  }

  is(child.exitCode, 0)
})

test('if the native code cannot be loaded, the error says what to do', async () => {
  const child = spawn(process.execPath, [bundlePath], { env: { ...env, TMPDIR: '/nowhere' }, cwd: '/' })
  await waitForOutput(child, /cannot be loaded from \/nowhere .* Set TMPDIR/)
  await stop(child)
})

test('the bundle loads no package that is planted in a nearby node_modules', async () => {
  // Finds the modules that the bundle still requires at run time.
  const calls = /(?:require\d*|import\.meta\.url\)|__importMeta\.url\))\("([^"]+)"\)/g
  const required = [...readFileSync(bundlePath, 'utf8').matchAll(calls)].map(([, name = '']) => name)

  const planted = new Set(required.filter((name) => !isBuiltin(name) && !name.startsWith('.')))
  ok(planted.has('bufferutil') && planted.has('msgpackr-extract'), `${[...planted]}`)

  for (const name of planted) {
    mkdirSync(join(bundlePath, '../node_modules', name), { recursive: true })
    writeFileSync(join(bundlePath, '../node_modules', name, 'index.js'), 'process.exit(99)')
  }

  // The later tests also run beside these files.
  match(await run(process.execPath, [bundlePath, '--help']), 'Usage:')
})

test('an old Node.js gets advice instead of a SyntaxError', async () => {
  const name = `node-linux-${process.arch}`
  for (const version of ['12.22.12', '24.23.0']) {
    const folder = temporaryFolder('node')
    await run('npm', ['install', '--no-audit', '--no-fund', '--prefix', folder, `${name}@${version}`])
    const node = join(folder, 'node_modules', name, 'bin/node')

    const { status, stderr } = spawnSync(node, [bundlePath, '--help'], { env, encoding: 'utf8' })
    is(status, 1)

    const { engines } = JSON.parse(readFileSync(join(root, 'services/server/package.json'), 'utf8'))
    match(stderr, `needs Node.js ${engines.node.slice(2)} or newer, but ${node} is v${version}`)
  }
})

test.run()

const onCorosync = clusterTest('one file')

onCorosync(
  'on Corosync, the bundle keeps state and tokens in --storage, and leaves no temporary file',
  async () => {
    await using cluster = await CorosyncCluster.start({ nodes: 1 })
    const node = cluster.node(1)
    const storage = temporaryFolder('storage')
    const TMPDIR = temporaryFolder('native')
    let token: string | undefined

    for (const count of [1, 2]) {
      const child = node.spawn(process.execPath, [bundlePath, '--storage', storage], {
        env: { ...env, TMPDIR },
      })
      await waitForOutput(child, /^(?=.*listens on)(?=.*part of a majority)/s)

      const create = [bundlePath, 'token', 'create', 'ann', '--role', 'client']
      token ??= (await node.exec(process.execPath, create, { env })).stdout.trim()
      const { stdout } = await node.exec('curl', [
        '--silent',
        '--oauth2-bearer',
        token,
        '-X',
        'POST',
        'http://127.0.0.1:8080/commands/add',
      ])

      equal(JSON.parse(stdout), { result: count })
      equal(readdirSync(TMPDIR), [])

      await stop(child)
      is(child.exitCode, 0)
    }
  },
)

onCorosync.run()
