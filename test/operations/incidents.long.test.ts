// Incidents on real daemons with Corosync's default timeouts. For each, `quorate status` and the log must
// name the cause and the fix, and the shipped alert rules must fire for the metrics of the nodes.

import { join } from 'node:path'
import { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match, not } from 'uvu/assert'
import { Clock } from '../nemesis/clocks.ts'
import { NodeService } from '../nemesis/jobs/node-service.ts'
import { listFiringAlerts, promtoolProblem } from '../support/alerts.ts'
import { clusterTest } from '../support/cluster-test.ts'
import { port, program } from '../support/service-process.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs, waitForValue } from '../support/wait-until.ts'

const test = clusterTest('incidents', promtoolProblem)

const nodeids = [1, 2, 3]
let cluster: CorosyncCluster
const services = new Map<number, NodeService>()

/** The messages in the log of each node, since the last incident. */
const logs = new Map<number, string[]>(nodeids.map((nodeid) => [nodeid, []]))
const crashes: string[] = []
const rightClock = new Clock(join(temporaryFolder('incidents'), 'clock'))

/** The clock of node 2. */
const wrongClock = new Clock(join(temporaryFolder('incidents'), 'clock'))

const service = (nodeid: number): NodeService => services.get(nodeid) as NodeService

/** Starts a service with an empty disk. */
function startBlank(nodeid: number): void {
  const started = new NodeService(cluster.node(nodeid), {
    folder: join(temporaryFolder('incidents'), 'node'),
    clock: nodeid === 2 ? wrongClock : rightClock,
    note: (line) => logs.get(nodeid)?.push(line.startsWith('{') ? JSON.parse(line).msg : line),
    onCrash: (reason) => crashes.push(`node ${nodeid}: ${reason}`),
  })
  services.set(nodeid, started)
}

/** Runs `quorate` on a node. Returns `EXIT CODE: OUTPUT`. */
async function quorate(nodeid: number, ...args: string[]): Promise<string> {
  const env = { ...process.env, QUORATE_URL: service(nodeid).url }
  const { code, stdout, stderr } = await cluster
    .node(nodeid)
    .exec(process.execPath, [...process.execArgv, program, ...args], { env })
  return `${code}: ${stdout}${stderr}`
}

const waitForLog = (nodeid: number, pattern: RegExp): Promise<string> =>
  waitForValue(() => logs.get(nodeid)?.join('\n') ?? '', pattern)

/** Waits until both `quorate status` and the node's log report the cause and the hint. Returns the status. */
async function waitForReport(nodeid: number, cause: string, hint: string): Promise<string> {
  const pattern = new RegExp(`${cause}.*\\.\\s+.*${hint}`)
  await waitForLog(nodeid, pattern)
  return waitForValue(() => quorate(nodeid, 'status'), pattern)
}

async function request(nodeid: number, path: string, ...options: string[]): Promise<string> {
  const curl = ['--silent', '--max-time', '60', ...options, `http://127.0.0.1:${port}${path}`]
  return (await cluster.node(nodeid).exec('curl', curl)).stdout
}

/** Returns each node's metrics, or `null` for a node that does not respond. */
const scrape = (): Promise<(string | null)[]> =>
  Promise.all(nodeids.map(async (nodeid) => (await request(nodeid, '/metrics')) || null))

let healthyMetrics: (string | null)[]

/** Checks which alerts would fire if the current state lasted. */
async function assertAlerts(...expected: readonly string[]): Promise<void> {
  equal(
    await listFiringAlerts(healthyMetrics, await scrape()),
    expected.map((name) => `Quorate${name}`),
  )
}

async function waitUntilHealthy(): Promise<void> {
  for (const nodeid of nodeids) {
    await waitForValue(() => request(nodeid, '/queries/admin/status'), /"message":"All nodes are ready"/)
  }

  healthyMetrics = await scrape()
  for (const lines of logs.values()) lines.length = 0
}

test.before(async () => {
  cluster = await CorosyncCluster.start({
    nodes: 3,
    tokenMs: 3_000,
    configure: (conf) => conf.set('totem.token_coefficient', 650).set('quorate.http.deadlineMs', hangLimitMs),
  })
  for (const nodeid of nodeids) startBlank(nodeid)
})

test.before.each(waitUntilHealthy)

test('a dead host is reported, and so is its return', async () => {
  await cluster.node(3).daemon.kill()
  await service(3).kill('SIGKILL')

  // Until Corosync has excluded the host, no node can know which one has died.
  await waitForLog(1, /delivered nothing for [\d.]+m?s, so a host has probably died.* Wait .* up to 8s/)
  match(await waitForReport(1, 'Node 3 has not reported', 'Start the node and its Corosync'), /^1: /)

  const log = await waitForLog(
    2,
    /Node 3 has left the group: its host has died.*ring \S+ of nodes 1, 2\n.*epoch \S+ of nodes 1, 2 /s,
  )
  not.match(log, /Corosync runs there|another node/)
  await assertAlerts('NodeUnreachable', 'VoterMissing')

  await cluster.node(3).daemon.start()
  await service(3).start()
  await waitForLog(1, /Resolved: Node 3 has not reported/)
})

