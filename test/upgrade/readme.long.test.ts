// The programs in the previous release's README run unchanged on the packages of the working tree.

import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { type ClusterNode, CorosyncCluster } from '@quorate/testkit'
import { test } from 'uvu'
import { is, ok } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { readReadmePrograms } from '../support/readme-programs.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'
import { createProject, currentBuild, readPreviousFile } from './builds.ts'

const runTypeScript = ['--import', 'tsx', '--conditions=@quorate/source']

const readPrograms = () => readReadmePrograms(readPreviousFile('README.md'))

function createReadmeProject(): string {
  const project = createProject(currentBuild)
  for (const [name, text] of readPrograms()) writeFileSync(join(project, name), text)
  return project
}

test('the example in one process prints what its comments say, and exits', () => {
  const expected = readPrograms()
    .get('main.ts')
    ?.match(/(?<=\) \/\/ )\d+/g)
  ok(expected)

  const options = { cwd: createReadmeProject(), encoding: 'utf8', timeout: hangLimitMs } as const
  const output = execFileSync(process.execPath, [...runTypeScript, 'main.ts'], options)

  is(output, `${expected.join('\n')}\n`)
})

test.run()

const daemonTest = clusterTest("the previous release's README on Corosync")

/** Starts the README's replica, which adds a step to the sum every second, and prints the result. */
function startReplica(node: ClusterNode, project: string) {
  const child = node.spawn(process.execPath, [...runTypeScript, 'replica.ts'], { cwd: project })
  child.stderr.pipe(process.stderr, { end: false })

  const sums: number[] = []
  createInterface(child.stdout).on('line', (line) => {
    if (/^\d+$/.test(line)) sums.push(Number(line))
  })

  return {
    sums,

    waitForSum: (condition: (sum: number) => boolean): Promise<void> =>
      waitUntil(() => {
        is(child.exitCode ?? child.signalCode, null, `The replica on node ${node.id} has exited`)
        return sums.some(condition)
      }),

    async kill(): Promise<void> {
      child.kill('SIGKILL')
      await once(child, 'close')
    },
  }
}

daemonTest('the replicas share one sum, follow their setting in CMAP, and keep both on disk', async () => {
  const [, changeStep] = /`(corosync-cmapctl .* 1000)`/.exec(readPreviousFile('README.md')) ?? []
  ok(changeStep)
  await using cluster = await CorosyncCluster.start({ nodes: 3, tokenMs: longTokenMs })
  const hosts = cluster.nodes.map((node) => ({ node, project: createReadmeProject() }))
  const startAll = () => hosts.map(({ node, project }) => startReplica(node, project))

  const replicas = startAll()
  for (const replica of replicas) await replica.waitForSum((sum) => sum > 0)

  is((await cluster.node(2).exec('sh', ['-c', changeStep])).code, 0)
  for (const replica of replicas) await replica.waitForSum((sum) => sum > 1_000)

  for (const replica of replicas) await replica.kill()
  const sums = replicas.flatMap((replica) => replica.sums)
  is(new Set(sums).size, sums.length, 'Two commands had the same result')

  for (const replica of startAll()) {
    await replica.waitForSum((sum) => sum > 0)
    ok(Math.min(...replica.sums) >= Math.max(...sums) + 1_000, 'The restart lost the sum or the step')
  }
})

daemonTest.run()
