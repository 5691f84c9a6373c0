// Three hosts on real daemons, whose operator follows docs/operations/incidents.md and the hints. First, host
// 1 is forced and dies, and the other two continue without it ("If the lost hosts have continued"). Then two
// hosts start without their volumes ("If nodes start without their data").

import { renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { LockClient, type Status, StoreClient } from '@quorate/client'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, ok } from 'uvu/assert'
import { clusterTest, longTokenMs } from '../support/cluster-test.ts'
import { port, program, ServiceProcess } from '../support/service-process.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs, waitForValue } from '../support/wait-until.ts'

const test = clusterTest('forced hosts and lost data')

const folder = temporaryFolder('forced-and-lost')
const socketOn = (nodeid: number): string => join(folder, `${nodeid}.socket`)
const storagePath = (nodeid: number): string => join(folder, `${nodeid}`)

let cluster: CorosyncCluster
const services = new Map<number, ServiceProcess>()
const crashes: string[] = []

function startService(nodeid: number): void {
  const service = new ServiceProcess(cluster.node(nodeid), {
    storage: storagePath(nodeid),
    options: ['--operator', socketOn(nodeid)],
    note: () => {},
    onCrash: (reason) => crashes.push(`node ${nodeid}: ${reason}`),
  })
  services.set(nodeid, service)
}

async function switchOff(nodeid: number): Promise<void> {
  await services.get(nodeid)?.kill('SIGKILL')
  await cluster.node(nodeid).daemon.kill()
}

async function boot(nodeid: number): Promise<void> {
  await cluster.node(nodeid).daemon.start()
  startService(nodeid)
}

/** Runs the CLI on a host, and returns its output as one line. */
async function quorate(nodeid: number, ...args: string[]): Promise<string> {
  const env = { ...process.env, QUORATE_OPERATOR: socketOn(nodeid) }
  const { stdout, stderr } = await cluster
    .node(nodeid)
    .exec(process.execPath, [...process.execArgv, program, ...args], { env })
  return `${stdout}${stderr}`.replaceAll(/\s+/g, ' ')
}

async function withClient<T>(nodeid: number, call: (client: StoreClient) => Promise<T>): Promise<T> {
  await using client = new StoreClient({ urls: [`unix:${socketOn(nodeid)}`], deadlineMs: hangLimitMs })
  return await call(client)
}

/** Waits until the line `VOTERS / PROBLEMS` of a node's status matches, such as `1,2 / archived@2`. */
const waitForStatus = (nodeid: number, expected: RegExp): Promise<string> =>
  waitForValue(async () => {
    const url = `http://127.0.0.1:${port}/queries/admin/status`
    const { stdout } = await cluster.node(nodeid).exec('curl', ['--silent', '--fail', url])
    if (stdout === '') return undefined

    const { voters, problems }: Status = JSON.parse(stdout).result
    return `${voters.nodeids} / ${problems.map(({ code, node }) => `${code}@${node}`).sort()}`
  }, expected)

const waitUntilHealthy = (): Promise<string> => waitForStatus(1, /^1,2,3 \/ $/)

const moveDataAway = (nodeid: number): void =>
  renameSync(join(storagePath(nodeid), 'storage'), `${storagePath(nodeid)}.old-${Date.now()}`)

/**
 * Forces host 1, and lets it die. Hosts 2 and 3 then boot, and confirm `value`. Returns the output of
 * `force`.
 */
async function continueWithoutForcedHost(value: string): Promise<string> {
  await Promise.all([2, 3].map(switchOff))
  await cluster.waitForRing([1])
  await waitForStatus(1, /no-quorum/)

  const printed = await quorate(1, 'force', '--missing', '2,3', '--voters', '1')
  match(printed, 'The group continues', printed)

  await withClient(1, (client) => client.put('key', 'forced'))
  await switchOff(1)

  await Promise.all([2, 3].map(boot))
  await withClient(2, (client) => client.put('key', value))
  return printed
}

test('if the forced host returns empty, as `force` advises, the others keep their data', async () => {
  cluster = await CorosyncCluster.start({ nodes: 3, tokenMs: longTokenMs })
  for (const nodeid of [1, 2, 3]) startService(nodeid)
  await waitUntilHealthy()

  const printed = await continueWithoutForcedHost('kept')
  moveDataAway(1)
  await boot(1)
  await waitUntilHealthy()

  is((await withClient(1, (client) => client.get('key')))?.value, 'kept')
  match(printed, /Warning: if the group ever continues on nodes 2, 3 .* empty the data directory of node 1/)
})

