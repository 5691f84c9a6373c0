// Follows "The states differ" in docs/operate/incidents.md with the CLI.

import { combineServices, DevGroup, defineService } from '@quorate/server'
import { openStorage } from '@quorate/storage'
import { storeService } from '@quorate/store'
import { hangLimitMs, waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { finish } from '../../services/quorate/src/program.test-support.ts'
import { defineRows, Hosts, quorate } from './hosts.test-support.ts'

const token = 'secret'

/** Returns a build of the store, together with the machine of `defineRows`. */
function createBuild(toRow?: (input: string) => string) {
  const rows = defineService({ machine: defineRows(toRow), routes: () => {} })
  return combineServices({ name: 'shop', version: 1, parts: { store: storeService, rows } })
}

type Build = ReturnType<typeof createBuild>
type Group = Awaited<ReturnType<typeof openGroup>>

const wrongBuild = createBuild((input) => `wrong ${input}`)

function openGroup(hosts: Hosts, build: Build) {
  return DevGroup.open(build, {
    log: null,
    limits: { deadlineMs: hangLimitMs },
    optionsOf: async (nodeid) => ({ storage: await openStorage({ path: hosts.directory(nodeid) }) }),
  })
}

async function reinstall(group: Group, nodeid: number, build: Build): Promise<void> {
  await group.crash(nodeid)
  await group.restart(nodeid, build)
  await group.node(nodeid).replica.ready()
}

/** The options with which the CLI asks one node, and no other. */
const at = (group: Group, nodeid: number): string[] => ['--url', group.url(nodeid), '--token', token]

const rowsOf = (group: Group, nodeid: number) => group.node(nodeid).replica.part('rows')

const untilHalted = (group: Group, isHalted = true) =>
  waitUntil(() => group.nodes.every(({ replica }) => replica.status.statesDiffer === isHalted))

/** Writes a key and a row. The nodes then halt, unless a majority computes the same row. */
async function write(group: Group): Promise<void> {
  await group.createToken('ann', { role: 'operator', token })
  await quorate('kv', 'put', 'color', 'red', ...at(group, 1))
  await rowsOf(group, 1).submit.add('confirmed')
}

/** Follows the steps that compare the nodes and back up the chosen one. Returns the backup's path. */
async function compareAndBackUp(hosts: Hosts, group: Group, chosen: number): Promise<string> {
  for (const { replica } of group.nodes) {
    const { nodeid } = replica.status.self
    equal(JSON.parse(await quorate('kv', 'export', '--stale', ...at(group, nodeid))), {
      key: 'color',
      value: 'red',
    })
  }

  const file = hosts.unusedPath()
  await quorate('backup', file, ...at(group, chosen))
  is(JSON.parse(await quorate('inspect', file, '--json')).owner.nodeid, chosen)
  return file
}

/** Checks that the group accepts a write, and that every node has the key and exactly these rows before it. */
async function assertData(group: Group, rows: readonly string[]): Promise<void> {
  await rowsOf(group, 1).submit.add('later')

  for (const { replica } of group.nodes) {
    const { nodeid } = replica.status.self
    await replica.ready()
    equal(await rowsOf(group, nodeid).read((state) => [...state.rows]), [...rows, 'later'])
    is(await quorate('kv', 'get', 'color', ...at(group, nodeid)), 'red')
  }
}

/** Makes all states differ, backs up the chosen node, and stops all nodes. */
async function backUpDifferingNode(hosts: Hosts, chosen: number) {
  // The replicas share this counter, so each of them stores a different row for the same command.
  let calls = 0
  const impureBuild = createBuild((input) => `${input} ${++calls}`)
  await using group = await openGroup(hosts, impureBuild)
  await write(group)
  await untilHalted(group)

  // A node updates its list of problems once a second.
  const { out } = await waitUntil(async () => {
    const status = await finish('status', ...at(group, chosen))
    return status.code === 1 && status
  }, 'a critical problem')
  match(out.join('\n'), 'The states differ')

  const file = await compareAndBackUp(hosts, group, chosen)
  return { file, rows: [...rowsOf(group, chosen).state.rows] }
}

for (const chosen of [1, 3]) {
  test(`a backup of a running node gives its state to all nodes: node ${chosen}`, async () => {
    const hosts = new Hosts()
    const { file, rows } = await backUpDifferingNode(hosts, chosen)

    hosts.moveAway()
    await hosts.restore(file, 2)
    await using group = await openGroup(hosts, createBuild())

    await assertData(group, rows)
  })
}

test('nodes that restart during the halt still report it, and their backup repairs the group', async () => {
  const hosts = new Hosts()
  const buildOf = (nodeid: number) => createBuild((input) => `${input} ${nodeid}`)
  let file: string
  {
    await using group = await openGroup(hosts, buildOf(1))
    for (const nodeid of [2, 3]) await reinstall(group, nodeid, buildOf(nodeid))
    await write(group)
    await untilHalted(group)

    // Node 1 is alone at first, so only its disk can tell it of the halt.
    for (const nodeid of [1, 2, 3]) await group.crash(nodeid)
    await group.restart(1, buildOf(1))
    is(group.node(1).replica.status.statesDiffer, true)
    await waitUntil(async () => {
      const { out } = await finish('status', ...at(group, 1))
      return out.join('\n').includes('no majority tells which is right')
    }, 'the problem in the status')

    for (const nodeid of [2, 3]) await group.restart(nodeid, buildOf(nodeid))
    await Promise.all(group.nodes.map(({ replica }) => replica.ready()))
    file = await compareAndBackUp(hosts, group, 1)
  }

  hosts.moveAway()
  await hosts.restore(file, 2)
  await using restored = await openGroup(hosts, createBuild())

  await assertData(restored, ['confirmed 1'])
})

test('a voter that was down ends the halt if it agrees with another', async () => {
  const hosts = new Hosts()
  await using group = await openGroup(hosts, createBuild())
  await reinstall(group, 2, wrongBuild)
  await group.crash(3)
  await write(group)
  await untilHalted(group)

  await compareAndBackUp(hosts, group, 1)
  await group.restart(3)
  await waitUntil(() => group.node(2).replica.status.divergences > 0)
  await reinstall(group, 2, createBuild())

  await untilHalted(group, false)
  await assertData(group, ['confirmed'])
})

test('removing the wrong one of two voters ends the halt, and keeps the right data', async () => {
  const hosts = new Hosts()
  await using group = await openGroup(hosts, createBuild())
  await reinstall(group, 2, wrongBuild)
  await group.crash(3)
  await group.node(1).replica.admin.changeVoters({ remove: [3] })
  await write(group)
  await untilHalted(group)

  await compareAndBackUp(hosts, group, 1)
  await quorate('members', 'remove', '2', ...at(group, 1))
  await waitUntil(() => !group.node(1).replica.status.statesDiffer)
  await rowsOf(group, 1).submit.add('alone')

  await waitUntil(() => group.node(2).replica.status.divergences > 0)
  await reinstall(group, 2, createBuild())
  await quorate('members', 'add', '2', ...at(group, 1))

  equal(group.node(1).replica.status.voters.nodeids, [1, 2])
  await assertData(group, ['confirmed', 'alone'])
})

test.run()
