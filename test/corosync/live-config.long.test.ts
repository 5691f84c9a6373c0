// Live configuration on real daemons. Reloads, corosync-cmapctl and restarts change it. The last tests follow
// sections that Corosync itself uses, such as `totem`.

import type { ConfiguredTotem, QuorumSettings, RuntimeMember, Totem } from '@quorate/cmap-config'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match } from 'uvu/assert'
import { clusterTest } from '../support/cluster-test.ts'
import type { Service } from '../support/programs/live-config.ts'
import {
  changesOf,
  type LiveConfigProgram,
  lastValue,
  linesOf,
  refusalsOf,
  startLiveConfig,
  waitForChanges,
} from '../support/programs/live-config-client.ts'

const test = clusterTest('live configuration of daemons')

const key = (name: string): string => `quorate.service.${name}`

let cluster: CorosyncCluster
let first: LiveConfigProgram
let second: LiveConfigProgram

const cmapctl = async (nodeid: number, ...args: string[]): Promise<void> => {
  const { code, stderr } = await cluster.node(nodeid).exec('corosync-cmapctl', args)
  is(code, 0, stderr)
}

test.before(async () => {
  cluster = await CorosyncCluster.start({
    nodes: 3,
    daemons: [1, 2],
    // Short, because a test waits until node 3 is excluded. Other tests expect exactly this value.
    tokenMs: 500,
    quorum: { votes: { 1: 3 } },
    configure(conf) {
      conf.set(key('batchMax'), '50').set(key('ratio'), '0.5').set(key('bytesTotal'), '18446744073709551615')
      conf.set(key('verbose'), 'yes').set(key('label'), '7')
      conf.set(key('hosts.0'), 'a').set(key('hosts.1'), 'b')
    },
  })
  ;[first, second] = (await Promise.all([1, 2].map((nodeid) => startLiveConfig(cluster.node(nodeid))))) as [
    LiveConfigProgram,
    LiveConfigProgram,
  ]
})

test("strings in corosync.conf are converted to the schema's types", async () => {
  for (const client of [first, second]) {
    await client.call('open')
    equal(await client.call('follow', 'service'), {
      batchMax: 50,
      ratio: 0.5,
      bytesTotal: 2n ** 64n - 1n,
      verbose: true,
      label: '7',
      hosts: ['a', 'b'],
    })
  }
})

const reloaded = [
  'reload',
  `${key('batchMax')}: 50 → 60`,
  `${key('bytesTotal')}: 18446744073709551615n → 0n`,
  `${key('hosts.1')}: "b" → "c"`,
  `${key('hosts.2')}: - → "d"`,
  `${key('label')}: "7" → "yes"`,
  `${key('verbose')}: true → false`,
]

test('a reload that changes several keys is one change on each node, and resolves next()', async () => {
  cluster.configure((conf) => {
    conf.set(key('batchMax'), '60').set(key('bytesTotal'), '0').set(key('verbose'), 'off')
    conf.set(key('label'), 'yes').set(key('hosts.1'), 'c').set(key('hosts.2'), 'd')
  })

  const nextChanges = [first, second].map((client) => client.call<never>('next', 'service'))
  const [, ...changes] = await Promise.all([cluster.node(2).reload(), ...nextChanges])

  for (const change of changes) equal(linesOf(change).sort(), [...reloaded].sort())

  for (const client of [first, second]) {
    await waitForChanges(client, 'service', 1)
    equal(changesOf(client, 'service')[0]?.value, {
      batchMax: 60,
      ratio: 0.5,
      bytesTotal: 0n,
      verbose: false,
      label: 'yes',
      hosts: ['a', 'c', 'd'],
    })
  }
})

test('an invalid value is reported and its key keeps the last valid value, while other keys change', async () => {
  cluster.configure((conf) => conf.set(key('batchMax'), '5000').set(key('ratio'), '0.25'))
  await cluster.node(1).reload()

  for (const client of [first, second]) {
    equal((await waitForChanges(client, 'service', 2))[1], ['reload', `${key('ratio')}: 0.5 → 0.25`])

    const [problem] = refusalsOf(client)
    is(problem?.key, key('batchMax'))
    match(problem?.reason ?? '', /<=1000/)
    equal(await client.call('problems', 'service'), refusalsOf(client))
    is(lastValue<Service>(client, 'service')?.batchMax, 60)
  }
})

test('changes by corosync-cmapctl apply to one node only', async () => {
  await cmapctl(2, '-s', key('batchMax'), 'u32', '70')
  await cmapctl(2, '-d', key('ratio'))

  equal((await waitForChanges(second, 'service', 4)).slice(2), [
    ['set', `${key('batchMax')}: 60 → 70`],
    ['set', `${key('ratio')}: 0.25 → -`],
  ])
  equal(await second.call('problems', 'service'), [])
  // The deleted key falls back to its default, and node 1 has still seen only the two reloads.
  is(lastValue<Service>(second, 'service')?.ratio, 1)
  is(changesOf(first, 'service').length, 2)
})

