// The recipe for Next.js in docs/services/application.md, with the packages as a user installs them. It needs
// the npm registry.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { type ClusterNode, CorosyncCluster } from '@quorate/testkit'
import { is, match, ok } from 'uvu/assert'
import { installUnpublished } from '../../scripts/checks/packages/tarballs.ts'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { follow } from '../support/terminal.ts'
import { run } from '../support/tools.ts'
import { waitUntil } from '../support/wait-until.ts'
import { root } from '../support/workspace.ts'

const test = clusterTest('Next.js')
const project = temporaryFolder('next')
const next = 'node_modules/next/dist/bin/next'
const env = { ...process.env, NEXT_TELEMETRY_DISABLED: '1', NODE_OPTIONS: '', NODE_PATH: '' }
const read = (name: string): string => readFileSync(join(project, name), 'utf8')

function write(name: string, text: string): void {
  mkdirSync(dirname(join(project, name)), { recursive: true })
  writeFileSync(join(project, name), text)
}

test.before(async () => {
  const guide = readFileSync(join(root, 'docs/services/application.md'), 'utf8')
  const files = [...guide.matchAll(/^```js\n\/\/ (\S+)\n(.*?)^```/gms)]
  is(files.length, 4)

  for (const [, name = '', text = ''] of files) write(name, text)
  write('package.json', '{ "type": "module" }')
  await installUnpublished(project)
  await run('npm', ['install', '--prefer-offline', 'next@16', 'react@19', 'react-dom@19'], project)
})

const start = (host: ClusterNode, command: string) =>
  follow(host.spawn(process.execPath, [next, command, '--hostname', '127.0.0.1'], { cwd: project, env }))

const tryToBuild = (host: ClusterNode, ...options: string[]) =>
  host.exec(process.execPath, [next, 'build', ...options], { cwd: project, env })

async function build(host: ClusterNode): Promise<void> {
  const { code, stdout, stderr } = await tryToBuild(host)
  is(code, 0, stdout + stderr)
}

async function post(host: ClusterNode): Promise<{ fencingToken: number; isEdited?: true }> {
  const curl = () => host.exec('curl', ['-sf', '-XPOST', 'http://127.0.0.1:3000/report'])
  return JSON.parse(await waitUntil(async () => (await curl()).stdout))
}

test('a production build takes a lock on a real daemon', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 1, tokenMs: longTokenMs })
  const host = cluster.node(1)

  await build(host)
  await using app = start(host, 'start')
  await app.expect(/operator socket: \/run\/shop\/operator/)
  const { fencingToken } = await post(host)

  ok((await post(host)).fencingToken > fencingToken)
})

test('without Corosync, a hot reload keeps the node', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 1 })
  const laptop = cluster.node(1)
  await laptop.daemon.stop()
  await using app = start(laptop, 'dev')
  await app.expect(/in a browser/)
  const { fencingToken } = await post(laptop)

  const route = 'app/report/route.js'
  write(route, read(route).replace('{ fencingToken', '{ isEdited: true, fencingToken'))
  write('quorate.js', `${read('quorate.js')}// A save\n`)
  await waitUntil(async () => (await post(laptop)).isEdited, 'the route is reloaded')

  ok((await post(laptop)).fencingToken > fencingToken)
  // The startup message appeared only once, so the node was not opened again.
  is(app.output.match(/in a browser/g)?.length, 1)
})

test('without serverExternalPackages, Turbopack and webpack fail as the guide says', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 1, tokenMs: longTokenMs })
  const host = cluster.node(1)

  write('next.config.mjs', 'export default {}')
  match((await tryToBuild(host)).stderr, /koffi\.node.*not placeable/)
  match((await tryToBuild(host, '--webpack')).stderr, /Module parse failed.*await using/s)
})

test.run()