test('a partition is reported on both sides', async () => {
  await cluster.partition([[1, 2], [3]])

  await waitForReport(1, 'Node 3 has not reported', 'restore the network')
  await waitForReport(3, 'nodes 1, 2 are missing', 'restore the network')
  await assertAlerts('NoQuorum', 'VoterMissing')

  await cluster.heal()
  await waitForLog(3, /ring \S+ of nodes 1, 2, 3\n.*part of a majority/s)
})

test('a blank node reports its progress as it catches up, and fires no alert', async () => {
  await service(3).kill('SIGKILL')
  await waitForLog(1, /Node 3 has left the group: its service has died/)

  const value = join(temporaryFolder('value'), 'value')
  await cluster.node(1).exec('sh', ['-c', `head -c 1000000 /dev/urandom >${value}`])
  for (let key = 0; key < 10; key++) await request(1, `/keys/${key}`, '--upload-file', value)

  await cluster.impair({ delayMs: 50 })
  startBlank(3)

  // `quorate status` prints this field, but would take too long to start.
  await waitForValue(
    async () => JSON.parse(await request(1, '/queries/admin/status')).result.standing.message,
    /Node 3: This replica is catching up from entry \d+ to \d+, and has received .* from node [12]\. Wait/,
  )

  await cluster.unimpair()
  const transfer = /Node 3 has caught up: it received .* from node [12], \d+\.\d MiB in \d+ ms/
  for (const nodeid of nodeids) await waitForLog(nodeid, transfer)
  match(await quorate(2, 'events', 'transfer'), transfer)

  await waitForValue(() => quorate(1, 'status'), /^0: All nodes are ready\./)
  await assertAlerts()
})

test('a full store is reported', async () => {
  match(await quorate(2, 'config', 'set', 'store.bytesMax', '1000000'), /^0: /)

  const status = await waitForReport(1, 'The store is full, with .* of 976.6 KiB', 'quorate kv compact')
  match(status, /^0: All nodes are ready, but 1 problem needs attention/)
  await assertAlerts('StoreFull')

  await quorate(2, 'config', 'unset', 'store.bytesMax')
})

test('a job that keeps failing is reported', async () => {
  await quorate(1, 'job', 'add', 'broken', '--every', '1s', '--', 'sh', '-c', 'exit 7')

  await waitForReport(
    2,
    "The job 'broken' is failing. Run \\d+ has failed on node \\d: .*7",
    'quorate job logs',
  )
  await waitForLog(3, /^Run \d+ of the job 'broken' has failed on node \d/m)
  await assertAlerts('JobFailing')

  await quorate(1, 'job', 'delete', 'broken')
})

test('a job that no node can run is reported', async () => {
  await quorate(1, 'job', 'add', 'train', '--cron', '0 0 1 1 *', '--tag', 'gpu', '--', 'true')

  await waitForReport(
    2,
    "The job 'train' cannot run, because no present node has .*tag gpu",
    'give a node its tag',
  )
  await assertAlerts('JobUnrunnable')

  await quorate(1, 'job', 'delete', 'train')
})

test('a rejected setting is reported', async () => {
  const key = 'quorate.locks.ttlMsMax'
  await cluster.node(2).exec('corosync-cmapctl', ['-s', key, 'str', 'soon'])

  await waitForReport(1, 'Node 2: .*locks.ttlMsMax: expected a whole number', 'quorate config set')
  await assertAlerts('SettingRejected')

  await cluster.node(2).exec('corosync-cmapctl', ['-d', key])
})

test('a setting that differs between nodes is reported', async () => {
  await quorate(2, 'config', 'set', 'http.pollsPerClientMax', '5')
  await waitForReport(1, 'http.pollsPerClientMax differs: the default on node 1, 5 on node 2', 'same value')
  await quorate(2, 'config', 'unset', 'http.pollsPerClientMax')
})

test('a wrong clock is reported', async () => {
  wrongClock.set(3_600_000)

  await waitForReport(1, 'Node 2: The clock of this host differs', 'NTP')
  await waitForLog(2, /The clock of node 2 is 3600 s ahead/)
  await assertAlerts('WrongClock')

  wrongClock.set(0)
})

test('no service exited unexpectedly', () => {
  equal(crashes, [])
  is(services.size, 3)
})

test.after(async () => {
  for (const nodeService of services.values()) await nodeService.kill('SIGKILL')
  await cluster?.close()
})

test.run()
