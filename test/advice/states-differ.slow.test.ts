// Follows "The states differ" in docs/operations/incidents.md with the CLI.

import { DevGroup, defineService } from '@quorate/server'
import { openStorage } from '@quorate/storage'
import { hangLimitMs, waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is } from 'uvu/assert'
import { defineRows, Hosts, quorate } from './hosts.test-support.ts'

function openGroup(hosts: Hosts, machine: ReturnType<typeof defineRows>) {
  return DevGroup.open(defineService({ machine, routes: () => {} }), {
    log: null,
    limits: { deadlineMs: hangLimitMs },
    optionsOf: async (nodeid) => ({ storage: await openStorage({ path: hosts.directory(nodeid) }) }),
  })
}

/** Makes the states diverge, backs up the chosen node, and stops all nodes. Returns that node's rows. */
async function backUpDifferingNode(hosts: Hosts, chosen: number, file: string): Promise<string[]> {
  // The replicas share this counter, so each of them stores a different row for the same command.
  let calls = 0
  const impure = defineRows((input) => `${input} ${++calls}`)
  await using group = await openGroup(hosts, impure)
  const token = await group.createToken('ann', { role: 'operator' })
  const { replica } = group.node(chosen)
  await replica.submit.add('confirmed')

  // Replicas compare their states in each new epoch.
  group.network.reform([1, 2, 3])
  await waitUntil(() => group.nodes.every((node) => node.replica.status.statesDiffer))

  await quorate('backup', file, '--url', group.url(chosen), '--token', token)
  return [...replica.state.rows]
}

for (const chosen of [1, 3]) {
  test(`a backup of a running node gives its state to all nodes: node ${chosen}`, async () => {
    const hosts = new Hosts()
    const file = hosts.unusedPath()
    const rows = await backUpDifferingNode(hosts, chosen, file)
    is(JSON.parse(await quorate('inspect', file, '--json')).owner.nodeid, chosen)

    hosts.moveAway()
    await hosts.restore(file, 2)
    await using group = await openGroup(hosts, defineRows())

    await group.node(1).replica.submit.add('later')
    for (const { replica } of group.nodes) {
      equal(await replica.read((state) => [...state.rows]), [...rows, 'later'])
    }
  })
}

test.run()
