// The examples of the README run as printed. The service gets the network of a cluster's node, because it has fixed ports.

import { once } from 'node:events'
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, ok } from 'uvu/assert'
import { root } from '../../scripts/root.ts'
import { temporaryFolder } from '../../scripts/temporary-folder.ts'
import { clusterTest } from '../support/cluster-test.ts'
import { waitUntil } from '../support/wait-until.ts'

const test = clusterTest('the example of the README')

const env = { ...process.env, NODE_OPTIONS: '--conditions=@quorate/source' }
const readme = readFileSync(join(root, 'README.md'), 'utf8')
const [, section = ''] = /^## Write your own service\n(.*?)^##/ms.exec(readme) ?? []
const blocks = (language: string): string[] =>
  [...section.matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\``, 'gms'))].map(([, text = '']) => text)

test('machine, service and remote call have at most 35 lines, and print what the comments say', async () => {
  const cwd = temporaryFolder('readme')
  symlinkSync(join(root, 'node_modules'), join(cwd, 'node_modules'))
  writeFileSync(join(cwd, 'package.json'), '{ "type": "module" }')
  for (const file of blocks('ts')) writeFileSync(join(cwd, /^\/\/ (\S+)/.exec(file)?.[1] ?? ''), file)
  ok(blocks('ts').join('').split('\n').length <= 35)

  await using cluster = await CorosyncCluster.start({ nodes: 1 })
  const run = (line = '') => {
    const child = cluster
      .node(1)
      .spawn('sh', ['-c', line], { cwd, env, stdio: ['ignore', 'pipe', 'inherit'] })
    const terminal = { text: '', exit: once(child, 'close') }
    child.stdout?.on('data', (part) => {
      terminal.text += part
    })
    return terminal
  }
  const [serve, use, call] = blocks('sh').join('').trim().split('\n')
  const service = run(serve)
  await waitUntil(() => service.text.includes('Ctrl-C'))
  const client = run(use)
  await waitUntil(() => client.text.endsWith('\n'))
  const shell = run(call)
  equal([await shell.exit, shell.text], [[0, null], '7\n'])
  await waitUntil(() => client.text.split('\n').length === 3)
  is(client.text, '5 5\n5 7\n')
})

test('the embedded replica runs on three daemons, and follows its key in the map', async () => {
  const cwd = temporaryFolder('readme')
  symlinkSync(join(root, 'node_modules'), join(cwd, 'node_modules'))
  writeFileSync(join(cwd, 'replica.mts'), /^\/\/ replica.ts\n(.*?)^```/ms.exec(readme)?.[1] ?? '')
  await using cluster = await CorosyncCluster.start({ nodes: 3 })
  let text = ''
  for (const node of cluster.nodes)
    node
      .spawn('npx', ['tsx', 'replica.mts'], { cwd, env, stdio: ['ignore', 'pipe', 'inherit'] })
      .stdout?.on('data', (part) => (text += part))
  await waitUntil(
    () => /^6$/m.test(text),
    () => text,
  )
  await cluster.node(2).exec('corosync-cmapctl', ['-s', 'sum.step', 'u32', '1000000'])
  await waitUntil(
    () => /^1\d{6}$/m.test(text),
    () => text,
  )
})

test.run()
