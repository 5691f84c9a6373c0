// The README's replica on Corosync runs as printed, and so does the service to which it links. The service
// runs in a cluster node's network, because it has fixed ports. examples/sum/main.test.ts runs the
// README's first example.

import { once } from 'node:events'
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { type ClusterNode, CorosyncCluster } from '@quorate/testkit'
import { equal, is, ok } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { waitUntil } from '../support/wait-until.ts'
import { root } from '../support/workspace.ts'

const test = clusterTest("the README's example")

const env = { ...process.env, NODE_OPTIONS: '--conditions=@quorate/source' }
const readme = readFileSync(join(root, 'README.md'), 'utf8')
const examples = readFileSync(join(root, 'examples/README.md'), 'utf8')
const [, section = ''] = /^## Write your own service\n(.*?)^##/ms.exec(examples) ?? []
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
    child.stdout?.on('data', (chunk) => {
      terminal.text += chunk
    })
    return terminal
  }

  const [serve, use, call] = blocks('sh').join('').trim().split('\n')
  const service = run(serve)
  await waitUntil(() => service.text.includes('Ctrl-C'))

  const client = run(use)
  await waitUntil(() => client.text.endsWith('\n'))

  // The client added 5, and the shell adds 2. The client prints its own result next to each watched value.
  const shell = run(call)
  equal([await shell.exit, shell.text], [[0, null], '7\n'])
  await waitUntil(() => client.text.split('\n').length === 3)
  is(client.text, '5 5\n5 7\n')
})

/**
 * Code that is added to the README's replica. It keeps writes in flight, and prints the state's digest with
 * its index.
 */
const probe = `
replica.subscribe((state) => state, ({ settings }) =>
  console.log('state', replica.status.applied, replica.admin.inspect(0).digest, settings.step))
// The event may have fired while the replica was opening the map.
if (replica.status.obstacle !== null) console.log('no-quorum')
replica.on('no-quorum', () => console.log('no-quorum'))
setInterval(() => replica.submit.add(), 20)
`

const readFile = (name: string): string =>
  new RegExp(`^// ${name}\n(.*?)^\`\`\``, 'ms').exec(readme)?.[1] ?? ''

/** Starts the README's replica in an empty folder. */
function startReplica(node: ClusterNode) {
  const cwd = temporaryFolder('readme')
  symlinkSync(join(root, 'node_modules'), join(cwd, 'node_modules'))
  writeFileSync(join(cwd, 'package.json'), '{ "type": "module" }')
  writeFileSync(join(cwd, 'sum.ts'), readFile('sum.ts'))
  writeFileSync(join(cwd, 'replica.ts'), readFile('replica.ts').replace(/^for /m, `${probe}$&`))

  const child = node.spawn(process.execPath, ['replica.ts'], { cwd, env })
  child.stderr.pipe(process.stderr, { end: false })

  const lines: string[] = []
  const states = new Map<number | undefined, { digest: unknown; step: unknown }>()
  createInterface(child.stdout).on('line', (line) => {
    lines.push(line)
    const [, index, digest, step] = line.split(' ').map(Number)
    if (line.startsWith('state')) states.set(index, { digest, step })
  })

  return { child, lines, states, countSums: () => lines.filter((line) => /^\d+$/.test(line)).length }
}

test('a new group waits for all three hosts, and then continues with two', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 3 })
  const pair = [startReplica(cluster.node(1)), startReplica(cluster.node(2))]
  await waitUntil(() => pair.every(({ lines }) => lines.includes('no-quorum')))

  // If two replicas were enough, they would agree on a log within milliseconds.
  await sleep(3_000)
  for (const replica of pair) is(replica.countSums(), 0)

  const third = startReplica(cluster.node(3))
  await waitUntil(() => third.countSums() > 0)

  third.child.kill('SIGKILL')
  await once(third.child, 'exit')
  for (const replica of pair) {
    const before = replica.countSums()
    await waitUntil(() => replica.countSums() > before + 1)
  }
})

/** Waits until all replicas report ten common entries with this step. All common entries must be equal. */
async function compareStates(
  replicas: readonly ReturnType<typeof startReplica>[],
  step: number,
): Promise<void> {
  const listCommon = () =>
    [...(replicas[0]?.states ?? [])].filter(([index]) => replicas.every(({ states }) => states.has(index)))
  await waitUntil(() => listCommon().filter(([, state]) => state.step === step).length >= 10)

  for (const [index, state] of listCommon()) {
    for (const { states } of replicas) equal(states.get(index), state)
  }
}

test('the embedded replicas stay equal while corosync-cmapctl changes their setting, and so does a blank joiner', async () => {
  await using cluster = await CorosyncCluster.start({ nodes: 3 })
  const replicas = cluster.nodes.map(startReplica)
  await compareStates(replicas, 1)

  // The README's command sets the step to 1,000.
  await cluster.node(2).exec('sh', ['-c', /`(corosync-cmapctl .*?)`/.exec(readme)?.[1] ?? 'false'])
  await compareStates(replicas, 1000)

  replicas.pop()?.child.kill('SIGKILL')
  await cluster.node(1).exec('corosync-cmapctl', ['-s', 'quorate.sum.step', 'str', '7'])
  await compareStates(replicas, 7)

  await compareStates([...replicas, startReplica(cluster.node(3))], 7)
  await waitUntil(async () => {
    const { stdout } = await cluster.node(3).exec('corosync-cmapctl', ['-g', 'quorate.sum.step'])
    return stdout.endsWith('= 7\n')
  })
})

test.run()
