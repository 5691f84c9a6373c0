// The voters follow a node list that an external tool, such as pcs or pvecm, edits and reloads. Runs on real
// daemons.

import { join } from 'node:path'
import { type Status, StoreClient } from '@quorate/client'
import type { ConfSection } from '@quorate/testkit'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, not } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { ServiceProcess } from '../support/service-process.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { untilStatus } from '../support/until-status.ts'
import { hangLimitMs } from '../support/wait-until.ts'

const test = clusterTest('the autopilot on daemons')

const folder = temporaryFolder('autopilot')
const socketOn = (nodeid: number): string => join(folder, `${nodeid}.socket`)

let cluster: CorosyncCluster

/** The `node { … }` blocks of all hosts, ordered by node id. */
let entries: ConfSection[]
const services = new Map<number, ServiceProcess>()
const log: string[] = []
const crashes: string[] = []

function startService(nodeid: number): void {
  const service = new ServiceProcess(cluster.node(nodeid), {
    storage: join(folder, `${nodeid}`),
    options: ['--operator', socketOn(nodeid)],
    note: (line) => log.push(line),
    onCrash: (reason) => crashes.push(`node ${nodeid}: ${reason}`),
  })
  services.set(nodeid, service)
}

async function startHost(nodeid: number): Promise<void> {
  await cluster.node(nodeid).daemon.start()
  startService(nodeid)
}

async function stopHost(nodeid: number): Promise<void> {
  await services.get(nodeid)?.kill('SIGKILL')
  await cluster.node(nodeid).daemon.stop()
}

async function setNodeList(...nodeids: readonly number[]): Promise<void> {
  const listed = nodeids.map((nodeid) => entries[nodeid - 1] as ConfSection)
  cluster.configure((conf) => conf.sections('nodelist')[0]?.entries.splice(0, entries.length, ...listed))
  await cluster.node(1).reload()
}

/** Waits until node 1 reports `expected`, which has the form `VOTERS + READY STANDBYS`. */
const waitForRoles = (expected: string): Promise<Status> =>
  untilStatus(cluster.node(1), ({ voters, nodes }) => {
    const standbys = nodes.filter(({ role, state }) => role === 'standby' && state === 'ready')
    return voters.next === null && `${voters.nodeids} + ${standbys.map(({ node }) => node)}` === expected
  })

const connect = (nodeid: number): StoreClient =>
  new StoreClient({
    urls: [`unix:${socketOn(nodeid)}`],
    responseTimeoutMs: hangLimitMs,
    deadlineMs: hangLimitMs,
  })

test.before(async () => {
  cluster = await CorosyncCluster.start({
    nodes: 6,
    tokenMs: longTokenMs,
    daemons: [1, 2, 3],
    // With real-time priority, five daemons that are forming a ring can starve everything else of CPU.
    realtime: false,
    configure: (conf) => {
      conf.set('quorate.voters.replaceAfterMs', 3_600_000)
      entries = conf.sections('nodelist')[0]?.entries.splice(0) as ConfSection[]
      conf.sections('nodelist')[0]?.entries.push(...entries.slice(0, 3))
    },
  })

  for (const nodeid of [1, 2, 3]) startService(nodeid)
  await untilStatus(cluster.node(1), ({ standing }) => standing.ok)
})

test('running nodes pick up a fourth node after a reload', async () => {
  await setNodeList(1, 2, 3, 4)
  const { nodes } = await untilStatus(cluster.node(2), ({ nodes }) => nodes.length === 4)

  equal([nodes[3]?.role, nodes[3]?.state], ['standby', 'silent'])

  await startHost(4)
  await waitForRoles('1,2,3,4 + ')
})

test('a voter that was down during two changes rejoins, and a sixth node stays a standby', async () => {
  await stopHost(3)
  await setNodeList(1, 2, 3, 4, 5)
  await startHost(5)
  await waitForRoles('1,2,3,4,5 + ')

  await stopHost(2)
  await setNodeList(1, 3, 4, 5)
  await waitForRoles('1,3,4,5 + ')

  await using client = connect(5)
  await client.put('missed', 'yes')
  await startHost(3)
  await using rejoinedClient = connect(3)
  is(`${(await rejoinedClient.get('missed'))?.value}`, 'yes')

  await setNodeList(1, 2, 3, 4, 5, 6)
  await startHost(2)
  await waitForRoles('1,2,3,4,5 + ')

  await startHost(6)
  await waitForRoles('1,2,3,4,5 + 6')
})

test('a standby that is cut off says so, and does not recommend `recover`', async () => {
  await cluster.partition([[1, 2, 3, 4, 5]])
  const { standing } = await untilStatus(cluster.node(6), ({ standing }) => standing.code === 'cut-off')

  not.match(standing.message, /recover|has not started/)

  await cluster.heal()
  await waitForRoles('1,2,3,4,5 + 6')
})

test('a standby replaces a voter that stays down, and the voter returns as a standby', async () => {
  await cluster.node(1).exec('corosync-cmapctl', ['-s', 'quorate.voters.replaceAfterMs', 'u32', '3000'])
  await stopHost(4)
  await waitForRoles('1,2,3,5,6 + ')

  await startHost(4)
  await waitForRoles('1,2,3,5,6 + 4')

  match(log.join('\n'), /to 1, 2, 3, 5, 6, because node 4 has been away/)
  equal(crashes, [])
})

test.after(async () => {
  for (const service of services.values()) await service.kill('SIGKILL')
  await cluster?.close()
})

test.run()
