// Tests `quorate members add`, `remove` and `replace` against three in-process nodes.

import { waitUntil } from '@quorate/test-support/wait-until'
import { suite } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import {
  finish,
  type Nodes,
  openNodes,
  start,
  token,
  urlsOf,
} from '../../services/quorate/src/program.test-support.ts'

const test = suite<{ nodes: Nodes }>('quorate members')

test.before(async (context) => {
  context.nodes = await openNodes()
  process.env['QUORATE_URL'] = urlsOf(context.nodes)[0] ?? ''
  process.env['QUORATE_TOKEN'] = token
})

test.after(({ nodes }) => nodes.close())

const votersIn = (nodes: Nodes): readonly number[] => nodes.node(1).replica.status.voters.nodeids

async function runMembers(...args: string[]): Promise<string> {
  const { code, out, problems } = await finish('members', ...args)
  equal([code, problems], [0, []])
  return out.at(-1) ?? ''
}

test('a dry run shows the change, and changes nothing', async ({ nodes }) => {
  match(
    await runMembers('remove', '3', '--dry-run'),
    /would change from 1, 2, 3 to 1, 2\b.* stops if any voter/,
  )
  equal(votersIn(nodes), [1, 2, 3])
})

test('remove, replace and add change the voters, and can be repeated', async ({ nodes }) => {
  const response = JSON.parse(await runMembers('remove', '2', '3', '--json'))
  equal(response, { from: [1, 2, 3], to: [1], waitingFor: [], isDone: true })

  await waitUntil(async () => /\n3 +\S+ +standby/.test((await finish('members')).out.join()))
  match(await runMembers('replace', '1', '2'), /now 2 \(before: 1\)/)
  match(await runMembers('replace', '1', '2'), /^Nothing to change/)

  // Node 7 does not exist, which is a usage error (exit code 2). Node 2 stays the only voter.
  const typo = await finish('members', 'replace', '7', '3')
  equal([typo.code, votersIn(nodes)], [2, [2]])

  match(await runMembers('add', '1', '3'), /now 1, 2, 3 .* survives the loss of 1/)
})

test('a change that would lose the majority is rejected with the reason', async ({ nodes }) => {
  await nodes.crash(3)
  await waitUntil(() => nodes.node(1).replica.status.members.length === 2)

  const { code, problems } = await finish('members', 'remove', '2')
  is(code, 1)
  match(problems[0] ?? '', /would lose its majority.* without node 3/)

  await runMembers('remove', '3')
  match((await finish('members', 'add', '3')).problems[0] ?? '', /node 3 is not a member/)
  equal(votersIn(nodes), [1, 2])

  await nodes.restart(3)
})

test('add shows which node it is waiting for', async ({ nodes }) => {
  const { replica } = nodes.node(1)
  await waitUntil(() => replica.status.upToDate.length === 3)
  const { changeVoters } = replica.admin
  // Pretend that node 3 is still catching up, until the CLI has reported it.
  replica.admin.changeVoters = async () => ({ from: [1, 2], to: [1, 2, 3], waitingFor: [3] })

  const { out, code } = start(['members', 'add', '3'])
  await waitUntil(() => out.length > 0)
  replica.admin.changeVoters = changeVoters

  is(await code, 0)
  match(out[0] ?? '', /^Waiting for node 3/)
  equal(votersIn(nodes), [1, 2, 3])
})

test('only an operator without prefixes may change the voters', async ({ nodes }) => {
  // The other nodes may still be in the round that the previous test's change of the voters began.
  await waitUntil(() =>
    nodes.nodes.every(
      ({ replica }) => replica.status.voters.nodeids.length === 3 && replica.availability === 'serving',
    ),
  )

  for (const [name, permissions] of Object.entries({
    client: { role: 'client' },
    restricted: { role: 'operator', prefixes: { keys: ['a/'] } },
  } as const)) {
    const authorization = `Bearer ${await nodes.createToken(name, permissions)}`
    const request = {
      method: 'POST',
      url: '/commands/admin/changeVoters',
      headers: { authorization },
      body: { remove: [3] },
    } as const

    is((await nodes.node(1).app.inject(request)).statusCode, 403)
  }

  equal(votersIn(nodes), [1, 2, 3])
})

test.run()
