// Follows the advice of `quorate cluster`, without systemd and Corosync.

import { spawnSync } from 'node:child_process'
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { combineServices, defineService, openNode, type ServiceNode } from '@quorate/server'
import { defineStatelessService } from '@quorate/server/internal'
import { openStorage } from '@quorate/storage'
import { hangLimitMs, waitUntil } from '@quorate/test-support/wait-until'
import { test } from 'uvu'
import { equal, is, match } from 'uvu/assert'
import { hostPaths } from '../../services/quorate/src/cluster/conf.ts'
import { checkUnused } from '../../services/quorate/src/cluster/host.ts'
import { commands, queries } from '../../services/quorate/src/cluster/operations.ts'
import { service } from '../../services/quorate/src/serve.ts'
import { defineRows, Hosts, quorate } from './hosts.test-support.ts'

const hasPackage = spawnSync('dpkg-query', ['--status', 'corosync']).status === 0
if (!hasPackage) {
  console.log('The test of `init` and `join` is skipped. It needs the Debian package corosync.')
}
const debianTest = hasPackage ? test : test.skip

debianTest(
  "a host counts as unused once another cluster's files are moved away, and they stay intact",
  async () => {
    await using hosts = new Hosts([1])
    await hosts.start()
    await hosts.add('first')

    const conf = hosts.unusedPath()
    const key = hosts.unusedPath()
    const storage = hosts.directory(1)
    for (const path of [conf, key]) writeFileSync(path, 'old')
    // Resolves to 'unused', or to the text of the error.
    const check = () => checkUnused({ ...hostPaths, conf, key, storage }).then(() => 'unused', String)

    for (const path of [conf, key]) {
      match(await check(), path)
      renameSync(path, `${path}.old`)
      is(readFileSync(`${path}.old`, 'utf8'), 'old')
    }

    match(await check(), 'move everything in this directory away')
    await hosts.stop()

    const oldData = hosts.unusedPath()
    mkdirSync(oldData)
    for (const name of readdirSync(storage)) renameSync(join(storage, name), join(oldData, name))
    is(await check(), 'unused')

    await hosts.restore(await hosts.backUp(oldData))
    await hosts.start()
    await hosts.assertRows(['first'])
  },
)

const nodeOptions = { log: null, insecure: true, meetsOtherGroups: true, limits: { deadlineMs: hangLimitMs } }

/** Opens the cluster's own service on the first of two hosts. */
async function openCluster(hosts: Hosts) {
  const nodeList = [1, 2].map((nodeid) => ({
    nodeid,
    name: `host-${nodeid}`,
    addresses: { 0: `10.0.0.${nodeid}` },
  }))
  const setup = (node: ServiceNode) => {
    Object.defineProperty(node, 'nodeList', { value: nodeList })
    return { clusterId: '0123abcd', paths: hostPaths }
  }
  const parts = { locks: service.parts.locks, cluster: defineStatelessService({ commands, queries, setup }) }

  const node = await openNode(combineServices({ name: 'quorate', version: 1, parts }), {
    ...nodeOptions,
    group: 'quorate',
    voters: [1],
    transport: hosts.network.node(1),
  })
  await node.replica.ready()

  /** Removes a host once this node knows of the given number of nodes in other groups. */
  async function remove(nodeid: number, otherNodes: number) {
    await waitUntil(() => node.service.otherGroups?.length === otherNodes)
    const response = await node.app.inject({
      method: 'POST',
      url: '/commands/cluster/remove',
      body: { node: nodeid },
    })

    return response.json()
  }

  return { remove, [Symbol.asyncDispose]: node.close }
}

const groups = [
  { policy: 'votequorum', voters: [1, 2] },
  { policy: 'majority', voters: [2] },
] as const

for (const { policy, voters } of groups) {
  test(`${policy}: a group that cannot give up a voter is restored without the removed host`, async () => {
    await using hosts = new Hosts([1, 2])
    await using cluster = await openCluster(hosts)
    const openRows = async (nodeid: number) =>
      openNode(defineService({ machine: defineRows() }), {
        ...nodeOptions,
        group: 'rows',
        policy,
        voters,
        transport: hosts.network.node(nodeid),
        storage: await openStorage({ path: hosts.directory(nodeid) }),
      })
    const nodes = await Promise.all([openRows(1), openRows(2)])
    const socket = hosts.unusedPath()
    const file = hosts.unusedPath()

    try {
      await nodes[0].listenForOperator(socket)
      await nodes[0].replica.ready()
      await nodes[0].replica.submit.add('first')

      const { error } = await cluster.remove(2, nodes.length)
      is(error.code, 'votes-elsewhere')
      match(error.message, /backup FILE.*stop the application.*repeat this command.*data away.*restore FILE/)

      await quorate('backup', file, '--url', `unix:${socket}`)
    } finally {
      await Promise.all(nodes.map((node) => node.close()))
    }

    equal((await cluster.remove(2, 0)).result, { voters: [1] })

    // The removal leaves a Corosync cluster of one node, which still has its old data.
    await using remaining = new Hosts([1], { policy })
    renameSync(hosts.directory(1), remaining.directory(1))
    match(`${await remaining.restore(file).catch(String)}`, 'is not empty')

    remaining.moveAway()
    await remaining.restore(file)
    await remaining.start()

    await remaining.assertRows(['first'])
  })
}

test.run()
