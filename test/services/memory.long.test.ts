// Fills each kind of replicated state on three nodes with a small heap and the default limits. If a node
// aborts, the next call to it fails.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { type ReplicaStatus, Table } from '@quorate/core'
import { emptyGroupState } from '@quorate/core/internal/simulation'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, ok } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { Remote } from '../support/remote.ts'
import { boundedOtherwise, machine, stateKinds } from '../support/state-kinds.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { waitUntil } from '../support/wait-until.ts'

// The nodes run as the package runs them, without the determinism guard.
process.env['NODE_ENV'] = 'production'

const test = clusterTest('memory')
const folder = temporaryFolder('memory')
let cluster: CorosyncCluster
let nodes: [Remote<never>, Remote<never>, Remote<never>]

async function start(nodeid: number): Promise<Remote<never>> {
  // The node that receives the commands has the largest heap, so its own limit would not protect the others.
  const heap = [
    `--max-old-space-size=${nodeid === 1 ? 1024 : 256}`,
    '--max-semi-space-size=16',
    '--no-memory-reducer',
  ]

  const node = await Remote.start<never>(cluster.node(nodeid), 'full-node', heap)
  await node.call('open', join(folder, `${nodeid}`))
  return node
}

const request = (...args: unknown[]) => nodes[1].call<string>('request', ...args)

async function expectProblem(isListed: boolean): Promise<void> {
  const isAsExpected = async () =>
    /code="memory-(nearly-)?full"/.test(await request('GET', '/metrics')) === isListed
  await waitUntil(isAsExpected)
  ok(await isAsExpected())
}

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 3, tokenMs: longTokenMs })
  nodes = await Promise.all([start(1), start(2), start(3)])
  await nodes[0].call('addToken')
  await nodes[0].call('openSession')

  match(await request('PUT', '/keys/first', 'value'), /^201/)
})

test.after(async () => {
  await Promise.all(nodes.map((node) => node.kill()))
  await cluster[Symbol.asyncDispose]()
})

test('the state kinds cover every table and every group-level collection', () => {
  const groupCollections = Object.entries(emptyGroupState(false))
    .filter(([, value]) => value instanceof Object && ![Object, Array].includes(value.constructor))
    .map(([name]) => name)
  const partCollections = Object.entries(machine.functions.initial() as object).flatMap(([part, state]) =>
    Object.entries(state)
      .filter(([, value]) => [Table, Map, Set, Array].some((type) => value instanceof type))
      .map(([name]) => `${part}.${name}`),
  )

  const covered = [
    ...Object.values(stateKinds).flatMap(({ fills }) => fills),
    ...Object.keys(boundedOtherwise),
  ]

  equal([...new Set(covered)].sort(), [...groupCollections, ...partCollections].sort())
})

for (const [index, [kind, { code = 'memory-full' }]] of Object.entries(stateKinds).entries()) {
  test(`${kind}: growth is rejected, a node restarts, and a deletion makes room`, async () => {
    const [first] = nodes
    // Without a majority, the commands would wait forever.
    const aborted = nodes
      .slice(1)
      .map((node) => new Promise((resolve) => node.child.once('exit', () => resolve(node.stderr))))

    is(await Promise.race([first.call('fill', kind), ...aborted]), code)
    if (code === 'memory-full') {
      await expectProblem(true)
      match(await request('PUT', '/keys/more', 'value'), /^507 .*memory-full/)
      match(await request('POST', '/v3/kv/put', { key: btoa('more') }), 'database space exceeded')
      match(await request('GET', '/health'), 'NOSPACE')
    }

    match(await request('GET', '/keys/more'), /^404/)
    match(await request('GET', '/backup'), /^200/)
    ok(await first.call('renew'))

    // The node recovers from its own disk or, in every other test, through a state transfer.
    await nodes[2].call('status')
    await nodes[2].kill()
    if (index % 2 === 1) rmSync(join(folder, '3'), { recursive: true })
    nodes[2] = await start(3)

    await first.call('clear', kind)
    await expectProblem(false)
    await waitUntil(async () => (await first.call('add', kind)) !== code)
    // `add` returns the code of its rejection, or `null` if it succeeds.
    is(await first.call('add', kind), null)

    await first.call('clear', kind)
    for (const node of nodes) is((await node.call<ReplicaStatus>('status')).divergences, 0)
  })
}

test.run()
