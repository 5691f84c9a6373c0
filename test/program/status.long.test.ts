// Output and exit codes of `quorate status`, `members` and `events`, with three nodes in this process.

import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import {
  finish,
  type Nodes,
  openNodes,
  start,
  urlsOf,
} from '../../services/quorate/src/program.test-support.ts'
import { version } from '../../services/quorate/src/version.ts'

const test = suite<{ nodes: Nodes }>('quorate status')

test.before(async (context) => {
  context.nodes = await openNodes({ optionsOf: () => ({ storage: undefined }) })
  process.env['QUORATE_URL'] = urlsOf(context.nodes)[0] ?? ''
})

test.after(({ nodes }) => nodes.close())

test('status and members show all nodes, and succeed if the group works', async ({ nodes }) => {
  await waitUntil(async () => (await finish('status')).code === 0)

  const [status = ''] = (await finish('status')).out
  match(
    status,
    /^All nodes are ready.*\n\nNODE {2}STATE {2}APPLIED .*\n1 .*\n2 .*\n3 {5}ready .* \d+ MiB +20\S+Z$/,
  )

  const [members = ''] = (await finish('members')).out
  match(members, new RegExp(`\n3 .* ready +1 2 3 +${version} +${nodes.url(3)}$`))

  const { out } = await finish('members', '--json')
  equal(JSON.parse(out[0] ?? '').services, ['locks', 'store', 'jobs'])
})

test('events shows past events, and new events with --follow', async ({ nodes }) => {
  match((await finish('events')).out.join('\n'), /^20\S+Z {4}round +Node \d has finished a round/m)

  const following = start(['events', 'stock', '--follow', '--json'])
  for (const message of ['first', 'second']) {
    nodes.node(1).service.record({ kind: 'stock', level: 'info', message })
    await waitUntil(() => following.out.at(-1)?.includes(message) === true)
  }

  following.interrupt()
  // 130 is 128 + SIGINT.
  equal([await following.code, following.out.length], [130, 2])
})

test('status prefers a node with a majority, and an isolated node shows the others as unknown', async ({
  nodes,
}) => {
  nodes.network.partition([[1], [2, 3]])
  await waitUntil(async () => /^2 +unknown/m.test((await finish('status')).out.join()))

  const urlOptions = urlsOf(nodes).flatMap((url) => ['--url', url])
  await waitUntil(async () =>
    /^Node 1 has not reported.*as node [23] sees it/.test((await finish('status', ...urlOptions)).out.join()),
  )

  nodes.network.heal()
  await waitUntil(async () => (await finish('status')).code === 0)
})

test('status fails if something is wrong, and says what to do', async ({ nodes }) => {
  await nodes.crash(3)
  const status = async (): Promise<string> => (await finish('status')).out.join('\n')
  await waitUntil(async () => /^3 +silent for [\d.]+s( +-){5}$/m.test(await status()))

  match(await status(), /^Node 3 .*[Ss]tart/)
  match((await finish('members')).out.join('\n'), /^3 .* silent for [\d.]+s +- /m)
  is((await finish('status')).code, 1)

  // After its restart, node 1 receives no report from node 3, which is still down. Without disks, the
  // majority is lost.
  await nodes.crash(1)
  await nodes.restart(1)
  await waitUntil(async () => /^3 +unknown( +-){5}$/m.test(await status()))
})

test.run()
