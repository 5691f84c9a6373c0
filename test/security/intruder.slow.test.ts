// `quorate serve` on three real daemons, with an intruder in the group. Corosync admits the intruder, so it
// can submit commands without the checks of the HTTP interface. Each node must still run only what its own
// options permit.

import { chmodSync, existsSync } from 'node:fs'
import { join } from 'node:path'
import { JobClient, type JobSpec, type RunInfo } from '@quorate/client'
import type { CorosyncCluster } from '@quorate/testkit'
import { equal, is, match } from 'uvu/assert'
import { clusterTest, longTokenMs, needsRoot, sharedCluster } from '../support/cluster-test.ts'
import { type Privileged, servePrivileged } from '../support/privileged.ts'
import { joinGroup, startCpg } from '../support/programs/cpg-client.ts'
import { Remote } from '../support/remote.ts'
import { ServiceProcess } from '../support/service-process.ts'
import { temporaryFolder } from '../support/temporary-folder.ts'
import { hangLimitMs, waitUntil } from '../support/wait-until.ts'

const test = clusterTest('intruder in the group of quorate serve', needsRoot)

const folder = temporaryFolder('intruder')

/** A file that exists if a forbidden command was executed. */
const trace = join(folder, 'trace')
const operatorSocket = (nodeid: number): string => join(folder, `operator-${nodeid}`)

const crashes: string[] = []
let cluster: CorosyncCluster
let services: ServiceProcess[] = []
let intruder: Remote<never>
let client: JobClient
let privileged: Privileged | undefined

/** Writes a job into the log, and starts it. Returns the id of its run. */
async function start(name: string, spec: JobSpec): Promise<number> {
  await intruder.call('submit', 'jobs/put', { name, spec, condition: 'any', by: 'intruder' })
  const { runs } = await intruder.call<{ runs: [number] }>('submit', 'jobs/run', { name, by: 'intruder' })
  return runs[0]
}

/** Waits until a run has this status. */
async function waitForStatus(id: number, wanted: RunInfo['status']): Promise<RunInfo> {
  return waitUntil(async () => {
    const run = (await client.getRun(id)) as RunInfo
    if (run.status === wanted) return run

    is(run.endedMs, null, `Run ${id} ended with the status '${run.status}': ${run.message}`)
    return false
  }, `run ${id} is ${wanted}`)
}

/** Checks that a permitted job still runs on each of the three nodes. */
async function assertWorking(): Promise<void> {
  await client.put('permitted', { command: 'id -un', nodes: 'every' })
  const runs = await Promise.all(
    (await client.run('permitted')).map((run) => waitForStatus(run, 'succeeded')),
  )

  equal(runs.map(({ node }) => node).sort(), [1, 2, 3])
  is(await client.output(runs[0]?.id as number), 'nobody\n')
  equal(crashes, [])
}

test.before(async () => {
  chmodSync(folder, 0o777)
  cluster = await sharedCluster(longTokenMs)
  cluster.configure((conf) => conf.set('quorate.http.deadlineMs', hangLimitMs))
  await cluster.node(1).reload()
  privileged = await servePrivileged(['nobody'])
  const options = ['--privileged', privileged.socket, '--job-kinds', 'command']

  services = cluster.nodes.map(
    (node) =>
      new ServiceProcess(node, {
        storage: join(folder, `${node.id}`),
        options: [...options, '--operator', operatorSocket(node.id)],
        note: () => {},
        onCrash: (reason) => crashes.push(`node ${node.id}: ${reason}`),
      }),
  )

  await waitUntil(() => cluster.nodes.every(({ id }) => existsSync(operatorSocket(id))))
  const urls = cluster.nodes.map(({ id }) => `unix:${operatorSocket(id)}`)
  client = new JobClient({ urls, responseTimeoutMs: hangLimitMs })
  intruder = await Remote.start(cluster.node(1), 'intruder')
  await intruder.call('join')

  // A node accepts commands once its privileged process has reported the permitted users.
  const acceptsCommands = async (): Promise<boolean> => (await client.get('permitted'))?.nodes.length === 3
  await client.put('permitted', { command: 'true' })
  await waitUntil(() => acceptsCommands())
})

test('the nodes keep working after an intruder has joined', async () => {
  await assertWorking()
})

const command = `touch ${trace}`

test('each node runs only what its options permit, and each forbidden run says why it has not started', async () => {
  // The intruder claims that its node permits all jobs below.
  const labels = ['command', 'request', 'user root', 'user daemon']
  await intruder.call('submit', 'jobs/announce', { labels })

  const forbidden: readonly [JobSpec, RegExp][] = [
    [{ command, user: 'root' }, /^Starts as soon as .* command, user root$/],
    [{ command, user: 'daemon' }, /^Starts as soon as .* command, user daemon$/],
    [{ request: { url: 'http://127.0.0.1:8090/' } }, /^Starts as soon as .* request$/],
    [{ command, limits: { nice: -20 } }, /^The job is not valid: /],
  ]

  const runs = []
  for (const [spec] of forbidden) runs.push(await start(`forbidden-${runs.length}`, spec))

  await assertWorking()
  is(existsSync(trace), false)
  for (const [index, run] of runs.entries()) {
    match((await client.getRun(run))?.message as string, forbidden[index]?.[1] as RegExp)
  }
})

test('the intruder cannot settle a run that a node is executing', async () => {
  const id = await start('long', { command: 'sleep 1000' })
  const { token } = await waitForStatus(id, 'running')
  const outcome = { status: 'done', result: { ok: true } }

  await intruder.call('submit', '$settle', { key: `jobs/${id}`, token, outcome, retryAfterMs: null })

  is((await client.getRun(id))?.status, 'running')

  await client.stop(id)
})

test('messages that no replica would send have no effect', async () => {
  const flooder = await startCpg(cluster.node(2))

  await joinGroup(flooder, 'quorate')
  for (const text of ['', 'garbage', '\0'.repeat(1_000)]) await flooder.call('mcast', 'quorate', text)
  await flooder.call('flood', 'quorate', 1_000, 10_000)
  await flooder.kill()

  await assertWorking()
})

test.after(async () => {
  await client?.close()
  await Promise.all([intruder, ...services].map((child) => child?.kill('SIGKILL')))
  await privileged?.[Symbol.asyncDispose]()
})

test.run()
