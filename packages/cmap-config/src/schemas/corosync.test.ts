// Tests the built-in schemas against the map of a two-node Corosync cluster.

import { setTimeout as sleep } from 'node:timers/promises'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { liveConfig } from '../live-config/live-config.ts'
import type { ConfigError, ConfigProblem } from '../live-config/problems.ts'
import { MemoryMap } from '../memory-map.ts'
import { configuredTotem, nodeList, quorum, runtimeMembers, totem } from './corosync.ts'

const createCorosyncMap = (): MemoryMap =>
  new MemoryMap({
    'nodelist.local_node_pos': 1,
    'nodelist.node.0.name': 'node1',
    'nodelist.node.0.nodeid': 1,
    'nodelist.node.0.ring0_addr': '10.0.0.1',
    'nodelist.node.0.ring1_addr': '10.1.0.1',
    'nodelist.node.1.nodeid': 2,
    'nodelist.node.1.quorum_votes': 3,
    'nodelist.node.1.ring0_addr': '10.0.0.2',
    'quorum.provider': 'corosync_votequorum',
    'quorum.two_node': 1,
    'quorum.device.votes': '1',
    'runtime.config.totem.consensus': 1200,
    'runtime.config.totem.interface.0.knet_ping_interval': 250,
    'runtime.config.totem.interface.0.knet_ping_timeout': 500,
    'runtime.config.totem.join': 50,
    'runtime.config.totem.knet_compression_model': 'none',
    'runtime.config.totem.token': 1000,
    'runtime.members.1.config_version': 0n,
    'runtime.members.1.ip': 'r(0) ip(10.0.0.1) r(1) ip(10.1.0.1) ',
    'runtime.members.1.join_count': 1,
    'runtime.members.1.status': 'joined',
    'totem.cluster_name': '7',
    'totem.interface.0.bindnetaddr': '10.0.0.1',
    'totem.token': 1000,
  })

test('totem has the effective values, in milliseconds', async () => {
  const { value } = await liveConfig({ map: createCorosyncMap(), ...totem })
  assert.equal([value.tokenMs, value.consensusMs, value.joinMs, value.mergeMs], [1000, 1200, 50, undefined])
  assert.equal(value.links, [{ link: 0, pingIntervalMs: 250, pingTimeoutMs: 500 }])
})

test('configuredTotem has the values from corosync.conf, and a numeric cluster name stays a string', async () => {
  const { value } = await liveConfig({ map: createCorosyncMap(), ...configuredTotem })
  assert.equal([value.clusterName, value.tokenMs, value.consensusMs], ['7', 1000, undefined])
})

test('nodeList has the nodes with their addresses and votes, and the local node', async () => {
  const { value } = await liveConfig({ map: createCorosyncMap(), ...nodeList })

  const second = { nodeid: 2, name: undefined, votes: 3, addresses: { 0: '10.0.0.2' } }
  const first = { nodeid: 1, name: 'node1', votes: 1, addresses: { 0: '10.0.0.1', 1: '10.1.0.1' } }
  assert.equal(value, { nodes: [first, second], local: second })
})

test('a node list whose positions have gaps is read in ascending order', async () => {
  const map = new MemoryMap({
    'nodelist.node.1.nodeid': 2,
    'nodelist.node.10.nodeid': 3,
    'nodelist.node.9.nodeid': 4,
  })

  const { value } = await liveConfig({ map, ...nodeList })

  assert.equal(
    value.nodes.map(({ nodeid }) => nodeid),
    [2, 4, 3],
  )
})

test('quorum converts numbers to booleans, and strings to numbers', async () => {
  const { value } = await liveConfig({ map: createCorosyncMap(), ...quorum })

  assert.is(value.twoNode, true)
  assert.is(value.waitForAll, undefined)
  assert.equal(value.device, { model: undefined, votes: 1 })
})

test('runtimeMembers lists the nodes that were seen, and follows their status', async () => {
  const map = createCorosyncMap()
  const config = await liveConfig({ map, ...runtimeMembers })

  const addresses = { 0: '10.0.0.1', 1: '10.1.0.1' }
  assert.equal(config.value, [{ nodeid: 1, status: 'joined', addresses, joins: 1, configVersion: 0 }])

  map.change({ 'runtime.members.1.status': 'left' })
  await sleep(0)
  assert.is(config.value[0]?.status, 'left')
})

test('runtimeMembers lists a node only once all its keys exist, and reports no problem in the meantime', async () => {
  const map = createCorosyncMap()
  const problems: ConfigProblem[] = []
  const invalid = (found: readonly ConfigProblem[]): void => void problems.push(...found)
  const config = await liveConfig({ map, ...runtimeMembers, invalid })
  const memberCounts: number[] = []
  config.on('change', ({ value }) => void memberCounts.push(value.length))

  for (const [name, value] of Object.entries({ ip: 'r(0) ip(10.0.0.2) ', join_count: 1, status: 'joined' })) {
    map.change({ [`runtime.members.2.${name}`]: value })
    await sleep(0)
    assert.is((await liveConfig({ map, ...runtimeMembers })).value.length, 1)
  }

  map.change({ 'runtime.members.2.config_version': 0n })
  await sleep(0)

  assert.equal([memberCounts, problems], [[2], []])
  assert.is(config.value[1]?.addresses[0], '10.0.0.2')
})

test('with an empty map, there are no nodes, members or settings, and totem fails', async () => {
  const map = new MemoryMap()

  assert.equal((await liveConfig({ map, ...nodeList })).value, { nodes: [], local: undefined })
  assert.equal((await liveConfig({ map, ...runtimeMembers })).value, [])
  assert.is((await liveConfig({ map, ...quorum })).value.twoNode, undefined)

  const error = await liveConfig({ map, ...totem }).catch((thrown: unknown) => thrown)
  assert.equal(
    (error as ConfigError).problems.map(({ key }) => key),
    ['runtime.config.totem.consensus', 'runtime.config.totem.token'],
  )
})

test('an invalid value is reported with its key', async () => {
  const map = createCorosyncMap()
  const problems: ConfigProblem[] = []
  const invalid = (found: readonly ConfigProblem[]): void => void problems.push(...found)
  const config = await liveConfig({ map, ...nodeList, invalid })

  map.change({ 'nodelist.node.1.nodeid': 'two', 'nodelist.node.0.quorum_votes': -1 })
  await sleep(0)

  assert.equal(
    problems.map(({ key, reason }) => [key, reason]),
    [
      ['nodelist.node.0.quorum_votes', 'expected a whole number'],
      ['nodelist.node.1.nodeid', 'expected a whole number'],
    ],
  )
  // Both nodes keep their last valid values.
  assert.equal(
    config.value.nodes.map(({ nodeid, votes }) => [nodeid, votes]),
    [
      [1, 1],
      [2, 3],
    ],
  )
})

test('a plain value is reported where a section is expected', async () => {
  for (const key of ['nodelist.node.0', 'nodelist.node']) {
    const problems: ConfigProblem[] = []
    const invalid = (found: readonly ConfigProblem[]): void => void problems.push(...found)

    await liveConfig({ map: new MemoryMap({ [key]: 5 }), ...nodeList, invalid })

    assert.equal(
      problems.map((problem) => [problem.key, problem.reason]),
      [[key, 'expected a section, as further keys or as JSON']],
    )
  }
})

test.run()
