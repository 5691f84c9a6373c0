// Connections to corosync without a daemon, without access, and after the daemon has died. Corosync admits
// user 0, group 0, and the users and groups listed in /etc/corosync/uidgid.d.

import { mkdirSync } from 'node:fs'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, ok } from 'uvu/assert'
import { clusterTest, longTokenMs, needsRoot } from '../support/cluster-test.ts'
import {
  type CpgProgram,
  failureOf,
  joinGroup,
  startCpg,
  waitForLines,
} from '../support/programs/cpg-client.ts'
import { Remote } from '../support/remote.ts'

const test = clusterTest('access and errors', needsRoot)

let cluster: CorosyncCluster
let root: CpgProgram
let advice = ''

/** Starts a process that runs as the user nobody. */
async function startAsNobody(): Promise<CpgProgram> {
  const client = await startCpg(cluster.node(1))
  await client.call('becomeNobody')
  return client
}

test.before(async () => {
  cluster = await CorosyncCluster.start({ nodes: 1, daemons: [], tokenMs: longTokenMs })
  root = await startCpg(cluster.node(1))
})

test('without a daemon, opening fails with CS_ERR_LIBRARY and the advice to start it', async () => {
  const votes = await Remote.start(cluster.node(1), 'votequorum')
  const attempts = [
    () => root.call('open', 'none'),
    () => root.call('openQuorum', 'none'),
    () => votes.call('open'),
  ]

  for (const attempt of attempts) {
    const error = await failureOf(attempt())
    is(error.code, 'CS_ERR_LIBRARY')
    match(error.hint ?? '', 'Is corosync running')
  }
})

test('a user without access gets CS_ERR_ACCESS, and instructions to get access', async () => {
  await cluster.node(1).daemon.start()
  const nobody = await startAsNobody()

  for (const operation of ['open', 'openQuorum']) {
    const error = await failureOf(nobody.call(operation, 'refused'))

    is(error.code, 'CS_ERR_ACCESS')
    match(error.hint ?? '', '/etc/corosync/uidgid.d')
    match(error.hint ?? '', 'corosync-cfgtool -R')

    advice = error.hint ?? ''
  }

  await nobody.kill()
})

test('the command in the instructions gives the user access', async () => {
  const node = cluster.node(1)
  mkdirSync(node.path('/etc/corosync/uidgid.d'), { recursive: true })

  const [, command = ''] = /(printf .*)$/.exec(advice) ?? []
  equal(await node.exec('sh', ['-c', command.replaceAll('NAME', 'nobody')]), {
    code: 0,
    signal: null,
    timedOut: false,
    stderr: '',
    stdout: 'Reloading corosync.conf...\nDone\n',
  })

  const nobody = await startAsNobody()
  await joinGroup(nobody, 'admitted')
  await nobody.call('mcast', 'admitted', 'hello')
  await waitForLines(nobody, 'admitted', ['hello'])
  await nobody.kill()
})

test('if the daemon dies, a handle emits one `down` event, frees its descriptor, and fails with CLOSED', async () => {
  await joinGroup(root, 'dying')
  const fd = await root.call<number>('get', 'dying', 'fd')

  await cluster.node(1).daemon.kill('SIGKILL')
  await waitForLines(root, 'dying', ['down'])

  is(await root.call('get', 'dying', 'open'), false)
  is((await failureOf(root.call('descriptorFlags', fd))).code, 'ENOENT')
  for (const [operation, ...args] of [
    ['mcast', 'dying', 'x'],
    ['members', 'dying', 'x'],
    ['leave', 'dying'],
  ]) {
    is((await failureOf(root.call(operation as string, ...args))).code, 'CLOSED')
  }

  await root.call('close', 'dying')
  equal(root.events.filter(({ type }) => type === 'down').length, 1)
})

test('the same process can open a new handle once the daemon is back', async () => {
  await cluster.node(1).daemon.start()
  await joinGroup(root, 'again')
  await root.call('mcast', 'again', 'hello')
  await waitForLines(root, 'again', ['hello'])
})

test('closed handles leave neither native callbacks nor descriptors behind', async () => {
  const first = await root.call<Record<string, number>>('openMany', 5)
  const second = await root.call<Record<string, number>>('openMany', 100)

  // `before` and `after` count the native callbacks, which another 100 handles must not increase.
  equal([second['before'], second['after']], [first['after'], first['after']])
  equal(second['descriptors'], first['descriptors'])
  ok((first['after'] ?? 0) > 0)
})

test.after(() => cluster?.close())

test.run()