test('if the forced host returns with its data, `status` and `doctor` report the loss, even after a restart', async () => {
  await continueWithoutForcedHost('replaced')
  await boot(1)
  await waitForStatus(1, /^1,2,3 \/ archived@2,archived@3$/)
  is((await withClient(2, (client) => client.get('key')))?.value, 'forced')

  await services.get(2)?.kill('SIGKILL')
  startService(2)
  await waitForStatus(2, /^1,2,3 \/ archived@2,archived@3$/)
  match(
    await quorate(1, 'status'),
    /2 problems need attention.* Node 2: Confirmed changes may have been lost/,
  )
  match(await quorate(1, 'doctor'), /warning problems Node \d: Confirmed changes may have been lost/)
})

test('the hint saves the lost write, and resolves the problem', async () => {
  const hint = /"quorate (backup .*?)"/.exec(await quorate(1, 'status'))?.[1] ?? ''

  for (const nodeid of [2, 3]) {
    const file = join(folder, `${nodeid}.backup`)

    await services.get(nodeid)?.kill('SIGKILL')
    await quorate(nodeid, ...hint.replace('FILE', file).replace('DIR', storagePath(nodeid)).split(' '))
    const log = await quorate(nodeid, 'log', file)
    match(log, new RegExp(`replaced|${Buffer.from('replaced').toString('hex')}`), log)

    moveDataAway(nodeid)
    startService(nodeid)
    await waitForStatus(nodeid, nodeid === 2 ? /^1,2,3 \/ archived@3$/ : /^1,2,3 \/ $/)
  }

  equal(crashes, [])
})

const volumePath = (nodeid: number): string => `${storagePath(nodeid)}.volume`

/** Acquires and releases a lock, and returns its fencing token. */
async function nextFencingToken(nodeid: number): Promise<number> {
  await using client = new LockClient({ urls: [`unix:${socketOn(nodeid)}`], deadlineMs: hangLimitMs })
  await using lock = await client.acquire('lock')
  return lock.token
}

/**
 * Hosts 1 and 2 confirm `value` and grant a lock while host 3 is away. All three then start, but the first
 * two without their volumes. Returns the lock's fencing token.
 */
async function startWithoutVolumes(value: string): Promise<number> {
  await services.get(3)?.kill('SIGKILL')
  await withClient(1, (client) => client.put('key', value))
  const token = await nextFencingToken(1)

  for (const nodeid of [1, 2]) {
    await services.get(nodeid)?.kill('SIGKILL')
    renameSync(storagePath(nodeid), volumePath(nodeid))
  }
  for (const nodeid of [1, 2, 3]) startService(nodeid)

  for (const nodeid of [1, 2, 3]) {
    await waitForValue(
      () => quorate(nodeid, 'status'),
      /nodes 1, 2 started without the group's data.* First check .* mounted/,
    )
  }
  return token
}

test('two hosts without their volumes wait, and mounting the volumes recovers everything', async () => {
  const token = await startWithoutVolumes('mounted')

  for (const nodeid of [1, 2]) await services.get(nodeid)?.kill('SIGKILL')
  for (const nodeid of [1, 2]) {
    rmSync(storagePath(nodeid), { recursive: true })
    renameSync(volumePath(nodeid), storagePath(nodeid))
    startService(nodeid)
  }
  await waitUntilHealthy()

  is((await withClient(3, (client) => client.get('key')))?.value, 'mounted')
  ok((await nextFencingToken(3)) > token)
})

test('if the volumes are lost, the advised command continues the group, and repeats no fencing token', async () => {
  const token = await startWithoutVolumes('lost')

  const advised = /`quorate (force .*?)`/.exec(await quorate(3, 'status'))?.[1] ?? ''
  match(
    await quorate(3, ...advised.split(' ')),
    /^The group continues\. Present nodes: 1, 2, 3; voters: 1, 2, 3 $/,
  )
  await waitUntilHealthy()

  // Host 3 never received 'lost', so the group continues with the previous test's value.
  is((await withClient(1, (client) => client.get('key')))?.value, 'mounted')
  ok((await nextFencingToken(1)) > token)
  equal(crashes, [])
})

test.after(async () => {
  for (const service of services.values()) await service.kill('SIGKILL')
  await cluster?.close()
})

test.run()