test('a restart with another corosync.conf causes one change, and later changes are reported once', async () => {
  await cluster.node(2).daemon.kill('SIGKILL')
  await second.waitFor('the event down', (events) => events.some(({ type }) => type === 'down'))
  is((await second.call<Service>('value', 'service')).batchMax, 70)

  cluster.node(2).configure((conf) => {
    conf.set(key('batchMax'), 'many').set(key('label'), 'new').delete(key('hosts.2'))
  })
  const next = second.call<never>('next', 'service')
  const [change] = await Promise.all([next, cluster.node(2).daemon.start()])
  const expected = [
    `${key('hosts.2')}: "d" → -`,
    `${key('label')}: "yes" → "new"`,
    `${key('ratio')}: - → 0.25`,
  ]

  equal(linesOf(change).sort(), [...expected, 'reconnect'])
  match(refusalsOf(second).at(-1)?.reason ?? '', /^expected a/)

  await cmapctl(2, '-s', key('batchMax'), 'u32', '80')
  equal((await waitForChanges(second, 'service', 6))[5], ['set', `${key('batchMax')}: 70 → 80`])
  is(changesOf(first, 'service').length, 2)
})

test('on each node, totem, nodeList and quorum contain the settings of corosync.conf', async () => {
  const nodes = cluster.nodes.map(({ id, address }) => ({
    nodeid: id,
    name: `node${id}`,
    votes: id === 1 ? 3 : 1,
    addresses: { 0: address },
  }))

  for (const [position, client] of [first, second].entries()) {
    equal(await client.call('follow', 'nodeList'), { nodes, local: nodes[position] })

    const { tokenMs, consensusMs, links } = await client.call<Totem>('follow', 'totem')
    // Corosync derives the consensus and ping timeouts from the token timeout.
    equal([tokenMs, consensusMs, links], [500, 600, [{ link: 0, pingIntervalMs: 125, pingTimeoutMs: 250 }]])

    const configured = await client.call<ConfiguredTotem>('follow', 'configuredTotem')
    equal([configured.clusterName, configured.tokenMs, configured.consensusMs], ['testkit', 500, undefined])

    const { provider, twoNode } = await client.call<QuorumSettings>('follow', 'quorum')
    equal([provider, twoNode], ['corosync_votequorum', undefined])
  }
})

test('reloading the token timeout changes configuredTotem and totem once each', async () => {
  cluster.configure((conf) => conf.set('totem.token', 1000).set('quorum.wait_for_all', 1))

  // An earlier test restarted node 2. A reload reaches it only after it has rejoined the ring.
  await cluster.waitForRing([1, 2])
  await cluster.node(1).reload()

  for (const client of [first, second]) {
    const [configured] = await waitForChanges(client, 'configuredTotem', 1)
    match(`${configured}`, /^reload,.*totem\.token: 500 → 1000/)

    const [effective] = await waitForChanges(client, 'totem', 1)
    match(`${effective}`, /^reload,.*consensus: 600 → 1200,.*token: 500 → 1000/)
    equal(await waitForChanges(client, 'quorum', 1), [['reload', 'quorum.wait_for_all: - → true']])
  }
})

/** Waits until both nodes report that node 3 has this status, and has joined `joins` times. */
async function waitForThirdNode(status: string, joins: number): Promise<void> {
  for (const client of [first, second]) {
    await client.waitFor(`the status '${status}' of node 3`, () => {
      const third = lastValue<RuntimeMember[]>(client, 'runtimeMembers')?.[2]
      return third?.status === status && third.joins === joins
    })
  }
}

test('runtimeMembers follows a node that joins, dies and joins again', async () => {
  for (const client of [first, second]) {
    is((await client.call<RuntimeMember[]>('follow', 'runtimeMembers')).length, 2)
  }

  const rejectedBefore = [first, second].map(refusalsOf)
  const { daemon, address } = cluster.node(3)

  await daemon.start()
  await waitForThirdNode('joined', 1)
  await daemon.kill('SIGKILL')
  await waitForThirdNode('left', 1)
  await daemon.start()
  await waitForThirdNode('joined', 2)

  const third = { nodeid: 3, status: 'joined', addresses: { 0: address }, configVersion: 0 }
  const changes = changesOf(first, 'runtimeMembers').map(({ value }) => (value as RuntimeMember[])[2])
  equal(
    [changes[0], changes.at(-1)],
    [
      { ...third, joins: 1 },
      { ...third, joins: 2 },
    ],
  )
  equal([first, second].map(refusalsOf), rejectedBefore)
})

test.after(() => cluster?.close())

test.run()
