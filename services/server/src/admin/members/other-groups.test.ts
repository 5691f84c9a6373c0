import { defineMachine, MemoryNetwork } from '@quorate/core'
import { waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { defineService, openNode } from '../../index.ts'

const service = defineService({
  machine: defineMachine({ name: 'empty', version: 1, initial: () => ({}), reducers: {} }),
})

test('a node learns the voters of services on other hosts, and treats a silent host as unknown', async () => {
  const network = new MemoryNetwork({ nodes: [1, 2, 3] })
  const open = async (group: string, nodeid: number, voters: number[]) => {
    const transport = network.node(nodeid)
    const node = await openNode(service, { group, voters, transport, log: null, meetsOtherGroups: true })
    return { ...node, [Symbol.asyncDispose]: node.close }
  }

  await using own = await open('own', 1, [1])
  await using second = await open('mail', 2, [2, 3])
  await using third = await open('mail', 3, [2, 3])

  /** Lists the voters that each `mail` node reports: '2+3,2+3' means that both report voters 2 and 3. */
  const listVoters = () => `${own.service.otherGroups?.map(({ voters }) => voters.join('+'))}`

  await waitUntil(() => listVoters() === '2+3,2+3')
  equal(own.service.otherGroups?.[0], {
    node: 2,
    group: 'mail',
    cli: 'quorate',
    policy: 'majority',
    voters: [2, 3],
  })

  await second.replica.ready()
  await second.replica.admin.changeVoters({ remove: [3] })
  await waitUntil(() => listVoters() === '2,2')

  await third.close()
  await waitUntil(() => listVoters() === '2')

  // Host 3 joins the channel for these reports, but never sends one.
  const silent = await network.node(3).join('quorate:groups', () => {})
  await waitUntil(() => listVoters() !== '2')
  is(own.service.otherGroups, null)

  await silent.close()
  await waitUntil(() => listVoters() === '2')
})

test.run()
