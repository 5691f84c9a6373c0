// `quorate node`, on three nodes that run real commands.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { JobClient } from '@quorate/client'
import { lockHolder } from '@quorate/locks'
import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match, ok } from 'uvu/assert'
import { openJobNodes } from '../../services/quorate/src/job/nodes.test-support.ts'
import {
  finish,
  type Nodes,
  start,
  timeouts,
  token,
  urlsOf,
} from '../../services/quorate/src/program.test-support.ts'

interface Context {
  nodes: Nodes
  client: JobClient
  folder: string
}

const test = suite<Context>('quorate node')

test.before(async (context) => {
  context.nodes = await openJobNodes()
  context.client = new JobClient({ urls: urlsOf(context.nodes), token, ...timeouts })
  context.folder = mkdtempSync(join(tmpdir(), 'quorate-node-'))
})

test.after.each(async ({ nodes }) => {
  for (const { replica } of nodes.nodes) await replica.admin.resume()
})

test.after(async ({ nodes, client, folder }) => {
  await client.close()
  await nodes.close()
  rmSync(folder, { recursive: true })
})

const waitForRunStatus = ({ client }: Context, run: number, status: string) =>
  waitUntil(async () => (await client.getRun(run))?.status === status)

test('drain shows the runs that it waits for, and new runs go to other nodes', async (context) => {
  const { client, folder } = context
  await client.put('slow', { command: `while [ ! -e ${folder}/end ]; do sleep 0.05; done`, whenLost: 'fail' })
  const [run = 0] = await client.run('slow')
  await waitForRunStatus(context, run, 'running')
  const node = `${(await client.getRun(run))?.node}`

  const timedOut = await finish('node', 'drain', node, '--timeout', '0')
  equal([timedOut.code, timedOut.out], [1, [`Node ${node} is draining. Waiting for run ${run} of slow`]])
  match((await finish('status')).out.join('\n'), new RegExp(`^${node} +ready, draining `, 'm'))

  const drain = start(['node', 'drain', node])
  await client.put('quick', { command: 'true' })
  for (let count = 0; count < 3; count++) {
    const [other = 0] = await client.run('quick')
    await waitForRunStatus(context, other, 'succeeded')
    ok(`${(await client.getRun(other))?.node}` !== node)
  }

  writeFileSync(join(folder, 'end'), '')
  equal(
    [await drain.code, drain.out.at(-1)],
    [0, `Node ${node} is drained. To undo this: quorate node resume ${node}`],
  )
  is((await client.getRun(run))?.status, 'succeeded')
})

test('a job for every node runs on a drained node only after it is resumed', async (context) => {
  const { client } = context
  is((await finish('node', 'drain', '2')).code, 0)

  await client.put('everywhere', { command: 'true', nodes: 'every' })
  const [first = 0, second = 0, third = 0] = await client.run('everywhere')
  for (const run of [first, third]) await waitForRunStatus(context, run, 'succeeded')
  is((await client.getRun(second))?.status, 'waiting')

  equal(await finish('node', 'resume', '2'), { code: 0, out: ['Node 2 is resumed'], problems: [] })
  await waitForRunStatus(context, second, 'succeeded')
})

test('a run that waits for its lock does not delay a drain', async (context) => {
  const { client, nodes } = context
  const { service } = nodes.node(1)
  const held = await lockHolder(service.replica.part('locks'), 300_000)('busy', 'test')

  await client.put('locked', { command: 'true', lock: 'busy', whenLost: 'fail' })
  const [run = 0] = await client.run('locked')
  await waitUntil(() => service.state.locks.waiting === 1)

  for (const node of ['1', '2', '3']) is((await finish('node', 'drain', node)).code, 0)
  match((await finish('status')).out.join('\n'), 'All nodes are drained')

  await finish('node', 'resume', '3')
  held.release()
  await waitForRunStatus(context, run, 'succeeded')
})

test('an application with handlers moves to another node', async (context) => {
  const { client, nodes } = context
  const stop = new AbortController()
  const working = client.work({ greet: () => {} }, { signal: stop.signal })
  await waitUntil(
    () => nodes.node(1).service.state.jobs.nodes.get('1')?.labels.includes('handler greet') === true,
  )

  await finish('node', 'drain', '1')
  await client.put('greeting', { handler: 'greet' })
  const [run = 0] = await client.run('greeting')
  await waitForRunStatus(context, run, 'succeeded')

  stop.abort()
  await working
})

test('an unknown or ambiguous node is rejected', async ({ nodes }) => {
  for (const [args, code, message] of [
    [['9'], 1, /no node with the nodeid 9\. The group has the nodes 1, 2, 3/],
    [['elsewhere'], 2, /No node runs on the host 'elsewhere'/],
    // Without an argument, the command means this host, on which all three nodes run.
    [[], 2, /Several nodes run on the host/],
  ] as const) {
    const rejected = await finish('node', 'drain', ...args)
    is(rejected.code, code)
    match(rejected.problems.join('\n'), message)
  }

  equal(nodes.node(1).replica.status.drains, [])
})

test.run()
