// The README's replica runs on each supported Node.js. The test downloads the official binaries, because a
// distribution's Node.js uses the distribution's libuv, and libuv versions differ in how they treat sockets.

import { cpSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ClusterNode, CorosyncCluster } from '@quorate/testkit'
import { is } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { run } from '../support/tools.ts'
import { waitUntil } from '../support/wait-until.ts'
import { root } from '../support/workspace.ts'

const test = clusterTest('versions of Node.js')

const { engines } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
const oldest = `${engines.node.replace('>=', '')}.0`
const versions = [oldest, 'latest']

const binaries = temporaryFolder('node')
const project = temporaryFolder('readme')

test.before(async () => {
  const packages = versions.map((version) => `node-${version}@npm:node-linux-${process.arch}@${version}`)
  await run('npm', ['install', '--prefix', binaries, '--no-bin-links', '--ignore-scripts', ...packages])

  const readme = readFileSync(join(root, 'README.md'), 'utf8')
  writeFileSync(join(project, 'replica.mts'), /^\/\/ replica.ts\n(.*?)^```/ms.exec(readme)?.[1] ?? '')
  cpSync(join(root, 'examples/sum/sum.ts'), join(project, 'sum.ts'))
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }')
  symlinkSync(join(root, 'node_modules'), join(project, 'node_modules'))
})

function startReplica(node: ClusterNode, version: string) {
  const binary = join(binaries, `node_modules/node-${version}/bin/node`)
  const args = ['--import', 'tsx', '--conditions=@quorate/source', '../replica.mts']

  // The replica keeps its data in the working directory.
  const child = node.spawn(binary, args, { cwd: mkdtempSync(join(project, 'host-')) })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk))

  return {
    kill: () => child.kill('SIGKILL'),
    async waitForOutput(pattern: RegExp): Promise<void> {
      await waitUntil(
        () => pattern.test(output) || child.exitCode !== null,
        () => `Node.js ${version} prints ${pattern}:\n${output}`,
      )
      is(child.exitCode, null, `Node.js ${version} has exited:\n${output}`)
    },
  }
}

const sumPattern = /^\d+$/m

test(`replicas on Node.js ${versions.join(', ')} form one group, and each commits`, async () => {
  await using cluster = await CorosyncCluster.start({ nodes: versions.length, tokenMs: longTokenMs })
  const replicas = versions.map((version, index) => startReplica(cluster.node(index + 1), version))
  await Promise.all(replicas.map((replica) => replica.waitForOutput(sumPattern)))
})

for (const [index, version] of versions.entries()) {
  const other = versions.at(index - 1) as string

  test(`a replica on Node.js ${version} waits while one on ${other} holds the node's vote`, async () => {
    await using cluster = await CorosyncCluster.start({ nodes: 1, tokenMs: longTokenMs })
    const first = startReplica(cluster.node(1), other)
    await first.waitForOutput(sumPattern)

    const second = startReplica(cluster.node(1), version)
    await second.waitForOutput(/QUORATE_VOTE_HELD/)

    first.kill()
    await second.waitForOutput(sumPattern)
  })
}

test.run()
